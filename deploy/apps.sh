# shellcheck shell=bash
# Part of deploy/hawser: `app add`, which makes an application's role, database and secrets, and `app password`.
#
# The labels of the password's secret are the only record of an application, so any copy of hawser.env deploys
# it. They have the role's SCRAM verifier too: no manager can read a secret, and an interrupted run needs it.
# shellcheck disable=SC2154,SC2034

SECRET_NAME_MAX=64 # Docker's limit
apps=''            # lines of "SECRET ROLE"

find_apps() {
    apps=$(docker secret ls --filter "label=hawser.app.of=$STACK" --format '{{.Name}} {{.Label "hawser.app"}}' |
        awk -v stack="$STACK" '$1 == stack "_password_" $2') || no_answer
}

# For files(). Pgpool-II needs a password for SCRAM; PgBouncer asks the server.
file_of_apps() {
    local secret role
    [ -n "$apps" ] && has_gateway pgpool || return 0
    {
        printf '  pgpool:\n    secrets:\n'
        while read -r secret role; do
            echo "      - {source: \"$secret\", target: \"roles/.apps/$role\", mode: 0400}"
        done <<<"$apps"
        echo "secrets:"
        while read -r secret _; do echo "  \"$secret\": {external: true, name: \"$secret\"}"; done <<<"$apps"
    } | overlay apps
}

# "HOST PORT" on the stack's network, where a session is a session on one server.
address_for_apps() {
    if has_gateway pgpool; then
        echo "pgpool ${PGPOOL_NETWORK_PORT:-${PGPOOL_PORT:-9999}}"
    elif [ "$gateway" = haproxy ]; then
        echo "haproxy ${HAPROXY_WRITE_PORT:-5000}"
    elif [ "${PGBOUNCER_SESSION_PORT:-}" = 0 ]; then
        echo "pgbouncer ${PGBOUNCER_PORT:-6432}"
    else
        echo "pgbouncer ${PGBOUNCER_SESSION_PORT:-6434}"
    fi
}

label_of_secret() { docker secret inspect --format "{{index .Spec.Labels \"$2\"}}" "$1" 2>/dev/null || true; }

# The value of one row.
as_superuser() {
    hactl_in_session query --pinned -d postgres -f - <<<"$1" >"$scratch/rows" ||
        die "the primary has not done that; repeat this command when it serves: $(me status)"
    sed -n 2p "$scratch/rows"
}
has_role() { as_superuser "SELECT count(*) FROM pg_catalog.pg_roles WHERE rolname = '$1'"; }
has_database() { as_superuser "SELECT count(*) FROM pg_catalog.pg_database WHERE datname = '$1'"; }

# The password's secret comes last, so a URL without it is of an interrupted run.
create_app_secrets() {
    local password verifier role database
    role=$(has_role "$1") database=$(has_database "$1")
    [ "$role$database" = 00 ] ||
        die "a role or a database $1 exists, which this command has not made; nothing was changed. Choose another name"
    ! has_secret "${STACK}_password_$1" ||
        die "the secret ${STACK}_password_$1 exists, perhaps in other capitals; nothing was changed." \
            "Choose another name"
    [ "$(label_of_secret "${STACK}_url_$1" hawser.url.of)" != "$1" ] || docker secret rm "${STACK}_url_$1" >/dev/null
    password=$(random_text)
    verifier=$(printf '\0%s' "$password" |
        docker run --rm -i --network none --log-driver none --entrypoint "$HADEPLOY" "$HAWSER_DATABASE_IMAGE" verifier)
    printf 'postgresql://%s:%s@%s:%s/%s' "$1" "$password" "$host" "$port" "$1" |
        docker secret create --label "hawser.url.of=$1" "${STACK}_url_$1" - >/dev/null
    printf %s "$password" | docker secret create --label "hawser.app.of=$STACK" --label "hawser.app=$1" \
        --label "hawser.verifier=$verifier" "${STACK}_password_$1" - >/dev/null
    forget
    find_apps
}

create_role_and_database() {
    local verifier has limit
    verifier=$(label_of_secret "${STACK}_password_$1" hawser.verifier)
    [[ $verifier =~ ^SCRAM-SHA-256[A-Za-z0-9+/=:$]+$ ]] || die "the secret ${STACK}_password_$1 has no verifier"
    has=$(has_role "$1")
    if [ "$has" = 0 ]; then
        as_superuser "CREATE ROLE \"$1\" LOGIN CONNECTION LIMIT ${HAWSER_APP_CONNECTIONS:--1}
            PASSWORD '$verifier'" >/dev/null
    else
        say "the role $1 exists, and keeps its password"
    fi
    limit=$(as_superuser "SELECT rolconnlimit FROM pg_catalog.pg_roles WHERE rolname = '$1'")
    [[ $limit != [0-9]* ]] ||
        say "the role $1 may have $limit connections, so that it locks no other application out. To change that:" \
            "hactl query --pinned -c 'ALTER ROLE \"$1\" CONNECTION LIMIT $limit'"
    has=$(has_database "$1")
    [ "$has" != 0 ] || as_superuser "CREATE DATABASE \"$1\" OWNER \"$1\"" >/dev/null
    # Other applications stay out. Rights that somebody has set since stay as they are.
    has=$(as_superuser "SELECT count(datacl) FROM pg_catalog.pg_database WHERE datname = '$1'")
    [ "$has" != 0 ] || as_superuser "REVOKE ALL ON DATABASE \"$1\" FROM PUBLIC" >/dev/null
}

print_app() {
    cat <<END
# For the application's stack: add its image, and keep the variables that it reads.
version: "3.8"
services:
  "${1//./-}":
    environment:
      DATABASE_URL_FILE: /run/secrets/database_url
      # Or one by one, with the password in /run/secrets/database_password:
      PGHOST: $host
      PGPORT: "$port"
      PGUSER: "$1"
      PGDATABASE: "$1"
    secrets: [database_url, database_password]
    networks: [default, hawser]
    # Without these, a request to a machine that has lost power can hang for two hours.
    sysctls:
      net.ipv4.tcp_syn_retries: 1
      net.ipv4.tcp_retries2: 4
      net.ipv4.tcp_keepalive_time: 4
      net.ipv4.tcp_keepalive_intvl: 1
      net.ipv4.tcp_keepalive_probes: 4
networks:
  hawser: {external: true, name: ${STACK}_default}
secrets:
  database_url: {external: true, name: "${STACK}_url_$1"}
  database_password: {external: true, name: "${STACK}_password_$1"}
END
}

# The stack is deployed again, and only Pgpool-II may restart for that.
refuse_other_changes() {
    has_gateway pgpool || return 0
    find_witness
    keep_restore_variables
    ask_plan ''
    [ -z "$is_blind" ] || no_answer
    [[ $(print_deployed) = "${kept%$'\n'}" && ${plan[restarts]:-pgpool}${plan[new]:-} = pgpool ]] ||
        die "$env_file, or what it names, has changes that are not deployed; nothing was changed. First type:" \
            "$(me deploy --wait)"
}

add_app() {
    local host port most is_said=1 # without the job, which could move the primary
    words=(deploy) # the gateways are deployed
    [ "$resolve" != always ] || resolve=changed
    {
        prepare
        most=$((SECRET_NAME_MAX - ${#STACK} - 10))
        [[ $1 =~ ^[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$ && ${#1} -le $most ]] ||
            die "app add: the name is that of Docker secrets too; allowed: up to $most letters and digits, with" \
                "_, . or - between them"
        [[ $1 != @(pg_*|public|none) ]] || die "app add $1: PostgreSQL reserves that name"
        [ -n "${running[PRIMARY_IP]:-}" ] || die "the stack $STACK does not run; first type: $(me deploy --wait)"
        # shellcheck disable=SC2086 # one word each
        ! contains "${STACK}_haproxy" $services || contains "${STACK}_pgpool" $services || gateway=haproxy
        refuse_other_changes
        read -r host port <<<"$(address_for_apps)"
        need_session
        doing "making the role and the database"
        grep -qxF "${STACK}_password_$1 $1" <<<"$apps" || create_app_secrets "$1"
        create_role_and_database "$1"
        ! hactl_in_session hba </dev/null 2>/dev/null | grep -w reject >/dev/null ||
            warn "the declared access rules reject some clients. If they refuse this role, type:" \
                "hactl hba insert 1 'host \"$1\" \"$1\" all scram-sha-256'"
        end_trials
        if has_gateway pgpool; then
            ask_plan ''
            with_files deploy >/dev/null
            wait_updated "${STACK}_pgpool"
        fi
        say "the role $1 owns the database $1, and has its password in the secret ${STACK}_password_$1"
        [ -z "${HA_BACKUP:-}" ] || say "to keep that secret outside the cluster too: $(me save FILE)"
    } >&2
    doing ''
    print_app "$1"
}

# For a client outside the Swarm.
print_app_password() {
    words=(deploy) # the secrets that are in force
    prepare >&2
    grep -qxF -- "${STACK}_password_$1 $1" <<<"$apps" ||
        die "app password: no such application; allowed: $(cut -d ' ' -f 2 <<<"${apps:-- none}" | xargs)"
    begin_session --secret "source=${STACK}_password_$1,target=app,mode=0400"
    doing ''
    docker exec "$session" cat /run/secrets/app
    echo
}
