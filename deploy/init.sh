# shellcheck shell=bash
# Part of deploy/hawser: `init`, which prepares a new installation (docs/install/swarm.md).
#
# The file is written last, after the repository and the receivers have worked. So a file that exists has
# answers that were tried, and an interrupted run leaves nothing that a deployment would use.
# shellcheck disable=SC2154,SC2034,SC2030,SC2031 # with_draft() changes its variables for itself

failover='' registry=''
draft='' # the file, until all is tried
DATABASES_MAX=5
# The lines in force of the shipped hawser.env. All others there are the user's, and stay.
SHIPPED_LINES='STACK=hawser
PRIMARY_IP=192.0.2.11
REPLICAS_IP=192.0.2.12,192.0.2.13
PORT_DATABASE=5432
HA_GATEWAY_LOGINS=strict
HA_FAILOVER=declared
HA_STANDBY_READS=fresh
PGPOOL_NUM_INIT_CHILDREN=32
PGPOOL_READ_PORT=9998
PGPOOL_LOAD_BALANCE=off
PGPOOL_REPLICAS=2
PGPOOL_NETWORK_PORT=5432'

# No cluster has the example's address.
is_example() { grep -qsE $'^PRIMARY_IP=192\\.0\\.2\\.11\r?$' "$env_file" && [ -z "$(node_address 192.0.2.11)" ]; }
has_own_file() { [ -e "$env_file" ] && ! is_example; }

# Sets the variable $1 from the terminal, unless a flag has. $2: the question. $3: that flag, with its values.
ask_user() {
    if [ -z "${!1}" ] && ! [[ -t 0 && -t 2 ]]; then
        fault "there is no terminal to ask at, so give $3"
        return
    fi
    doing ''
    while [ -z "${!1}" ]; do read -r -p "$2 " "${1?}" || die "aborted; nothing was changed"; done
}

# A line of the user's own comes first.
put() { grep -qE "^\s*(export\s+)?$1\s*=" "$draft" || echo "$1=$2" >>"$draft"; }

# The standard input has lines to begin with. Sets `stack`.
begin_draft() {
    draft=$(mktemp "$env_file.XXXXXX") || die "${env_file%/*}: no file can be written there"
    cat >"$draft"
    cp "$draft" "$scratch/env"
    : >"$scratch/env.py"
    stack=$(peek STACK) stack=${stack:-hawser}
    [ "$stack" = hawser ] || put STACK "$stack"
    ! docker service inspect "${stack}_database" >/dev/null 2>&1 ||
        die "the stack $stack exists, so this is no new installation; nothing was changed. This prints its" \
            "file: $(me deployed). For a second stack, put STACK=NAME before this command"
}

own_lines() {
    [ ! -e "$env_file" ] || tr -d '\r' <"$env_file" | grep -vE '^\s*(#|$)' | grep -vxF "$SHIPPED_LINES" || true
}

# Sets `shape` to a column of starting-settings.
put_members() {
    local name address label self down all databases=() witnesses=()
    down=$(docker node ls --format '{{.Hostname}} {{.Status}} {{.Availability}}' |
        grep -v ' Ready Active$' | xargs -d '\n') || true
    [ -z "$down" ] || die "these nodes run no task now: $down. Start them, or remove them: docker node rm NODE"
    self=$(docker info --format '{{.Name}}')
    all=$(xargs docker node inspect --format \
        '{{.Description.Hostname}} {{index .Spec.Labels "witness"}}' <<<"$node_ids")
    while read -r name address label; do
        if grep -qixF "$name true" <<<"$all"; then
            [ "${label,,}" = false ] ||
                die "$name is labelled as a witness, and needs this too:" \
                    "docker node update --label-add database=false $name"
            witnesses+=("$address")
        elif [[ ${label,,} != false && $name = "$self" ]]; then
            databases=("$address" "${databases[@]}")
        elif [ "${label,,}" != false ]; then
            databases+=("$address")
        fi
    done <<<"$(nodes | sort -V -k 2)"
    ((${#databases[@]} >= 1 && ${#databases[@]} <= DATABASES_MAX)) ||
        die "${#databases[@]} nodes would run a database; allowed here: 1 to $DATABASES_MAX. This takes one out:" \
            "docker node update --label-add database=false NODE"
    put PRIMARY_IP "${databases[0]}"
    [ ${#databases[@]} -eq 1 ] || put REPLICAS_IP "$(IFS=,; echo "${databases[*]:1}")"
    [ ${#witnesses[@]} -eq 0 ] || put WITNESS_IPS "$(IFS=,; echo "${witnesses[*]}")"
    say "the databases are ${databases[*]}${witnesses:+, and the witness is ${witnesses[*]}}"
    if [ ${#databases[@]} -ge 3 ]; then
        shape=three
    elif [[ ${#databases[@]} -eq 2 && ${#witnesses[@]} -gt 0 ]]; then
        shape=witness
        warn "with two databases, writes go on when either is lost. Until it is back, new commits are on one" \
            "machine only, and are lost with that machine's disk"
    else
        shape=fewer
        warn "no failover is possible, because that needs two databases and three votes. For a witness:" \
            "docker node update --label-add witness=true --label-add database=false NODE"
    fi
}

# A session costs memory in the gateway and in the server. The servers have room for both gateways.
put_sizes() {
    local megabytes sessions=32
    megabytes=$(($(HAWSER_MEMORY=$(peek HAWSER_MEMORY) least_memory) >> 20))
    ((megabytes < 1750)) || sessions=50
    ((megabytes < 3500)) || sessions=100
    put PGPOOL_NUM_INIT_CHILDREN "$sessions"
    put HAWSER_APP_CONNECTIONS $((sessions * 3 / 4)) # others still get in when only one gateway is left
    put POSTGRESQL_CONF "max_connections=$((sessions > 32 ? 3 * sessions : 100))"
}

put_settings() {
    local where name three witness fewer
    [ -z "$failover" ] || put HA_FAILOVER "$failover"
    while read -r where name three witness fewer; do
        [[ $where != @(all|swarm) || ${!shape} = - ]] || put "$name" "${!shape}"
    done <"$here/starting-settings"
    put_sizes
    # Another driver sends the logs elsewhere, or bounds them itself.
    [ "$(docker info --format '{{.LoggingDriver}}')" != json-file ] || put HAWSER_LOG_SIZE 100MB
}

push_images() {
    local kind image there
    for kind in database $(gateway=${gateway:-pgpool} gateways); do
        case $kind in
        database) image=${HAWSER_DATABASE_IMAGE:-hawser-database} ;;
        pgpool) image=${HAWSER_PGPOOL_IMAGE:-hawser-pgpool} ;;
        pgbouncer) image=${HAWSER_PGBOUNCER_IMAGE:-hawser-pgbouncer} ;;
        *) continue ;;
        esac
        doing "pushing $image"
        there=${registry%/}/${image##*/}
        { docker tag "$image" "$there" && docker push --quiet "$there"; } >/dev/null ||
            die "--registry $registry does not take the image $image. If it wants a login: docker login ${registry%%/*}"
        put "HAWSER_${kind^^}_IMAGE" "$there"
    done
}

# A node that SSH does not reach may have the images already, so the probes judge.
bring_images() {
    local name address kind self images=()
    self=$(docker info --format '{{.Name}}')
    for kind in database $(gateways); do
        ! has_image "HAWSER_${kind^^}_IMAGE" || images+=("$(image_of "$kind")")
    done
    end_if_faulty
    [ ${#registry_auth[@]} -eq 0 ] || return 0
    while read -r name address _ <&3; do
        [ "$name" = "$self" ] || ! check_ssh "$name" "$address" warn || send_images "$name" "$address" "${images[@]}"
    done 3<<<"$(nodes)"
}

# The nodes that SSH reaches; the others have been named.
bring_files() {
    local name role self
    self=$(docker info --format '{{.Name}}')
    cp "$env_file" "$scratch/env"
    while read -r name role <&3; do
        [[ -z $role || $name = "$self" ]] || ! check_ssh "$name" "$(node_address "$name")" true ||
            STACK=$stack send_files "$name" "$(node_address "$name")"
    done 3<<<"$(docker node ls --format '{{.Hostname}} {{.ManagerStatus}}')"
}

# Runs $@ with the draft as the file. The subshell keeps the variables from this program's later steps.
with_draft() (
    trap end_trials EXIT
    local env_file=$draft words=(distribute)
    scratch=$(mktemp -d "$scratch/draft.XXXXXX")
    read_variables
    end_if_faulty
    bring_images
    look_at_nodes
    "$@"
)

# The example stays, as the list of all variables.
keep_draft() {
    chmod 644 "$draft"
    sync "$draft"
    if [ -e "$env_file" ]; then
        cp --backup=numbered "$env_file" "$env_file.example"
        say "the list of all variables is now $env_file.example"
    fi
    mv "$draft" "$env_file"
    draft=''
    say "wrote $env_file"
}

again() { "$0" "$@" --env "$env_file" --resolve-image "$resolve" ${gateway:+--gateway "$gateway"}; }

try_answers() {
    try_receivers
    try_repository
}

write_first_file() {
    local shape
    begin_draft < <(own_lines)
    ask_for_repository
    ask_for_receivers
    end_if_faulty
    put_members
    put_settings
    load_release
    [ -z "$registry" ] || push_images
    put_repository
    put_receivers
    with_draft try_answers
    mark_unproven
    keep_draft
    [ -z "$made_key" ] || rm -f "$made_key" "$made_key.pub"
}

# After an interruption, the file has the answers. Other ones would be dropped without a word.
keep_first_file() {
    local name=''
    copy_within_limit "$env_file" "$scratch/env"
    : >"$scratch/env.py"
    stack=$(peek STACK) stack=${stack:-hawser}
    [ -z "$notify" ] || read_receivers
    backup=${backup%/}
    [[ -z $notify || $(peek NOTIFY_SECRET) = "$(name_of_receivers)" ]] || name=NOTIFY_SECRET
    [[ -z $failover || $(peek HA_FAILOVER) = "$failover" ]] || name=HA_FAILOVER
    [[ -z $backup || $(peek HA_BACKUP) = "${backup#none}" ]] || name=HA_BACKUP
    [ -z "$name" ] ||
        die "$env_file exists, has another $name, and is never overwritten. Edit it, or move it away"
    say "$env_file exists, and stays as it is"
    load_release
    (words=(distribute); read_variables; end_if_faulty; bring_images)
}

init() {
    local stack host_keys=accept-new
    [[ $failover = @(|auto|declared) ]] || die "--failover $failover: allowed: auto, declared"
    [ -z "$env_py" ] || die "--env-py: not for init; docs/install/migasfree.md has the steps"
    ask_swarm || die "$lost. docs/install/swarm.md, step 1, makes one"
    if has_own_file; then keep_first_file; else write_first_file; fi
    look_at_managers
    doing ''
    again secrets
    again check
    bring_files
    say "next: $(me deploy --wait)${gateway:+ --gateway $gateway}"
}
