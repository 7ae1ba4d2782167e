# shellcheck shell=bash
# Part of deploy/hawser: runs hactl in a container, so that it behaves like a program on this machine.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

FILE_BYTES=$((2 * 2 ** 20 + 1)) # hactl refuses a file of this size
SESSION_VARIABLES='HA_\w+_SECRET_FILE|(POSTGRES|REPLICATION|PCP)_PASSWORD_FILE|HA_HTTP_PORT|HACTL_TZ'
SESSION_VARIABLES+='|TZ|PORT_DATABASE|POSTGRES_(USER|DB)|REPLICATION_USER|STANDBY_OF|HA_SOURCE_(PORT|SSLMODE)'
hactl_run=() # the container of a running hactl, and its directory there
hides_input=''

as_hactl() {
    local name=${option[program]}${option[options]}
    [ "${option[command]}" != hactl ] || name+=' hactl'
    echo "HACTL_AS=$name"
}

# Whether the command line $2... of hactl has an option that matches the pattern $1. A value, such as a query, can
# look like an option.
has_hactl_option() {
    local pattern=$1 verb=''
    while shift && [[ $# -gt 0 && $1 != -- ]]; do
        # shellcheck disable=SC2053 # a pattern
        if [[ $1 != -?* ]]; then
            verb=${verb:-$1}
        elif [[ ${1%%=*} = $pattern ]]; then
            return 0
        elif [[ -n ${HACTL_VALUE_OF[$verb $1]:-}${HACTL_VALUE_OF[$1]:-} ]]; then
            shift
        fi
    done
    return 1
}

# ---- where hactl runs ----

find_stack() {
    is_launched && [ -z "$has_named_file" ] && return
    read_files
    STACK=$(peek STACK hawser)
}

# These commands work on the files of a database container. The words are those of the command line.
needs_database() {
    [[ "$1 ${2:-}" = @(app restore|backups open|backups dump|backups close) ]] && ! has_hactl_option --node "$@"
}
needs_login() { [[ $1 = @(query|doctor|report|reindex|app|import) ]]; }

inspect_database() { timeout "$DOCKER_SECONDS" docker service inspect --format "$1" "${STACK}_database"; }

# Swarm gives secrets only to a task, so this one gets those of the databases.
begin_member_session() {
    local line options=()
    # shellcheck disable=SC2016 # a template of Docker's
    while IFS= read -r line; do
        case $line in
        source=*) options+=(--secret "$line") ;;
        hawser.*_IP=* | hawser.*_IPS=*) options+=(--env "${line#hawser.}") ;;
        *) [[ ! $line =~ ^($SESSION_VARIABLES)= ]] || options+=(--env "$(template_unescape "$line")") ;;
        esac
    done < <(inspect_database '{{range $k, $v := .Spec.Labels}}{{$k}}={{println $v}}{{end}}
        {{- with .Spec.TaskTemplate.ContainerSpec}}{{range .Env}}{{println .}}{{end}}
        {{- range .Secrets}}source={{.SecretName}},target={{.File.Name}},mode=0400{{println}}{{end}}{{end}}')
    reader=$1 begin_session "${options[@]}"
}

begin_plain_container() {
    provide_file_of_copy
    look
    [ -n "${option[lost]}" ] || find_running_members service "${STACK}_database"
    plain_container=$(docker run -d --rm --no-healthcheck --log-driver none --entrypoint sleep \
        -e "HA_URL=$(agents_url)" "${reader:-$HAWSER_DATABASE_IMAGE}" infinity) ||
        die "no container could be started on this machine. Run this command on a machine with a database"
    session=$plain_container
}

# From now on, all Docker commands go to the first database node that SSH reaches. The order is fixed, so that
# `backups dump` finds what `backups open` has restored.
turn_to_database_node() {
    local nodes node address host
    nodes=$(ask_docker service ps -f desired-state=running --format '{{.Node}}' "${STACK}_database" | sort -u)
    for node in $nodes; do
        address=$(ask_docker node inspect --format '{{.Status.Addr}}' "$node") || continue
        doing "connecting to $node"
        try_ssh "$node" "$address" >/dev/null || continue
        [[ $address != *:* ]] || address="[$address]"
        host=ssh://${option[ssh_user]:+${option[ssh_user]}@}$address
        session=$(DOCKER_CONTEXT='' DOCKER_HOST=$host database_here) || continue
        [ -n "$session" ] || continue
        export DOCKER_CONTEXT='' DOCKER_HOST=$host
        warn "this machine has no database, so the command runs on $node"
        return 0
    done
    die "this command needs a machine with a running database, and SSH reaches none from here. Allow SSH with" \
        "ssh-copy-id, or run this command on one of: ${nodes//$'\n'/ }"
}

# Sets `session`. The arguments are the command line.
find_hactl() {
    local image witness obstacle='the Swarm has no leader'
    session=$(database_here) || die "Docker does not respond. Check that it is running, and that you can run: docker ps"
    [ -z "$session" ] || return 0
    witness=$(member_here) session=$witness
    [ -z "$witness" ] || needs_login "$1" || needs_database "$@" || return 0
    if ask_swarm 0; then
        image=$(inspect_database '{{.Spec.TaskTemplate.ContainerSpec.Image}}') ||
            die "the stack $STACK is not running. To start it, run: $(me deploy --wait)"
        ! needs_database "$@" || { turn_to_database_node; return; }
        obstacle='Swarm starts no tasks on this node'
        if [[ $1 != status && $(ask_docker node inspect --format '{{.Spec.Availability}}' self) = active ]]; then
            begin_member_session "$image"
            return
        fi
    elif [[ -z $witness && -n $is_worker ]]; then
        need_manager
    fi
    [ -z "$witness" ] || return 0
    [ "$1" = status ] || warn "this machine has no database, and $obstacle, so the cluster's secrets are not" \
        "available here. If the command needs them, run it on a machine with a database"
    begin_plain_container
}

# ---- files, the editor and the terminal ----

# $1: the kind of its record; $2: its key; $3: its name. Of a directory, hactl needs only the names.
stage_file() {
    local path
    if [[ $1 = include && -d $3 ]]; then
        mkdir "$scratch/files/$2"
        for path in "$3"/*.conf; do [[ ! -e $path || -d $path ]] || : >"$scratch/files/$2/${path##*/}"; done
    elif [[ $1 = file || -e $3 ]]; then
        demand_readable "$3"
        head -c "$FILE_BYTES" <"$3" >"$scratch/files/$2"
    fi
}

demand_readable() {
    [[ ! -r $1 || -d $1 ]] || return 0
    say "$1: the file does not exist or is not readable" >&2
    exit 2
}

# Copies the files that the command line names, and sets `input` and `editor` (tools/hactl/needs.h). A hactl before
# 0.6.0 does not answer, and gets only the standard input.
# shellcheck disable=SC2016 # for the shell in the container
meet_needs() {
    local -A staged=()
    local needs i n_staged=-1
    mkdir -p "$scratch/files"
    until [ "$n_staged" -eq ${#staged[@]} ]; do
        n_staged=${#staged[@]}
        tar -c -C "$scratch/files" . | docker exec -i "${hactl_run[0]}" sh -c \
            'mkdir -p -m 700 "$0" && tar -x -o --no-overwrite-dir -C "$0" && HACTL_FILES=$0 exec hactl --needs "$@"' \
            "${hactl_run[1]}" "$@" >"$scratch/needs" 2>/dev/null || { input=-; return 0; }
        mapfile -d '' needs <"$scratch/needs"
        for ((i = 0; i + 2 < ${#needs[@]}; i += 3)); do
            case ${needs[i]} in
            input) input=${needs[i + 2]} input_kind=${needs[i + 1]} ;;
            editor) editor=("${needs[@]:i+1:2}") ;;
            *) [ -n "${staged[${needs[i + 1]}]:-}" ] || stage_file "${needs[@]:i:3}"; staged[${needs[i + 1]}]=1 ;;
            esac
        done
    done
}

# $1: the file's suffix; $2: the command that prints the text; then the command line, which gets the edited file.
edit_and_apply() {
    local file again=() word words=() status=0 print
    read -r -a print <<<"$2"
    hactl_in_session "${print[@]}" </dev/null >"$scratch/unedited" || return
    file=$(mktemp --tmpdir "hawser-XXXXXX$1") && cat "$scratch/unedited" >"$file"
    if [ "${print[0]}" = settings ]; then
        again=(settings apply "$file")
        for word in "${@:3}"; do if [ "$word" = edit ]; then words+=(apply "$file"); else words+=("$word"); fi; done
    else
        again=(edit-config --replace "$file") words=(--replace "$file" "${@:3}")
    fi
    trap : INT # Ctrl-C belongs to the editor
    if ! sh -c "${VISUAL:-${EDITOR:-vi}} \"\$1\"" hawser "$file" 3>&- 7>&-; then
        say "the editor failed, so nothing was changed. To choose another editor, set VISUAL or EDITOR" >&2
        status=1
    elif [ "${print[0]}" != settings ] && ! hactl_in_session "${print[@]}" </dev/null | cmp -s - "$scratch/unedited"
    then # this text has no version by which hactl could merge it
        say "the configuration was changed while you were editing it, so your edits were not applied" >&2
        status=4
    else
        run_in_session "${words[@]}" || status=$?
    fi
    if [ "$status" -eq 0 ] && ! has_hactl_option --dry-run "$@"; then
        rm -f "$file"
    else
        say "your edits were saved. To try again, correct the file and run: $(me "${again[@]}")" >&2
    fi
    return "$status"
}

# The kernel would stop a job in the background that reads from its terminal.
is_in_foreground() {
    local stat
    read -r -a stat </proc/self/stat
    [[ ${stat[7]} = @(-1|"${stat[4]}") ]]
} 2>/dev/null

# Sends the file $1 through a named pipe, so that the standard input stays free for hactl's questions.
send_dump() {
    demand_readable "$1"
    docker exec "${hactl_run[0]}" mkfifo "${hactl_run[1]}/dump"
    # shellcheck disable=SC2016 # for the shell in the container
    docker exec -i "${hactl_run[0]}" sh -c '[ -p "$0" ] && exec cat >"$0"' "${hactl_run[1]}/dump" \
        <"$1" >/dev/null 2>&1 3>&- 7>&- &
}

# Without a terminal, Docker passes no signal on, so end_hactl does.
run_in_session() {
    local input='' input_kind='' editor=() status=0
    local options=(-e "$(as_hactl)" -e TERM -e NO_COLOR)
    # The container has the superuser's password, and PGPASSWORD would replace it.
    if [[ $1 = app && ${2:-} = psql ]] || has_hactl_option '@(-U*|--user*)' "$@"; then options+=(-e PGPASSWORD); fi
    doing ''
    hactl_run=("$session" "/dev/shm/hactl-$(random_text)")
    meet_needs "$@"
    if [ ${#editor[@]} -gt 0 ]; then
        end_hactl
        edit_and_apply "${editor[@]}" "$@"
        return
    fi
    input=${dump_file:-$input}
    if [[ $input_kind = dump && $input != - && -f $input && -t 0 && -t 2 ]] && is_in_foreground; then
        send_dump "$input"
        options+=(-e "HACTL_DUMP=${hactl_run[1]}/dump")
    elif [[ $input != @(|-) ]]; then
        demand_readable "$input"
        exec <"$input"
    fi
    if [[ -t 0 && -t 2 ]] && is_in_foreground; then
        # Docker's terminal would mix the errors into a redirected output, and change its line ends.
        if [ -t 1 ]; then options+=(-it); else options+=(-i -e HACTL_ASKS=1); fi
        [ -t 1 ] || ! has_hactl_option --password "$@" || { hides_input=1; stty -echo; }
    elif [ -n "$input" ]; then
        options+=(-i) # otherwise Docker would swallow the rest of a script
    fi
    # As for `restore`: TZ comes first, then the installation's HACTL_TZ, then this machine's zone.
    if [[ ${TZ:-} = ?(:)@(|/*) ]]; then find_time_zone; else option[zone]='' options+=(-e TZ); fi
    trap 'exit 130' INT
    # shellcheck disable=SC2016 # for the shell in the container
    docker exec "${options[@]}" -e "HACTL_FILES=${hactl_run[1]}" "$session" sh -c \
        'export HACTL_TZ="${HACTL_TZ:-$0}"; echo $$ >"$HACTL_FILES/pid" && exec hactl "$@"' \
        "${option[zone]}" "$@" || status=$?
    trap - INT
    end_hactl
    return "$status"
}

# For each command that hactl carries out alone. The arguments are its command line.
run_hactl_verb() {
    local status=0
    [ -n "${option[decision]}" ] || find_stack
    find_hactl "$@"
    run_in_session "$@" || status=$?
    [[ $status -ne 3 || $1 = status ]] ||
        say "to see why Swarm does not run the agents, run this on a manager: $(me status)" >&2
    return "$status"
}

end_hactl() {
    [ -z "$hides_input" ] || stty echo
    # shellcheck disable=SC2016 # for the shell in the container
    [ ${#hactl_run[@]} -eq 0 ] || docker exec "${hactl_run[0]}" sh -c \
        'pid=$(cat "$0/pid"); : <>"$0/dump"; rm -r "$0"; grep -qxE "hactl|psql" "/proc/$pid/comm" && kill "$pid"' \
        "${hactl_run[1]}" 2>/dev/null || true
    hactl_run=() hides_input=''
}
