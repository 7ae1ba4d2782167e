# shellcheck shell=bash
# Part of deploy/hawser: which cluster the stack has.
#
# The ID is a label of the Docker config STACK_cluster, which `docker stack rm` keeps. Tasks get it as
# HA_CLUSTER_ID, in the way of members.sh, so nodes without their volumes found no second cluster.
# shellcheck disable=SC2154,SC2034

kept_id=''    # in the config
cluster_id='' # that the tasks get; empty lets them found a cluster

# The answer is the exit status, as in nodes.sh: 0 for nothing, 3 for data alone, 4 for a member's state.
# shellcheck disable=SC2016 # for the shell in the container
VOLUME_PROBE='[ ! -e "$HA_STATE_DIR/log" ] || exit 4; [ ! -e "$PGDATA/PG_VERSION" ] || exit 3'

recall_cluster() {
    kept_id=$(docker config ls --filter "label=hawser.cluster.of=$STACK" --format '{{.Label "hawser.cluster"}}') ||
        no_answer
    cluster_id=${HA_CLUSTER_ID:-${kept_id:-${running[HA_CLUSTER_ID]:-}}} cluster_id=${cluster_id,,}
    [ -n "$new_cluster$restore_to" ] || return 0
    [ -z "${HA_CLUSTER_ID:-}" ] ||
        die "HA_CLUSTER_ID=$HA_CLUSTER_ID: the nodes would wait for that cluster; allowed for a new one: no such line"
    [[ -z $new_cluster || -z ${running[PRIMARY_IP]:-} ]] ||
        die "--new-cluster: the stack $STACK exists; nothing was changed. First type: docker stack rm $STACK"
    cluster_id=''
}

# The images before 0.4.0 would refuse the variable.
id_for_tasks() { [[ $reader != "$HAWSER_DATABASE_IMAGE" || -z ${preset[HA_CLUSTER_ID]+set} ]] || echo "$cluster_id"; }

# Of the cluster that answered last, unless two did.
seen_id() { [ "${seen[notice.code]:-}" = two_clusters ] || echo "${seen[cluster_id]:-}"; }

# Whether somebody has removed the cluster from every node. A volume that is there and empty, or a node that is
# silent, may only lack its disk.
is_removed_everywhere() {
    local name=${STACK}_check_$$_volumes volume=${HAWSER_VOLUME:-${STACK}_database} tasks node is_here=''
    local until=$((SECONDS + TRIAL_SECONDS / 2))
    doing "looking into the volumes"
    ! docker volume inspect "$volume" >/dev/null 2>&1 || is_here=1
    probes+=(["$name"]=database)
    create_task --name "$name" --mode global \
        --constraint node.labels.database!=false --read-only --entrypoint sh \
        --env "PGDATA=${PGDATA:-/var/lib/postgresql/data}" --mount \
        "type=volume,source=$volume,target=/var/lib/postgresql,volume-label=com.docker.stack.namespace=$STACK" \
        "$HAWSER_DATABASE_IMAGE" -c "$VOLUME_PROBE" >/dev/null || no_answer
    until tasks=$(docker service ps --no-trunc --format '{{.CurrentState}}|{{.Node}}|{{.Error}}' "$name") &&
        ! grep -qvE '^(Complete|Failed|Rejected)' <<<"$tasks" || [[ $tasks = *'exit (4)'* || $SECONDS -ge $until ]]; do
        sleep 0.3
    done
    end_trials
    for node in $(nodes | awk 'tolower($3) != "false" {print $1}'); do
        grep -F "|$node|" <<<"$tasks" | grep -qE '^Complete|exit \(3\)' || return 1
    done
    [[ -z $is_here || $tasks = *'exit (3)'* ]]
}

# After look_before().
judge_cluster() {
    local answering
    answering=$(seen_id)
    if [ -z "$cluster_id" ]; then
        [ -n "$restore_to" ] || cluster_id=$answering
    elif [ "${answering:-$cluster_id}" != "$cluster_id" ]; then
        die "the agents belong to another cluster, $answering, than this stack has had, $cluster_id; nothing" \
            "was changed. Give the nodes their volumes back; to keep what runs now, set HA_CLUSTER_ID=$answering"
    elif [[ ${words[0]} = deploy && -z ${running[PRIMARY_IP]:-}${HA_CLUSTER_ID:-} ]] && is_removed_everywhere; then
        say "note: the stack was removed, and its cluster $cluster_id from every node, so a new one is founded" >&2
        cluster_id=''
    fi
}

keep_cluster() {
    [ "$cluster_id" != "$kept_id" ] || return 0
    [ -z "$kept_id" ] || docker config rm "${STACK}_cluster" >/dev/null
    [ -z "$cluster_id" ] || docker config create --label "hawser.cluster.of=$STACK" \
        --label "hawser.cluster=$cluster_id" "${STACK}_cluster" - <<<"$cluster_id" >/dev/null
    kept_id=$cluster_id
}

# For each answer of the agents after a deployment. Only labels change, so no task restarts.
learn_cluster() {
    local is_said=1
    [ -z "$cluster_id" ] || return 0
    cluster_id=$(seen_id)
    keep_cluster
    [ -z "$(id_for_tasks)" ] || with_files deploy >/dev/null
}
