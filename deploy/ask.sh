# shellcheck shell=bash
# Part of deploy/hawser: asking the agents. Swarm gives a manager no secret, so it reads without
# verification. Where they demand a client certificate, which neither it nor the job `declare` has,
# hactl runs in a member's container on this node.
# shellcheck disable=SC2154

only_agent='' # the address of the one that is asked, instead of all

needs_certificate() { [ "${HA_HTTP_CLIENT_CERT:-}" = required ]; }

agents_url() {
    local address url='' all
    local scheme=http # which agents of level 1 speak, too
    [ "${HA_HTTP_TLS:-}" != required ] || scheme=https
    # A witness as well: who leads the agents knows why there is no primary, and that may be it.
    all=$(sorted "$PRIMARY_IP ${REPLICAS_IP:-} ${WITNESS_IPS:-} $READER_IPS $(running_members)")
    for address in ${only_agent:-$all}; do
        [[ $address != *:* ]] || address="[$address]"
        [[ $url = *"//$address:"* ]] || url+="${url:+,}$scheme://$address:${HA_HTTP_PORT:-8008}"
    done
    echo "$url"
}

# What hactl tells to type works on each node that runs a database.
ask_agents() {
    local id url as="HACTL_AS=docker exec \$(docker ps -qf name='/${STACK}_database\\.') hactl"
    local cause="HACTL_CAUSE=${swarm[explains]:+the cause is below}"
    url=$(agents_url)
    if ! needs_certificate; then
        in_twin /dev/null "HA_URL=$url" "$as" "$cause" "$@" && return "$twin_status"
        docker run --rm -e HA_URL="$url" -e "$as" -e "$cause" "$HAWSER_DATABASE_IMAGE" "$@"
        return
    fi
    id=$(member_here)
    if [ -z "$id" ]; then
        say "HA_HTTP_CLIENT_CERT=required: no member runs on this node now; allowed: a manager that runs one" >&2
        return 3
    fi
    docker exec -e "$as" -e "$cause" ${HA_NODE_LABELS:+-e HA_NODE_LABELS -e HA_MEMBERS -e HACTL_PLANNED} \
        ${only_agent:+-e "HA_URL=${url/http:/https:}"} "$id" "$@"
}

# Runs hactl $2... with the secret of $1, OBSERVER or OPERATOR. Only a task can read that, so one runs on this
# node for a moment. The subshell removes it.
in_task() (
    local name=${STACK}_hactl_$$ secret=$1_SECRET id='' until=$((SECONDS + 60))
    trap 'docker service rm "$name" >/dev/null 2>&1' EXIT
    create_task --name "$name" \
        --constraint "node.id==$(docker info --format '{{.Swarm.NodeID}}')" --log-driver json-file \
        --secret "source=${!secret},target=secret,mode=0400" --env "HA_$1_SECRET_FILE=/run/secrets/secret" \
        --env "PRIMARY_IP=${MEMBERS_PRIMARY_IP:-${running[PRIMARY_IP]:-}}" \
        --env "REPLICAS_IP=${MEMBERS_REPLICAS_IP-${running[REPLICAS_IP]:-}}" \
        --env "HA_HTTP_PORT=${HA_HTTP_PORT:-8008}" "$HAWSER_DATABASE_IMAGE" hactl "${@:2}" >"$scratch/task" || exit
    until [ -n "$id" ]; do
        [ "$SECONDS" -lt "$until" ] || die "Swarm starts no task on this node; try another manager"
        sleep 0.3
        id=$(docker ps -a -q -f "label=com.docker.swarm.service.id=$(<"$scratch/task")" -f status=running -f status=exited)
    done
    docker logs --follow "$id"
    [ "$(docker wait "$id")" = 0 ]
)

as_operator() {
    local id
    id=$(member_here)
    if [ -n "$id" ]; then docker exec "$id" hactl "$@"; else in_task OPERATOR "$@"; fi
}

# In the place of the job. The container may not have started yet, or be replaced meanwhile.
declare_from_member() {
    local until=$((SECONDS + 600)) status
    doing "declaring $PRIMARY_IP"
    while :; do
        status=0
        ask_agents hactl declare "$PRIMARY_IP" "$@" --wait || status=$?
        [ "$status" -ne 0 ] || return 0
        if [ "$status" -eq 2 ] || [ "$SECONDS" -ge "$until" ]; then
            die "the primary $PRIMARY_IP is not declared, or does not accept writes yet: $(me status)"
        fi
        meanwhile 5
    done
}

# A Swarm without a leader holds the status up only if the file and this node lead to no agent.
show_status() {
    local status=0 asking surveying
    survey 2 &
    surveying=$!
    ask_agents hactl status >"$scratch/said" 2>"$scratch/unsaid" &
    asking=$!
    see_status || true
    wait "$asking" || status=$?
    ! wait "$surveying" || judge_survey
    if { ! contains "$status" 0 1 5 && add_swarm 0; } || [ -n "${swarm[explains]:-}" ]; then
        doing "asking the agents"
        status=0
        ask_agents hactl status >"$scratch/said" 2>"$scratch/unsaid" || status=$?
        if [ "$status" -eq 3 ]; then tell_tasks >>"$scratch/said"; else see_status || true; fi
    fi
    doing ''
    cat "$scratch/unsaid" >&2
    cat "$scratch/said"
    [ -z "${swarm[warning]:-}" ] || echo "${swarm[warning]}"
    tell_drift_of_file
    return "$status"
}

# `upgrade` is hactl upgrade in the container of a member on this node.
# That container has the secret; and the agents go on if this command is interrupted.
upgrade() {
    local id terminal=()
    local typed="hactl upgrade${*:+ $*}"
    # A task that is replaced meanwhile would undo it.
    [ $# -eq 0 ] || contains --undo "$@" || takes_rollback=1 wait_updated "${STACK}_database"
    id=$(member_here)
    [ -n "$id" ] || die "no member runs on this node; on one that runs a database, type:" \
        "docker exec -it \$(docker ps -qf name='/${STACK}_database\\.') $typed"
    if [ -t 0 ] && [ -t 1 ]; then terminal=(-it); doing ''; else doing "waiting for $typed"; fi
    docker exec "${terminal[@]}" "$id" hactl upgrade "$@" || exit
    ! contains --finish "$@" ||
        say "next, set HAWSER_DATABASE_IMAGE to the image with the new version alone: $(me deploy)"
}
