# shellcheck shell=bash
# Part of deploy/hawser: asking the agents. Swarm gives a manager no secret, so it reads without
# verification. Where they demand a client certificate, which neither it nor the job `declare` has,
# hactl runs in a member's container on this node.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

only_agent='' # the address of the one that is asked, instead of all

# The container of a member on this node.
member_here() { docker ps -q -f "name=/${STACK}_database\\." -f "name=/${STACK}_witness\\." | sed -n 1p; }

agents_url() {
    local address url='' all
    local scheme=http # an update also reads the status of agents that have no TLS
    [ "${HA_HTTP_TLS:-}" != required ] || scheme=https
    # A witness as well: who leads the agents knows why there is no primary, and that may be it.
    all="${PRIMARY_IP:-} ${REPLICAS_IP:-} ${WITNESS_IPS:-} ${READER_IPS:-} ${RUNNING_MEMBERS:-}"
    for address in ${only_agent:-${all//,/ }}; do
        [[ $address != *:* ]] || address="[$address]"
        [[ $url = *"//$address:"* ]] || url+="${url:+,}$scheme://$address:${HA_HTTP_PORT:-8008}"
    done
    echo "$url"
}

ask_agents() {
    local id url as
    local cause="HACTL_CAUSE=${swarm[explains]:+the cause is below}"
    url=$(agents_url) as=$(as_hactl)
    if [ "${HA_HTTP_CLIENT_CERT:-}" != required ]; then
        in_reader /dev/null "HA_URL=$url" "$as" "$cause" "$@"
        return
    fi
    id=$(member_here)
    if [ -z "$id" ]; then
        say "HA_HTTP_CLIENT_CERT=required: the agents require a client certificate, and no Hawser container that has" \
            "one is running on this node. Run this command on a manager that runs a database or a witness" >&2
        return 3
    fi
    docker exec -e "$as" -e "$cause" ${HA_NODE_LABELS:+-e HA_NODE_LABELS -e HA_MEMBERS -e HACTL_PLANNED} \
        ${only_agent:+-e "HA_URL=${url/http:/https:}"} "$id" "$@"
}

as_operator() {
    local id
    id=$(member_here)
    if [ -n "$id" ]; then docker exec "$id" hactl "$@"; else in_task OPERATOR "$@"; fi
}

# In the place of the job. The container may not have started yet, or be replaced meanwhile.
declare_from_member() {
    local until=$((SECONDS + 600)) status
    doing "setting $PRIMARY_IP as the primary"
    while :; do
        status=0
        ask_agents hactl declare "$PRIMARY_IP" --number "${HA_DECLARATION:-0}" --wait || status=$?
        [ "$status" -ne 0 ] || return 0
        if [ "$status" -eq 2 ] || [ "$SECONDS" -ge "$until" ]; then
            die "$PRIMARY_IP could not be set as the primary, or does not accept writes yet. To find the cause, run:" \
                "$(me status)"
        fi
        meanwhile 5
    done
}

# Of all agents, or of the one at $1.
ask_status() { only_agent=${1:-} ask_agents hactl status --json; }

# Fills `seen`, and has the exit status of hactl status.
see_status() {
    local status=0
    seen=()
    [ -n "$reader" ] || return 3
    mkdir -p "$scratch/agents"
    ask_status '' >"$scratch/agents/status" 2>/dev/null || status=$?
    judge "$scratch/agents"
    return "$status"
}

# ---- the verb `status` ----

# Swarm's errors for database tasks that do not stay up, for example because a port is in use or the agent exits.
tell_tasks() {
    local said
    said=$(docker service ps --no-trunc --format '{{.Node}}: {{.Error}}' "${STACK}_database" 2>&1 |
        grep -v ': $' | sort -u | head -n 9) || true
    [ -z "$said" ] || say "Swarm reports these errors for the database tasks:"$'\n'"$said"
    say "to see the recent logs of the agents, run: $(me logs)"
}

# The deployment is needed too: under HA_FAILOVER=declared the primary returns by itself to the member that was
# deployed last.
tell_drift_of_file() {
    [ -n "${seen[would_move_primary]:-}" ] || return 0
    echo "Warning: ${set_in[POSTGRES_PRIMARY_NODE]:-${set_in[PRIMARY_IP]:-the environment}} sets the primary to" \
        "${POSTGRES_PRIMARY_NODE:-$PRIMARY_IP}, but the current primary is ${seen[head]}. The next deployment can" \
        "move the primary"
    echo "  What to do: To keep the current primary, ${seen[edit_to_keep]} there, then deploy."
    echo "  See docs/troubleshooting.md#the-deployment-differs-from-the-cluster"
}

ask_swarm_for_members() {
    add_swarm 0 || return
    if [ -n "$reader" ]; then decide look 2>/dev/null; else find_running_members service "${STACK}_database"; fi
}

# The agents show the names of roles, databases and slots only to a client with a secret. The arguments are options of
# hactl. If this fails, the status without those names stays.
ask_for_details() {
    local id
    id=$(member_here)
    doing "asking the agents for the details"
    if [ -n "$id" ]; then
        timeout 10 docker exec -e "$(as_hactl)" "$id" hactl status "$@"
    elif [ ${#swarm[@]} -gt 0 ]; then
        in_task OBSERVER status "$@"
    fi >"$scratch/details" 2>/dev/null || true
    [ ! -s "$scratch/details" ] || mv "$scratch/details" "$scratch/said"
}

# A Swarm without a leader holds the status up only if the file and this node lead to no agent. The arguments are
# options of hactl.
show_status() {
    local status=0 printing surveying
    timeout 2 docker node ls -q >/dev/null 2>&1 && survey_tasks &
    surveying=$!
    ask_agents hactl status "$@" >"$scratch/said" 2>"$scratch/unsaid" &
    printing=$!
    mkdir "$scratch/both" # for a single run of hadeploy
    [ -z "$reader" ] || ask_status '' >"$scratch/both/status" 2>/dev/null || true
    wait "$printing" || status=$?
    ! wait "$surveying" || mv "$scratch/swarm"/* "$scratch/both"
    [ -z "$reader" ] || judge "$scratch/both"
    if { ! contains "$status" 0 1 5 && ask_swarm_for_members; } || [ -n "${swarm[explains]:-}" ]; then
        doing "asking the agents for their status"
        status=0
        ask_agents hactl status "$@" >"$scratch/said" 2>"$scratch/unsaid" || status=$?
        if [ "$status" -eq 3 ]; then tell_tasks >>"$scratch/said"; else see_status || true; fi
    fi
    [ -z "${seen[has_hidden_details]:-}" ] || ask_for_details "$@"
    doing ''
    cat "$scratch/unsaid" >&2
    cat "$scratch/said"
    [ -z "${swarm[warning]:-}" ] || tell "${swarm[warning]}"
    tell_drift_of_file
    [ ${#swarm[@]} -eq 0 ] || tell_age_of_saved
    return "$status"
}

# ---- the verbs `logs` and `declare` ----

# Docker waits without end for the log of a task whose node is off, after it showed all others; and
# for some seconds after a service began it shows nothing, and calls that well.
logs() {
    local status=0 said
    doing "waiting for the log"
    if [ -n "${option[lost]}" ]; then
        local_log "${*: -1}" || die "no container of ${*: -1} is on this node. Run this command on another node"
        return
    fi
    said=$(timeout 10 docker service logs "$@" 2>&1) || status=$?
    [ -z "$said" ] || printf '%s\n' "$said"
    # After the loss of a manager, Swarm may reach no node for a while.
    if [[ $1 != --raw && $said != *@*" | "* ]] && local_log "${*: -1}"; then
        return 0
    elif [ "$status" -eq 124 ]; then
        say "note: a node does not respond, so its log is missing from this output"
    elif [ -z "$said" ]; then
        say "note: Docker has no log yet; try again in a moment"
    fi
    return 0
}

local_log() {
    local id
    id=$(docker ps -a -q -f "name=/$1\\." | sed -n 1p)
    [ -n "$id" ] || return 1
    say "note: this output contains only the log of this node" >&2
    docker logs --tail 200 "$id" 2>&1
}

declare_address() {
    doing "waiting for $1 to be the primary"
    as_operator declare "$1" --force --wait --timeout "$PRIMARY_SECONDS" ||
        die "$1 has not become the primary. To find the cause, run: $(me status)"
    say "$1 is the primary. Set it as the primary in ${option[env_file]##*/} too, or a later deployment can move the" \
        "primary back"
}

# A person's command, and not the job's: after the job had named another primary, the unchanged file would be
# news, and so a consent. It goes by the cluster that runs, because in an emergency the file may be outdated.
declare_primary() {
    see_status || true
    if [ -n "${seen[address.$1]:-}${seen[answers.$1]:-}" ] && [ -n "$(member_here)" ]; then
        declare_address "${seen[address.$1]:-$1}"
    elif [ -n "$reader" ] && add_swarm; then
        decide declare
    elif [ -n "$(member_here)" ]; then
        declare_address "$1"
    else
        die "no database or witness is running on this node. On a node that runs one, run: $(me switchover "$1")"
    fi
}
