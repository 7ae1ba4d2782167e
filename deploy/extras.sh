# shellcheck shell=bash
# Part of deploy/hawser: what the databases get for other programs than the agent. These are init scripts
# and hooks, and variables and secrets for them and for the server's commands (docs/install/images.md).
#
# Such variables are never exported here: http_proxy or HOME must not reach the docker of this manager, nor
# the operator's own AWS_* the databases.
# shellcheck disable=SC2154

CONFIG_BYTES_MAX=$((500 * 1024)) # Docker's limit
ENV_DIR=/run/secrets/env
HOOKS_DIR=/run/configs/hooks
declare -A extra=() # name -> value

# A text in a compose file, which replaces $NAME even between single quotes.
yaml_text() {
    local text=${1//\'/\'\'}
    printf "'%s'" "${text//\$/\$\$}"
}

# Whether $1 is a generation of one of the cluster's Docker secrets.
is_secret_of_cluster() {
    local first
    for first in "${first_name_of[@]}"; do [[ ! $1 =~ ^"$first"(\.[0-9]+)?$ ]] || return 0; done
    return 1
}

# HAWSER_SECRETS. Each becomes a line in the files $scratch/extra-secrets-*.
find_extra_secrets() {
    local item items name secret mount n=0
    local -A named=()
    read -r -a items <<<"${HAWSER_SECRETS//,/ }"
    for item in "${items[@]}"; do
        name=${item%%=*} secret=${item#*=} n=$((n + 1))
        if ! [[ $item =~ ^[A-Za-z_][A-Za-z0-9_]*=[A-Za-z0-9][A-Za-z0-9_.-]*$ ]]; then
            fault "HAWSER_SECRETS: item $n: allowed: VARIABLE=name_of_a_docker_secret"
        elif [ -n "${extra[$name]+set}${named[$name]:-}" ]; then
            fault "HAWSER_SECRETS: $name is set twice; allowed: once"
        elif is_secret_of_cluster "$secret"; then
            fault "HAWSER_SECRETS: $name: $secret is a secret of the cluster; allowed: a separate one"
        elif ! has_secret "$secret"; then
            fault "HAWSER_SECRETS: $name: no such secret; create it: docker secret create NAME FILE"
        else
            named[$name]=1
            if [[ $name = *_FILE ]]; then
                extra[$name]=/run/secrets/$name
                mount="target: $name, uid: \"999\""
            else
                extra[HA_ENV_DIR]=$ENV_DIR
                mount="target: $ENV_DIR/$name"
            fi
            echo "      - {source: extra_$name, $mount, mode: 0400}" >>"$scratch/extra-secrets-used"
            echo "  extra_$name: {external: true, name: \"$secret\"}" >>"$scratch/extra-secrets-named"
        fi
    done
}

# The directory that the variable $1 names; $2 begins the names of its configs, and $3 is its place in a
# task. Each file is copied below $scratch/configs, with the mode that it gets in a task, and becomes a
# line in the files $scratch/extra-configs-*. A config cannot change: its name has its sum.
find_scripts() {
    local variable=$1 kind=$2 target=$3 copy=configs/$2
    local dir=${!variable} path name mode sum
    [[ $dir = /* ]] || dir=$(dirname "$env_file")/$dir
    if [ ! -d "$dir" ] || [ ! -r "$dir" ]; then
        fault "$variable=${!variable}: $dir is no readable directory on this manager"
        return
    fi
    mkdir -m 0755 "$scratch/$copy"
    config_args+=(-e "$variable=/tmp/$copy")
    for path in "$dir"/*; do
        name=${path##*/} mode=0444
        [ -e "$path" ] || [ -L "$path" ] || continue
        if [ ! -f "$path" ] || [ ! -r "$path" ] || [[ ! $name =~ ^[A-Za-z0-9_.+-]+$ ]]; then
            fault "$variable: $path: allowed: readable files, named with letters, digits and _.+-"
        elif [ "$(wc -c <"$path")" -ge "$CONFIG_BYTES_MAX" ]; then
            fault "$variable: $path: too large for a Docker config; allowed: less than 500 kB." \
                "Compress it, or copy it into an image"
        elif [ -s "$path" ]; then # Docker takes no empty config
            [ ! -x "$path" ] || mode=0555
            install -m "$mode" "$path" "$scratch/$copy/$name"
            sum=$({ echo "$name"; cat "$path"; } | sha256sum | cut -c 1-12)
            echo "      - {source: ${kind}_$sum, target: $target/$name, mode: $mode}" \
                >>"$scratch/extra-configs-used"
            echo "  ${kind}_$sum: {name: ${STACK}_${kind}_$sum, file: \"$scratch/$copy/$name\"}" \
                >>"$scratch/extra-configs-named"
        fi
    done
}

# The variable $1 names a Docker secret, which the stack calls $2 and the agent reads as $3. No manager can read it, so
# the check of the file gets $4 in its place.
find_named_secret() {
    local name=${!1:-}
    if [ -z "$name" ]; then
        return 0
    elif is_secret_of_cluster "$name"; then
        fault "$1=$name is a secret of the cluster; allowed: a separate one"
    elif [[ ! $name =~ ^[A-Za-z0-9][A-Za-z0-9_.-]*$ ]] || ! has_secret "$name"; then
        fault "$1: no such secret; create it: docker secret create NAME FILE"
    else
        extra[$3_FILE]=/run/secrets/$2_secret
        config_args+=(-e "$3=$4")
        echo "      - {source: $2, target: $2_secret, mode: 0400}" >>"$scratch/extra-secrets-used"
        echo "  $2: {external: true, name: \"$name\"}" >>"$scratch/extra-secrets-named"
    fi
}

# HA_HOOKS and WEBHOOK_SECRET (docs/guide/monitoring.md), and NOTIFY_SECRET.
find_hooks() {
    if [ -n "${HA_HOOKS:-}" ]; then
        find_scripts HA_HOOKS hook "$HOOKS_DIR"
        # Without a config there would be no such directory in a task.
        ! grep -qs "target: $HOOKS_DIR/" "$scratch/extra-configs-used" || extra[HA_HOOKS]=$HOOKS_DIR
    fi
    find_named_secret WEBHOOK_SECRET webhook HA_WEBHOOK_SECRET only-for-the-check
    find_named_secret NOTIFY_SECRET notify HA_NOTIFY https://check.invalid/
}

find_extras() {
    [ -z "${HAWSER_SECRETS:-}" ] || find_extra_secrets
    [ -z "${HA_INITDB_SCRIPTS:-}" ] || find_scripts HA_INITDB_SCRIPTS init /docker-entrypoint-initdb.d
    find_hooks
    end_if_faulty
}

# Prints $1, and then the file $scratch/extra-$2, if there is one.
extra_section() { [ ! -e "$scratch/extra-$2" ] || { echo "$1"; cat "$scratch/extra-$2"; }; }

# For files().
file_of_extras() {
    local name
    [ ${#extra[@]} -gt 0 ] || [ -e "$scratch/extra-configs-used" ] || return 0
    {
        echo "  database:"
        [ ${#extra[@]} -eq 0 ] || echo "    environment:"
        for name in "${!extra[@]}"; do echo "      \"$name\": $(yaml_text "${extra[$name]}")"; done
        extra_section "    secrets:" secrets-used
        extra_section "    configs:" configs-used
        extra_section "secrets:" secrets-named
        extra_section "configs:" configs-named
    } | overlay "extras"
}
