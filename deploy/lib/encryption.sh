# shellcheck shell=bash
# Part of deploy/hawser: the encryption of backups, in `init` and by `encrypt-backups`
# (docs/guide/backup-encryption.md).
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

# Prints the passphrase's entry in HAWSER_SECRETS, or the passphrase if the file itself has it.
# shellcheck disable=SC2154 # reader.sh fills `value_in_file`
passphrase_source() {
    setting HAWSER_SECRETS | grep -oE "\b$PASSPHRASE=[^, ]+" || echo "${value_in_file[$PASSPHRASE]:-}"
}
encryption_state() { if [[ -n $(setting HA_BACKUP) && -n $(passphrase_source) ]]; then echo on; else echo off; fi; }

warn_of_passphrase() {
    warn "the backups are encrypted, and their passphrase has not been saved. If these machines are lost, the backups" \
        "CANNOT be restored. Run this command, and keep the file off these machines: $(me save FILE)"
}

# A passphrase that exists only in the Swarm is lost together with the machines, and nobody reads a script's advice to
# save it. $1: one more way to go ahead.
demand_place_for_passphrase() {
    [ -n "${option[save]}$(passphrase_source)$(setting "$PASSPHRASE")" ] || has_terminal ||
        die "the backups will be encrypted, and cannot be restored without their passphrase, so it must be kept off" \
            "these machines. Nothing was changed."$'\n'"To create a passphrase and write it into a recovery file," \
            "run: $(again --save FILE)"$'\n'"To use your own passphrase, run: $PASSPHRASE=\"\$(cat FILE)\"" \
            "$(again)${1:+$'\n'$1}"
}

# The secret is created with the other wanted ones.
put_passphrase() {
    read_files "$draft"
    read_values
    [ -n "$(passphrase_source)" ] || put_repository_secrets CIPHER_PASS "$(setting "$PASSPHRASE" "$(random_text)")"
    sed -i -E '/^\s*(export\s+)?HA_BACKUP_ENCRYPTION\s*=\W*off/Id' "$draft"
    replace_line "$CIPHER_TYPE" aes-256-cbc
}

# ---- init ----

is_remote() { [[ ${option[backup]} = @(s3|sftp)://* ]]; }

# Before init creates anything.
choose_encryption() {
    local wanted=${option[encrypt]:-$(setting HA_BACKUP_ENCRYPTION)}
    if [[ $wanted = on && ${option[backup]} = none ]]; then
        die "--encrypt on: there are no backups to encrypt, because of --backup none"
    elif [[ $wanted = off && -n $(passphrase_source) ]]; then
        die "--encrypt off: ${option[env_file]} sets $PASSPHRASE. Remove either that setting or this option"
    elif [ -z "$wanted" ] && is_remote; then
        wanted=on
    fi
    option[encrypt]=$wanted
    [ -z "${option[save]}" ] || refuse_existing_file "${option[save]}"
    [ "$wanted" != on ] ||
        demand_place_for_passphrase "To store the backups without encryption, run: $(again --encrypt off)"
}

put_encryption() {
    case ${option[encrypt]} in
    on) put_passphrase ;;
    off) replace_line HA_BACKUP_ENCRYPTION off ;;
    esac
}

tell_of_encryption() {
    read_files
    read_values
    [[ $(encryption_state) = off || -n ${option[save]} ]] ||
        say "the backups will be encrypted, and cannot be restored without their passphrase. After the deployment," \
            "run '$(me save FILE)', which writes the passphrase into that file. Keep the file off these machines"
}

# ---- a running cluster ----

# $1: the databases' image; $2: the cluster's ID. A further repository may be new, and still empty.
check_repository() {
    # shellcheck disable=SC2016 # for the shell in the container
    local said options only_first='unset $(env | grep -oE "^PGBACKREST_REPO([2-9]|1[0-9])\w*") NONE; exec "$@"'
    doing "checking that the new settings can read the backups in $HA_BACKUP"
    find_repository_options "$HA_BACKUP"
    ! said=$(try_in_task repository --constraint 'node.labels.database!=false' "${options[@]}" --entrypoint sh "$1" \
        -c "$WITH_SECRETS" sh sh -c "$only_first" sh /usr/lib/hawser/habackup --repository "$HA_BACKUP" \
        --cluster "$2" list) || return 0
    said=$(grep -av '^> ' <<<"$said") || said="the task that reads the repository did not run"
    said="the new settings cannot read the existing backups in $HA_BACKUP, so backups would stop: ${said#habackup: }"
    [ -n "${option[force]}" ] || die "$said"$'\n'"hawser: nothing was changed. To turn encryption on, undo your" \
        "change and run: $(me encrypt-backups). To deploy these settings anyway, run: $(again --force)"
    warn "$said"
}

# The secret exists before the file names it, and the file is replaced in one step.
write_encryption_into_file() {
    local file
    file=$(realpath "${option[env_file]}")
    [[ -f $file && -w $file ]] || die "${option[env_file]} must be changed, but is not writable. Nothing was changed"
    [[ -n ${set_in[HA_BACKUP]:-} && (-z ${HAWSER_SECRETS:-} || -n ${set_in[HAWSER_SECRETS]:-}) ]] ||
        die "HA_BACKUP and HAWSER_SECRETS must be changed, so set them in ${option[env_file]} instead of the" \
            "environment. Nothing was changed"
    # shellcheck disable=SC1003 # this ends the last line
    begin_draft < <(sed '$a\' "$file")
    replace_line HA_BACKUP "$HA_BACKUP/$ENCRYPTED_FOLDER"
    put_passphrase
    create_wanted_secrets
    docker config rm "${STACK}_saved" >/dev/null 2>&1 || true # no saved file has this passphrase
    chmod --reference="$file" "$draft"
    chown --reference="$file" "$draft" 2>/dev/null || true
    sync "$draft"
    mv "$draft" "$file"
    draft=''
    say "created the passphrase, and changed ${option[env_file]}. New backups go to $HA_BACKUP/$ENCRYPTED_FOLDER." \
        "When the databases have restarted, save the passphrase with: $(me save FILE)"
    read_files
}

# $1: when the last unencrypted backup began. The agents start a backup automatically, but pause after a failure.
wait_for_encrypted_backup() {
    local said
    while see_status || true; [[ ${seen[backups.backup.last_good]:-$1} = "$1" ]]; do
        doing "waiting for the first encrypted backup"
        if [ -n "${seen[backups.job.kind]:-}" ]; then
            meanwhile 1
        elif ! said=$(as_operator backup 2>&1); then
            see_status || true
            [[ -n ${seen[backups.job.kind]:-} || ${seen[backups.backup.last_good]:-$1} != "$1" ]] ||
                die "the first encrypted backup failed: $said"$'\n'"The database is running. Fix the cause, then" \
                    "run this command again"
        fi
    done
}

encrypt_backups() {
    local deployed before=''
    option[wait]=1
    ask_swarm || need_manager
    read_files
    decide look
    [ -n "${HA_BACKUP:-}" ] || die "there are no backups to encrypt, because HA_BACKUP is not set. See" \
        "docs/guide/backup-and-recovery.md"
    deployed=$(print_deployed)
    see_status || true
    [[ $deployed = */"$ENCRYPTED_FOLDER"* ]] || before=${seen[backups.backup.last_good]:-}
    if [ "$(encryption_state)" = off ]; then
        [[ $HA_BACKUP != */"$ENCRYPTED_FOLDER" ]] || die "the backups in $HA_BACKUP are already encrypted, but" \
            "HAWSER_SECRETS does not list their passphrase. To find the missing entry, run: $(me deployed)"
        [ -z "${option[save]}" ] || refuse_existing_file "${option[save]}"
        demand_place_for_passphrase
        decide check >/dev/null
        write_encryption_into_file
    elif [[ $HA_BACKUP != */"$ENCRYPTED_FOLDER" ]]; then
        say "nothing was changed, because ${option[env_file]} already has a passphrase. If you have added it to" \
            "unencrypted backups, remove $PASSPHRASE and $CIPHER_TYPE, then run this command again"
        return
    fi
    decide deploy
    [[ -z ${option[save]} || -e ${option[save]} ]] || decide save
    (decide distribute sends_files=1) ||
        warn "the new settings file could not be copied to all other managers. To try again, run: $(me distribute)"
    [ "${seen[site.role]:-}" = standby ] || wait_for_encrypted_backup "$before"
    say "new backups are encrypted. The earlier ones stay restorable, and are deleted when they expire"
    [ -z "${extra[PGBACKREST_REPO2_PATH]:+1}" ] || [ -n "${extra[PGBACKREST_REPO2_CIPHER_TYPE]:-}" ] ||
        warn "a second repository that has unencrypted backups stays unencrypted. See docs/guide/backup-encryption.md"
    docker config inspect "${STACK}_saved" >/dev/null 2>&1 || warn_of_passphrase
}
