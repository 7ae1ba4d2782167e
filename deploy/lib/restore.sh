# shellcheck shell=bash
# Part of deploy/hawser: `restore`, a deployment that founds its cluster from a backup
# (docs/guide/backup-and-recovery.md).
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

former_cluster='' # that this command has stopped
has_new_file=''

# $1: the option; $2: its value, if it has one.
set_restore_target() {
    [ -z "${option[restore_to]}" ] || die "restore: use only one of --time, --lsn and --latest"
    [[ $1 != --lsn || $2 = */* ]] || die "--lsn $2: the value must be a WAL position such as 0/3000060"
    option[restore_by]=$1 option[restore_to]=${2:-latest}
}

# The name of this machine's time zone, such as Europe/Madrid; '' if its files do not tell.
find_time_zone() {
    option[zone]=$(readlink /etc/localtime) || true
    [[ ${option[zone]} = *zoneinfo/* ]] || option[zone]=$(readlink -f /etc/localtime) || true
    [[ ${option[zone]} = *zoneinfo/* ]] || option[zone]=$(cat /etc/timezone 2>/dev/null) || true
    option[zone]=${option[zone]##*zoneinfo/}
}

# The value of one row.
as_superuser() {
    hactl_in_session query --pinned -d postgres -f - <<<"$1" >"$scratch/rows" || primary_failed
    sed -n 2p "$scratch/rows"
}

# Recovery knows that it has reached a time only by a later commit.
archive_last_commits() {
    local segment until=$((SECONDS + 60))
    doing "archiving the last commits"
    need_session
    segment=$({ as_superuser "SET statement_timeout = '10s'; SET synchronous_commit = local; SELECT txid_current()" &&
        as_superuser "SELECT pg_walfile_name(pg_switch_wal())"; } 2>/dev/null | tail -n 1) || return 0
    until [[ $(as_superuser "SELECT count(*) FROM pg_stat_archiver WHERE last_archived_wal >= '$segment'") != 0 ]]; do
        [ "$SECONDS" -lt "$until" ] || { warn "the latest commits have not reached the backup repository yet, so a" \
            "restore might not include them"; break; }
        sleep 0.5
    done
}

# $1: the databases' image; $2: how the cluster was chosen (tools/habackup/catalog/descent.h and task.h).
check_restore() {
    local said options
    show_choice_of_clusters "$1"
    doing "checking that the backups in $HA_RESTORE_FROM cover the restore target"
    find_repository_options "$HA_RESTORE_FROM"
    said=$(TRIAL_SECONDS=0 try_in_task restore --constraint 'node.labels.database!=false' "${options[@]}" \
        --entrypoint sh "$1" -c "$WITH_SECRETS" sh /usr/lib/hawser/habackup \
        --repository "$HA_RESTORE_FROM" --target "$HA_RESTORE_TO" \
        --cluster "$HA_RESTORE_CLUSTER" --timeline "$HA_RESTORE_TIMELINE" ${2:+--chosen "$2"} \
        ${HA_RESTORE_AS_OF:+--as-of "$HA_RESTORE_AS_OF"} --bin-dir /usr/lib/hawser/postgresql check) ||
        die "${said:-the task that checks the backup repository did not run}"$'\n'"hawser: nothing was stopped or" \
            "deployed"
}

# The current settings and access rules may be newer than those in the backup. The file outlasts an interruption.
keep_declared_settings() {
    [ -z "$saved_settings" ] || return 0
    need_session
    hactl_in_session settings show </dev/null >"$scratch/settings" ||
        die "the cluster's settings could not be read from the agents. To find the cause, run: $(me status)"
    saved_settings=${option[env_file]}.settings
    (umask 077 && sed '1{/^# version /d}' "$scratch/settings" >"$saved_settings")
}

keep_kinds_of_services() { option[gateway]=$1 option[witness]=$2; }

# $1: the new volume; $2: the former one; $3: the former cluster; $4: its services. The file changes last, so after
# an interruption before that, a deployment brings the former cluster back.
move_to_volume() {
    local service until=$((SECONDS + 180)) file=${option[env_file]}
    local back="run \`docker stack rm $STACK\`, set HAWSER_VOLUME=$2${3:+ and HA_CLUSTER_ID=$3}"
    [[ -f $file && -w $file ]] || die "the restore must write the new volume's name to $file, but the file is not" \
        "writable. Nothing was changed"
    refuse_masked_settings
    end_session
    doing "stopping the current cluster"
    for service in $4; do remove service "$service"; done
    while [[ -n $(database_here) && $SECONDS -lt $until ]]; do sleep 0.5; done
    sed -i --follow-symlinks -E 's/^\s*(export\s+)?HAWSER_VOLUME\s*=/#&/' "$file"
    printf '\n# To undo this restore, %s, and deploy.\nHAWSER_VOLUME=%s\n' "$back" "$1" >>"$file"
    say "the old data stays in the volume $2 on each node, and $file now specifies the new" \
        "volume. To undo this restore, $back, and deploy"
    [ -z "$3" ] || say "to restore to a different time instead, run restore again with --cluster" \
        "${HA_RESTORE_CLUSTER:-$3}"
    read_files
    former_cluster=$3 has_new_file=1
}

# $1: the cluster whose backups were checked.
deploy_restore() {
    local until=$((SECONDS + 180))
    # The agents of other nodes may still be stopping.
    while [[ -n $former_cluster && $SECONDS -lt $until ]] && { see_status || true; [ -n "${seen[cluster_id]}" ]; }; do
        sleep 0.5
    done
    option[saved_cluster]=$1 option[has_saved_settings]=${saved_settings:+1}
    decide deploy
}

# A restore takes as long as its data need, so only an outcome ends this.
wait_restored() {
    local failure silent_since=$SECONDS
    while :; do
        see_status || true
        learn_cluster
        # The owner has asked for a new cluster, so it does not wait for a machine that is down.
        [ -n "${seen[cluster_id]}" ] || ! see_tasks || [ -z "${swarm[lost]:-}" ] || allow_new_cluster
        [ -z "${seen[cluster_id]}" ] || apply_saved_settings "${seen[restored]}"
        failure=${seen[restore.failure]:+Restore fails: ${seen[restore.failure]}}
        doing "restoring${seen[progress]:+: ${seen[progress]}}"
        if [ -n "${seen[restored]}" ]; then
            echo "Restored: ${seen[restored]}"
            [[ -n ${option[has_saved_settings]:-} || -z ${seen[restored_settings.text]:-} ]] ||
                say "${seen[restored_settings.text]}"
            return 0
        elif [ -n "${seen[is_restore_ignored]:-}" ]; then
            die "nothing was restored, because the volumes of $STACK already contain data, and the cluster is running" \
                "with that data. Run this command again: it will then find the running cluster, ask before it stops" \
                "that cluster, and restore into new volumes. The current volumes are kept"
        elif [ -n "${failure:=${seen[initdb_failure]:-}}" ]; then
            echo "$failure" >&2
            die "the restore failed, and is retried every 30 s. You can run this command again with other options or" \
                "variables. To see the full error, run: $(me logs)"
        elif [ -n "${seen[cluster_id]}" ]; then
            silent_since=$SECONDS
        elif [ $((SECONDS - silent_since)) -ge 600 ]; then
            tell_tasks
            die "the agents have not created a cluster within ten minutes. To find the cause, run: $(me status)"
        fi
        meanwhile 2
    done
}

restore() {
    [ -n "${option[restore_to]}" ] || die "usage: restore [--from REPOSITORY], with --time TIME, --lsn LSN or --latest"
    ask_swarm || true
    if [[ -f ${option[from]} || -p ${option[from]} || -f ${option[from]}/format ]]; then
        prepare_restore_from_file
        has_new_file=1
    else
        read_files
        [ ! -e "${option[env_file]}.settings" ] || saved_settings=${option[env_file]}.settings
    fi
    option[wait]='' # that would give up after ten minutes
    decide restore
    say "the restore has started, and continues even if you interrupt this command. To see the progress, run:" \
        "$(me status)"
    [ -z "$saved_settings" ] || say "if you interrupt it before the saved settings are applied, only the superuser" \
        "can log in until you run: $(me settings apply "$saved_settings")"
    wait_restored
    rm -f "${option[env_file]}.settings"
    share_file
    [ -n "$has_new_file" ] || return 0
    warn "a file that you saved earlier refers to the backups of the old cluster, not to those of the restored one." \
        "To write a new file, run: $(me save FILE)"
}
