# shellcheck shell=bash
# Part of deploy/hawser: what `init` finds out about a Swarm and its machines.
# shellcheck disable=SC2154,SC2034

PULL_SECONDS=600

# As PROBE of nodes.sh, the answer is the exit status: 64, plus 1 without IPVS, plus 2 with a public address.
# shellcheck disable=SC2016 # for the shell in the container
MACHINE_PROBE='answer=64
'$HAS_IPVS' || answer=65
private="10|127|169\.254|192\.168|172\.(1[6-9]|2[0-9]|3[01])|100\.(6[4-9]|[7-9][0-9]|1[01][0-9]|12[0-7])"
if grep -qs "^[23]" /proc/net/if_inet6 ||
    grep -B 1 "/32 host LOCAL" /proc/net/fib_trie | grep -oE "([0-9]+\.){3}[0-9]+" | grep -qvE "^($private)\."; then
    answer=$((answer + 2))
fi
exit $answer'

look_at_nodes() {
    local name=${STACK}_check_$$_machines node error kind answer lacking='' public=''
    doing "looking at the nodes"
    probes+=(["$name"]=database)
    create_task --name "$name" --mode global --network host --read-only --user 65534 --entrypoint sh \
        --mount type=bind,source=/lib,target=/node-lib,readonly "$HAWSER_DATABASE_IMAGE" -c "$MACHINE_PROBE" \
        >/dev/null || no_answer
    while IFS='|' read -r _ node error; do
        if [[ $error =~ exit\ \((6[4-7])\) ]]; then
            answer=${BASH_REMATCH[1]}
            ((answer % 2 == 0)) || lacking+=" $node"
            ((answer < 66)) || public+=" $node"
        else
            fault "$node cannot run the image $HAWSER_DATABASE_IMAGE: ${error:-no task ran there}. It comes" \
                "over SSH, from the registry of --registry, or by docker load"
        fi
    done < <(ended_tasks "$name" $((SECONDS + PULL_SECONDS)))
    end_trials
    end_if_faulty
    [ -z "$public" ] || warn "the ports ${PORT_DATABASE:-5432}, ${HA_PEER_PORT:-7420}, ${HA_HTTP_PORT:-8008} and" \
        "those of the gateways would be open on the public address of$public, and ufw does not close Docker's ports." \
        "Before you deploy, set up the firewall of docs/install/swarm-by-hand.md#firewall, or that of your provider"
    [ -n "$lacking" ] || return 0
    for kind in $(gateways); do
        [ "$kind" != haproxy ] || kind=pgpool
        put "${kind^^}_PUBLISH_MODE" host
        put "${kind^^}_ENDPOINT_MODE" dnsrr
    done
    warn "the kernel of$lacking has no IPVS, so Swarm has no mesh. Clients outside the Swarm must name all nodes"
}

look_at_managers() {
    local n_managers n_nodes heartbeat
    n_managers=$(docker node ls -q --filter role=manager | wc -l) n_nodes=$(wc -l <<<"$node_ids")
    ((n_managers >= 3 || n_nodes < 3)) ||
        warn "the Swarm has $n_managers of the three managers that it needs to outlast the loss of one; without" \
            "their majority it starts no task anywhere. For each further one: docker node promote NODE"
    heartbeat=$(docker info --format '{{.Swarm.Cluster.Spec.Dispatcher.HeartbeatPeriod.Seconds}}') || return 0
    [ "${heartbeat%.*}" -ge 30 ] ||
        warn "Swarm restarts the healthy database of a node that was silent for $((3 * ${heartbeat%.*})) s. This" \
            "gives it more time: docker swarm update --dispatcher-heartbeat 30s"
}
