# shellcheck shell=bash
# Part of deploy/hawser: a container on this manager in which several commands run with secrets of the Swarm.
# shellcheck disable=SC2154,SC2034,SC2119,SC2120

session='' # its ID

database_here() { docker ps -q -f "name=/${STACK}_database\\." | sed -n 1p; }

# Begins a task in which hactl is the operator and the superuser. The arguments are more options of the service.
begin_session() {
    local name=${STACK}_check_$$_session until=$((SECONDS + TRIAL_SECONDS)) id
    doing "starting a task on this node"
    trials+=(["$name"]=session)
    id=$(create_task --name "$name" --read-only --mount type=tmpfs,target=/tmp \
        --constraint "node.id==$(docker info --format '{{.Swarm.NodeID}}')" \
        --secret "source=$OPERATOR_SECRET,target=operator,mode=0400" \
        --secret "source=$SUPERADMIN_PASS_SECRET,target=superuser,mode=0400" \
        --env HA_OPERATOR_SECRET_FILE=/run/secrets/operator --env POSTGRES_PASSWORD_FILE=/run/secrets/superuser \
        --env "PRIMARY_IP=$PRIMARY_IP" --env "REPLICAS_IP=$REPLICAS_IP" --env "HA_HTTP_PORT=${HA_HTTP_PORT:-8008}" \
        --env "PORT_DATABASE=${PORT_DATABASE:-5432}" --env "POSTGRES_USER=${POSTGRES_USER:-postgres}" \
        --stop-signal KILL --entrypoint sleep "$@" "$HAWSER_DATABASE_IMAGE" 900) || no_answer
    until session=$(docker ps -q -f "label=com.docker.swarm.service.id=$id") && [ -n "$session" ]; do
        [ "$SECONDS" -lt "$until" ] || die "Swarm starts no task on this node; try another manager"
        sleep 0.3
    done
}

# A database's container has all that hactl can need, a client certificate too.
need_session() {
    session=$(database_here)
    [ -n "$session" ] || begin_session
}
hactl_in_session() { docker exec -i "$session" hactl "$@"; }
