# shellcheck shell=bash
# Part of deploy/hawser: checking what no manager can read. Only a task gets the value of a Docker secret, and
# only a node has its HA_TLS_DIR. So `haagent --check` runs there for a moment, as a service of one task.
# shellcheck disable=SC2154

TRIAL_SECONDS=60
declare -A trials=() # service -> what it checks

# A service whose tasks run once. The arguments are those of `docker service create`.
create_task() {
    docker service create --detach --no-resolve-image "${registry_auth[@]}" --restart-condition none \
        --no-healthcheck "$@"
}

end_trials() {
    [ $((${#trials[@]} + ${#probes[@]})) -eq 0 ] || docker service rm "${!trials[@]}" "${!probes[@]}" >/dev/null 2>&1 || true
    trials=() probes=()
}

# $1: what is checked; $2: the address of the member that the task plays; then options of the service.
begin_trial() {
    local name=${STACK}_check_$$_${#trials[@]}
    trials[$name]=$1
    create_task --name "$name" \
        --log-driver json-file --env "NODE_IP=$2" --env "PRIMARY_IP=$PRIMARY_IP" --env "REPLICAS_IP=$REPLICAS_IP" \
        --env "WITNESS_IPS=${WITNESS_IPS:-}" --env "READER_IPS=${READER_IPS:-}" "${@:3}" \
        "$HAWSER_DATABASE_IMAGE" /usr/sbin/haagent --check >/dev/null || no_answer
}

# Docker shows the log of a task some seconds late.
log_of_trial() {
    local said until=$((SECONDS + 15))
    until said=$(timeout 10 docker service logs --raw "$1" 2>&1) && [ -n "$said" ] || [ "$SECONDS" -ge "$until" ]; do
        sleep 0.3
    done
    case $said in
    '' | 'error from daemon'*) echo "haagent --check refuses it, and Docker does not deliver that task's log: $said" ;;
    *) echo "$said" ;;
    esac
}

# $1: say or fault, for a trial that has not run.
wait_for_trials() {
    local name state until=$((SECONDS + TRIAL_SECONDS))
    for name in "${!trials[@]}"; do
        until state=$(docker service ps --no-trunc --format '{{.CurrentState}}: {{.Error}}' "$name") &&
            [[ $state =~ ^(Complete|Failed|Rejected|Pending.*no\ suitable\ node) ]] || [ "$SECONDS" -ge "$until" ]; do
            sleep 0.3
        done
        case $state in
        Complete*) ;;
        Failed*) fault "${trials[$name]}: $(log_of_trial "$name")" ;;
        Rejected*) fault "${trials[$name]}: ${state#*: }" ;;
        *) "$1" "note: ${trials[$name]}: not checked, because no task ran there" ;;
        esac
    done
    end_trials
}

begin_trial_of_secrets() {
    local file variable of_agent options=()
    while read -r _ file variable of_agent; do
        options+=(--secret "source=${!variable},target=$file,mode=0400")
        options+=(--env "${of_agent}_FILE=/run/secrets/$file")
    done <<<"$SECRET_TABLE"
    begin_trial "the secrets" "$PRIMARY_IP" "${options[@]}" --env "HA_LEGACY_SECRETS=${HA_LEGACY_SECRETS:-}" \
        --constraint "node.id==$(docker info --format '{{.Swarm.NodeID}}')"
}

begin_trial_of_receivers() {
    begin_trial "NOTIFY_SECRET=$NOTIFY_SECRET" "$PRIMARY_IP" --env POSTGRES_PASSWORD=only-for-the-check \
        --secret "source=$NOTIFY_SECRET,target=notify,mode=0400" --env HA_NOTIFY_FILE=/run/secrets/notify \
        --constraint "node.id==$(docker info --format '{{.Swarm.NodeID}}')"
}

begin_trials_of_certificates() {
    local node address options dir=/var/lib/hawser-tls
    while read -r node address _; do
        options=(--constraint "node.hostname==$node" --env POSTGRES_PASSWORD=only-for-the-check
            --mount "type=bind,source=$HA_TLS_DIR/node,target=$dir,readonly" --env "HA_TLS_CA_FILE=$dir/ca.crt"
            --env "HA_TLS_CERT_FILE=$dir/tls.crt" --env "HA_TLS_KEY_FILE=$dir/tls.key")
        # shellcheck disable=SC2086 # one word an address
        if contains "$address" "$PRIMARY_IP" ${REPLICAS_IP//,/ } ${READER_IPS//,/ }; then
            options+=(--env "HA_TLS_POSTGRES_CERT_FILE=$dir/postgres.crt"
                --env "HA_TLS_POSTGRES_KEY_FILE=$dir/postgres.key")
        elif [ -z "$witness" ] || ! contains "$address" ${WITNESS_IPS//,/ }; then
            continue
        fi
        begin_trial "HA_TLS_DIR=$HA_TLS_DIR on $node" "$address" "${options[@]}"
    done <<<"$(nodes | sort -u)"
}

# A deployment tries only what is new or restarts: it may be the answer to a lost node, and must not wait for that.
check_in_tasks() {
    [ -z "$has_new_secret" ] || begin_trial_of_secrets
    if [ -n "${NOTIFY_SECRET:-}" ] && { [ "${words[0]}" = check ] || will_start database; }; then
        begin_trial_of_receivers
    fi
    if [ -n "${HA_TLS_DIR:-}" ] &&
        { [[ ${words[0]} = check || -z ${running[HA_TLS_CA_FILE]:-} ]] || will_start database; }; then
        begin_trials_of_certificates
    fi
    begin_probes
    begin_probes_of_mounts
    judge_probes
    wait_for_trials say
}
