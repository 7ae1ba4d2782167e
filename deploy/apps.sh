# shellcheck shell=bash
# Part of deploy/hawser: `app add`, which makes an application's role, database and secrets, and `app password`.
#
# The labels of the password's secret are the only record of an application, so any copy of hawser.env deploys
# it. They have the role's SCRAM verifier too: no manager can read a secret, and an interrupted run needs it.
# shellcheck source=deploy/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

label_of_secret() { docker secret inspect --format "{{index .Spec.Labels \"$2\"}}" "$1" 2>/dev/null || true; }

# The value of one row.
as_superuser() {
    hactl_in_session query --pinned -d postgres -f - <<<"$1" >"$scratch/rows" ||
        die "the primary has not done that; repeat this command when it serves: $(me status)"
    sed -n 2p "$scratch/rows"
}
has_role() { as_superuser "SELECT count(*) FROM pg_catalog.pg_roles WHERE rolname = '$1'"; }
has_database() { as_superuser "SELECT count(*) FROM pg_catalog.pg_database WHERE datname = '$1'"; }

# "" unless Swarm fills in the host for each task.
template_of_host() { [[ $HOST_FOR_APPLICATIONS != *'{{'* ]] || echo "$HOST_FOR_APPLICATIONS"; }

# $1: the role. The standard input has its URL, with any host.
create_url_secret() {
    local options=(--label "hawser.url.of=$1")
    [ -z "$(template_of_host)" ] || options+=(--template-driver golang --label "hawser.host=$(template_of_host)")
    sed "s/@[^:@]*:/@$HOST_FOR_APPLICATIONS:/" |
        docker secret create "${options[@]}" "${STACK}_url_$1" - >/dev/null
}

url_of() { printf 'postgresql://%s:%s@:%s/%s' "$1" "$2" "$3" "$1"; }

# After a change of PGPOOL_LOCAL. $1: the role; $2: the port.
renew_url() {
    local secret=${STACK}_url_$1 password
    if has_secret "$secret"; then
        [ "$(label_of_secret "$secret" hawser.host)" != "$(template_of_host)" ] || return 0
        if ! docker secret rm "$secret" >/dev/null 2>&1; then
            warn "the secret $secret has the former host, and Docker changes no secret that is in use. Remove the" \
                "application's service, repeat this command, and deploy the application again"
            return
        fi
    fi
    password=$(trap end_session EXIT; print_secret "${STACK}_password_$1")
    [ -n "$password" ] || die "the password of $1 cannot be read; repeat this command"
    url_of "$1" "$password" "$2" | create_url_secret "$1"
}

# The password's secret comes last, so a URL without it is of an interrupted run. $1: the role; $2: the port.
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
        docker run --rm -i --network none --log-driver none --entrypoint "$HADEPLOY" "$reader" verifier)
    url_of "$1" "$password" "$2" | create_url_secret "$1"
    printf %s "$password" | docker secret create --label "hawser.app.of=$STACK" --label "hawser.app=$1" \
        --label "hawser.verifier=$verifier" "${STACK}_password_$1" - >/dev/null
}

create_role_and_database() {
    local verifier has limit
    doing "making the role and the database"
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
    ! hactl_in_session hba </dev/null 2>/dev/null | grep -w reject >/dev/null ||
        warn "the declared access rules reject some clients. If they refuse this role, type:" \
            "hactl hba insert 1 'host \"$1\" \"$1\" all scram-sha-256'"
    end_session
}

# $1: the role; $2: the network; $3: the port.
print_app() {
    doing ''
    cat >&3 <<END
# For the application's stack: add its image, and keep the variables that it reads.
version: "3.8"
services:
  "${1//./-}":
    environment:
      DATABASE_URL_FILE: /run/secrets/database_url
      # Or one by one, with the password in /run/secrets/database_password:
      PGHOST: $HOST_FOR_APPLICATIONS
      PGPORT: "$3"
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
  hawser: {external: true, name: $2}
secrets:
  database_url: {external: true, name: "${STACK}_url_$1"}
  database_password: {external: true, name: "${STACK}_password_$1"}
END
}

# For a client outside the Swarm.
print_password() {
    print_secret "$1"
    echo
} >&3
