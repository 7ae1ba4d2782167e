# shellcheck shell=bash
# Part of deploy/hawser: running hadeploy (tools/hadeploy) from the database image. It reads and checks the
# files of variables, finds the members and their tags, and picks values out of hactl's JSON.
# shellcheck disable=SC2154,SC2034

HADEPLOY=/usr/lib/hawser/hadeploy
reader='' # an image that has it
twin=''   # a member's container of that image on this node
# By variable: the file and line that gave it its value; for all that hawser.env may set, the stack's default.
declare -A set_in=() preset=()
declare -A seen=() # of hactl status --json
tags=()

# Runs `env -i $2...` in the twin, with the file $1 as input: a new container takes many times as long. It fails
# if nothing was printed, for the twin may have ended; otherwise it sets `twin_status`.
in_twin() {
    local out=$scratch/twin-$BASHPID
    twin_status=0
    [ -n "$twin" ] || return 1
    docker exec -i "$twin" env -i "${@:2}" <"$1" >"$out" 2>"$out.err" || twin_status=$?
    [[ (-s $out || $twin_status = [03]) && $twin_status -lt 125 ]] && cat "$out" && cat "$out.err" >&2
}

# Runs hadeploy $1 with the variables $2... besides the exported ones, and with the standard input.
ask_reader() {
    local kind text
    { env -0; printf '%s\0' "${@:2}" ''; cat; } >"$scratch/question"
    { in_twin "$scratch/question" $HADEPLOY "$1" >"$scratch/answer" && [ "$twin_status" -eq 0 ]; } ||
        docker run --rm -i --network none --log-driver none --entrypoint $HADEPLOY "$reader" "$1" \
            <"$scratch/question" >"$scratch/answer" 2>"$scratch/complaint" || return
    while IFS= read -r -d '' text; do
        kind=${text%% *} text=${text#* }
        case $kind in
        set) export "${text?}" ;;
        place) set_in[${text%%=*}]=${text#*=} ;;
        preset) preset[${text%%=*}]=${text#*=} ;;
        extra) extra[${text%%=*}]=${text#*=} ;;
        seen) seen[${text%%=*}]=${text#*=} ;;
        swarm) swarm[${text%%=*}]+=${swarm[${text%%=*}]:+$'\n'}${text#*=} ;;
        kept) kept+=$text$'\n' ;;
        label) tags+=("$text") ;;
        port) new_ports+=("$text") ;;
        gateway) gateway=$text ;;
        note) say "note: $text" >&2 ;;
        # Only a deployment asks for `labels`. No other verb is held up by members that are outdated.
        die) if [ "$1" = members ]; then warn "$text"; else die "$text"; fi ;;
        say | fault) "$kind" "$text" ;;
        esac
    done <"$scratch/answer"
}
no_reading() { die "$HADEPLOY of the image $reader fails: $(cat "$scratch/complaint")"; }

# The value of $1 at a glance, unchecked: the image's name is needed before anything can be run from it.
peek() {
    local value
    value=$(cat "$scratch/env" <(echo) "$scratch/env.py" | tr -d '\0' | tr '\r' '\n' | LC_ALL=C sed -nE \
        "s/^[^[:alnum:]_#]*(export\s+)?$1\s*=\s*[\"']?([^\"'#]*[^\"'#[:space:]]).*/\2/p" | tail -n 1)
    # What the caller's environment has comes before hawser.env, and an env.py before both.
    if grep -aqE "^[^#]*\b$1\s*=" "$scratch/env.py"; then echo "$value"; else echo "${!1:-$value}"; fi
}

# The image of 0.1.0 has no hadeploy. For the way back to it, that of the running stack serves, or of the
# stack before, or the newest one on this manager.
other_images() {
    [ -n "$lost" ] || docker service inspect --format '{{.Spec.TaskTemplate.ContainerSpec.Image}}
        {{with .PreviousSpec}}{{.TaskTemplate.ContainerSpec.Image}}{{end}}' "$1_database" || true
    docker image ls -q --filter label=hawser.hadeploy || true
} 2>/dev/null

read_with() {
    reader=$1
    { [ -n "$twin" ] || docker image inspect "$reader" >/dev/null 2>&1; } &&
        ask_reader files "env_file=$env_file" "env_py=$env_py" "env_size=$(wc -c <"$scratch/env")" "gateway=$gateway" \
            "services=$services" < <(cat "$scratch/env"; printf '\0'; cat "$scratch/env.py")
}

# The limit is that of hadeploy. A dump that was named by mistake is not copied first.
copy_within_limit() {
    head -c $((2 ** 20 + 1)) <"$1" >"$2"
    [ "$(wc -c <"$2")" -le $((2 ** 20)) ] || die "$1: too big; allowed: 1 MB"
}

read_files() {
    local image name stack services=''
    doing "reading ${env_file##*/}"
    [ -r "$env_file" ] || die "--env $env_file: not readable"
    [ -r "${env_py:-/dev/null}" ] || die "--env-py $env_py: not readable"
    [ ! -d "$env_file" ] || die "--env $env_file: a directory; allowed: a file such as hawser.env"
    [ ! -d "$env_py" ] || die "--env-py $env_py: a directory; allowed: a file such as env.py"
    copy_within_limit "$env_file" "$scratch/env"
    copy_within_limit "${env_py:-/dev/null}" "$scratch/env.py"
    image=$(peek HAWSER_DATABASE_IMAGE) image=${image:-hawser-database}
    ! contains "${words[0]}" deploy check rotate secrets distribute || pull "$image" || true
    stack=$(peek STACK) stack=${stack:-hawser}
    twin=$(docker ps --filter "ancestor=$image" --filter "name=/${stack}_database\\." --format '{{.ID}}' 2>/dev/null) || true
    twin=${twin%%$'\n'*}
    [ -n "$lost" ] || services=$(docker service ls --format '{{.Name}}' 2>/dev/null) || true # prepare says why
    export PRIMARY_IP=${PRIMARY_IP:-} READER_IPS=${READER_IPS:-}
    ! read_with "$image" || return 0
    twin=''
    for name in $(other_images "$stack"); do
        ! read_with "$name" || return 0
    done
    reader=''
    if contains "${words[0]}" deploy check rotate secrets distribute; then
        need_manager
        [ ! -s "$scratch/complaint" ] || cat "$scratch/complaint" >&2
        die "HAWSER_DATABASE_IMAGE=$image: no such image, or one of 0.1.0, and this manager has no other one to" \
            "read $env_file with. In the release files, '$(me distribute)' loads it; docs/install/swarm.md," \
            "step 2, builds it. Or use the deploy directory of 0.1.0"
    fi
    # Who asks for the state, or moves the primary away, is not held up by that.
    say "note: no image here has $HADEPLOY, so $env_file is not checked" >&2
    for name in STACK HAWSER_DATABASE_IMAGE {PRIMARY,REPLICAS}_IP {WITNESS,READER}_IPS OPERATOR_SECRET \
        HA_HTTP_{PORT,TLS,CLIENT_CERT}; do
        export "$name=$(peek "$name")"
    done
}

# PRIMARY_IP and REPLICAS_IP, from one another and from the names of nodes. For a deployment also
# HA_NODE_LABELS, which only the job `declare` gets: a label that changes restarts no database.
find_members() {
    local known labels='' verb=members
    [ -n "$reader" ] || return 0
    ! deploys || verb=labels
    known=$(nodes) || die "Swarm does not tell its nodes"
    # An empty answer would remove every tag.
    # shellcheck disable=SC2016 # a template of Docker's
    ! deploys || labels=$(xargs <<<"$node_ids" docker node inspect --format \
        '{{$n := .Description.Hostname}}{{range $k, $v := .Spec.Labels}}{{$n}} {{$k}}={{$v}}{{println}}{{end}}') ||
        die "Swarm does not tell the labels of its nodes"
    ask_reader $verb "nodes=$known" "labels=$labels" "in_place=${set_in[REPLICAS_IP]:+ in ${set_in[REPLICAS_IP]}}" \
        </dev/null || no_reading
    deploys || return 0
    end_if_faulty
    HA_NODE_LABELS=$(printf '%s\n' "${tags[@]:-none}" | LC_ALL=C sort -u | paste -sd ' ')
    export HA_NODE_LABELS
}

# Fills `seen`, and has the exit status of hactl status.
see_status() {
    local status=0
    seen=()
    [ -n "$reader" ] || return 3
    ask_agents hactl status --json >"$scratch/status" 2>/dev/null || status=$?
    ask_reader status <"$scratch/status" || no_reading
    # The hadeploy of 0.2.0 does not name the primary.
    [ -n "${seen[head]+set}" ] ||
        seen[head]=$(sed -nE '/^(  "|    "standby_)leader": "/{s/.*: "(.*)".*/\1/p;q}' "$scratch/status")
    return "$status"
}
