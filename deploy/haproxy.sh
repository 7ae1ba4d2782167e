# shellcheck shell=bash
# Part of deploy/hawser: HAProxy's configuration, and the CA with which it verifies the agents.
# shellcheck disable=SC2154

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

check_haproxy_values() {
    [ "${HA_HTTP_CLIENT_CERT:-}" != required ] ||
        fault "HA_HTTP_CLIENT_CERT=required: the stack's HAProxy has no client certificate; allowed:" \
            "optional, or another gateway"
    check_values HAPROXY_WRITE_PORT:5000 HAPROXY_READ_PORT:5001
}

# Prints the CA certificates. The agents prove them with a secret, which only a task can read: one runs
# on this node for a moment.
ask_for_ca() {
    local name=${STACK}_ask_for_ca node state='' ca='' until=$((SECONDS + 60))
    node=$(docker info --format '{{.Swarm.NodeID}}')
    docker service rm "$name" >/dev/null 2>&1 || true
    docker service create --detach --no-resolve-image --name "$name" --constraint "node.id==$node" \
        --restart-condition none --no-healthcheck --log-driver json-file \
        --secret "source=$OBSERVER_SECRET,target=observer_secret,mode=0400" \
        --env HA_OBSERVER_SECRET_FILE=/run/secrets/observer_secret \
        --env "PRIMARY_IP=$PRIMARY_IP" --env "REPLICAS_IP=$REPLICAS_IP" \
        --env "HA_HTTP_PORT=${HA_HTTP_PORT:-8008}" "$HAWSER_DATABASE_IMAGE" hactl ca >/dev/null || return 1
    until [[ $state =~ ^(Complete|Failed|Rejected) ]] || [ "$SECONDS" -ge "$until" ]; do
        sleep 0.3
        state=$(docker service ps --format '{{.CurrentState}}' "$name" | head -n 1)
    done
    [[ $state != Complete* ]] || ca=$(docker logs "$(docker ps -aq --filter "name=$name" | head -n 1)")
    docker service rm "$name" >/dev/null
    [[ $ca = -----BEGIN* ]] && echo "$ca"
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
            sleep 1
        done
    fi
    render_haproxy "$ca"
}
