# shellcheck shell=bash
# Part of deploy/hawser: the update for which all members stop (tools/hadeploy/upgrade/migration.c).
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

STOP_SECONDS=180 # more than the stop_grace_period of stack.yml

pause_for_migration() {
    doing "pausing automatic failover"
    as_operator pause >"$scratch/said" 2>&1 ||
        die "automatic failover could not be paused, so no member was stopped: $(<"$scratch/said")"$'\n'"Run this" \
            "command again, on a manager that runs a database or a witness"
}

# $1: the service; $2: the ID of a node, or nothing for all nodes.
wait_stopped() {
    local until=$((SECONDS + STOP_SECONDS))
    until see_tasks && [[ ${swarm[occupies.${STACK}_$1]:-} != *${2:-?}* ]]; do
        if [ "$SECONDS" -ge "$until" ]; then
            quote_survey_errors
            die "the tasks of ${STACK}_$1 have not stopped in time, and writes may have stopped. To continue the" \
                "update, run this command again. To see the tasks, run: docker service ps ${STACK}_$1"
        fi
        meanwhile 0.5
    done
}

# A global service cannot be scaled, but Swarm stops its tasks on the nodes that a constraint excludes. The next
# deployment of the service removes the constraint. $1: the ID of the primary's node.
stop_primary() {
    say "stopping the primary. If this command is interrupted, run it again"
    change_service update --constraint-add "node.id!=$1" "${STACK}_database"
    doing "waiting for the primary to stop"
    wait_stopped database "$1"
}

# $1: a constraint that no node meets; $2: the services.
stop_members() {
    local service
    say "stopping all members"
    for service in $2; do change_service update --constraint-add "$1" "${STACK}_$service"; done
    doing "waiting for the members to stop"
    for service in $2; do wait_stopped "$service"; done
}

# The new agents start PostgreSQL only when the migration is complete. With $1, the pause is ours.
finish_migration() {
    local until=$((SECONDS + PRIMARY_SECONDS)) paused
    paused="Until then, automatic failover stays paused. If the primary is lost, run: $(me resume)"
    doing "waiting for the primary to start with the new release"
    until see_status || true; [ -n "${seen[head]:-}" ]; do
        if [ "$SECONDS" -ge "$until" ]; then
            ask_agents hactl status >&2 || [ $? -ne 3 ] || tell_tasks >&2
            die "the new release is deployed, but the cluster has no primary yet. Fix the cause that is shown above," \
                "then run this command again${1:+. $paused}"
        fi
        meanwhile 0.5
    done
    [ -z "$1" ] || as_operator resume >"$scratch/said" 2>&1 ||
        die "the cluster is updated, but automatic failover is still paused: $(<"$scratch/said")"$'\n'"Run this" \
            "command again"
    say "the primary ${seen[head]} runs the new release"
}
