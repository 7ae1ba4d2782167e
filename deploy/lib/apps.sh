# shellcheck shell=bash
# Part of deploy/hawser: the verbs of `app`. hactl does their work on the data.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

has_adopted=''
app_services='' # that mount the secrets of the application whose database is replaced

# Prints free, taken (by a database without such a role), active or removed.
app_state() { hactl_in_session app state "$1" </dev/null || primary_failed; }

# $1: the role; $2: its password hash; $3: "adopt", or nothing.
add_role() {
    printf '%s\n' "${@:2}" |
        hactl_in_session app add "$1" - ${HAWSER_APP_CONNECTIONS:+--connection-limit "$HAWSER_APP_CONNECTIONS"} |
        sed 's/^/hawser: /'
}

refuse_taken_name() {
    die "a role or a database named $1 already exists, and was not created by app add. Nothing was changed." \
        "Choose another name"
}

# The role gets its password before the secrets exist, so a repetition after an interruption adopts it again.
# shellcheck disable=SC2154 # choose_password has set the hash
adopt_role() {
    local status=0
    ! is_password_declared "$1" ||
        die "the role $1 already exists, and its password is managed by $(me roles) or ROLE_SECRETS, so nothing was" \
            "changed. Choose another name, or first run: $(me roles unset "$1")"
    add_role "$1" "$app_verifier" adopt || status=$?
    [ "$status" -ne 4 ] || refuse_taken_name "$1"
    [ "$status" -eq 0 ] || primary_failed
    has_adopted=1
}

# The password's secret comes last, so a URL without it is of an interrupted run. $1: the role; $2: the port.
create_app_secrets() {
    local state
    state=$(app_state "$1")
    contains "$state" free removed active || refuse_taken_name "$1"
    ! has_secret "${STACK}_password_$1" ||
        die "the secret ${STACK}_password_$1 already exists, possibly with different upper and lower case. Nothing" \
            "was changed. Choose another name"
    choose_password
    [ "$state" != active ] || adopt_role "$1"
    [ "$(label_of_secret "${STACK}_url_$1" hawser.url.of)" != "$1" ] || docker secret rm "${STACK}_url_$1" >/dev/null
    create_secret_of url "$@"
    create_secret_of password "$@"
}

create_role_and_database() {
    local verifier state
    doing "creating the role and the database"
    verifier=$(label_of_secret "${STACK}_password_$1" hawser.verifier)
    [[ $verifier =~ ^SCRAM-SHA-256[A-Za-z0-9+/=:$]+$ ]] ||
        die "the secret ${STACK}_password_$1 has no valid password hash in its label hawser.verifier, so the role's" \
            "password cannot be set. Remove that secret with docker secret rm, then run this command again"
    state=$(app_state "$1")
    [ -n "$has_adopted" ] || add_role "$1" "$verifier" || primary_failed
    [ "$state" != removed ] ||
        say "the role $1 had been removed. It can log in again, and still has its data. If Docker kept its secrets," \
            "the old password stays valid until you run: $(me app password "$1" --new)"
    ! hactl_in_session hba </dev/null 2>/dev/null | grep -w reject >/dev/null ||
        warn "your access rules (pg_hba.conf) reject some clients. If they reject this role, run:" \
            "$(me hba insert 1 "host \"$1\" \"$1\" all scram-sha-256")"
}

# $1: the application; then more options.
alter_app() {
    local options=("${of_hactl[@]}" ${option[no_tls]:+--no-tls})
    [ ${#options[@]} -eq 0 ] || run_in_session app alter "$@" "${options[@]}" ${option[force]:+--force} </dev/null
}
check_app_options() { alter_app "$1" --dry-run >/dev/null; }

# $1: the role; $2: the network; $3: the port.
print_app() {
    local tls='' mount='' secret=''
    if [ -z "${option[no_tls]}" ]; then
        tls='      # The cluster refuses connections without TLS. Keep these three, which turn it on in most drivers.
      PGSSLMODE: require
      PGSSL: require
      NODE_EXTRA_CA_CERTS: /run/secrets/database_ca
'
        mount=', database_ca' secret=$'\n'"  database_ca: {external: true, name: \"${STACK}_ca\"}"
    fi
    doing ''
    cat >&3 <<END
# A stack file for your application. Add its image, and keep only the variables that it reads.
version: "3.8"
services:
  "${1//./-}":
    environment:
      DATABASE_URL_FILE: /run/secrets/database_url
      # Or use separate variables. The password is in /run/secrets/database_password.
      PGHOST: $HOST_FOR_APPLICATIONS
      PGPORT: "$3"
      PGUSER: "$1"
      PGDATABASE: "$1"
$tls    secrets: [database_url, database_password$mount]
    networks: [default, hawser]
    # Without these settings, a query can hang for two hours if a database machine loses power.
    sysctls:
      net.ipv4.tcp_syn_retries: 1
      net.ipv4.tcp_retries2: 4
      net.ipv4.tcp_keepalive_time: 4
      net.ipv4.tcp_keepalive_intvl: 1
      net.ipv4.tcp_keepalive_probes: 4
networks:
  hawser: {external: true, name: $2}
secrets:
  database_url: {external: true, name: "${STACK}_url_$1"}
  database_password: {external: true, name: "${STACK}_password_$1"}$secret
END
}

# For a client outside the Swarm.
print_password() {
    print_secret "$1"
    echo
} >&3

tell_of_tls() {
    say "the client must use TLS. Most do that automatically. For JavaScript drivers, see" \
        "docs/guide/applications.md#tls"
}

# $1: the role; $2: the secret with its password; $3: the host and the port.
print_url() {
    local password
    password=$(trap end_session EXIT; print_secret "$2")
    [ -n "$password" ] || die "the password of $1 could not be read. Run this command again"
    echo "postgresql://$1:$password@$3/$1" >&3
    tell_of_tls
}

# hactl prints the addresses of the database servers. $1: the application; $2: the gateway's host and port.
print_read_only_url() {
    local url
    need_release_session
    doing ''
    url=$(hactl_in_session app url "$1" --read-only ${option[new]:+--new} </dev/null) ||
        die "the read-only login of $1 is not ready. Fix the error above, then run this command again"
    url=${url#*://}
    echo "postgresql://${url%%@*}@$2/$1" >&3
    tell_of_tls
}

# A verifier is known by its salt, which is no secret. The copies of a password have other names.
list_apps() {
    need_release_session
    docker secret ls --filter "label=hawser.app.of=$STACK" \
        --format '{{.Name}} {{.Label "hawser.app"}} {{.Label "hawser.verifier"}}' >"$scratch/apps" || no_answer
    doing ''
    awk -v prefix="${STACK}_password_" '$1 == prefix $2 {split($3, parts, "$"); print $2, parts[2]}' "$scratch/apps" |
        hactl_in_session app list - >&3
}

# psql runs in a container, so the files of its options -f and -o become its standard input and output.
redirect_psql_files() {
    local flags='-[AabeEHnqsStwWxXz01]*' words=() name file input='' output=''
    set -- "${of_hactl[@]}"
    while [ $# -gt 0 ]; do
        if [[ $1 =~ ^(${flags}[fo]|--file=?|--output=?)(.*) && (-n ${BASH_REMATCH[2]} || $# -gt 1) ]]; then
            name=${BASH_REMATCH[1]%=} file=${BASH_REMATCH[2]}
            [ -n "$file" ] || { shift; file=$1; }
            if [[ $name = @(*o|--output) ]]; then
                output=$file words+=("$name" /dev/stdout)
            else
                [ -z "$input" ] || die "app psql takes only one -f. Join the files with cat, and pipe them to psql"
                input=$file words+=("$name" -)
            fi
        else
            words+=("$1")
            [[ ! $1 =~ ^(${flags}[cFRv]|--command)$ || $# -eq 1 ]] || { shift; words+=("$1"); }
        fi
        shift
    done
    [[ $input = @(|-) ]] || { demand_readable "$input"; exec <"$input"; }
    [ -z "$output" ] || exec 3>"$output"
    of_hactl=("${words[@]}")
}

# $1: the role; $2: the secret with its password, if it has one. PGPASSWORD takes that one's place.
open_psql() {
    [ -z "${PGPASSWORD:-}" ] || warn "psql uses the password in your environment variable PGPASSWORD." \
        "To use the stored password, unset that variable"
    [[ -z $2 || -n ${PGPASSWORD:-} ]] || PGPASSWORD=$(trap end_session EXIT; print_secret "$2")
    redirect_psql_files
    need_session
    export PGPASSWORD
    run_in_session app psql "$1" -- "${of_hactl[@]}" >&3
}

check_dump_file() {
    local file=${option[file]:=-}
    case ${option[command]#app }:$file in
    dump:-) [ ! -t 1 ] || die "a dump cannot be written to a terminal. Usage: app dump NAME FILE" ;;
    load:-) [ ! -t 0 ] || die "a dump cannot be read from a terminal. Usage: app load NAME FILE" ;;
    dump:*) [ ! -e "$file" ] || die "$file already exists, and is not overwritten. Choose a new file name" ;;
    load:*) [[ -r $file && ! -d $file ]] ||
        die "$file is not a readable file. If it is a dump in directory format, convert it with pg_restore --file" ;;
    esac
}

# A dump that is not whole never has the file's name.
dump_app() {
    local file=${option[file]}
    need_session
    if [ "$file" = - ]; then
        run_in_session app dump "$1" </dev/null >&3
        return
    fi
    umask 077
    if ! { run_in_session app dump "$1" </dev/null >"$file.part" && sync "$file.part"; }; then
        rm -f "$file.part"
        die "the dump failed, so $file was not written. Fix the error above, then try again"
    fi
    mv "$file.part" "$file"
    say "wrote $file ($(du -h "$file" | cut -f 1)). You can restore it with app load or pg_restore"
}

load_app() {
    need_session
    dump_file=${option[file]} run_in_session app load "$1" - ${option[force]:+--force} \
        ${option[allow_errors]:+--allow-errors} ${option[owner]:+--owner "${option[owner]}"} \
        ${option[database]:+--database "${option[database]}"} >&3
}

# This comes before the swap, because app restore may turn to the Docker of a worker, which knows no services.
find_app_services() {
    local mounts
    mounts=$(find_mounts "$(secrets_of_app "$1")") || true
    app_services=$(services_of_mounts "$(grep -vE "^${STACK}_(pgpool|database) " <<<"$mounts")")
}

name_app_services() {
    local name
    [ -n "$app_services" ] || return 0
    say "these services use the secrets of $1. To restart them, run:"
    for name in $app_services; do echo "  docker service update --force $name"; done
} >&2

# $1: the application; $2: "" if it has no secret.
remove_app() {
    local state
    need_release_session
    state=$(app_state "$1")
    [[ -n $2 || $state = removed ]] ||
        die "app remove $1: no such application. To list the applications, run: $(me app list)"
    contains "$state" free taken ||
        run_in_session app remove "$1" ${option[drop_data]:+--drop-data} ${option[force]:+--force} >&3
    remove_app_secrets "$1"
}
