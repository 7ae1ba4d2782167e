# shellcheck shell=bash
# Part of deploy/hawser: `rotate NAME`, in the three steps of docs/guide/security.md.
#
# Nothing is remembered on this machine. The Docker config STACK_rotation says what is rotated, from which
# secret to which, and the databases' service shows the step. So the same command continues, on any manager.
# shellcheck disable=SC2154,SC2034

STEPS=('only the old one is valid' 'all accept the new one' 'all use the new one' 'the old one is dropped')
SETTLE_SECONDS=600

# "PURPOSE OLD NEW", or nothing.
rotation_there() {
    docker config ls --filter "label=hawser.rotation.of=$STACK" --format '{{.Label "hawser.rotation"}}'
}

# The exit status of `hactl status`: 0 all is well, 5 no failover would work, 6 writes fail, others no primary.
cluster_health() {
    local status=0
    ask_agents hactl status >/dev/null 2>&1 || status=$?
    echo "$status"
}

# Until the cluster is as well as it was ($1).
wait_settled() {
    local until=$((SECONDS + SETTLE_SECONDS))
    doing "waiting for the cluster to recover"
    until contains "$(cluster_health)" 0 "$1"; do
        [ "$SECONDS" -lt "$until" ] ||
            die "the cluster has not recovered from this step: $(me status); then repeat this command"
        meanwhile 1
    done
}

# The agent judges the value of --from, as its variable $1, before any task gets it.
check_new_value() {
    [[ -f $from && -r $from ]] || die "--from $from: not a readable file"
    docker run --rm -i --network none -e "$1_FILE=/dev/stdin" "$HAWSER_DATABASE_IMAGE" \
        /usr/sbin/haagent --secret "$purpose" <"$from" >/dev/null ||
        die "--from $from: the agents would refuse it; nothing was changed"
}

# Each step deploys the stack, which must not exchange its gateway on the way.
check_same_gateway() {
    local service
    for service in $(gateways); do
        [ -n "$(docker service ps -q --filter desired-state=running --filter desired-state=ready \
            "${STACK}_$service" 2>/dev/null)" ] ||
            die "the stack does not run $service; give --gateway as for deploy"
    done
}

# The functions below share the variables of rotate().

# Roles are replicated, and the servers of one site verify those of the other.
keep_sites_in_step() {
    [ -n "${STANDBY_OF:-}${HA_OTHER_SITE:-}" ] && [ -z "$undo" ] &&
        contains "$purpose" superuser replication pooler cluster || return 0
    # With certificates of its own, a site shows the other one nothing that is derived from it.
    [ "$purpose" != cluster ] || [ -z "${HA_TLS_DIR:-}" ] || return 0
    [ -n "$from" ] || { [ -n "$begun" ] && has_secret "$new"; } ||
        die "the other site needs the same $purpose secret; allowed: --from FILE, at both sites (docs/guide/disaster-recovery.md)"
    one_step=1
    say "note: make each step at both sites before the next one, first where writes are taken"
}

begin_rotation() {
    local n
    [ -z "$undo" ] || die "no rotation is under way"
    n=$(newest_generation "${first_name_of[$file]}") || no_answer
    old=$used new=${first_name_of[$file]}.$((n + 1))
    # Of two who begin at once, one fails here.
    echo "$purpose" | docker config create --label "hawser.rotation.of=$STACK" \
        --label "hawser.rotation=$purpose $old $new" "${STACK}_rotation" - >/dev/null
}

make_new_generation() {
    if has_secret "$new"; then
        say "continuing the rotation to $new${from:+, which exists: --from is not read again}"
    elif [ -n "$from" ]; then
        docker secret create "$new" "$from" >/dev/null
        say "created the secret $new"
    else
        create_secret "$new"
    fi
}

step_there() {
    case "$used ${other_of[$file]}" in
    "$old ") echo 0 ;;
    "$old $new") echo 1 ;;
    "$new $old") echo 2 ;;
    "$new ") echo 3 ;;
    *) die "the rotation goes from $old to $new, but the databases have $used; to forget it:" \
        "docker config rm ${STACK}_rotation" ;;
    esac
}

# A step that is complete restarts nothing when it is deployed again.
deploy_step() {
    local uses=("$old" "$old" "$new" "$new") accepts=('' "$new" "$old" '')
    export "$variable=${uses[$1]}"
    other_of["$file"]=${accepts[$1]}
    say "$purpose secret, step $1 of 3: ${STEPS[$1]}"
    deploy_agents
    wait_settled "$health"
    give_haproxy_the_ca
    with_files deploy
    local service
    for service in $(gateways); do wait_updated "${STACK}_$service"; done
}

undo_rotation() {
    [ "$step" -le 1 ] || [ "$purpose" = superuser ] ||
        die "$new is in use already; finish with '$(me rotate "$purpose")', then rotate again"
    health=5
    deploy_step 0
    ! has_secret "$new" || docker secret rm "$new" >/dev/null
    docker config rm "${STACK}_rotation" >/dev/null
    say "the $purpose secret is $old again, and $new was removed"
}

finish_rotation() {
    make_new_generation
    [ "$step" -eq 0 ] || deploy_step "$step" # it may have been interrupted
    while [ "$step" -lt 3 ]; do
        step=$((step + 1))
        # No part of the stack logs in as the superuser, so none needs two passwords.
        [ "$purpose" != superuser ] || step=3
        deploy_step "$step"
        if [ -n "$one_step" ] && [ "$step" -lt 3 ]; then
            say "both generations are valid; repeat this command for the next step"
            return
        fi
    done
    docker config rm "${STACK}_rotation" >/dev/null
    say "the $purpose secret is $new now, and $old opens nothing; $(basename "$env_file") needs no change"
}

rotate() {
    local purpose file variable of_agent begun old new used step health
    read -r purpose file variable of_agent < <(awk -v p="$1" '$1 == p' <<<"$SECRET_TABLE") ||
        die "rotate $1: no such secret; allowed: $(cut -d ' ' -f 1 <<<"$SECRET_TABLE" | xargs)"
    # The next generation of one would be taken for that of the other.
    ! contains "$purpose" pcp superuser || [ "${first_name_of[pcp_pass]}" != "${first_name_of[superadmin_pass]}" ] ||
        die "PCP_PASS_SECRET is the superuser's secret; allowed: a separate one, and then a deployment"
    [ "$(level_of "${STACK}_database")" = "$STACK_LEVEL" ] ||
        die "the stack $STACK does not run, or not with these files; first: $(me deploy)"
    begun=$(rotation_there) || no_answer
    used=${used_of[$file]}
    read -r begun old new <<<"$begun"
    [ "${begun:-$purpose}" = "$purpose" ] || die "another rotation is under way; first: $(me rotate "$begun")"
    check_same_gateway
    keep_sites_in_step
    is_said=1 # a rotation declares no primary
    [ "$resolve" != always ] || resolve=changed # and brings no other image
    check
    [ -z "$from" ] || check_new_value "$of_agent"
    health=$(cluster_health)
    if ! contains "$health" 0 5 6; then
        [ -n "$begun" ] || die "the cluster has no primary, and nothing was changed: $(me status)"
        health=5
    fi
    [ -n "$begun" ] || begin_rotation
    step=$(step_there)
    if [ -n "$undo" ]; then undo_rotation; else finish_rotation; fi
}
