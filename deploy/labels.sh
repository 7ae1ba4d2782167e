# shellcheck shell=bash
# Part of deploy/hawser: a label database.NAME=VALUE of a node is the tag NAME of its member. The job
# `declare` gets them all in HA_NODE_LABELS, so a change restarts no database.
# deploy/hawser has `nodes`, `say` and `contains`.

# Each label as "node name=value".
node_labels() {
    # shellcheck disable=SC2016 # a template of Docker's
    docker node ls -q | xargs docker node inspect --format \
        '{{$n := .Description.Hostname}}{{range $k, $v := .Spec.Labels}}{{$n}} {{$k}}={{$v}}{{println}}{{end}}'
}

# The agent judges names and values: see check_environment.
find_labels() {
    local all known node label address value words=()
    local members="$PRIMARY_IP ${REPLICAS_IP:-} ${WITNESS_IPS:-} ${READER_IPS:-}"
    # An empty answer would remove every tag.
    if ! all=$(node_labels) || ! known=$(nodes); then die "Swarm does not tell the labels of its nodes"; fi
    while read -r node label; do
        [[ $label == database.* ]] || continue
        address=$(awk -v n="$node" '$1 == n {print $2; exit}' <<<"$known")
        value=${label#*=}
        # shellcheck disable=SC2086 # one word an address
        if ! contains "$address" ${members//,/ }; then
            say "note: node $node is no member: its label $label is not used"
            continue
        elif [[ ! $label =~ ^[[:graph:]]+$ || $label == *[\$\"\'\\]* || -z $value ]]; then
            fault "node $node, label $label: allowed: a value, without spaces, quotes, \\ and \$"
            continue
        elif [[ $label == database.upstream=* ]]; then
            value=$(awk -v n="$value" '$1 == n || $2 == n {print $2; exit}' <<<"$known")
            [ -n "$value" ] || fault "node $node, label $label: no node of this Swarm; allowed:" \
                "$(awk '{print $1}' <<<"$known" | sort -u | xargs)"
        fi
        label=${label#database.}
        words+=("$address/${label%%=*}=$value")
    done <<<"$all"
    end_if_faulty
    HA_NODE_LABELS=$(printf '%s\n' "${words[@]:-none}" | LC_ALL=C sort -u | paste -sd ' ')
    export HA_NODE_LABELS
}
