# shellcheck shell=bash
# Part of deploy/hawser: the tasks that test the network paths to the members' ports (tools/hadeploy/health/paths.c).
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

PATHS_SECONDS=30
# Only a task on an overlay network reaches its machine through docker_gwbridge, as the stack's tasks do. The subnet is
# reserved (RFC 6890), whereas a subnet that Swarm chooses might contain the machines' addresses.
PATHS_NETWORK=hawser-check
PATHS_SUBNET=192.0.0.0/24

# Every Debian image has Perl with this module, so these programs also run in the images of earlier releases.
# shellcheck disable=SC2016 # for Perl
PATHS_LISTEN='for $port (@ARGV) {
    @options = (LocalPort => $port, Listen => 128);
    push @sockets, IO::Socket::IP->new(@options, LocalHost => "::", V6Only => 0) ||
        IO::Socket::IP->new(@options, LocalHost => "0.0.0.0") || die $@;
}
sleep 120'
# Exits with 64 plus the position of the first call that fails. Without listeners, a refused connection shows an open
# path: a member refuses connections while its PostgreSQL is stopped.
# shellcheck disable=SC2016 # for Perl
PATHS_CALL='CALL: for $i (0 .. $#ARGV) {
    ($host, $port) = split "/", $ARGV[$i];
    for ($until = time + 5; time < $until; select undef, undef, undef, 0.1) {
        next CALL if IO::Socket::IP->new(PeerHost => $host, PeerPort => $port, Timeout => 1);
        next CALL if $!{ECONNREFUSED} && !$ENV{LISTENING};
    }
    exit 64 + $i;
}'

# The arguments are the services, with the listeners first. Swarm stops their tasks in the background, and the next
# deployment needs the ports.
end_paths() {
    local tasks until=$((SECONDS + 10))
    mapfile -t tasks < <(timeout 15 docker service ps -q --no-trunc "$1")
    timeout 15 docker service rm "$@" || true
    while [[ $(timeout 5 docker inspect --type task --format '{{.Status.State}}' "${tasks[@]}") = *running* ]]; do
        [ "$SECONDS" -lt "$until" ] || break
        sleep 0.1
    done
    timeout 15 docker network rm "$PATHS_NETWORK" || true
} >/dev/null 2>&1

# Prints the result of each node, like probe_nodes. $1: the image. $2: the calls, each as ADDRESS/PORT. $3: the ports
# that need a listener; the other arguments are more options of the listeners' service.
probe_paths() {
    local name=${STACK}_check_$$ port ports calls tasks published=()
    local options=(--mode global --network "$PATHS_NETWORK" --endpoint-mode dnsrr --read-only --user 65534
        --stop-signal KILL --env "LISTENING=$3" --entrypoint perl "$1" -MIO::Socket::IP -e)
    read -r -a calls <<<"$2"
    read -r -a ports <<<"$3"
    # shellcheck disable=SC2064 # with these names
    trap "end_paths ${name}_{listen,early,paths}" EXIT
    trap 'exit 1' TERM
    # The network may be left from an interrupted run, or be in use by another check.
    ask_docker network create --driver overlay --subnet "$PATHS_SUBNET" "$PATHS_NETWORK" >/dev/null ||
        ask_docker network inspect "$PATHS_NETWORK" >/dev/null 2>&1 || return
    if [ -n "$3" ]; then
        for port in "${ports[@]}"; do published+=(--publish "mode=host,target=$port,published=$port"); done
        create_task --name "${name}_listen" "${published[@]}" "${@:4}" "${options[@]}" "$PATHS_LISTEN" "${ports[@]}" \
            >/dev/null || return
        # To save time, the first calls do not wait for the listeners. If one of them fails, all are repeated.
        create_task --name "${name}_early" "${options[@]}" "$PATHS_CALL" "${calls[@]}" >/dev/null || return
        if tasks=$(await_tasks "${name}_listen" "$PATHS_SECONDS" Running | grep -v ^Running | cut -d '|' -f 2); then
            echo "a test task could not listen on these ports on ${tasks//$'\n'/, }" >&2
            return 1
        fi
        tasks=$(await_tasks "${name}_early" "$PATHS_SECONDS")
        grep -q ^Failed <<<"$tasks" || { echo "$tasks"; return; }
    fi
    create_task --name "${name}_paths" "${options[@]}" "$PATHS_CALL" "${calls[@]}" >/dev/null || return
    await_tasks "${name}_paths" "$PATHS_SECONDS"
}
