# shellcheck shell=bash
# Part of deploy/hawser: the answers to hadeploy's questions about Docker and this machine's files.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

DOCKER_SECONDS=15
COPY_BYTES=$((2 << 20)) # more than Docker takes as a config or a secret
# A question to a lost leader hangs long after the managers have elected another one, so it is asked again, for $1
# seconds. Ten seconds into an election Docker refuses instead, so a refusal after a hang is not final either.
# shellcheck disable=SC2034 # hactl.sh reads is_worker
ask_swarm() {
    local said status has_hung=0 until=$((SECONDS + ${1:-40})) limit=4
    doing "waiting for the leader of the Swarm"
    while status=0; said=$(timeout $limit docker node ls -q 2>&1 >/dev/null) || status=$?
        (((status == 124 || (status != 0 && has_hung)) && SECONDS < until)); do
        has_hung=1
        ((status == 124)) || sleep 1
        limit=$((SECONDS + 15 < until ? 4 : 15))
    done
    option[lost]='' said=${said:-Docker does not respond}
    [ "$status" -ne 0 ] || return 0
    option[lost]="this machine is not a Swarm manager, or the Swarm has no leader: ${said//$'\n'/ }"
    if [[ $said = *'not a swarm manager'* ]]; then
        said=$(ask_docker info --format '{{range .Swarm.RemoteManagers}} {{.Addr}}{{end}}') || true
        said=${said//:2377/} is_worker=1
        option[lost]+=${said:+ The managers are:$said}
    fi
    return 1
}
need_manager() { [ -z "${option[lost]}" ] || die "${option[lost]}"; }

# The second try outlasts an election among the managers.
ask_docker() {
    local said status=0
    said=$(timeout "$DOCKER_SECONDS" docker "$@") || status=$?
    [ "$status" -ne 124 ] || { status=0; said=$(timeout "$DOCKER_SECONDS" docker "$@") || status=$?; }
    printf %s "$said"
    return "$status"
}

# Without a timeout. A question runs in a subshell, and the signal that ends it must reach Docker.
run_docker() { exec docker "$@"; }

# Describes the objects of the kind $1 whose IDs the command $2... prints. One of them may end meanwhile. If Docker
# keeps listing an object that it cannot inspect, the others are printed, and the status is 3.
describe() {
    local ids said status
    for _ in 1 2 3; do
        said=$("${@:2}") || return
        read -r -d '' -a ids <<<"$said" || true
        said='[]' status=0
        [ ${#ids[@]} -eq 0 ] || said=$(timeout "$DOCKER_SECONDS" docker inspect --type "$1" "${ids[@]}") || status=$?
        [ "$status" -ne 0 ] || break
    done
    echo "$said"
    return $((status == 1 ? 3 : status))
}

# $1: their kind; then filters.
ask_objects() { describe "$1" ask_docker "$1" ls -q "${@:2}"; }

list_tasks() {
    local ids
    ids=$(ask_docker service ls -q --filter "label=com.docker.stack.namespace=$1") || return
    # shellcheck disable=SC2086 # one word each
    [ -z "$ids" ] || ask_docker service ps -q --no-trunc $ids
}
ask_tasks() { describe task list_tasks "$1"; }

# $2 says when to pull it: always, or if it is missing. The status is 3 for an image that was not pulled.
ask_image() {
    local said
    if [ "$2" = always ] || ! said=$(ask_docker image inspect "$1"); then
        ! docker pull --quiet "$1" >&2 || { ask_docker image inspect "$1"; return; }
        said=$(ask_docker image inspect "$1") || return
    fi
    echo "$said"
    return 3
}

# $1: a path; $2: its part.
copy_file() { [ -f "$1" ] && head -c "$COPY_BYTES" <"$1" >"$facts/$2" && chmod 444 "$facts/$2"; }

# It prints the names of what cannot be read. Docker takes no empty config.
copy_directory() {
    local path
    [[ -d $1 && -r $1 ]] && mkdir -m 755 "$facts/$2" || return
    for path in "$1"/*; do
        if [[ -f $path && ! -s $path ]] || ! [[ -e $path || -L $path ]]; then
            continue
        elif ! copy_file "$path" "$2/${path##*/}"; then
            echo "${path##*/}"
        elif [ -x "$path" ]; then
            chmod 555 "$facts/$2/${path##*/}"
        fi
    done
}
