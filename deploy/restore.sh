# shellcheck shell=bash
# Part of deploy/hawser: `restore`, a deployment that founds its cluster from a backup
# (docs/guide/backup-and-recovery.md).
# shellcheck source=deploy/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

set_restore_target() {
    [ -z "${option[restore_to]}" ] || die "restore: allowed: one of --time, --lsn and --latest"
    case $1 in
    --lsn) [[ $2 = */* ]] || die "--lsn $2: allowed: a position such as 0/3000060" ;;
    --time) [[ $2 = *:* ]] || die "--time $2: allowed: a time such as 2027-01-31T03:00:00+01:00" ;;
    esac
    option[restore_to]=$2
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
    [[ -n ${option[from]} && -n ${option[restore_to]} ]] ||
        die "restore --from REPOSITORY, with --time TIME, --lsn LSN or --latest"
    ask_swarm || true
    if [[ -f ${option[from]} || -p ${option[from]} ]]; then
        is_from_file=1
        prepare_restore_from_file
    else
        read_files
    fi
    option[wait]='' # that would give up after ten minutes
    decide deploy
    say "restoring; an interruption here does not stop it: $(me status)"
    wait_restored
    [ -z "$is_from_file" ] ||
        warn "that file leads to the former cluster's backups, and not to this one's; write a new one: $(me save FILE)"
}
