# shellcheck shell=bash
# Part of deploy/hawser: which gateways the stack has.
# shellcheck disable=SC2154

# Their services, without the stack's name.
gateways() { if [ "$gateway" = both ]; then echo pgpool pgbouncer; else echo "$gateway"; fi; }
# shellcheck disable=SC2046 # one word each
has_gateway() { contains "$1" $(gateways); }

# Filters the lines of files(): a file that names a pooler which is not wanted is replaced by a copy
# without that service. Without Pgpool the agents do not look for it either.
without_other_poolers() {
    local file other=pgbouncer unwanted=''
    [ "$gateway" != pgbouncer ] || other=pgpool unwanted='/^ *PGPOOL_HOSTS:/d'
    while IFS= read -r file; do
        if [ "$gateway" != both ] && grep -q "^  $other:" "$file"; then
            with_services "$file" "$other" 0 | sed "$unwanted" >"$scratch/kept-${file##*/}"
            file=$scratch/kept-${file##*/}
        fi
        echo "$file"
    done
}

# How many tasks the service of Pgpool-II or HAProxy gets.
count_gateways() {
    local n
    n=$(nodes | sort -u | wc -l)
    n_gateways=${PGPOOL_REPLICAS:-1}
    if [ "${PGPOOL_DEPLOY_MODE:-}" = global ] && [ "$gateway" != haproxy ]; then
        n_gateways=$n
    elif [ "$n_gateways" -gt 1 ] && [ "$n_gateways" -ge "$n" ]; then
        # No node is free for a new task beside the old ones.
        n_gateways=$n
        [ "$n" -le 1 ] || export GATEWAY_UPDATE_ORDER=stop-first
    fi
}

# A secret's name shows in logs, so it must not confirm a guessed password. The salt is the Swarm's
# random ID, which is the same on every manager. Without a Swarm nothing is deployed.
salted_sum() {
    local salt
    salt=$(docker info --format '{{.Swarm.Cluster.ID}}' 2>/dev/null) || salt=''
    if [ -n "$salt" ]; then cat <(echo "$salt") - | sha256sum | cut -c 1-12; else echo unknown; fi
}

# For files(). A global service refuses `replicas`, and a compose file cannot leave a port out.
files_of_gateways() {
    local service=pgpool port network
    [ "$gateway" != haproxy ] || service=haproxy
    if [ "$n_gateways" -gt 1 ] && has_gateway "$service" && [ "$service ${PGPOOL_DEPLOY_MODE:-}" != "pgpool global" ]; then
        printf '  %s:\n    deploy: {replicas: %s, placement: {max_replicas_per_node: 1}}\n' "$service" "$n_gateways" |
            overlay replicas
    fi
    if has_gateway pgpool && [ -n "${PGPOOL_NETWORK_PORT:-}" ]; then
        # Docker merges ports by the published one.
        overlay network-port <<END
  pgpool:
    environment: {PGPOOL_PORT: "$PGPOOL_NETWORK_PORT"}
    ports: [{target: $PGPOOL_NETWORK_PORT, published: ${PGPOOL_PORT:-9999}, mode: ${PGPOOL_PUBLISH_MODE:-ingress}}]
END
    fi
    port=${PGPOOL_READ_PORT:-0}
    if has_gateway pgpool && [ "$port" != 0 ]; then
        printf '  pgpool:\n    ports: [{target: %s, published: %s, mode: %s}]\n' "$port" "$port" \
            "${PGPOOL_PUBLISH_MODE:-ingress}" | overlay read-port
    fi
    if has_gateway pgpool && [ -n "${PGPOOL_USERS_FILE:-}" ]; then
        overlay users <<END
  pgpool:
    environment: {PGPOOL_USERS_FILE: /run/secrets/pgpool_users}
    secrets: [{source: pgpool_users, target: pgpool_users, mode: 0400}]
secrets:
  pgpool_users:
    name: ${STACK}_pgpool_users_$(salted_sum <"$scratch/users")
    file: "$scratch/users"
END
    fi
    for network in $(sorted "${HAWSER_NETWORKS:-}"); do
        {
            for service in $(gateways); do echo "  $service: {networks: [default, \"other_$network\"]}"; done
            echo "networks: {\"other_$network\": {external: true, name: \"$network\"}}"
        } | overlay "network-$network"
    done
    port=${PGBOUNCER_SESSION_PORT:-6434}
    if has_gateway pgbouncer && [ "$port" != 0 ]; then
        printf '  pgbouncer:\n    ports: [{target: %s, published: %s, mode: %s}]\n' "$port" "$port" \
            "${PGBOUNCER_PUBLISH_MODE:-ingress}" | overlay session-port
    fi
}

# The copy is what is checked and deployed.
collect_users() {
    local path=${PGPOOL_USERS_FILE:-}
    : >"$scratch/users"
    [ -n "$path" ] && has_gateway pgpool || return 0
    [[ $path = /* ]] || path=$(dirname "$env_file")/$path
    if [ -f "$path" ] && [ -r "$path" ] && [ -s "$path" ]; then
        cat "$path" >"$scratch/users"
    else
        fault "PGPOOL_USERS_FILE=$PGPOOL_USERS_FILE: $path is empty or cannot be read; allowed: a file on this machine"
    fi
}

# Whether the nodes have the ports, and the servers the connections.
check_room() {
    local ports id control='' had=0 n=0 conf=$scratch/configs/postgresql.conf
    # shellcheck disable=SC2016 # a template of Docker's
    ports=$(docker service ls -q | xargs -r docker service inspect --format '{{$s := .Spec}}
        {{- range .Endpoint.Ports}}{{$s.Name}} {{.PublishedPort}} {{.Protocol}} {{.PublishMode}}
        {{- with $s.TaskTemplate.Placement}}{{range .Constraints}} {{.}}{{end}}{{end}}{{println}}{{end}}' \
        2>/dev/null) || true # a service may end meanwhile
    id=$(docker ps -q -f "name=/${STACK}_database\\.") || no_answer
    [ -z "$id" ] || control=$(docker exec -e LC_ALL=C "${id%%$'\n'*}" pg_controldata 2>/dev/null) || true
    ! has_gateway pgpool || n=$n_gateways
    had=$(ask_service "${STACK}_pgpool" "{{with .Spec.Mode.Replicated}}{{.Replicas}}{{else}}$n{{end}}") || had=0
    [ -f "$conf" ] || conf=/dev/null
    ask_reader room "gateway=$gateway" "ports=$ports" "control=$control" "n_pgpools=$n" "had_pgpools=$had" \
        "had_read_port=$(service_env "${STACK}_pgpool" PGPOOL_READ_PORT || true)" \
        "had_read_sessions=$(service_env "${STACK}_pgpool" PGPOOL_READ_SESSIONS || true)" \
        "had_children=$(service_env "${STACK}_pgpool" PGPOOL_NUM_INIT_CHILDREN || true)" <"$conf" || no_reading
}

check_gateways() {
    local name
    check_room
    for name in $(sorted "${HAWSER_NETWORKS:-}"); do
        [ "$(docker network inspect --format '{{.Scope}}' "$name" 2>/dev/null)" = swarm ] ||
            fault "HAWSER_NETWORKS: $name: no network of this Swarm; allowed: those of docker network ls -f scope=swarm"
    done
    for name in pgpool pgbouncer; do
        # shellcheck disable=SC2086 # one word each
        if contains "${STACK}_$name" $services && ! has_gateway "$name" &&
            [ "$gateway $name" != "haproxy pgpool" ]; then
            say "note: ${STACK}_$name keeps running and is not updated; when its clients have moved:" \
                "docker service rm ${STACK}_$name"
        fi
    done
    if has_gateway pgbouncer && [ "${PGBOUNCER_PUBLISH_MODE:-}" = host ] &&
        [ "${PGBOUNCER_REPLICAS:-2}" -ge "$(nodes | wc -l)" ]; then
        fault "PGBOUNCER_REPLICAS=${PGBOUNCER_REPLICAS:-2}: with PGBOUNCER_PUBLISH_MODE=host an update needs" \
            "a node whose ports are free; allowed: fewer than the Swarm has nodes"
    fi
}

# For a new stack. Swarm counts a task as running, and sends it clients, after its first health check.
wait_for_gateways() {
    local name until=$((SECONDS + 120))
    doing "waiting for the gateways"
    for name in $(gateways); do
        until [[ $(docker service ls --filter "name=${STACK}_$name" --format '{{.Replicas}}') =~ ^([0-9]+)/([0-9]+) &&
            ${BASH_REMATCH[1]} -gt 0 && ${BASH_REMATCH[1]} = "${BASH_REMATCH[2]}" ]]; do
            if [ "$SECONDS" -ge "$until" ]; then
                say "note: not all gateways run yet: docker service ps --no-trunc ${STACK}_$name"
                return
            fi
            meanwhile 0.5
        done
    done
    if has_gateway pgpool && [ "${PGPOOL_READ_PORT:-0}" != 0 ]; then
        say "Pgpool-II leads to the primary on port ${PGPOOL_PORT:-9999}, and to the standbys on port $PGPOOL_READ_PORT"
    fi
}

# HAProxy's configuration, and the CA with which it verifies the agents.

CA_SECONDS=300

# haproxy.cfg with the members in the place of its examples. The CA is known only when agents run.
render_haproxy() {
    local address n=0 lines=''
    for address in $(sorted "$PRIMARY_IP" "$REPLICAS_IP" "$READER_IPS"); do
        n=$((n + 1))
        lines+="    server node$n $address:${PORT_DATABASE:-5432} check port ${HA_HTTP_PORT:-8008}"
        lines+=" verifyhost $address"$'\n'
    done
    export HAPROXY_CFG=$here/haproxy.rendered.cfg HAPROXY_CA=$scratch/haproxy-ca.crt
    awk -v lines="$lines" '/^    server node1 /{printf "%s", lines} !/^    server node[0-9]+ /' \
        "$here/haproxy.cfg" >"$HAPROXY_CFG"
    echo "${1:-# deploy/hawser puts here what hactl ca prints}" >"$HAPROXY_CA"
    HAPROXY_CFG_SUM=$(cat "$HAPROXY_CFG" "$HAPROXY_CA" | sha256sum | cut -c 1-12)
    export HAPROXY_CFG_SUM
}

# Prints the CA certificates, which the agents prove with a secret.
ask_for_ca() {
    local ca
    doing "asking the agents for their CA certificate"
    ca=$(in_task OBSERVER ca 2>/dev/null) && [[ $ca = -----BEGIN* ]] && echo "$ca"
}

give_haproxy_the_ca() {
    local ca until
    [ "$gateway" = haproxy ] || return 0
    # shellcheck disable=SC2086 # one word each
    if ! contains "${STACK}_database" $services || ! ca=$(ask_for_ca); then
        say "HAProxy needs the agents' CA certificate, so they are deployed first"
        deploy_agents
        until=$((SECONDS + CA_SECONDS))
        until ca=$(ask_for_ca); do
            [ "$SECONDS" -lt "$until" ] ||
                die "no agent tells its CA certificate, and HAProxy was not deployed: $(me status)"
            meanwhile 1
        done
    fi
    render_haproxy "$ca"
}
