# shellcheck shell=bash
# Part of deploy/hawser: running hadeploy, answering its questions and taking its steps
# (tools/hadeploy/io/records.h).
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

HADEPLOY=/usr/lib/hawser/hadeploy
PROTOCOL=0.7
twin=''   # a member's container of the reader's image on this node
asking=() # the processes that answer questions
declare -A value_in_file=()

# The limit is that of hadeploy. A dump that was named by mistake is not copied first.
copy_within_limit() {
    head -c $((2 ** 20 + 1)) <"$1" >"$2" || die "$1 could not be read completely, so nothing was changed"
    [ "$(wc -c <"$2")" -le $((2 ** 20)) ] || die "$1: the file is too large (the limit is 1 MB)"
}

# Once, because each may be a pipe. $1 stands in for hawser.env.
# shellcheck disable=SC2120
read_files() {
    local file=${1:-${option[env_file]}} env_py=${option[env_py]:-/dev/null}
    doing "reading ${option[env_file]##*/}"
    [ -r "$file" ] || die "--env $file: the file does not exist or is not readable"
    [ -r "$env_py" ] || die "--env-py $env_py: the file does not exist or is not readable"
    [ ! -d "$file" ] || die "--env $file: this is a directory. Specify a file such as hawser.env"
    [ ! -d "$env_py" ] || die "--env-py $env_py: this is a directory. Specify a file such as env.py"
    copy_within_limit "$file" "$facts/env"
    copy_within_limit "$env_py" "$facts/env.py"
    ln -sf "$here"/{stack,declare,witness,pgbouncer,haproxy,memory,own-pki,firewall}.yml "$here/haproxy.cfg" "$facts"
    [ $# -gt 0 ] || check_stack_of_named_file
}

# The value of $1, or $2, where hadeploy cannot be asked: the image's name is needed before that image can be pulled,
# and `status`, `logs` and hactl must find the stack and its members on a machine that has no image of this release.
# Use it only for such names, addresses and ports, which contain no quote and no #. For all else, use `setting`.
# What the caller's environment has comes before hawser.env, and an env.py before both.
peek() {
    local value
    value=$({ cat "$facts/env"; echo; grep -z "^$1=" "$scratch/environment" || true; echo; cat "$facts/env.py"; } |
        tr -s '\0\r' '\n' | LC_ALL=C sed -nE \
        "s/^[^[:alnum:]_#]*(export\s+)?$1\s*=\s*[\"']?([^\"'#]*[^\"'#[:space:]]).*/\2/p" | tail -n 1)
    echo "${value:-${2:-}}"
}

# Prints the `text` or the `values` ($1) of the standard input, as hadeploy reads them. $2: the file's name in a
# message. need_reader must have run.
read_with_hadeploy() {
    { printf '\0'; cat; } >"$scratch/text"
    in_reader "$scratch/text" "$HADEPLOY" "$1" 2>"$scratch/complaint" || die "$2: $(<"$scratch/complaint")"
}

# Fills `value_in_file` from the file that read_files has read last. $1: its name in a message, if it is not hawser.env.
# shellcheck disable=SC2120
read_values() {
    local line
    value_in_file=()
    [ -s "$facts/env" ] || return 0 # so that a new installation asks its questions before it loads the images
    need_reader
    read_with_hadeploy values "${1:-${option[env_file]}}" <"$facts/env" >"$scratch/values"
    while IFS= read -r line; do value_in_file[${line%%=*}]=${line#*=}; done <"$scratch/values"
}

# The value of $1 after read_values or a decision, or $2. What the caller's environment has comes before the file.
setting() {
    local value
    value=$(sed -zn "s/^$1=//p" "$scratch/environment" | tr -d '\0')
    printf '%s\n' "${value:-${value_in_file[$1]:-${2:-}}}"
}

# ---- the hadeploy of this release, whichever image is deployed ----

find_twin() {
    twin=$(docker ps --filter "ancestor=$reader" --filter 'name=_database\.' --format '{{.ID}}' 2>/dev/null) || true
    twin=${twin%%$'\n'*}
}

# $1: the image that the file names.
find_reader() {
    local image
    for image in ${option[has_release]:+"${option[image_of_database]}"} "$1"; do
        [ "$(docker image inspect --format '{{index .Config.Labels "hawser.hadeploy"}}' "$image")" = "$PROTOCOL" ] ||
            continue
        reader=$image
        break
    done
    [ -n "$reader" ] || reader=$(docker image ls -q --no-trunc --filter "label=hawser.hadeploy=$PROTOCOL" | sed -n 1p)
    [ -n "$reader" ] && find_twin
} 2>/dev/null

named_image() { peek HAWSER_DATABASE_IMAGE "${option[image_of_database]}"; }

need_reader() {
    local image error=''
    [ -z "$reader" ] || return 0
    image=$(named_image)
    ! find_reader "$image" || return 0
    need_manager
    if [ -n "${option[has_release]}" ]; then
        load_release >&2
    else
        error=$(docker pull --quiet "$image" 2>&1 >/dev/null) || true
    fi
    ! find_reader "$image" || return 0
    [ -z "$error" ] || warn "docker pull $image failed: $error"
    die "HAWSER_DATABASE_IMAGE=$image: this image is missing or belongs to another release. This script needs a" \
        "database image of its own release to read ${option[env_file]}. Load or build one (docs/install/swarm.md), or" \
        "use the deploy directory of that image's release"
}

# Runs $2... with the file $1 as input, in the twin if there is one: a new container takes many times as long. The
# twin may have ended, which shows in that nothing is printed. Leading arguments NAME=value are its environment.
in_reader() {
    local input=$1 out=$scratch/twin-$BASHPID status=0 options=(--network none) variables=()
    shift
    if [ -n "$twin" ]; then
        docker exec -i "$twin" env -i "$@" <"$input" >"$out" 2>"$out.err" || status=$?
        if [[ (-s $out || $status = [03]) && $status -lt 125 ]]; then
            cat "$out"
            [ ! -s "$out.err" ] || cat "$out.err" >&2
            return "$status"
        fi
    fi
    while [[ $1 = *=* ]]; do
        variables+=(-e "$1") options=() # only hactl has some, and it needs a network
        shift
    done
    docker run --rm -i --log-driver none "${options[@]}" "${variables[@]}" --entrypoint "$1" \
        "${reader:-$HAWSER_DATABASE_IMAGE}" "${@:2}" <"$input"
}

# ---- a conversation ----

# $1: the file with the environment. $2: the directory with the parts. Then FIELD=value, for this request only.
write_input() (
    local key file files=()
    cat "$1"
    printf '\0'
    for key in "${!option[@]}"; do printf '%s=%s\0' "$key" "${option[$key]}"; done
    printf 'now=%(%s)T\0' -1
    printf '%s\0' "protocol=$PROTOCOL" "${@:3}" ''
    cd "$2" || exit
    shopt -s globstar
    for file in **; do [ ! -f "$file" ] || files+=("$file"); done
    stat -L --printf '%n\0%s\0%a\0' -- "${files[@]}"
    printf '\0'
    cat -- "${files[@]}"
)

# $1: the decision (tools/hadeploy/steps.def); the other arguments are those of write_input.
# shellcheck disable=SC2034 # the other parts read `seen`
consult() {
    local record records text words=() keys=()
    write_input "${@:2}" >"$scratch/input"
    in_reader "$scratch/input" "$HADEPLOY" "$1" >"$scratch/records" 2>"$scratch/complaint" ||
        die "this command has stopped, because its helper program $HADEPLOY in the image $reader failed:" \
            "$(<"$scratch/complaint")"$'\n'"Check that Docker can run that image, then try again"
    mapfile -d '' records <"$scratch/records"
    for record in "${records[@]}"; do
        text=${record#* }
        case ${record%% *} in
        word) words+=("$text") ;;
        step) "${words[@]}"; words=() ;;
        ask)
            "${words[@]}" >"$facts/answers/$text" 2>"$facts/answers/$text.complaint" </dev/null &
            asking+=($!) keys+=("$text") words=()
            ;;
        set) export "${text?}" ;;
        value) value_in_file[${text%%=*}]=${text#*=} ;;
        place) set_in[${text%%=*}]=${text#*=} ;;
        extra) extra[${text%%=*}]=${text#*=} ;;
        seen) seen[${text%%=*}]=${text#*=} ;;
        swarm) swarm[${text%%=*}]+=${swarm[${text%%=*}]:+$'\n'}${text#*=} ;;
        print) printf '%s\n' "$text" ;;
        complain) tell "$text" >&2 ;;
        note) say "note: $text" >&2 ;;
        say | warn | fault | die | doing) "${record%% *}" "$text" ;;
        esac
    done
    [ ${#keys[@]} -gt 0 ] || return 0
    collect_answers "${keys[@]}"
    consult "$@"
}

collect_answers() {
    local key status
    for key; do
        status=0
        wait "${asking[0]}" || status=$?
        asking=("${asking[@]:1}")
        echo "$status" >"$facts/answers/$key.status"
    done
}

# A question may have made a service, and removes it when it ends. Bash forgets the end of a child if a signal arrives
# at the same moment, and `wait` would then never return.
end_questions() {
    local pid
    for pid in "${asking[@]}"; do kill "$pid" || true; done
    for pid in "${asking[@]}"; do
        while kill -0 "$pid"; do sleep 0.1; done
    done
} 2>/dev/null

# Lets hadeploy make the decision $1 on a new survey. The other arguments are FIELD=value.
# shellcheck disable=SC2034 # init reads `extra`
decide() {
    need_reader
    rm -rf "$facts"/{answers,configs}
    mkdir -m 755 "$facts"/{answers,configs}
    option[decision]=$1 set_in=() extra=() value_in_file=()
    consult "$1" "$scratch/environment" "$facts" "${@:2}"
}

decide_after_waiting() {
    option[has_waited]=1
    decide "${option[decision]}"
}

# Lets hadeploy judge the files of the directory $1.
judge() {
    env -0 >"$scratch/exported"
    consult watch "$scratch/exported" "$1"
}

# For status, logs and declare, which are held up neither by the Swarm nor by a missing image.
look() {
    local name id
    read_files
    if find_reader "$(named_image)"; then
        decide look
    else
        say "note: this machine has no database image of this release (with $HADEPLOY), so ${option[env_file]} is not" \
            "checked" >&2
        for name in {PRIMARY,REPLICAS}_IP {WITNESS,READER}_IPS HA_HTTP_{PORT,TLS,CLIENT_CERT}; do
            export "$name=$(peek "$name")"
        done
        STACK=$(peek STACK hawser) HAWSER_DATABASE_IMAGE=$(named_image)
    fi
    id=$(member_here) || true
    [ -z "$id" ] || find_running_members container "$id"
    [ -n "$reader" ] || twin=$id # its hactl serves in release files that are not loaded yet
    doing "asking the agents for their status"
}

# $1: container or service; $2: which one. The lists are its variables, or its labels.
find_running_members() {
    RUNNING_MEMBERS=$(docker "$1" inspect "$2" 2>/dev/null |
        sed -nE '/"PreviousSpec"/,$d
            s/^ *"(hawser\.)?(PRIMARY|REPLICAS|WITNESS|READER)_IPS?(=|": ")([^"{]*)".*/\4/p') || true
    export RUNNING_MEMBERS
}

add_swarm() {
    ask_swarm "$@" || { warn "${option[lost]}; continuing without information from Swarm"; return 1; }
}
