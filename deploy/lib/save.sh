# shellcheck shell=bash
# Part of deploy/hawser: `save` writes what a repository lacks into one file, and `restore --from` that file gives
# it to a new Swarm (docs/guide/backup-and-recovery.md).
#
# The file is a tar archive: `format`, which has 1; `cluster`, its ID; `members`, their addresses; `hawser.env`;
# `files/VARIABLE`, what that variable names; `secrets/NAME` and `labels/NAME`; `settings`, as hactl shows them.
# In the file of `init --save`, `cluster` is an empty line, and `settings` is empty.
# Since 0.5.0, `contents` comes first, and lists the others. Since 0.6.0, `stack` has the stack's name.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

SAVED_FORMAT=1
FILE_VARIABLES='POSTGRESQL_CONF_FILE HA_HBA_FILE HA_IDENT_FILE CLIENT_CA_FILE PGPOOL_USERS_FILE'
FILE_VARIABLES+=' HA_INITDB_SCRIPTS HA_HOOKS'
MASK='********' # of store/document/document_mask.h
saved=$scratch/saved
saved_stack=''    # the stack whose file is restored
saved_settings='' # a file that is still to be applied

refuse_existing_file() {
    [ ! -e "$1" ] || die "$1 already exists, and is not overwritten. Choose a new file name"
    [ -w "$(dirname -- "$1")" ] || die "$1 cannot be written, so nothing was changed. Check the directory's permissions"
}

save_secrets() {
    local name options=()
    for name in $2; do
        options+=(--secret "source=$name,target=saved/$name,mode=0400")
        # shellcheck disable=SC2016 # a template of Docker's
        docker secret inspect --format '{{range $k, $v := .Spec.Labels}}{{$k}}={{$v}}{{println}}{{end}}' "$name" \
            >"$1/labels/$name"
    done
    begin_session "${options[@]}"
    in_session tar -c -C /run/secrets/saved . </dev/null | tar -x --no-same-owner --no-overwrite-dir -C "$1/secrets"
}

# What a saved file must have now. $1: the cluster's ID; $2: the file with its settings. A restore chooses the
# members and the images anew, and the name of a config or a secret changes with its content.
list_what_to_save() {
    echo "$1"
    grep -v '^#' "$2" || true
    print_deployed | grep -vE '^(\w+_(IPS?|IMAGE)|POSTGRES_PRIMARY_NODE|HA_DECLARATION)=' || true
    docker secret ls -q --filter "label=hawser.app.of=$STACK" | sort
    docker service inspect --format '{{with .Spec.TaskTemplate.ContainerSpec}}{{range .Secrets}}{{println .SecretName}}
        {{- end}}{{range .Configs}}{{println .ConfigName}}{{end}}{{end}}' "${STACK}_database" | sort ||
        true # `init --save` comes before the service
} 2>/dev/null
sum_of_saved() { list_what_to_save "$@" | sha256sum | cut -c 1-16; }

# For the status, if the Swarm answers. Only a database's container is at hand without delay.
tell_age_of_saved() {
    local sum member
    [[ -n ${HA_BACKUP:-} && -n ${seen[head]:-} ]] || return 0
    sum=$(timeout 5 docker config ls --filter "label=hawser.saved.of=$STACK" --format '{{.Label "hawser.saved"}}') ||
        return 0
    if [[ -z $sum && $(encryption_state) = on ]]; then
        warn_of_passphrase
        return
    fi
    member=$(database_here) && [ -n "$member" ] || return 0
    timeout 5 docker exec "$member" hactl settings show >"$scratch/settings" 2>/dev/null || return 0
    if [ -z "$sum" ]; then
        warn "the cluster's secrets and hawser.env have not been saved. The backups do not contain them, and you need" \
            "them if all machines are lost. To save them, run: $(me save FILE)"
    elif [ "$sum" != "$(sum_of_saved "${seen[cluster_id]}" "$scratch/settings")" ]; then
        warn "your saved file of secrets and settings is out of date, because the cluster, a secret or a setting has" \
            "changed. To write a new one, run: $(me save FILE)"
    fi
}

# $1: its path; $2: the cluster's ID; $3: the members; $4: the secrets; $5: lines with the stack's defaults.
write_saved_file() {
    local all=$saved variable path passphrase line mask
    mask=$(umask)
    umask 077
    mkdir -p "$all"/{files,secrets,labels}
    echo "$SAVED_FORMAT" >"$all/format"
    echo "$2" >"$all/cluster"
    echo "$3" >"$all/members"
    awk 1 "$facts/env" >"$all/hawser.env"
    while IFS= read -r line; do
        [ -z "$line" ] || draft=$all/hawser.env replace_line "${line%%=*}" "${line#*=}"
    done <<<"$5"
    echo "$STACK" >"$all/stack"
    for variable in $RECEIVER_VARIABLES WEBHOOK_SECRET; do # a copy ignores the values of its original
        [ -n "${!variable:-}" ] || sed -i -E "/^\s*(export\s+)?$variable\s*=/d" "$all/hawser.env"
    done
    for variable in $FILE_VARIABLES; do
        path=${!variable:-}
        [[ $path = /* ]] || path=${option[env_directory]}/$path
        [ -z "${!variable:-}" ] || cp -RL --preserve=mode "$path" "$all/files/$variable"
    done
    # After an interrupted encrypt-backups, the file has a passphrase that the databases do not have yet.
    passphrase=$(passphrase_source | sed -n "s/^$PASSPHRASE=//p")
    ! has_word "$4" "$passphrase" || passphrase=''
    save_secrets "$all" "$4 $passphrase"
    : >"$all/settings"
    [ -z "$2" ] || { need_session; hactl_in_session settings show </dev/null >"$all/settings"; } ||
        die "the cluster's settings could not be read, so no file was written. To find the cause, run: $(me status)"
    (cd "$all" && find . -type f) >"$scratch/contents"
    mv "$scratch/contents" "$all"
    tar -c -z -C "$all" ./{contents,format,cluster,stack,members,hawser.env,files,secrets,labels,settings} \
        >"$scratch/saved.tar.gz"
    { cp "$scratch/saved.tar.gz" "$1.part" && sync "$1.part" && mv "$1.part" "$1"; } ||
        die "$1 cannot be written, so nothing was saved. Check the directory's permissions and free space"
    ! grep -qF "$MASK" "$all/settings" ||
        warn "these settings contain secrets that cannot be saved. Keep a copy yourself, because a restore asks for" \
            "them:"$'\n'"$(grep -F "$MASK" "$all/settings")"
    [ -z "${HA_TLS_DIR:-}" ] || warn "the certificates in $HA_TLS_DIR on each node are not included in the saved" \
        "file. Keep a copy yourself"
    docker config rm "${STACK}_saved" >/dev/null 2>&1 || true
    create_record saved "$(sum_of_saved "$2" "$all/settings")"
    say "wrote $1. It contains all passwords, so keep it in a safe place outside these machines. Save again after you" \
        "change a secret or a setting"
    [ "$(encryption_state)" = off ] || say "the file also contains the passphrase of the backups. Copy it off these" \
        "machines now: without it, the backups cannot be restored"
    end_session
    umask "$mask"
}

# ---- a restore from that file ----

# A browser may have unzipped or unpacked the file, and its owner may have packed it again, also in a folder.
unpack() {
    local packed=$scratch/packed layer found=''
    if [ -d "$1" ]; then found=$1/format; else cat <"$1" >"$packed"; fi
    for layer in "$scratch"/layer{1,2,3,4}; do
        [[ -z $found && -f $packed ]] || break
        mkdir -m 700 "$layer"
        if [ "$(head -c 2 "$packed" | tr -d '\0')" = PK ]; then
            unzip -q -d "$layer" "$packed" </dev/null ||
                die "--from $1: this ZIP file could not be unpacked. Check that unzip is installed, or unpack the" \
                    "file yourself"
        elif gzip -t <"$packed" 2>/dev/null; then
            gzip -d <"$packed" >"$layer/inner"
        else
            tar -x --no-same-owner -C "$layer" -f "$packed" 2>/dev/null || break
        fi
        found=$(find "$layer" -maxdepth 3 -type f -name format -print -quit)
        packed=$(find "$layer" -type f ! -name '.*' -print -quit)
    done
    [[ -s $found && -s ${found%/*}/cluster && -s ${found%/*}/hawser.env ]] ||
        die "--from $1: the file is damaged, or was not written by '$(me save FILE)'. Specify such a file, or a" \
            "backup repository"
    saved=${found%/*}
    [ "$(<"$saved/format")" = "$SAVED_FORMAT" ] ||
        die "--from $1: the file was written by a newer release. Use the deploy/hawser of that release"
    # Without its gzip layer, a file that is cut short may look whole.
    [ ! -e "$saved/contents" ] || (cd "$saved" && xargs -d '\n' ls -d <contents >/dev/null) ||
        die "--from $1: the file is damaged: the parts listed above are missing. Use another copy"
}

# What exists may have been corrected for this restore, and stays.
restore_secrets() {
    local path label options
    for path in "$saved"/secrets/*; do
        options=()
        while IFS= read -r label; do [ -z "$label" ] || options+=(--label "$label"); done <"$saved/labels/${path##*/}"
        if has_secret "${path##*/}"; then
            say "note: the secret ${path##*/} already exists, and is kept unchanged"
        elif grep -q '^hawser\.host=' "$saved/labels/${path##*/}"; then # it was saved as one node sees it
            create_url_secret "$(sed -n 's/^hawser\.url\.of=//p' "$saved/labels/${path##*/}")" <"$path"
        else
            docker secret create "${options[@]}" "${path##*/}" - <"$path" >/dev/null
        fi
    done
}

# The machines may have other addresses, and the release other images.
restore_file() {
    local folder=$1 variable of_release='' gone='(PRIMARY|REPLICAS)_IP|(WITNESS|READER)_IPS|POSTGRES_PRIMARY_NODE'
    gone+="|HA_CLUSTER_ID|HA_DECLARATION|${FILE_VARIABLES// /|}"
    # An upgrade writes the image of its release into the file, and these release files may be of a later one.
    [ -z "${option[has_release]}" ] || of_release='/^HAWSER_DATABASE_IMAGE=hawser-database:[0-9.]*-pg[0-9]/d'
    read_with_hadeploy text "the saved hawser.env" <"$saved/hawser.env" >"$scratch/saved.env"
    begin_draft < <(sed -e "$of_release" "$scratch/saved.env" | grep -avE "^\s*(#|$)|^\s*(export\s+)?($gone)\s*=")
    # The file of a copy must never deploy the original.
    [ "$(peek STACK hawser)" = "$saved_stack" ] || replace_line STACK "$(peek STACK)"
    name_new_stack
    # These scripts deploy no image of a release before 0.5.0.
    for variable in HAWSER_{DATABASE,PGPOOL,PGBOUNCER}_IMAGE; do
        [[ $(peek "$variable") != ?(*/)hawser-*:0.[1-4].* ]] || replace_line "$variable" ''
    done
    for variable in $FILE_VARIABLES; do
        [ -e "$saved/files/$variable" ] || continue
        [ -e "$folder/$variable" ] || cp -R --preserve=mode "$saved/files/$variable" "$folder/"
        put "$variable" "${folder##*/}/$variable"
    done
    # A file from before 0.7.0 may lack these, and the saved URLs of its applications have that port.
    put PGPOOL_NETWORK_PORT "$(peek PGPOOL_PORT 9999)"
    put PGPOOL_READ_PORT 0
    load_release
    decide_on_draft list_members
    prepare_machines
    keep_draft 644
}

# What was declared for one member goes to the machine that takes its place. A copy gets no setting that runs a command.
with_new_addresses() {
    local old new
    old=$(xargs -n 1 <"$saved/members")
    new=$({ setting PRIMARY_IP; setting REPLICAS_IP; } | tr , " " | xargs -n 1 | sort)
    awk -v is_copy="$([ "$STACK" = "$saved_stack" ] || echo 1)" \
        -v old="$(grep -vxF "$new" <<<"$old" | xargs)" -v new="$(grep -vxF "$old" <<<"$new" | xargs)" '
        BEGIN {n = split(old, from); split(new, to); for (i = 1; i <= n && i in to; i++) map[from[i] "]"] = to[i] "]"}
        is_copy && /^([a-z0-9_.]*_command|archive_library) = / {next}
        /^\[/ && $2 in map {$2 = map[$2]}
        NR > 1 || !/^# version / {print}' "$saved/settings"
}

refuse_masked_settings() {
    [ -z "$saved_settings" ] || ! grep -qF "$MASK" "$saved_settings" ||
        die "$saved_settings contains $MASK instead of some secret values, so nothing was deployed. Enter the real" \
            "values in that file or remove those entries, then run this command again"
}

# Reads the stack's name and its receivers from the saved file alone, without the caller's variables.
read_saved_stack() {
    local variable
    saved_stack=$(cat "$saved/stack" 2>/dev/null) || saved_stack=${value_in_file[STACK]:-}
    saved_stack=${saved_stack:-hawser}
    for variable in $RECEIVER_VARIABLES; do
        echo "${saved_stack}_database $variable=${value_in_file[$variable]:-}"
    done >"$scratch/saved-receivers"
}

# Sets the options `from` and `saved_cluster`, and `saved_settings`.
prepare_restore_from_file() {
    local from=${option[from]} folder=${option[env_directory]}/restored passphrase
    unpack "$from"
    need_manager
    # The saved file may name an image of an earlier release.
    if has_own_file; then read_files; else read_files "$saved/hawser.env"; fi
    need_reader
    read_files "$saved/hawser.env"
    read_values "the saved hawser.env"
    [ -n "$(setting HA_BACKUP)" ] || die "--from $from: the saved cluster had no backups (HA_BACKUP was not set), so" \
        "there is no data to restore"
    option[from]=$(setting HA_BACKUP) option[saved_cluster]=$(<"$saved/cluster")
    passphrase=$(passphrase_source)
    read_saved_stack
    [ -d "$folder" ] || mkdir -m 700 "$folder"
    if has_own_file; then
        say "${option[env_file]} already exists, and is kept unchanged"
    else
        restore_file "$folder"
    fi
    read_files
    read_values
    [[ -z $passphrase || $passphrase = "$(passphrase_source)" ]] ||
        warn "${option[env_file]} does not use the backups' passphrase from the saved file. If the backups cannot be" \
            "decrypted, rename ${option[env_file]}, and run this command again"
    saved_settings=$folder/settings-${option[cluster]:-${option[saved_cluster]}}
    saved_settings+=-$(sha256sum <"$saved/settings" | cut -c 1-8)
    [ -e "$saved_settings" ] || { with_new_addresses >"$scratch/settings" && mv "$scratch/settings" "$saved_settings"; }
    [ -s "$saved_settings" ] || saved_settings=''
    refuse_masked_settings
    decide look
    restore_secrets
    decide secrets
    [ -z "$(setting WITNESS_IPS)" ] || option[witness]=1
}

# As early as the agents take them. Until then, the restored cluster admits only the superuser.
apply_saved_settings() {
    [[ -n $saved_settings && -n $1$(database_here) ]] || return 0
    need_session
    if hactl_in_session settings apply - --force <"$saved_settings" >"$scratch/applied" 2>&1; then
        say "applied the saved settings, access rules and roles"
        saved_settings=''
    elif [ -n "$1" ]; then
        cat "$scratch/applied" >&2
        die "the data was restored, but the saved settings and access rules were NOT applied, so only the superuser" \
            "can log in. Correct $saved_settings, then pass it as standard input to: $(me settings apply -)"
    fi
}
