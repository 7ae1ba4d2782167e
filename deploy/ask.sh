# shellcheck shell=bash
# Part of deploy/hawser: asking the agents. Swarm gives a manager no secret, so it reads without
# verification. Where they demand a client certificate, which neither it nor the job `declare` has,
# hactl runs in a member's container on this node.
# shellcheck disable=SC2154

needs_certificate() { [ "${HA_HTTP_CLIENT_CERT:-}" = required ]; }

agents_url() {
    local address url='' all
    local scheme=http # which agents of level 1 speak, too
    [ "${HA_HTTP_TLS:-}" != required ] || scheme=https
    # A witness as well: who leads the agents knows why there is no primary, and that may be it.
    all=$(sorted "$PRIMARY_IP ${REPLICAS_IP:-} ${WITNESS_IPS:-} $READER_IPS $(running_members)")
    for address in $(tr ' ' '\n' <<<"$all" | uniq); do
        [[ $address != *:* ]] || address="[$address]"
        url+="${url:+,}$scheme://$address:${HA_HTTP_PORT:-8008}"
    done
    echo "$url"
}

# What hactl tells to type works on each node that runs a database.
ask_agents() {
    local id as="HACTL_AS=docker exec \$(docker ps -qf name='/${STACK}_database\\.') hactl"
    if ! needs_certificate; then
        docker run --rm -e HA_URL="$(agents_url)" -e "$as" "$HAWSER_DATABASE_IMAGE" "$@"
        return
    fi
    id=$(member_here)
    if [ -z "$id" ]; then
        say "HA_HTTP_CLIENT_CERT=required: no member runs on this node now; allowed: a manager that runs one" >&2
        return 3
    fi
    docker exec -e "$as" ${HA_NODE_LABELS:+-e HA_NODE_LABELS -e HA_MEMBERS} "$id" "$@"
}

# In the place of the job. The container may not have started yet, or be replaced meanwhile.
declare_from_member() {
    local until=$((SECONDS + 600)) status
    while :; do
        status=0
        ask_agents hactl declare "$PRIMARY_IP" "$@" --wait || status=$?
        [ "$status" -ne 0 ] || return 0
        if [ "$status" -eq 2 ] || [ "$SECONDS" -ge "$until" ]; then
            die "the primary $PRIMARY_IP is not declared, or does not accept writes yet: $(me status)"
        fi
        meanwhile 5
    done
}

# Prints $1, the output of hactl status. The agents do not know which primary the file of variables names.
with_drift_of_file() {
    local declared others
    seen=()
    [ -z "$reader" ] || see_status || true
    declared=${seen[declaration.primary]:-}
    if [[ -z $declared || -z $PRIMARY_IP || $declared = "$PRIMARY_IP" || -n ${seen[is_undeployed]:-} ]]; then
        printf '%s\n' "$1"
        return
    fi
    others=$(tr -s ', ' '\n' <<<"$PRIMARY_IP,${REPLICAS_IP:-}" | grep -Fvx "$declared" | paste -sd ,)
    printf '%s\n' "$1"
    echo "Warning: ${set_in[POSTGRES_PRIMARY_NODE]:-${set_in[PRIMARY_IP]:-the environment}}: the primary is" \
        "$PRIMARY_IP there, but $declared is declared; the next deployment can move the primary"
    if [ -n "${POSTGRES_PRIMARY_NODE:-}" ]; then
        echo "  What to do: To keep it where it is, set POSTGRES_PRIMARY_NODE to the node with $declared."
    else
        echo "  What to do: To keep it where it is, set PRIMARY_IP=$declared and REPLICAS_IP=$others."
    fi
    echo "  See docs/troubleshooting.md#the-deployment-differs-from-the-cluster"
}

# `upgrade` is hactl upgrade in the container of a member on this node.
# That container has the secret; and the agents go on if this command is interrupted.
upgrade() {
    local id terminal=()
    local typed="hactl upgrade${*:+ $*}"
    # A task that is replaced meanwhile would undo it.
    [ $# -eq 0 ] || contains --undo "$@" || wait_updated "${STACK}_database"
    id=$(member_here)
    [ -n "$id" ] || die "no member runs on this node; on one that runs a database, type:" \
        "docker exec -it \$(docker ps -qf name='/${STACK}_database\\.') $typed"
    if [ -t 0 ] && [ -t 1 ]; then terminal=(-it); fi
    docker exec "${terminal[@]}" "$id" hactl upgrade "$@" || exit
    ! contains --finish "$@" ||
        say "next, set HAWSER_DATABASE_IMAGE to the image with the new version alone: $(me deploy)"
}
