# shellcheck shell=bash
# Part of deploy/hawser: changing the members without a restart.
#
# The lists are labels of the services, and the variables are templates that name these labels. Swarm
# fills them in when it makes a task, and replaces no task for a label. So each new task has the present
# members, and the job `declare` tells them to the agents that run.
# shellcheck disable=SC2154,SC2034

declare -A running=() # the databases' variables, as their next task would get them
has_other_members='' needs_restart='' only_joins=''
loss='' # what the cluster loses with the new list, in lines
ANSWER_SECONDS=30

find_running() {
    local line
    while IFS= read -r line; do
        [[ $line != ?*=* ]] || running[${line%%=*}]=${line#*=}
    done < <(variables_of "${STACK}_database" | tac)
}

sorted() {
    local all
    read -r -d '' -a all <<<"${*//,/ }" || true
    [ ${#all[@]} -le 1 ] || mapfile -t all < <(printf '%s\n' "${all[@]}" | sort)
    echo "${all[*]}"
}

# Whether the deployment changes what the agents declare besides the members. Each then declares its
# whole environment again, and with it the primary that is named there.
changes_declaration() {
    local name
    for name in HA_FAILOVER HA_LEASE_MS HA_MAX_LAG HA_SYNC HA_SYNC_COUNT; do
        [ "${running[$name]:-}" = "${!name:-${preset[$name]:-}}" ] || return 0
    done
    return 1
}

count() { sorted "$@" | wc -w; }

leaving_members() {
    local address
    for address in $(running_members); do
        # shellcheck disable=SC2086 # one word an address
        contains "$address" ${HA_MEMBERS//,/ } || echo "$address"
    done
}

# Where no cluster answers, or the image is older than 0.3.0, only the two lists tell.
loss_by_lists() {
    local address
    for address in $(leaving_members); do
        echo "$address leaves, and it is not known what the cluster loses with it: $(me status)"
    done
    if [ "$(count "$PRIMARY_IP" "$REPLICAS_IP")" -lt 2 ] ||
        [ "$(count "$PRIMARY_IP" "$REPLICAS_IP" "${WITNESS_IPS:-}")" -lt 3 ]; then
        say "note: the new list allows no failover, which needs a standby and three voters" >&2
    fi
}

say_loss() {
    local line
    while IFS= read -r line; do [ -z "$line" ] || say "note: $line"; done <<<"$loss"
} >&2

# It is not started here: each rotation restarts all tasks, and clients need the new values.
offer_rotation() {
    local leaving
    leaving=$(leaving_members | xargs)
    [ -z "$leaving" ] || say "note: ${leaving// /, } had the cluster's secrets. Unless you wipe what is removed," \
        "rotate them afterwards: '$(me rotate cluster)', and likewise" \
        "$(cut -d ' ' -f 1 <<<"$SECRET_TABLE" | grep -vx cluster | xargs)"
} >&2

# A script may have a terminal at which nobody sits, and 0.2.0 asked nothing. So silence lets the
# deployment go on, which removes no volume.
confirm_loss() {
    local answer until=$((SECONDS + ANSWER_SECONDS)) what=${loss:+change the members}
    [[ -n $loss${plan[weakening]:-} && -z $force && -t 0 && -t 2 ]] || return 0
    doing ''
    printf 'Really %s? Without an answer this goes on in %s s. [y/N] ' "${what:-deploy}" "$ANSWER_SECONDS" >&2
    # SIGTTIN would stop a job in the background.
    if answer=$(trap '' TTIN; read -r -t "$ANSWER_SECONDS" 2>/dev/null && echo "$REPLY"); then
        [[ $answer = [yY]* ]] || die "aborted; nothing was changed"
        return
    fi
    [ "$SECONDS" -ge "$until" ] || sleep $((until - SECONDS)) # after Ctrl-D there is time for Ctrl-C
    echo >&2
    say "nobody answered; with --force it does not ask" >&2
}

# Founders are a majority of their list, and include its primary. So the running list may have a cluster
# that the founders of the new list do not meet, if it has another primary that is silent with a majority.
may_hide_cluster() {
    local address n_silent=0 voters=("${running[PRIMARY_IP]}" "${running[REPLICAS_IP]:-}" "${running[WITNESS_IPS]:-}")
    [[ ${voters[0]} != "$PRIMARY_IP" && -z ${seen[answers.${voters[0]}]:-} ]] || return 1
    for address in $(sorted "${voters[@]}"); do
        [ -n "${seen[answers.$address]:-}" ] || n_silent=$((n_silent + 1))
    done
    [ $((2 * n_silent)) -gt "$(count "${voters[@]}")" ]
}

# The services keep their words as long as the members are the same: a task that restarts with another
# primary would declare it. Moving the primary is the business of the job.
plan_members() {
    local had
    had="$(sorted "${running[PRIMARY_IP]:-}" "${running[REPLICAS_IP]:-}")/$(sorted "${running[WITNESS_IPS]:-}")"
    had+="/$(sorted "${running[READER_IPS]:-}")"
    export MEMBERS_PRIMARY_IP=$PRIMARY_IP MEMBERS_REPLICAS_IP=$REPLICAS_IP
    export HA_MEMBERS="$PRIMARY_IP $REPLICAS_IP witness ${WITNESS_IPS:-} reader $READER_IPS"
    only_joins=${running[HA_JOIN]:-}
    if [ "$had" = "$(sorted "$PRIMARY_IP" "$REPLICAS_IP")/$(sorted "${WITNESS_IPS:-}")/$(sorted "$READER_IPS")" ]; then
        if [ "${running[PRIMARY_IP]}" = "$PRIMARY_IP" ] || ! changes_declaration; then
            MEMBERS_PRIMARY_IP=${running[PRIMARY_IP]} MEMBERS_REPLICAS_IP=${running[REPLICAS_IP]:-}
        fi
    elif [ -n "${running[PRIMARY_IP]:-}" ]; then
        has_other_members=1
        see_status || true
        loss=${seen[loss]-$(loss_by_lists)}
        # New nodes may be a majority of the list, and would found a cluster of their own.
        if [ -n "${seen[cluster_id]:-}" ] || is_declared 2>/dev/null; then
            only_joins=on
        elif may_hide_cluster; then
            only_joins=on
            say "note: the former members do not answer and may have a cluster, so the new ones found none." \
                "If there never was one, type docker stack rm $STACK, and deploy again" >&2
        fi
        [ -n "${seen[takes_list]:-}" ] || needs_restart=1
    fi
    [ "$reader" = "$HAWSER_DATABASE_IMAGE" ] || only_joins='' # the image of 0.1.0 would refuse it
}

# For files().
file_of_members() {
    local service name names
    local -A value=([PRIMARY_IP]=$MEMBERS_PRIMARY_IP [REPLICAS_IP]=$MEMBERS_REPLICAS_IP [READER_IPS]=$READER_IPS
        [WITNESS_IPS]=${WITNESS_IPS:-} [HA_JOIN]=$only_joins [HA_CLUSTER_ID]=$(id_for_tasks))
    for service in database ${witness:+witness} pgpool pgbouncer; do
        names=(PRIMARY_IP REPLICAS_IP READER_IPS HA_CLUSTER_ID)
        [[ $service = pg* ]] || names+=(WITNESS_IPS HA_JOIN)
        printf '  %s:\n    environment:\n' "$service"
        for name in "${names[@]}"; do echo "      $name: '{{index .Service.Labels \"hawser.$name\"}}'"; done
        printf '    deploy:\n      labels:\n'
        for name in "${names[@]}"; do echo "        hawser.$name: $(yaml_text "${value[$name]}")"; done
    done | overlay members
}

# The tasks that wait on nodes which become members, each as "SERVICE NODE_ID".
waiting_tasks() {
    local service address id
    for id in $node_ids; do
        address=$(describe_nodes <<<"$id" | cut -d ' ' -f 2)
        # shellcheck disable=SC2046,SC2086 # one word an address
        if contains "$address" ${HA_MEMBERS//,/ } && ! contains "$address" $(running_members); then
            for service in database witness; do
                [ -z "$(tasks_on "$service" "$id")" ] || echo "$service $id"
            done
        fi
    done
}
running_members() {
    sorted "${running[PRIMARY_IP]:-} ${running[REPLICAS_IP]:-} ${running[WITNESS_IPS]:-} ${running[READER_IPS]:-}"
}
tasks_on() { docker service ps -q --filter "node=$2" --filter desired-state=running "${STACK}_$1" 2>/dev/null; }

# Swarm has no command that replaces a single task; but it ends one whose node is labelled against it.
replace_task() {
    local had until=$((SECONDS + 30)) back=(--label-rm "$1")
    had=$(docker node inspect --format "{{index .Spec.Labels \"$1\"}}" "$2")
    [ -z "$had" ] || back=(--label-add "$1=$had")
    trap 'docker node update "${back[@]}" "$2"; exit 1' INT TERM
    docker node update --label-add "$1=false" "$2"
    while [ -n "$(tasks_on "$1" "$2")" ] && [ "$SECONDS" -lt "$until" ]; do sleep 0.2; done
    sleep 8 # Swarm counts its ports as free at once, and the container ends some seconds later
    docker node update "${back[@]}" "$2"
    trap - INT TERM
} >/dev/null

# After the deployment; $1 is what waiting_tasks() said before it.
bring_members_in() {
    local service id
    if [ -n "$needs_restart" ]; then
        say "note: no cluster of level 6 answers, so the tasks restart one by one to get the new members"
        for service in database witness pgpool pgbouncer; do
            # shellcheck disable=SC2086 # one word each
            ! contains "${STACK}_$service" $services ||
                docker service update --detach --force "${STACK}_$service" >/dev/null
        done
    elif [ -n "$1" ]; then
        while read -r service id; do replace_task "$service" "$id"; done <<<"$1"
    fi
}

wait_for_members() {
    local until=$((SECONDS + 600)) said=''
    doing "waiting for the members"
    until see_status || true; [ -n "${seen[cluster_id]:-}" ] && [ -z "${seen[changing]:-}" ]; do
        [ "$SECONDS" -lt "$until" ] ||
            die "the members are not yet as listed; the change goes on: $(me status)"
        if [ "$said" != "${seen[changing]:-$said}" ]; then
            said=${seen[changing]} until=$((SECONDS + 600)) # a large copy takes as long as it needs
            say "waiting for$said"
        fi
        meanwhile 1
    done
    say "the members are as listed"
}
