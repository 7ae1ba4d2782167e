# shellcheck shell=bash
# Part of deploy/hawser: an application's secrets, STACK_password_NAME and STACK_url_NAME.
#
# The labels of the password's secret are the only record of an application, so any copy of hawser.env deploys
# it. They have the role's SCRAM verifier too: no manager can read a secret, and an interrupted run needs it.
#
# Docker changes no secret, and removes none that is in use. So for a new password the services get copies with
# other names, and then both secrets are made anew. The application's unchanged stack finds the new password.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

app_password='' app_verifier=''

label_of_secret() { docker secret inspect --format "{{index .Spec.Labels \"$2\"}}" "$1" 2>/dev/null || true; }

# "" unless Swarm fills in the host for each task.
template_of_host() { [[ $HOST_FOR_APPLICATIONS != *'{{'* ]] || echo "$HOST_FOR_APPLICATIONS"; }

# $1: the role; then a copy's name and options. The standard input has the role's URL, with any host.
create_url_secret() {
    local options=(--label "hawser.url.of=$1" "${@:3}")
    [ -z "$(template_of_host)" ] || options+=(--template-driver golang --label "hawser.host=$(template_of_host)")
    sed "s/@[^:@]*:/@$HOST_FOR_APPLICATIONS:/" |
        docker secret create "${options[@]}" "${2:-${STACK}_url_$1}" - >/dev/null
}

choose_password() {
    app_password=$(random_text)
    app_verifier=$(printf '\0%s' "$app_password" |
        docker run --rm -i --network none --log-driver none --entrypoint "$HADEPLOY" "$reader" verifier)
}

# $1: url or password; $2: the role; $3: the port; $4: the name, for a copy.
create_secret_of() {
    local record=(--label "hawser.app.of=$STACK" --label "hawser.app=$2")
    if [ "$1" = url ]; then
        printf 'postgresql://%s:%s@:%s/%s' "$2" "$app_password" "$3" "$2" |
            create_url_secret "$2" ${4:+"$4" "${record[@]}"}
    else
        printf %s "$app_password" | docker secret create "${record[@]}" --label "hawser.verifier=$app_verifier" \
            "${4:-${STACK}_password_$2}" - >/dev/null
    fi
}

has_former_host() {
    has_secret "${STACK}_url_$1" && [ "$(label_of_secret "${STACK}_url_$1" hawser.host)" != "$(template_of_host)" ]
}

# After a change of PGPOOL_LOCAL. $1: the role; $2: the port.
renew_url() {
    local secret=${STACK}_url_$1
    if has_former_host "$1" && ! docker secret rm "$secret" >/dev/null 2>&1; then
        warn "the secret $secret still contains the old host name, because Docker cannot change a secret that is in" \
            "use. Remove the application's service, run this command again, then deploy the application again"
    elif ! has_secret "$secret"; then
        app_password=$(trap end_session EXIT; print_secret "${STACK}_password_$1")
        [ -n "$app_password" ] || die "the password of $1 could not be read. Run this command again"
        create_secret_of url "$@"
    fi
}

# With the copies.
secrets_of_app() {
    [ "$(label_of_secret "${STACK}_url_$1" hawser.url.of)" != "$1" ] || echo "${STACK}_url_$1"
    docker secret ls --filter "label=hawser.app.of=$STACK" --filter "label=hawser.app=$1" --format '{{.Name}}'
}

# Prints "service secret options" for each mount of the secrets $1.
find_mounts() {
    # shellcheck disable=SC2016 # a template of Docker's
    docker service ls -q | xargs docker service inspect --format '{{$service := .Spec.Name}}
        {{- range .Spec.TaskTemplate.ContainerSpec.Secrets}}{{$service}} {{.SecretName}} {{with .File}}
        {{- printf "\"target=%s\",uid=%s,gid=%s,mode=%#o" .Name .UID .GID .Mode}}{{end}}{{println}}{{end}}' |
        awk -v all=" ${1//$'\n'/ } " 'NF && index(all, " " $2 " ")'
}
services_of_mounts() { cut -d ' ' -f 1 <<<"$1" | sort -u | xargs; }

# $1: a service; $2: the mounts; $3, $4: the secrets that it gets for the URL and the password.
replace_mounts() {
    local service secret how new options=()
    while read -r service secret how; do
        [ "$service" = "$1" ] || continue
        new=$3
        [ -n "$(label_of_secret "$secret" hawser.url.of)" ] || new=$4
        options+=(--secret-rm "$secret" --secret-add "source=$new,$how")
    done <<<"$2"
    docker service update --detach --no-resolve-image "${options[@]}" "$1" >/dev/null ||
        die "Docker could not update the service $1. Run this command again"
    say "the service $1 is restarting with the new password"
}

# The primary's agent would set that password again.
is_password_declared() {
    hactl_in_session roles </dev/null >"$scratch/roles" || true
    grep -qE "^${1//./\\.}: .*(password_file|verifier)=" "$scratch/roles"
}

refuse_completed_services() {
    local name states
    for name in $1; do
        states=$(docker service ps --format '{{.CurrentState}}' "$name")
        [[ $states != *Complete* || $states = *Running* || -n ${option[force]} ]] ||
            die "the service $name has already completed, and Swarm would run it again if its secrets changed." \
                "Nothing was changed. Remove that service. If it may run again, run: $(again --force)"
    done
}

# $1: the role; $2: the port. A repetition begins anew, with yet another password.
renew_password() {
    local old mounts name has
    local -A copy=()
    old=$(secrets_of_app "$1")
    mounts=$(find_mounts "$old")
    has=$(app_state "$1")
    if [ "$has" != active ] || has_former_host "$1"; then
        die "the application $1 is removed, incomplete or has an outdated URL, so nothing was changed. First run:" \
            "$(me app add "$1")"
    fi
    if is_password_declared "$1" || grep -q "^${STACK}_database " <<<"$mounts"; then
        die "the password of $1 is managed by $(me roles) or ROLE_SECRETS, so nothing was changed. To change it" \
            "there, see docs/guide/roles.md"
    fi
    refuse_completed_services "$(services_of_mounts "$mounts")"
    doing "changing the password (if this is interrupted, run the command again)"
    choose_password
    for name in url password; do
        copy[$name]=$(printf '%.55s_%.8s' "${STACK}_${name}_$1" "$(random_text)")
        create_secret_of "$name" "$@" "${copy[$name]}"
    done
    as_superuser "ALTER ROLE \"$1\" PASSWORD '$app_verifier'" >/dev/null
    for name in $(services_of_mounts "$mounts"); do
        replace_mounts "$name" "$mounts" "${copy[url]}" "${copy[password]}"
    done
    for name in $old; do
        remove secret "$name" ||
            die "the secret $name, which has the old password, could not be removed. Run this command again"
    done
    for name in url password; do create_secret_of "$name" "$@"; done
    docker secret rm "${copy[@]}" >/dev/null 2>&1 || true # those in use stay
    say "$1 has a new password, and open connections are not closed. To print the password for other clients, run:" \
        "$(me app password "$1")"
}

remove_app_secrets() {
    local all mounts name
    all=$(secrets_of_app "$1")
    mounts=$(find_mounts "$all")
    if grep -q "^${STACK}_database " <<<"$mounts"; then
        warn "the application's secrets were not removed, because ROLE_SECRETS lists one of them. Remove it from" \
            "ROLE_SECRETS, deploy, then run this command again"
    elif [ -n "$mounts" ]; then
        warn "the application's password no longer works, but Docker cannot remove its secrets while these services" \
            "use them: $(services_of_mounts "$mounts"). Remove these services, then run this command again"
    else
        for name in $all; do remove secret "$name"; done
    fi
}
