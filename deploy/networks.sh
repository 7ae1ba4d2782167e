# shellcheck shell=bash
# Part of deploy/hawser: networks of the Swarm that have the members' addresses. A task on such a network looks
# for the members there, and finds nobody. Swarm takes its networks from 10.0.0.0/8, as many clouds do.
# shellcheck disable=SC2154

NETWORK_TRIES=8

number_of_address() {
    local a b c d
    IFS=. read -r a b c d <<<"$1"
    echo $((a << 24 | b << 16 | c << 8 | d))
}

subnets_of() { docker network inspect --format '{{range .IPAM.Config}}{{.Subnet}} {{end}}' "$1" 2>/dev/null || true; }

# Prints the first of these subnets that has the address of a member.
subnet_with_member() {
    local subnet address difference ipv4='^[0-9]+(\.[0-9]+){3}'
    for subnet; do
        [[ $subnet =~ $ipv4/[0-9]+$ ]] || continue
        for address in $(sorted "$PRIMARY_IP" "$REPLICAS_IP" "${WITNESS_IPS:-}" "$READER_IPS"); do
            [[ $address =~ $ipv4$ ]] || continue
            difference=$(($(number_of_address "$address") ^ $(number_of_address "${subnet%/*}")))
            if ((difference >> (32 - ${subnet#*/}) == 0)); then
                echo "$subnet"
                return
            fi
        done
    done
}

uses_mesh() {
    local kind name
    for kind in $(gateways); do
        name=${kind^^}_PUBLISH_MODE
        [ "$kind" != haproxy ] || name=PGPOOL_PUBLISH_MODE
        [ "${!name:-}" = host ] || return 0
    done
    return 1
}

# A stack that runs gets a note, because this deployment may be the answer to something else.
check_networks() {
    local name subnet cure tell=fault
    [ -z "${running[PRIMARY_IP]:-}" ] || tell=warn
    for name in "${STACK}_default" $(! uses_mesh || echo ingress) $(sorted "${HAWSER_NETWORKS:-}"); do
        # shellcheck disable=SC2046 # one word each
        subnet=$(subnet_with_member $(subnets_of "$name"))
        case $name in
        ingress) cure="docker network rm ingress; then, with a subnet that you do not use: docker network create"
            cure+=" --driver overlay --ingress --subnet 10.255.0.0/24 ingress" ;;
        "${STACK}_default") cure="docker stack rm $STACK; docker network rm $name; and deploy again" ;;
        *) cure="remove it, and create it again with a --subnet that you do not use" ;;
        esac
        [ -z "$subnet" ] || "$tell" "the Swarm's network $name has the subnet $subnet, which overlaps with the" \
            "machines' addresses, so its tasks reach no member. The cure: $cure"
    done
}

# Swarm chooses a subnet a moment after it has made the network.
create_network() {
    local id subnets until=$((SECONDS + 10))
    id=$(docker network create --driver overlay "$@") || return
    until subnets=$(subnets_of "$id"); [[ -n $subnets || ! $id =~ ^[a-z0-9]{25}$ || $SECONDS -ge $until ]]; do
        sleep 0.1
    done
    echo "$subnets"
}

# For a new stack, in the place of `docker stack deploy`. A subnet that overlaps is kept busy until Swarm has
# chosen another one.
make_network() {
    local subnets subnet busy=()
    [ -z "${running[PRIMARY_IP]:-}" ] && ! docker network inspect "${STACK}_default" >/dev/null 2>&1 || return 0
    while subnets=$(create_network --label "com.docker.stack.namespace=$STACK" "${STACK}_default") || no_answer
        # shellcheck disable=SC2086 # one word each
        subnet=$(subnet_with_member $subnets); [[ -n $subnet && ${#busy[@]} -lt $NETWORK_TRIES ]]; do
        [ ${#busy[@]} -gt 0 ] || warn "Swarm's address pool overlaps with the machines' addresses at $subnet." \
            "This stack gets another subnet; for other stacks, only a new Swarm with --default-addr-pool cures that"
        docker network rm "${STACK}_default" >/dev/null
        busy+=("${STACK}_check_$$_${#busy[@]}")
        create_network --subnet "$subnet" "${busy[-1]}" >/dev/null || no_answer
    done
    [ ${#busy[@]} -eq 0 ] || docker network rm "${busy[@]}" >/dev/null
    [ -z "$subnet" ] || die "Swarm has only subnets that overlap with the machines' addresses; allowed: a new" \
        "Swarm with docker swarm init --default-addr-pool 172.30.0.0/16, or another pool that you do not use"
}
