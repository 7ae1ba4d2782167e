# shellcheck shell=bash
# Part of deploy/hawser: the steps that wait for Swarm or for the cluster.
#
# `swarm` has lines under these keys: coming, lost, blocked, pending, warning, explains and job; and for each service
# update.NAME, has_gone_back.NAME, starts.NAME, occupies.NAME, failure.NAME and log.NAME.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

UPDATE_SECONDS=1800
PRIMARY_SECONDS=600
OBSTACLE_SECONDS=30 # more than a task needs to restart
BLOCKED_SECONDS=45  # more than a task needs to get over one failure
blocked_since=''
declare -A told=()
told_at=$SECONDS

survey_tasks() {
    local nodes services status=0
    mkdir -p "$scratch/swarm"
    ask_objects node >"$scratch/swarm/nodes" &
    nodes=$!
    ask_objects service --filter "label=com.docker.stack.namespace=$STACK" >"$scratch/swarm/services" &
    services=$!
    ask_tasks "$STACK" >"$scratch/swarm/tasks" || status=1
    wait "$nodes" || status=1
    wait "$services" && return "$status"
} 2>"$scratch/survey-errors" </dev/null

# For a wait that times out: Docker's errors are the cause if the last survey has failed.
quote_survey_errors() { [ ${#swarm[@]} -gt 0 ] || sort -u "$scratch/survey-errors" >&2; }

# Fills `swarm`, which holds until the next pause or change.
see_tasks() {
    [ ${#swarm[@]} -gt 0 ] || { survey_tasks && judge "$scratch/swarm" && [ ${#swarm[@]} -gt 0 ]; }
}
forget_tasks() { swarm=(); }

# Sleeps for $1 seconds. Every five it passes on what has gone wrong with a task in the last minute, or
# keeps one from starting; each text once. A task that is "Ready" only waits for the one before it.
# Swarm tries the job again, and wait_declared() reports one that stays without success.
meanwhile() {
    local line
    sleep "$1"
    forget_tasks
    [ $((SECONDS - told_at)) -ge 5 ] || return 0
    told_at=$SECONDS
    find_twin
    while IFS= read -r line; do
        [ -n "${told[$line]:-}" ] || say "Swarm reports an error for the task $line" >&2
        told[$line]=1
    done < <(docker stack ps --no-trunc --format '{{.DesiredState}} {{.CurrentState}}|{{.Name}} {{.Node}}: {{.Error}}' \
        "$STACK" 2>/dev/null |
        sed -nE '/: $/d; /no longer meets constraints/d; /_declare\..*non-zero exit/d
            s/^(Running [^|]*|Shutdown [^|]*seconds? ago)\|(\\_ )?([^. ]*)[^ ]*/\3/p')
}

# ---- for Swarm ----

# Why the update of the service $1 has failed: Swarm's words, and the last ones of the task.
fail_update() {
    [ -z "${swarm[failure.$1]:-}" ] || say "Swarm reports an error for $1 ${swarm[failure.$1]}"
    [ -z "${swarm[log.$1]:-}" ] || timeout 10 docker service logs --raw --tail 5 "${swarm[log.$1]}" || true
    die "$2. Fix the cause, then deploy again"
} >&2

# Ends the program when something has been unable to start for long enough.
end_if_blocked() {
    if [ -z "${swarm[blocked]:-}" ]; then blocked_since=''; else blocked_since=${blocked_since:-$SECONDS}; fi
    ((SECONDS - ${blocked_since:-$SECONDS} >= BLOCKED_SECONDS)) || return 0
    tell "${swarm[warning]}" >&2
    die "the stack is deployed, but some of its tasks cannot start (see the warnings above)"
}

is_updated() {
    see_tasks || return
    [ -n "${swarm[update.$1]:-}" ] || die "the Swarm has no service $1. To create it, deploy the stack again"
    [ "${swarm[update.$1]}" != paused ] ||
        fail_update "$1" "Swarm has paused the update of $1, because a task did not start"
    [[ -z ${swarm[has_gone_back.$1]:-} || -n ${3:-} ]] ||
        fail_update "$1" "a task of $1 did not start, so Swarm has rolled the service back to its previous version"
    contains "${swarm[update.$1]}" running "$2"
}

# Until each task of the service $1 is as the service says. $2 is `running`, or only `replaced`: a gateway may wait
# for a node that is off. With $3, the update is an earlier command's, and may have gone back.
wait_updated() {
    local name=${STACK}_$1 until=$((SECONDS + UPDATE_SECONDS)) blocked_since=''
    ! is_updated "$name" "${@:2}" || return 0
    say "waiting until all tasks of $name are replaced"
    doing "Swarm is updating $name"
    until is_updated "$name" "${@:2}"; do
        if [ "$SECONDS" -ge "$until" ]; then
            quote_survey_errors
            die "the update of $name has not finished in time. To continue waiting, run this command again. To see" \
                "the tasks, run: docker service ps $name"
        fi
        # Swarm waits without end for a task that is pending.
        if [ -n "${swarm[pending]:-}" ]; then end_if_blocked; else blocked_since=''; fi
        meanwhile 2
    done
}

# This file may be the cure of a failure there.
wait_gone_back() { (wait_updated "$1" replaced earlier) || true; }

# A lost machine is only a note: the deployment may be the answer to its loss.
wait_for_tasks() {
    local until=$((SECONDS + PRIMARY_SECONDS)) blocked_since=''
    doing "waiting for the stack's tasks to start"
    until see_tasks && [ -z "${swarm[blocked]:-}${swarm[coming]:-}" ]; do
        end_if_blocked
        if [ "$SECONDS" -ge "$until" ]; then
            quote_survey_errors
            die "some tasks have not started in time: ${swarm[coming]:-Swarm does not respond}." \
                "To see why, run: docker stack ps --no-trunc $STACK"
        fi
        meanwhile 2
    done
    [ -z "${swarm[lost]:-}" ] || warn "${swarm[lost]//$'\n'/; }"
}

# For a new stack. Swarm counts a task as running, and sends it clients, after its first health check.
wait_for_gateways() {
    local name until=$((SECONDS + 120))
    doing "waiting for the gateways"
    for name in $1; do
        until [[ $(docker service ls --filter "name=${STACK}_$name" --format '{{.Replicas}}') =~ ^([0-9]+)/([0-9]+) &&
            ${BASH_REMATCH[1]} -gt 0 && ${BASH_REMATCH[1]} = "${BASH_REMATCH[2]}" ]]; do
            if [ "$SECONDS" -ge "$until" ]; then
                say "note: some gateways are not running yet. To see why, run:" \
                    "docker service ps --no-trunc ${STACK}_$name"
                return
            fi
            meanwhile 0.5
        done
    done
}

is_declared() { see_tasks && [ "${swarm[job]}" = complete ]; }

# The job also brings the members and the labels.
wait_declared() {
    local until=$((SECONDS + PRIMARY_SECONDS)) tried_at=$SECONDS
    doing "waiting for the job ${STACK}_declare, which applies the member list"
    until is_declared; do
        [ "${swarm[job]:-}" = failed ] || tried_at=$SECONDS
        ((SECONDS < until && SECONDS - tried_at < OBSTACLE_SECONDS)) || {
            logs --raw --tail 5 "${STACK}_declare"
            die "the job ${STACK}_declare could not apply the member list or the node labels to the cluster. To find" \
                "the cause, run: $(me status)"
        }
        meanwhile 1
    done
}

# ---- for the cluster ----

# Commits would wait for that replay after the primary has handed over. The agent then decides again. A standby that
# replays more slowly than the primary writes never catches up, so only a smaller backlog is progress.
wait_for_replay() {
    local shrunk_at=$SECONDS moved_at=$SECONDS position='' least='' standby
    while see_status || true; standby=${seen[readiness.awaits_replay_of]}; [ -n "$standby" ]; do
        [ "$position" = "${seen[replay]}" ] || position=${seen[replay]} moved_at=$SECONDS
        [[ -n $least && ${seen[backlog]} -ge $least ]] || least=${seen[backlog]} shrunk_at=$SECONDS
        if ((SECONDS - shrunk_at >= PRIMARY_SECONDS || SECONDS - moved_at >= OBSTACLE_SECONDS)); then
            warn "the standby $standby is behind in replaying WAL and is not catching up, so commits may wait when" \
                "the primary restarts. To check the standby, run: $(me status)"
            return
        fi
        doing "waiting for the standby $standby to replay its WAL (current position: $position)"
        meanwhile 1
    done
}

wait_for_members() {
    local until=$((SECONDS + 600)) said=''
    doing "waiting for the cluster to apply the new member list"
    until see_status || true; [ -n "${seen[cluster_id]:-}" ] && [ -z "${seen[changing]:-}" ]; do
        [ "$SECONDS" -lt "$until" ] ||
            die "the cluster has not finished applying the new member list, and continues in the background. To see" \
                "the progress, run: $(me status)"
        if [ "$said" != "${seen[changing]:-$said}" ]; then
            said=${seen[changing]} until=$((SECONDS + 600)) # a large copy takes as long as it needs
            say "waiting for$said"
        fi
        meanwhile 1
    done
    say "the cluster has applied the new member list"
}

# Until `hactl status` exits with 0, or with $1 as before.
wait_settled() {
    local until=$((SECONDS + PRIMARY_SECONDS))
    doing "waiting for the cluster to recover"
    until ask_agents hactl status >/dev/null 2>&1 || [ $? -eq "$1" ]; do
        [ "$SECONDS" -lt "$until" ] ||
            die "the cluster has not recovered from this step in time. Fix the cause, then run this command again. To" \
                "find the cause, run: $(me status)"
        meanwhile 1
    done
}

# $1: whether the job runs; $2: why.
give_up_primary() {
    local cure="See the status above for what to do"
    ask_agents hactl status || [ $? -ne 3 ] || tell_tasks
    [ -z "$1" ] || is_declared || logs --raw --tail 2 "${STACK}_declare"
    [[ ${seen[head]:-$PRIMARY_IP} = "$PRIMARY_IP" ]] ||
        cure="The primary is ${seen[head]}; to keep it as the primary, ${seen[edit_to_keep]}, then deploy again"
    die "the stack is deployed, but $PRIMARY_IP is not the primary: $2. $cure"
} >&2

# Whether Swarm has done its part, so that an obstacle is not about to end by itself. $1: whether the job runs.
is_swarm_done() {
    see_tasks && [[ (-z $1 || ${swarm[job]} != waiting) && -z ${swarm[starts.${STACK}_database]:-} ]]
}

# $1: the `declared` one, or `any`. $2: whether the job runs. $3: whether the members change.
wait_for_primary() {
    local until=$((SECONDS + PRIMARY_SECONDS)) since=$SECONDS n_tries=0 why said who=$PRIMARY_IP done_so_far=''
    [ "$1" != any ] || who='a member'
    doing "waiting for $who to be the primary"
    while see_status || true; learn_cluster
        [ "${seen[head]} ${seen[declaration.primary]}" != "$PRIMARY_IP $PRIMARY_IP" ]; do
        [[ $1 != any || -z ${seen[head]} ]] || return 0
        [[ -z ${option[new_cluster]} || ${seen[notice.code]} != awaits_cluster ]] || allow_new_cluster
        [[ -z ${seen[notice.command]} || -n ${seen[head]} ]] ||
            give_up_primary "$2" "the members' addresses have changed"
        [[ -n ${option[wait]} || -z ${seen[may_take_hours]} ]] || return 0
        why=${seen[obstacle]:-${seen[why]:-no agent reports a reason}}
        [ -n "${seen[cluster_id]}" ] || why=${seen[obstacle]:-the cluster does not respond yet}
        doing "waiting for $who to be the primary: $why"
        [[ -n ${seen[obstacle]:-} && -z $3 ]] && is_swarm_done "$2" || since=$SECONDS
        # A holder that fails again and again repeats its positions.
        [[ -n ${seen[head]} || $done_so_far = *"|${seen[work_of_holder]}|"* ]] ||
            done_so_far+="|${seen[work_of_holder]}|" until=$((SECONDS + PRIMARY_SECONDS))
        ((SECONDS < until && SECONDS - since < OBSTACLE_SECONDS)) || give_up_primary "$2" "$why"
        if [[ -n ${seen[head]} && -z ${seen[obstacle]:-}${seen[is_moving]:-} ]] && { [ -z "$2" ] || is_declared; }; then
            [ -z "${seen[refusal_of_number]}" ] || die "${seen[refusal_of_number]}"
            doing "switching over from ${seen[head]} to $PRIMARY_IP"
            n_tries=$((n_tries + 1))
            [ "$n_tries" -le 3 ] || give_up_primary "$2" "$said"
            ! said=$(as_operator switchover "$PRIMARY_IP" --leader "${seen[head]}" --timeout 60 2>&1) || continue
        fi
        meanwhile 0.5
    done
}

# The last words of a deployment, from the last answer of the cluster.
tell_cluster() {
    local key
    for key in other_failover other_sync; do [ -z "${seen[$key]:-}" ] || warn "${seen[$key]}"; done
    say "primary ${seen[head]:-$PRIMARY_IP}, replicas" \
        "${seen[replicas]:-none}${seen[readers]:+, readers ${seen[readers]}}, failover ${seen[declaration.failover]}"
    if [ -z "${seen[head]}" ]; then
        say "the cluster does not accept connections yet. To see the progress, run: $(me status)"
    elif [ "${seen[site.role]}" = standby ]; then
        say "this is a standby cluster, so it does not accept writes"
    else
        say "the primary accepts writes"
    fi
}
