# shellcheck shell=bash
# Part of deploy/hawser: making the file's primary the cluster's.
#
# The job `declare` counts only when it names another primary than at its last run, because Swarm repeats it
# on each node that returns. So a primary that has moved since is brought back from here, by a switchover
# that needs a serving primary and is no consent to lose commits (docs/internals/protocol.md, "The gate").
# Under HA_FAILOVER=auto it stays where it is.
# shellcheck disable=SC2154,SC2034

PRIMARY_SECONDS=600
OBSTACLE_SECONDS=30 # more than a task needs to restart
takes_any_primary=''

# Whether the deployment before has declared the same primary, to its end. Without the job, only the file tells.
is_primary_repeated() (
    if needs_certificate; then
        [ "$(print_deployed 2>/dev/null)" = "${kept%$'\n'}" ]
    else
        find_news
        [ -n "$is_said" ] || { is_declared && [[ $(ask_service "${STACK}_declare" \
            '{{.Spec.TaskTemplate.ContainerSpec.Args}}') = "[declare $PRIMARY_IP --number ${HA_DECLARATION:-0} "* ]]; }
    fi
)

# A deployment that began beside a serving primary agrees to no loss. Only that primary's own agent knows
# that it serves: the others count on a lost one until its lease ends.
look_before() {
    local head
    export HACTL_PLANNED=''
    [ -n "${running[PRIMARY_IP]:-}" ] || return 0
    [ -n "$has_other_members" ] || see_status || true
    head=${seen[head]:-}
    [ "$head" != "$PRIMARY_IP" ] || return 0
    if [[ ${seen[declaration.failover]:-} = auto && ${running[HA_FAILOVER]:-} = "${HA_FAILOVER:-declared}" &&
        -z $has_other_members ]] && is_primary_repeated; then
        takes_any_primary=1
    fi
    [ -n "$head" ] || return 0
    if [ -n "$takes_any_primary" ]; then
        say "note: the primary is $head now, and stays it; to move it: $(me declare "$PRIMARY_IP")" >&2
    else
        refuse_lower_number
        say "note: the primary is $head now, and a deployment moves it to $PRIMARY_IP" >&2
    fi
    if (only_agent=$head; see_status || true; [ -n "${seen[head]:-}" ]); then HACTL_PLANNED=1; fi
}

refuse_lower_number() {
    [ "${HA_DECLARATION:-0}" -gt 0 ] 2>/dev/null && [ "$HA_DECLARATION" -lt "${seen[number]:-0}" ] || return 0
    die "HA_DECLARATION=$HA_DECLARATION: the cluster has recorded ${seen[number]}, so this file is outdated, and" \
        "the primary stays ${seen[head]}; allowed: the newest file, or a higher number"
}

# The edit after which the file names the primary that serves.
edit_to_keep() {
    local address others=''
    if [ -n "${POSTGRES_PRIMARY_NODE:-}" ]; then
        echo "set POSTGRES_PRIMARY_NODE=${seen[head_name]:-${seen[head]}}"
        return
    fi
    for address in $PRIMARY_IP ${REPLICAS_IP:+${REPLICAS_IP//,/ }}; do
        [ "$address" = "${seen[head]}" ] || others+=${others:+,}$address
    done
    echo "set PRIMARY_IP=${seen[head]} and REPLICAS_IP=$others"
}

# For `status`. The agents do not know which primary the file names, or by which variable. The deployment is
# needed too: under HA_FAILOVER=declared the primary returns by itself to the member that was deployed last.
tell_drift_of_file() {
    local wanted=${POSTGRES_PRIMARY_NODE:-$PRIMARY_IP}
    [[ -n ${seen[head]:-} && -n $wanted ]] || return 0
    ! contains "$wanted" "${seen[head]}" "${seen[head_name]-${POSTGRES_PRIMARY_NODE:-}}" || return 0
    # Under HA_FAILOVER=auto, only a file that has changed since its deployment moves the primary.
    [[ ${seen[declaration.failover]:-} != auto || ${HA_FAILOVER:-} != auto || -z ${seen[deployed.$wanted]:-} ]] || return 0
    echo "Warning: ${set_in[POSTGRES_PRIMARY_NODE]:-${set_in[PRIMARY_IP]:-the environment}}: the primary is" \
        "$wanted there, but ${seen[head]} in the cluster; the next deployment can move the primary"
    echo "  What to do: To keep it where it is, $(edit_to_keep) there, and deploy."
    echo "  See docs/troubleshooting.md#the-deployment-differs-from-the-cluster"
}

give_up_primary() {
    local cure="The status above says what to do"
    ask_agents hactl status || [ $? -ne 3 ] || tell_tasks
    [ -n "$is_said" ] || is_declared || logs --raw --tail 2 "${STACK}_declare"
    [[ ${seen[head]:-$PRIMARY_IP} = "$PRIMARY_IP" ]] ||
        cure="The primary is ${seen[head]}; to keep it there, $(edit_to_keep), and deploy again"
    die "the stack is deployed, but $PRIMARY_IP is not the primary: $1. $cure"
} >&2

# Whether Swarm has done its part, so that an obstacle is not about to end by itself.
is_swarm_done() {
    [[ -n $is_said || $(job_states) =~ running|complete|failed ]] && [ -z "$has_other_members" ] &&
        [[ $(docker service ps --filter desired-state=running --filter desired-state=ready \
            --format '{{.CurrentState}}' "${STACK}_database") != *@(Ready|Preparing|Starting)* ]]
}

wait_for_primary() {
    local until=$((SECONDS + PRIMARY_SECONDS)) since=$SECONDS n_tries=0 why said
    doing "waiting for $PRIMARY_IP to be the primary"
    while see_status || true; learn_cluster
        [ "${seen[head]:-} ${seen[declaration.primary]:-}" != "$PRIMARY_IP $PRIMARY_IP" ]; do
        [[ -z $takes_any_primary || -z ${seen[head]:-} ]] || return 0
        [[ -z ${seen[notice.command]:-} || -n ${seen[head]:-} ]] || give_up_primary "the members have other addresses"
        # The first primary may have hours of init scripts or of a copy before it.
        [[ -n $wait || -z ${seen[is_founder]:-} ]] || return 0
        # A standby cluster may wait for its source to let it in.
        [[ -n $wait${seen[head]:-} || "${seen[site.role]} ${seen[declaration.primary]}" != "standby $PRIMARY_IP" ]] || return 0
        why=${seen[obstacle]:-${seen[why]:-no agent tells why}}
        [ -n "${seen[cluster_id]:-}" ] || why=${seen[obstacle]:-no cluster answers yet}
        doing "waiting for $PRIMARY_IP to be the primary: $why"
        [ -n "${seen[obstacle]:-}" ] && is_swarm_done || since=$SECONDS
        ((SECONDS < until && SECONDS - since < OBSTACLE_SECONDS)) || give_up_primary "$why"
        if [[ -n ${seen[head]:-} && -z ${seen[obstacle]:-}${seen[is_moving]:-} ]] && { [ -n "$is_said" ] || is_declared; }; then
            refuse_lower_number
            doing "switching over from ${seen[head]} to $PRIMARY_IP"
            n_tries=$((n_tries + 1))
            [ "$n_tries" -le 3 ] || give_up_primary "$said"
            ! said=$(as_operator switchover "$PRIMARY_IP" --leader "${seen[head]}" --timeout 60 2>&1) || continue
        fi
        meanwhile 0.5
    done
}

# The last words of a deployment, from the last answer of the cluster.
tell_cluster() {
    local name key wanted
    for name in FAILOVER SYNC; do
        key=declaration.${name,,} name=HA_$name
        wanted=${!name:-${preset[$name]:-}}
        [ "${seen[$key]:-${wanted,,}}" = "${wanted,,}" ] ||
            say "note: $(with_line "$name=$wanted"), but the cluster has ${seen[$key]}. If that outlasts the update," \
                "a setting overrides the file: hactl settings unset $name" >&2
    done
    say "primary ${seen[head]:-$PRIMARY_IP}${seen[replicas]+, replicas ${seen[replicas]:-none}}${seen[readers]:+, readers ${seen[readers]}}${seen[declaration.failover]:+, failover ${seen[declaration.failover]}}"
    if [ -z "${seen[head]}" ]; then
        say "it does not serve yet: $(me status)"
    elif [ "${seen[site.role]}" = standby ]; then
        say "a standby cluster takes no writes"
    else
        say "the primary accepts writes"
    fi
}

# A person's command, and not the job's: after the job had named another primary, the unchanged file would be
# news, and so a consent. It goes by the cluster that runs, because in an emergency the file may be outdated.
declare_primary() {
    local address=$1
    see_status || true
    if [ -n "${seen[address.$1]:-}${seen[answers.$1]:-}" ] && [ -n "$(member_here)" ]; then
        address=${seen[address.$1]:-$1}
    elif add_swarm; then
        refuse_newer_stack
        find_generations
        address=$(node_address "$1")
        [ -n "$address" ] || die "$1: no node of this Swarm; allowed: $(nodes | awk '{print $1}' | xargs)"
    elif [ -z "$(member_here)" ]; then
        die "no member runs on this node; on one that does, type: hactl switchover $1"
    fi
    doing "waiting for $address to be the primary"
    as_operator declare "$address" --force --wait --timeout $PRIMARY_SECONDS ||
        die "$address is not the primary: $(me status)"
    say "declared $address; write it into ${env_file##*/} too, or a later deployment can revert it"
}
