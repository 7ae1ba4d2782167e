# shellcheck shell=bash
# Part of deploy/hawser: containers and tasks that run for a moment.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

TRIAL_SECONDS=60
prints_log=''      # try_in_task also prints the log of a task that has succeeded
session=''         # a container on this manager in which hactl is the operator and the superuser
session_service='' # its service, if it is no database's
plain_container='' # instead of that service, where Swarm cannot start one

# $1: the image; $2: its memory; then options of `docker run`. The engine may be on another machine, so the
# container gets configs and init scripts on its standard input.
check_database() {
    tar -c -f "$scratch/configs.tar" -C "$facts" configs || return
    # shellcheck disable=SC2016 # for the shell in the container
    docker run --rm -i --network none "${@:3}" "$1" sh -c '
        tar -x -C /tmp --no-same-owner || exit
        [ -z "$TZ" ] || [ -f "/usr/share/zoneinfo/$TZ" ] || {
            echo "TZ=$TZ: unknown time zone. Use a name such as Europe/Madrid" >&2
            exit 1
        }
        exec "$@"' sh /usr/sbin/haagent --check "$2" <"$scratch/configs.tar"
}

check_gateway() {
    local users=$facts/answers/users
    [ -e "$users" ] || users=/dev/null
    docker run --rm -i --network none "${@:2}" "$1" /usr/sbin/hapool --check <"$users"
}

# The agent in the image $1 judges the value of --from, as its variable $2, before any task gets it.
check_new_secret() {
    local from=${option[from]}
    [[ -f $from && -r $from ]] || die "--from $from: not a readable file"
    docker run --rm -i --network none -e "$2_FILE=/dev/stdin" "$1" /usr/sbin/haagent --secret "${option[name]}" \
        <"$from" >/dev/null || die "--from $from: the agents would not accept this value as a secret, so nothing was" \
            "changed. Correct the file as the error above describes"
}

# A service whose tasks run once. The arguments are those of `docker service create`.
create_task() {
    local before='' word words=()
    for word; do
        [[ $before != --@(env|mount) || $word != *'{{'* ]] || word=$(template_escape "$word")
        words+=("$word") before=$word
    done
    docker service create --detach --no-resolve-image ${REGISTRY_LOGIN:+"$REGISTRY_LOGIN"} --restart-condition none \
        --no-healthcheck "${words[@]}"
}

# For a subshell, which removes the service $1 when it ends. A signal waits until Docker has made the service.
create_task_of_subshell() {
    # shellcheck disable=SC2064 # with this name
    trap "timeout 15 docker service rm $1 >/dev/null 2>&1 || true" EXIT
    trap 'exit 1' TERM
    create_task --name "$@"
}

# $1: a service; $2: when it was made; $3: the seconds that it may take. 0 is for work that grows with the data:
# only its start has a limit, which may include the pull of an image.
is_overdue() {
    ((SECONDS - $2 >= ($3 ? $3 : 300))) || return
    [[ $3 != 0 || $(ask_docker service ps -f desired-state=running --format '{{.CurrentState}}' "$1") != *Running* ]]
}

# Prints "state|node|error" for each task of the service $1, when all have ended or are in the state $3, or after $2
# seconds.
await_tasks() {
    local begun=$SECONDS tasks is_last=''
    until tasks=$(ask_docker service ps --no-trunc --format '{{.CurrentState}}|{{.Node}}|{{.Error}}' "$1") &&
        ! grep -qvE "^(Complete|Failed|Rejected${3:+|$3})" <<<"$tasks" || [ -n "$is_last" ]; do
        ! is_overdue "$1" "$begun" "$2" || is_last=1
        sleep 0.2
    done
    sort -u -t '|' -k 2,2 <<<"${tasks:-||}"
}

# Runs a task on each node for at most $2 seconds. $1 names the probe, and the options of its service follow.
probe_nodes() {
    local name=${STACK}_check_$$_$1
    create_task_of_subshell "$name" --mode global "${@:3}" >/dev/null || return
    await_tasks "$name" "$2"
}

# Docker shows the log of a task some seconds late.
log_of_trial() {
    local said until=$((SECONDS + 15))
    until said=$(timeout 10 docker service logs --raw "$1" 2>&1) && [ -n "$said" ] || [ "$SECONDS" -ge "$until" ]; do
        sleep 0.3
    done
    case $said in
    '' | 'error from daemon'*) echo "the check failed, and Docker could not return the log with the reason: $said" ;;
    *) echo "$said" ;;
    esac
}

# Runs one task, and prints why it has failed. The status is 3 if none has ended in time.
try_in_task() {
    local name=${STACK}_check_$$_$1 begun=$SECONDS state is_last=''
    create_task_of_subshell "$name" --log-driver json-file "${@:2}" >/dev/null || return 1
    until state=$(ask_docker service ps --no-trunc --format '{{.CurrentState}}: {{.Error}}' "$name") &&
        [[ $state =~ ^(Complete|Failed|Rejected|Pending.*no\ suitable\ node) ]] || [ -n "$is_last" ]; do
        ! is_overdue "$name" "$begun" "$TRIAL_SECONDS" || is_last=1
        sleep 0.3
    done
    case $state in
    Complete*) [ -z "$prints_log" ] || log_of_trial "$name"; return 0 ;;
    Failed*) printf %s "$(log_of_trial "$name")" ;;
    Rejected*) printf %s "${state#*: }" ;;
    *) return 3 ;;
    esac
    return 1
}

# ---- on this node, with secrets, which only a task can read ----

on_this_node() { echo "--constraint=node.id==$(docker info --format '{{.Swarm.NodeID}}')"; }

# Prints the container of the service with the ID $1.
await_container() {
    local until=$((SECONDS + TRIAL_SECONDS))
    until docker ps -a -q -f "label=com.docker.swarm.service.id=$1" -f status=running -f status=exited | grep .; do
        [ "$SECONDS" -lt "$until" ] ||
            die "Swarm did not start a temporary task on this node in time. Run this command on another manager"
        sleep 0.3
    done
}

# Runs hactl $2... with the secret of $1, OBSERVER or OPERATOR.
in_task() (
    local secret=$1_SECRET id
    create_task_of_subshell "${STACK}_hactl_$$" "$(on_this_node)" --log-driver json-file \
        --secret "source=${!secret},target=secret,mode=0400" --env "HA_$1_SECRET_FILE=/run/secrets/secret" \
        --env "PRIMARY_IP=$MEMBERS_PRIMARY_IP" --env "REPLICAS_IP=$MEMBERS_REPLICAS_IP" \
        --env "HA_HTTP_PORT=${HA_HTTP_PORT:-8008}" --env "$(as_hactl)" "$reader" hactl "${@:2}" >"$scratch/task" || exit
    id=$(await_container "$(<"$scratch/task")") || exit
    docker logs --follow "$id"
    [ "$(docker wait "$id")" = 0 ]
)

# The arguments are options of the service.
begin_session() {
    local id seconds=900 # for a service that nobody removes
    [[ ${option[command]} != @(app *|hactl|upgrade|) ]] || seconds=infinity # these take as long as the data need
    doing "starting a temporary task on this node"
    end_session
    session_service=${STACK}_check_$$_session
    id=$(create_task --name "$session_service" --read-only --mount type=tmpfs,target=/tmp "$(on_this_node)" \
        --stop-signal KILL --entrypoint sleep "$@" "$reader" "$seconds") || no_answer
    session=$(await_container "$id")
}

end_session() {
    [ -z "$session_service" ] || docker service rm "$session_service" >/dev/null 2>&1 || true
    [ -z "$plain_container" ] || docker rm -f -v "$plain_container" >/dev/null 2>&1 || true
    session_service='' plain_container=''
}

# The arguments are more filters.
# shellcheck disable=SC2120
database_here() { docker ps -q -f "name=/${STACK}_database\\." "$@" | sed -n 1p; }

# The arguments are more options of the service.
begin_operator_session() {
    begin_session --secret "source=$OPERATOR_SECRET,target=operator,mode=0400" \
        --secret "source=$SUPERADMIN_PASS_SECRET,target=superuser,mode=0400" \
        --env HA_OPERATOR_SECRET_FILE=/run/secrets/operator --env POSTGRES_PASSWORD_FILE=/run/secrets/superuser \
        --env "PRIMARY_IP=$PRIMARY_IP" --env "REPLICAS_IP=$REPLICAS_IP" --env "HA_HTTP_PORT=${HA_HTTP_PORT:-8008}" \
        --env "PORT_DATABASE=${PORT_DATABASE:-5432}" --env "POSTGRES_USER=${POSTGRES_USER:-postgres}" "$@"
}

# A database's container has all that hactl can need, a client certificate too.
need_session() {
    session=$(database_here)
    [ -n "$session" ] || begin_operator_session
}

# For commands that the hactl of an earlier release lacks. If this node's database has such an image, a task of this
# release takes its place, with the same means to get a client certificate.
need_release_session() {
    local tls=/var/lib/hawser-tls
    session=$(database_here -f "label=hawser.hadeploy=$PROTOCOL")
    if [ -n "$session" ]; then
        return
    elif [[ -z $(database_here) || -z ${HA_TLS_DIR:-} && ${HA_HTTP_CLIENT_CERT:-} != required ]]; then
        begin_operator_session
    elif [ -z "${HA_TLS_DIR:-}" ]; then
        begin_operator_session --secret "source=$CLUSTER_SECRET,target=cluster,mode=0400" \
            --env HA_CLUSTER_SECRET_FILE=/run/secrets/cluster
    else
        begin_operator_session --mount "type=bind,source=$HA_TLS_DIR/node,target=$tls,readonly" \
            --env "HA_TLS_CA_FILE=$tls/ca.crt" --env "HA_TLS_CERT_FILE=$tls/tls.crt" \
            --env "HA_TLS_KEY_FILE=$tls/tls.key"
    fi
}

in_session() { docker exec -i "$session" "$@"; }
hactl_in_session() { docker exec -i -e "$(as_hactl)" "$session" hactl "$@"; }

print_secret() {
    begin_session --secret "source=$1,target=value,mode=0400"
    doing ''
    in_session cat /run/secrets/value </dev/null
    end_session
}
