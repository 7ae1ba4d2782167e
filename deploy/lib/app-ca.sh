# shellcheck shell=bash
# Part of deploy/hawser: the secret STACK_ca, with which applications verify the gateways.
#
# Docker changes no secret, so it is renewed like a password (app-secrets.sh): the services get a copy, and then the
# secret is made anew. The label hawser.ca has a checksum that does not depend on the order of the certificates.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

CA_RESTART_SECONDS=300

secrets_with_ca() { docker secret ls --filter "label=hawser.ca.of=$STACK" --format '{{.Name}}'; }

# $1: its name; $2: the checksum.
create_ca_secret() {
    has_secret "$1" ||
        docker secret create --label "hawser.ca.of=$STACK" --label "hawser.ca=$2" "$1" - <"$scratch/ca" >/dev/null
}

# Before a rotation of the cluster secret changes anything.
announce_new_ca() {
    local services
    services=$(services_of_mounts "$(find_mounts "$(secrets_with_ca)")")
    refuse_completed_services "$services"
    [ -z "$services" ] || say "the rotation replaces the cluster's CA, so these services restart twice: $services"
    say "any other client that verifies the CA needs the output of '$(me ca)' between steps 1 and 2. To get the time" \
        "for that, rotate with --step"
}

# A service must have both CAs before the gateways show the new one. $1: the service; then options of Docker.
restart_with_ca() {
    doing "restarting the service $1 with the current CA"
    timeout "$CA_RESTART_SECONDS" docker service update --quiet --no-resolve-image "${@:2}" "$1" >/dev/null && return
    [ -n "${option[force]}" ] ||
        die "the service $1 has not started with the current CA. To see why, run: docker service ps $1. To continue" \
            "without that service, run: $(again --force)"
    warn "the service $1 has not started with the current CA, so it may be unable to connect"
}

# Creates the secret, or renews it and the services that mount it.
renew_ca() {
    local sum name outdated='' mounts service secret how options copy
    need_session
    hactl_in_session ca </dev/null >"$scratch/ca" ||
        die "the agents did not return their CA certificate. To find the cause, run: $(me status)"
    sum=$(sort "$scratch/ca" | sha256sum | cut -c 1-8) copy=${STACK}_ca_$sum
    for name in $(secrets_with_ca); do
        [ "$(label_of_secret "$name" hawser.ca)" = "$sum" ] || outdated+="$name "
    done
    mounts=${outdated:+$(find_mounts "$outdated")}
    refuse_completed_services "$(services_of_mounts "$mounts")"
    for name in $(services_of_mounts "$mounts"); do
        create_ca_secret "$copy" "$sum"
        options=()
        while read -r service secret how; do
            [ "$service" != "$name" ] || options+=(--secret-rm "$secret" --secret-add "source=$copy,$how")
        done <<<"$mounts"
        say "the cluster's CA has changed, so the service $name restarts"
        restart_with_ca "$name" "${options[@]}"
    done
    for name in $outdated; do
        remove secret "$name" || warn "the secret $name still has the old CA, because a service uses it. Deploy again"
    done
    create_ca_secret "${STACK}_ca" "$sum"
    end_session
}
