# shellcheck shell=bash
# Part of deploy/hawser: the first deployment after `init` proves the backups and the notifications.
#
# The Docker config STACK_unproven exists until then, so an interrupted deployment goes on when it is repeated.
# A stack that `init` has not prepared is deployed as it always was.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

READY_SECONDS=120

mark_unproven() {
    docker config inspect "${STACK}_unproven" >/dev/null 2>&1 ||
        docker config create --label "hawser.unproven=$STACK" "${STACK}_unproven" - <<<yes >/dev/null
}

# The agents begin both jobs by themselves. A job is asked for too, because one that has failed waits long.
prove_backups() {
    local said job
    while see_status || true; [ -z "${seen[backups.drill.last_good]:-}" ]; do
        if [ -n "${seen[backups.job.kind]:-}" ]; then
            doing "waiting for the first backup and its test restore"
            meanwhile 1
            continue
        fi
        job=(backups drill)
        [ -n "${seen[backups.backup.last_good]:-}" ] || job=(backup)
        doing "waiting for $(me "${job[@]}")"
        ! said=$(as_operator "${job[@]}" 2>&1) || continue
        see_status || true
        [ -n "${seen[backups.job.kind]:-}${seen[backups.drill.last_good]:-}" ] ||
            die "the first backup or its test restore failed: $said"$'\n'"The database is running, but you might" \
                "not be able to restore it."$'\n'"Fix the cause, then run: $(me deploy --wait)"
    done
    doing "finishing the deployment"
    say "a backup was created, and its test restore succeeded"
}

prove_notifications() {
    local said
    doing "sending a test notification"
    said=$(as_operator notify test 2>&1) ||
        die "the test notification could not be delivered: $said"$'\n'"The database is running, but Hawser might not" \
            "be able to alert you."$'\n'"Fix the cause, then run: $(me deploy --wait)"
    doing "finishing the deployment"
    say "the test notification was delivered"
}

# $1: the number of voters.
prove_first_deployment() {
    local until=$((SECONDS + READY_SECONDS))
    # A standby cluster makes no backups, so its proofs wait for the first deployment after its promotion.
    [ "${seen[site.role]:-}" != standby ] || return 0
    doing "waiting for the standbys to copy the data"
    until see_status || [[ $SECONDS -ge $until || $1 -lt 3 ]]; do
        meanwhile 1
    done
    [ -z "${HA_BACKUP:-}" ] || prove_backups
    [ -z "${NOTIFY_SECRET:-}" ] || prove_notifications
    docker config rm "${STACK}_unproven" >/dev/null
    see_status || true
    doing ''
    tell "How your data is protected:
  Failover:          ${seen[readiness.text]:-}
  Commits:           ${seen[verdict.commits]:-}
  Last test restore: ${seen[verdict.backup]:-}
  Notifications:     ${seen[verdict.told]:-}"
    [ "${seen[declaration.sync]:-}" != on ] ||
        echo "  If the standby is down, writes continue, but new commits are stored only on the primary's disk."
    say "next, create a database for your application: $(me app add NAME)"
    if [ "$(encryption_state)" = on ] && ! docker config inspect "${STACK}_saved" >/dev/null 2>&1; then
        warn_of_passphrase
    elif [ -n "${HA_BACKUP:-}" ]; then
        say "then save the secrets and settings, which the backups do not contain: $(me save FILE)"
    fi
}
