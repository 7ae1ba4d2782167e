# shellcheck shell=bash
# Part of deploy/hawser: the steps that change the Swarm. Docker gets all files on its standard input, because as a
# snap it has a /tmp of its own.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

NETWORK_TRIES=8
CA_SECONDS=300
cluster_id='' # that the tasks have got

record_weakening() {
    doing "recording this change in the cluster's event log"
    as_operator events --weakened "$1" --timeout 10 >/dev/null 2>&1 ||
        warn "this change could not be recorded in the cluster's event log. The deployment continues"
}

# ---- secrets and configs ----

has_secret() { docker secret inspect "$1" >/dev/null 2>&1; }

random_text() { head -c 24 /dev/urandom | od -An -tx1 | tr -d ' \n'; }

# With the content of the file $2, or with a random one, which is never in an argument or a file.
create_secret() {
    if [ -n "${2:-}" ]; then cat <"$2"; else random_text; fi | docker secret create "$1" - >/dev/null
    say "created the secret $1"
}

# $1: config or secret; $2: its name; $3: its part. `docker stack rm` removes it.
create_for_stack() {
    docker "$1" inspect "$2" >/dev/null 2>&1 ||
        docker "$1" create --label "com.docker.stack.namespace=$STACK" "$2" - <"$facts/$3" >/dev/null
}

# The config STACK_$1 keeps the value $2 in a label. `docker stack rm` leaves it.
create_record() {
    docker config create --label "hawser.$1.of=$STACK" --label "hawser.$1=$2" "${STACK}_$1" - <<<"$2" >/dev/null
}

remove() { docker "$1" rm "$2" >/dev/null; }

# $1: the cluster's ID; $2: the one that is recorded.
keep_cluster() {
    cluster_id=$1
    [ "$1" != "$2" ] || return 0
    [ -z "$2" ] || remove config "${STACK}_cluster"
    [ -z "$1" ] || create_record cluster "$1"
}

# For each answer of the agents after a deployment.
learn_cluster() {
    [[ -z $cluster_id && -n ${seen[only_cluster]} ]] || return 0
    keep_cluster "${seen[only_cluster]}" ''
    deploy_stage all "cluster_id=$cluster_id" >/dev/null
}

# $1: the sum in their names; then the texts of the configuration and of the CA.
create_haproxy_configs() {
    printf %s "$2" | tee "$here/haproxy.rendered.cfg" >"$facts/answers/haproxy"
    printf %s "$3" >"$facts/answers/haproxy_ca"
    create_for_stack config "${STACK}_haproxy_$1" answers/haproxy
    create_for_stack config "${STACK}_haproxy_ca_$1" answers/haproxy_ca
}

# ---- the stack ----

# Relative paths in an edited stack.yml begin at its directory.
with_stack() (cd "$here" && printf '%s\n' "$1" | docker stack "$2" -c - "${@:3}")

# An old Docker has no such command, and takes any word with --help.
print_stack() {
    if docker stack --help | grep -E '^ +config ' >/dev/null; then with_stack "$1" config; else echo "$1"; fi
}
show_stack() { print_stack "$1" >&3; }

# Docker has four lines to say of each image that was loaded instead of pulled.
hand_to_swarm() {
    doing "sending the stack to Swarm"
    forget_tasks
    with_stack "$2" deploy --resolve-image "$1" ${REGISTRY_LOGIN:+"$REGISTRY_LOGIN"} "$STACK" 2>&1 >&5 |
        sed '\,^image [^/]* could not be accessed on a registry,,/^$/d; /^Since --detach=false/,+1d' >&2
    note_deployment
} 5>&1

# Deploys the service $1, or all. hadeploy decides by the survey that it has checked.
deploy_stage() { consult "${option[decision]}" "$scratch/environment" "$facts" "stage=$1" "${@:2}"; }

# `docker stack deploy` updates all services of its file at the same time.
deploy_in_turn() {
    local service
    for service in $1; do
        deploy_stage "$service"
        wait_updated "$service" running
    done
}

# $1: create or update.
change_service() {
    forget_tasks
    docker service "$1" --detach ${REGISTRY_LOGIN:+"$REGISTRY_LOGIN"} "${@:2}" >/dev/null
}

# $1: the step; $2: the secret's variable; $3: the generation that is used in this step.
enter_rotation_step() {
    option[rotation_step]=$1
    export "$2=$3"
}

# Swarm has no command that replaces a single task; but it ends one whose node is labelled against it.
# $1: the service; $2: the node; $3: that label's value.
replace_task() {
    local until=$((SECONDS + 30)) back=(--label-rm "$1")
    [ -z "$3" ] || back=(--label-add "$1=$3")
    trap 'docker node update "${back[@]}" "$2"; exit 1' INT TERM
    docker node update --label-add "$1=false" "$2"
    while [ -n "$(docker service ps -q --filter "node=$2" --filter desired-state=running "${STACK}_$1")" ] &&
        [ "$SECONDS" -lt "$until" ]; do
        sleep 0.2
    done
    sleep 8 # Swarm counts its ports as free at once, and the container ends some seconds later
    docker node update "${back[@]}" "$2"
    trap - INT TERM
} >/dev/null

# The agents prove their CA certificates with a secret.
ask_for_ca() {
    local ca
    doing "asking the agents for their CA certificate"
    ca=$(in_task OBSERVER ca 2>/dev/null) && [[ $ca = -----BEGIN* ]] && option[ca]=$ca
}

# For HAProxy. $1: the agents' services; $2: running or new.
fetch_ca() {
    local until
    [ "$2" = new ] || ! ask_for_ca || return 0
    say "HAProxy needs the agents' CA certificate, so they are deployed first"
    deploy_in_turn "$1"
    until=$((SECONDS + CA_SECONDS))
    until ask_for_ca; do
        [ "$SECONDS" -lt "$until" ] ||
            die "HAProxy was not deployed, because no agent returned its CA certificate. To find the cause, run:" \
                "$(me status)"
        meanwhile 1
    done
}

# ---- its network ----

subnets_of() { docker network inspect --format '{{range .IPAM.Config}}{{.Subnet}} {{end}}' "$1" 2>/dev/null || true; }

# Swarm chooses a subnet a moment after it has made the network. When its pool is used up, Swarm only logs that,
# and tasks on the network never start.
create_network() {
    local id subnets until=$((SECONDS + 20))
    id=$(docker network create --driver overlay "$@") || no_answer
    until subnets=$(subnets_of "$id"); [[ -n $subnets || ! $id =~ ^[a-z0-9]{25}$ ]]; do
        [ "$SECONDS" -lt "$until" ] || { remove network "$id"; return 1; }
        sleep 0.1
    done
    echo "$subnets"
}

# Makes $1, in the place of `docker stack deploy`. A subnet that overlaps with the members' addresses is kept
# busy until Swarm has chosen another one.
make_network() {
    local busy=() lack=''
    mkdir -p "$scratch/network"
    while :; do
        create_network --attachable --label "com.docker.stack.namespace=$STACK" "$1" >"$scratch/network/subnets" ||
            { lack="no free subnet for the network $1"; break; }
        seen=([overlap]='')
        judge "$scratch/network"
        [[ -n ${seen[overlap]} && ${#busy[@]} -lt $NETWORK_TRIES ]] || break
        [ ${#busy[@]} -gt 0 ] ||
            warn "Swarm's address pool overlaps with the machines' addresses at ${seen[overlap]}." \
                "This stack gets another subnet, so no action is needed for it. Other stacks can have the same" \
                "problem until you create a new Swarm with --default-addr-pool"
        remove network "$1"
        busy+=("${STACK}_check_$$_${#busy[@]}")
        create_network --subnet "${seen[overlap]}" "${busy[-1]}" >/dev/null || no_answer
    done
    [ ${#busy[@]} -eq 0 ] || docker network rm "${busy[@]}" >/dev/null
    [[ -n $lack || -z ${seen[overlap]} ]] || lack="only subnets that overlap with the machines' addresses"
    [ -z "$lack" ] || die "the stack's network cannot be created, because Swarm has $lack. Remove an overlay" \
        "network that you do not need, then deploy again. Only if that does not help, create a new Swarm with an" \
        "unused address pool, for example: docker swarm init --default-addr-pool 172.30.0.0/16"
}
