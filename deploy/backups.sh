# shellcheck shell=bash
# Part of deploy/hawser: what the databases need for backups, and `restore` (docs/guide/backup-and-recovery.md).
# shellcheck disable=SC2154,SC2034

restore_to='' restore_cluster='' restore_timeline=''
restores='' # the deployment begins or continues a restore

set_restore_target() {
    [ -z "$restore_to" ] || die "restore: allowed: one of --time, --lsn and --latest"
    case $1 in
    --lsn) [[ $2 = */* ]] || die "--lsn $2: allowed: a position such as 0/3000060" ;;
    --time) [[ $2 = *:* ]] || die "--time $2: allowed: a time such as 2027-01-31T03:00:00+01:00" ;;
    esac
    restore_to=$2
}

# For files(). A directory has the same path in a task as on its node.
file_of_backups() {
    local port=${HA_BACKUP_PORT:-8432} mounts=''
    [[ ${HA_BACKUP:-} != /* ]] ||
        mounts+="      - {type: bind, source: \"$HA_BACKUP\", target: \"$HA_BACKUP\"}"$'\n'
    [[ ${HA_RESTORE_FROM:-} != /* || $HA_RESTORE_FROM = "${HA_BACKUP:-}" ]] ||
        mounts+="      - {type: bind, source: \"$HA_RESTORE_FROM\", target: \"$HA_RESTORE_FROM\", read_only: true}"$'\n'
    [[ ${PGBACKREST_REPO1_TYPE:-} != @(azure|gcs|sftp) ]] || mounts='' # the path is not the node's
    [ -n "${HA_BACKUP:-}$mounts" ] || return 0
    {
        echo "  database:"
        [ -z "${HA_BACKUP:-}" ] || printf '    ports:\n      - {target: %s, published: %s, mode: host}\n' "$port" "$port"
        [ -z "$mounts" ] || printf '    volumes:\n%s' "$mounts"
    } | overlay "backups"
}

# Whether the stack was deployed by `restore`, and is not known to have data.
is_restoring() {
    [ -n "${running[HA_RESTORE_FROM]:-}" ] || return 1
    see_status || true
    [ -z "${seen[restored]}${seen[is_restore_ignored]:-}" ]
}

keep_restore_variables() {
    local name
    for name in HA_RESTORE_FROM HA_RESTORE_TO HA_RESTORE_CLUSTER HA_RESTORE_TIMELINE; do
        export "$name=${running[$name]:-}"
    done
}

# Without these variables the tasks would restart, and found an empty cluster.
keep_restore() {
    if [ -z "$restore_to${HA_RESTORE_FROM:-}" ] && is_restoring; then
        keep_restore_variables
        restores=1
        say "note: the restore from $HA_RESTORE_FROM has not ended, and goes on" >&2
    fi
}

# A restore takes as long as its data need, so only an outcome ends this.
wait_restored() {
    local failure silent_since=$SECONDS
    while :; do
        see_status || true
        learn_cluster
        [ -z "${seen[cluster_id]}" ] || apply_saved_settings "${seen[restored]}"
        failure=${seen[restore.failure]:+Restore fails: ${seen[restore.failure]}}
        doing "restoring${seen[progress]:+: ${seen[progress]}}"
        if [ -n "${seen[restored]}" ]; then
            echo "Restored: ${seen[restored]}"
            return 0
        elif [ -n "${seen[is_restore_ignored]:-}" ]; then
            die "nothing was restored: the volumes of $STACK have data already, and these are in service now;" \
                "allowed: another STACK, or remove the stack and the volume ${HAWSER_VOLUME:-${STACK}_database} of each node"
        elif [ -n "${failure:=${seen[initdb_failure]:-}}" ]; then
            echo "$failure" >&2
            die "the restore fails, and is tried again every 30 s. The whole reason: $(me logs)." \
                "Repeat this command with other options or variables"
        elif [ -n "${seen[cluster_id]}" ]; then
            silent_since=$SECONDS
        elif [ $((SECONDS - silent_since)) -ge 600 ]; then
            tell_tasks
            die "the agents have founded no cluster: $(me status)"
        fi
        meanwhile 2
    done
}

restore() {
    local is_from_file=''
    [[ -n $from && -n $restore_to ]] ||
        die "restore --from REPOSITORY, with --time TIME, --lsn LSN or --latest"
    if [[ -f $from || -p $from ]]; then
        is_from_file=1
        prepare_restore_from_file
        [ -z "$(peek WITNESS_IPS)" ] || witness=1
    fi
    words=(deploy) # all that is checked for a deployment
    prepare
    ! docker service inspect "${STACK}_database" >/dev/null 2>&1 || is_restoring ||
        die "the stack $STACK exists, and a restore founds a new cluster; allowed: another STACK, or" \
            "remove this stack first"
    export HA_RESTORE_FROM=$from HA_RESTORE_TO=$restore_to HA_RESTORE_CLUSTER=$restore_cluster
    export HA_RESTORE_TIMELINE=$restore_timeline
    restores=1 wait='' # that would give up after ten minutes
    deploy
    say "restoring; an interruption here does not stop it: $(me status)"
    wait_restored
    [ -z "$is_from_file" ] ||
        warn "that file leads to the former cluster's backups, and not to this one's; write a new one: $(me save FILE)"
}
