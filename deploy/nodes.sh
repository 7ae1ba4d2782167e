# shellcheck shell=bash
# Part of deploy/hawser: whether each node has the images, IPVS and the ports; and `distribute`, which brings the
# images and these files there. Only `distribute` needs SSH: the checks are tasks of the Swarm.
# shellcheck disable=SC2154,SC2034

new_ports=()            # NAME=port, of those that no service publishes yet
declare -A probes=()    # service -> the kind of service whose image it runs
declare -A asked_ssh=() # by node
host_keys=''            # StrictHostKeyChecking, where the user's own does not hold

# It runs in the node's network, with the ports as arguments. The answer is its exit status, because Docker
# delivers a log late or never: 64, plus 32 without IPVS, plus the position of the first port that is taken.
# Docker loads the module ip_vs only for the first service that needs it.
# shellcheck disable=SC2016 # for the shell in the container
HAS_IPVS='[ -e /proc/net/ip_vs ] || grep -qs /ip_vs.ko "/node-lib/modules/$(uname -r)/modules.dep"'
# shellcheck disable=SC2016 # for the shell in the container
PROBE='answer=64 n=0
'$HAS_IPVS' || answer=96
for port; do
    n=$((n + 1))
    ! grep -qsE ":$(printf %04X "$port") 0+:0000 0A " /proc/net/tcp /proc/net/tcp6 || exit $((answer + n))
done
exit $answer'

image_of() {
    local name=HAWSER_${1^^}_IMAGE
    echo "${!name}"
}

has_new_image() {
    local had wanted
    had=$(ask_service "${STACK}_$1" '{{.Spec.TaskTemplate.ContainerSpec.Image}}') || true
    wanted=$(image_of "$1")
    ! contains "$wanted" "$had" "${had%@*}" "${had%:latest*}"
}

# A deployment tries only what is new or restarts: it may be the answer to a lost node, and must not wait for that.
begin_probes() {
    local kind name command
    for kind in database $(gateways); do
        [[ ${words[0]} = check || -n $has_other_members || ($kind = database && ${#new_ports[@]} -gt 0) ]] ||
            has_new_image "$kind" || will_start "$kind" || { [ "$kind" = database ] && will_start witness; } || continue
        name=${STACK}_check_$$_$kind command=("$(image_of "$kind")" -c true)
        [ "$kind" != database ] || command=(--mount 'type=bind,source=/lib,target=/node-lib,readonly'
            "$HAWSER_DATABASE_IMAGE" -c "$PROBE" sh "${new_ports[@]#*=}")
        probes[$name]=$kind
        create_task --name "$name" --mode global --network host --read-only --user 65534 --entrypoint sh \
            "${command[@]}" >/dev/null || no_answer
    done
}

# Swarm rejects a task whose node lacks a directory. These have a probe of their own, which hides no other answer.
begin_probes_of_mounts() {
    local kind name path options
    for kind in database witness $(gateways); do
        [ -n "${plan[mounts.$kind]:-}" ] || continue
        [ "${words[0]}" = check ] || will_start "$kind" || continue
        name=${STACK}_check_$$_${kind}_mounts options=()
        while IFS= read -r path; do
            options+=(--mount "type=bind,\"source=${path//\"/\"\"}\",target=/mnt/${#options[@]},readonly")
        done <<<"${plan[mounts.$kind]}"
        probes[$name]=$kind
        create_task --name "$name" --mode global \
            --network host --read-only --user 65534 --entrypoint true "${options[@]}" \
            "$HAWSER_DATABASE_IMAGE" >/dev/null || no_answer
    done
}

# Prints "state|node|error" for each node, when all tasks of the service $1 have ended or SECONDS has reached $2.
ended_tasks() {
    local tasks
    until tasks=$(docker service ps --no-trunc --format '{{.CurrentState}}|{{.Node}}|{{.Error}}' "$1") &&
        ! grep -qvE '^(Complete|Failed|Rejected)' <<<"$tasks" || [ "$SECONDS" -ge "$2" ]; do
        sleep 0.3
    done
    sort -u -t '|' -k 2,2 <<<"$tasks"
}

judge_probes() {
    local name state node error until=$((SECONDS + TRIAL_SECONDS / 2))
    for name in "${!probes[@]}"; do
        while IFS='|' read -r state node error; do
            if [[ $name = *_mounts ]]; then
                [[ $state != @(Rejected|Failed)* ]] || judge_mounts "${probes[$name]}" "$node" "$error"
            elif [[ $state != Complete* ]]; then
                judge_node "${probes[$name]}" "$node" "$error"
            fi
        done < <(ended_tasks "$name" "$until")
    done
}

judge_mounts() {
    local needing="$PRIMARY_IP $REPLICAS_IP $READER_IPS" tell=fault
    [ "$1" != witness ] || needing=${WITNESS_IPS:-}
    will_start "$1" || tell=warn
    # shellcheck disable=SC2086 # one word an address
    ! contains "$(node_address "$2")" ${needing//,/ } || [[ $3 = *'No such image'* ]] ||
        "$tell" "$2 cannot start a task of ${STACK}_$1. Swarm says: $3"
}

# What a running stack has lived with is only a note until its tasks restart, and so is what concerns a node
# without a member.
judge_node() {
    local kind=$1 node=$2 address answer tell=fault
    address=$(node_address "$node")
    # shellcheck disable=SC2086 # one word an address
    contains "$address" "$PRIMARY_IP" ${REPLICAS_IP//,/ } ${READER_IPS//,/ } || tell=warn
    if [[ $3 = *'No such image'* ]]; then
        # shellcheck disable=SC2046 # one word an address
        [ "$kind" != database ] || ! will_start witness || ! contains "$address" $(sorted "${WITNESS_IPS:-}") || tell=fault
        # shellcheck disable=SC2046 # one word an address
        has_new_image "$kind" || { will_start "$kind" && [[ -n ${seen[head]:-} && -z $force ]]; } ||
            ! contains "$address" $(running_members) || tell=warn
        tell_missing_image "$(image_of "$kind")"
    elif [[ $3 =~ exit\ \(([0-9]+)\) ]] && answer=$((BASH_REMATCH[1] - 64)) &&
        ((answer >= 0 && answer < 64 && answer % 32 <= ${#new_ports[@]})); then
        [ "$answer" -lt 32 ] || tell_missing_ipvs
        [ $((answer % 32)) -eq 0 ] || tell_taken_port "${new_ports[answer % 32 - 1]}"
    else
        warn "${node:-each node} is not checked for $(image_of "$kind"): ${3:-no task ran there}"
    fi
}

# These three share the variables of judge_node().
tell_missing_image() {
    "$tell" "$node lacks the image $1, and cannot pull it; this brings it there: $(me distribute)"
    [ -n "${asked_ssh[$node]:-}" ] || check_ssh "$node" "$address" "$tell" || true
    asked_ssh[$node]=1
}

# The databases and the other nodes work all the same, so a deployment goes on.
tell_missing_ipvs() {
    local kind name how=$tell cure=''
    for kind in $(gateways); do
        name=${kind^^}_ENDPOINT_MODE
        [[ $kind = haproxy || ${!name:-} = dnsrr ]] || cure+=" ${kind^^}_PUBLISH_MODE=host $name=dnsrr"
    done
    [[ $gateway != haproxy || ${PGPOOL_PUBLISH_MODE:-} = host ]] || cure=" PGPOOL_PUBLISH_MODE=host"
    [[ ${words[0]} = check && -z ${running[PRIMARY_IP]:-} ]] || how=warn
    [ -z "$cure" ] || "$how" "$node has no IPVS, so Swarm leads no client from there to a gateway;" \
        "install a kernel with the module ip_vs, or set$cure"
}

# After `docker stack rm`, the stack's own containers keep their ports until they have stopped.
tell_taken_port() {
    [[ ${words[0]} = check || -n ${running[PRIMARY_IP]:-} ]] ||
        [ -z "$(docker volume ls -q --filter "label=com.docker.stack.namespace=$STACK")" ] || tell=warn
    "$tell" "$1: that port is taken on $node; stop the program that \`ss -ltnp\` shows there, or set a free one"
}

over_ssh() {
    ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=10 \
        ${host_keys:+-o "StrictHostKeyChecking=$host_keys"} ${ssh_user:+-l "$ssh_user"} -- "$@" 7>&-
}

# $1: the node; $2: its address; $3: fault or warn.
check_ssh() {
    local said status=0
    said=$(over_ssh "$2" docker version 2>&1 >/dev/null </dev/null) || status=$?
    said=${said//$'\r'/} said=${said##*$'\n'}
    if [ "$status" -eq 255 ] || ! type ssh >/dev/null 2>&1; then
        "$3" "SSH does not reach $1 ($said). Start its sshd, and type: ssh-copy-id ${ssh_user:+$ssh_user@}$2;" \
            "--ssh-user names another user. Or copy the images there yourself, for docker load"
    elif [ "$status" -ne 0 ]; then
        "$3" "the user of SSH cannot use Docker on $1 ($said); add it to the group docker, or give --ssh-user root"
    fi
    return "$status"
}

# A clone has no such files. hawser.env is there to be edited, so its checksum does not count.
load_release() {
    local file
    [ -e "$here/../SHA256SUMS" ] || return 0
    doing "checking the release files"
    (cd "$here/.." && grep -E '  (hawser-.*\.tar\.gz|deploy/(hawser|starting-settings|.*\.sh))$' SHA256SUMS |
        sha256sum --check --quiet) >&2 ||
        die "the release files are damaged, and nothing was changed; copy them again"
    for file in "$here"/../hawser-{database,pgbouncer,pgpool}.tar.gz; do
        [ -e "$file" ] || continue
        doing "loading ${file##*/}"
        docker load --quiet -i "$file"
    done
}

# $1: the node; $2: its address; then the images.
send_images() {
    local image sum='{{.RootFS.Layers}} {{.Created}}' # Docker's two image stores give one image different IDs
    for image in "${@:3}"; do
        [ "$(over_ssh "$2" "docker image inspect --format '$sum' ${image@Q}" 2>/dev/null </dev/null)" != \
            "$(docker image inspect --format "$sum" "$image")" ] || continue
        doing "sending $image to $1"
        docker save "$image" | over_ssh "$2" docker load --quiet >/dev/null ||
            die "$1 did not take the image $image; correct that, and repeat this command"
    done
    say "$1 has ${*:3}"
}

# For the day on which this machine is lost. A hawser.env that differs there is kept under another name.
send_files() {
    local to=$STACK-deploy
    doing "sending the files to $1"
    {
        tar -c -C "$here" --exclude ./hawser.env --exclude './backup-key*' . |
            over_ssh "$2" "mkdir -p -m 700 $to && tar -x --no-same-owner --no-overwrite-dir -C $to" &&
            over_ssh "$2" "cd $to && cat >env.new && if cmp -s env.new hawser.env; then rm env.new;
                else mv --backup=numbered env.new hawser.env; fi" <"$scratch/env"
    } || die "$1 did not take the files; correct that, and repeat this command"
    say "$1 has this directory and its hawser.env in ~/$to"
}

distribute() {
    local node address state role kind self all others=() images=() left_out=()
    ask_swarm || need_manager
    self=$(docker info --format '{{.Name}}')
    all=$(docker node ls --format '{{.Hostname}} {{.Status}} {{.ManagerStatus}}')
    doing "trying SSH"
    while read -r node state role; do
        if [ "$state" != Ready ]; then
            grep -q "^$node Ready" <<<"$all" || left_out+=("$node") # it may have joined anew
        elif [ "$node" != "$self" ]; then
            address=$(node_address "$node")
            ! check_ssh "$node" "$address" fault || others+=("$node $address $role")
        fi
    done <<<"$all"
    end_if_faulty
    load_release
    read_variables
    for kind in database $(gateways); do
        ! has_image "HAWSER_${kind^^}_IMAGE" || images+=("$(image_of "$kind")")
    done
    end_if_faulty
    for node in "${others[@]}"; do
        read -r node address role <<<"$node"
        send_images "$node" "$address" "${images[@]}"
        [ -z "$role" ] || send_files "$node" "$address"
    done
    [ ${#left_out[@]} -eq 0 ] ||
        die "these nodes are down, and got nothing: ${left_out[*]}; repeat this command when they are back"
}
