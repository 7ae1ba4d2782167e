# shellcheck shell=bash
# Part of deploy/hawser: `save` writes what a repository lacks into one file, and `restore --from` that file gives
# it to a new Swarm (docs/guide/backup-and-recovery.md).
#
# The file is a tar archive: `format`, which has 1; `cluster`, its ID; `members`, their addresses; `hawser.env`;
# `files/VARIABLE`, what that variable names; `secrets/NAME` and `labels/NAME`; `settings`, as hactl shows them.
# shellcheck disable=SC2154,SC2034,SC2153

SAVED_FORMAT=1
FILE_VARIABLES='POSTGRESQL_CONF_FILE HA_HBA_FILE HA_IDENT_FILE CLIENT_CA_FILE PGPOOL_USERS_FILE'
FILE_VARIABLES+=' HA_INITDB_SCRIPTS HA_HOOKS'
MASK='********' # of store/document/document_mask.h
saved_settings='' # a file that is still to be applied

secrets_to_save() {
    local role
    secrets_of "${STACK}_database" | awk NF
    while read -r _ role; do [ -z "$role" ] || printf '%s\n' "${STACK}"_{password,url}_"$role"; done <<<"$apps"
}

save_secrets() {
    local name names options=()
    names=$(secrets_to_save | sort -u) || no_answer
    for name in $names; do
        has_secret "$name" || continue
        options+=(--secret "source=$name,target=saved/$name,mode=0400")
        # shellcheck disable=SC2016 # a template of Docker's
        docker secret inspect --format '{{range $k, $v := .Spec.Labels}}{{$k}}={{$v}}{{println}}{{end}}' "$name" \
            >"$1/labels/$name"
    done
    begin_session "${options[@]}"
    docker exec "$session" tar -c -C /run/secrets/saved . | tar -x --no-same-owner --no-overwrite-dir -C "$1/secrets"
}

save() {
    local all=$scratch/saved variable path member
    words=(deploy) # the same secrets and members as a deployment would find
    [ ! -e "$1" ] || die "$1 exists, and is not overwritten; allowed: a new file"
    prepare
    [ -n "${running[PRIMARY_IP]:-}" ] || die "the stack $STACK does not run"
    [ "$(print_deployed)" = "${kept%$'\n'}" ] ||
        warn "$env_file has changes that are not deployed, and is saved with them"
    [ -n "${HA_BACKUP:-}" ] || warn "HA_BACKUP is not set, so the data are in no repository"
    see_status || true
    [ -n "$(seen_id)" ] || die "no cluster answers, so its settings cannot be saved: $(me status)"
    umask 077
    mkdir -p "$all"/{files,secrets,labels}
    echo $SAVED_FORMAT >"$all/format"
    seen_id >"$all/cluster"
    sorted "$PRIMARY_IP" "$REPLICAS_IP" >"$all/members"
    cp "$scratch/env" "$all/hawser.env"
    for variable in $FILE_VARIABLES; do
        path=${!variable:-}
        [[ $path = /* ]] || path=$(dirname "$env_file")/$path
        [ -z "${!variable:-}" ] || cp -RL --preserve=mode "$path" "$all/files/$variable"
    done
    save_secrets "$all"
    member=$(database_here) session=${member:-$session}
    hactl_in_session settings show </dev/null >"$all/settings" ||
        die "the agents do not show their settings: $(me status)"
    tar -c -z -C "$all" . >"$scratch/saved.tar.gz"
    { cp "$scratch/saved.tar.gz" "$1.part" && sync "$1.part" && mv "$1.part" "$1"; } || die "$1 cannot be written"
    ! grep -qF "$MASK" "$all/settings" || warn "the agents show no secret of a declared setting, so a restore asks" \
        "for these; keep them yourself:"$'\n'"$(grep -F "$MASK" "$all/settings")"
    [ -z "${HA_TLS_DIR:-}" ] || warn "the certificates in $HA_TLS_DIR of each node are not in the file"
    say "wrote $1, which has every password. Keep it outside these machines, and save again after a change"
}

# ---- a restore from that file ----

unpack() {
    mkdir -m 700 "$saved"
    { tar -x -z --no-same-owner -C "$saved" -f "$1" && [ -s "$saved/format" ]; } 2>/dev/null ||
        die "--from $1: damaged, or no file of '$(me save FILE)'; allowed: such a file, or a repository"
    [ "$(<"$saved/format")" = $SAVED_FORMAT ] || die "--from $1: a newer deploy/hawser has written it; use that one"
}

# What exists may have been corrected for this restore, and stays.
restore_secrets() {
    local path label options
    for path in "$saved"/secrets/*; do
        options=()
        while IFS= read -r label; do [ -z "$label" ] || options+=(--label "$label"); done <"$saved/labels/${path##*/}"
        if has_secret "${path##*/}"; then
            say "note: the secret ${path##*/} exists, and stays as it is"
        else
            docker secret create "${options[@]}" "${path##*/}" "$path" >/dev/null
        fi
    done
}

# The machines may have other addresses, and the release other images.
restore_file() {
    local shape variable gone='(PRIMARY|REPLICAS)_IP|(WITNESS|READER)_IPS|POSTGRES_PRIMARY_NODE'
    gone+="|HA_CLUSTER_ID|HA_DECLARATION|${FILE_VARIABLES// /|}"
    begin_draft < <(sed $'1s/^\xef\xbb\xbf//; s/\r$//' "$saved/hawser.env" |
        grep -avE "^\s*(#|$)|^\s*(export\s+)?($gone)\s*=")
    put_members
    for variable in $FILE_VARIABLES; do
        [ -e "$saved/files/$variable" ] || continue
        [ -e "$folder/$variable" ] || cp -R --preserve=mode "$saved/files/$variable" "$folder/"
        put "$variable" "${folder##*/}/$variable"
    done
    load_release
    with_draft true
    keep_draft
}

# What was declared for one member goes to the machine that takes its place.
with_new_addresses() {
    local old new
    copy_within_limit "$env_file" "$scratch/env"
    : >"$scratch/env.py"
    old=$(xargs -n 1 <"$saved/members") new=$(sorted "$(peek PRIMARY_IP)" "$(peek REPLICAS_IP)" | xargs -n 1)
    awk -v old="$(grep -vxF "$new" <<<"$old" | xargs)" -v new="$(grep -vxF "$old" <<<"$new" | xargs)" '
        BEGIN {n = split(old, from); split(new, to); for (i = 1; i <= n && i in to; i++) map[from[i] "]"] = to[i] "]"}
        /^\[/ && $2 in map {$2 = map[$2]}
        NR > 1 || !/^# version / {print}' "$saved/settings"
}

# Sets `from`, `restore_cluster` and `saved_settings`.
prepare_restore_from_file() {
    local saved=$scratch/saved stack host_keys=accept-new folder
    folder=$(dirname "$env_file")/restored
    unpack "$from"
    cp "$saved/hawser.env" "$scratch/env"
    : >"$scratch/env.py"
    [ -n "$(peek HA_BACKUP)" ] || die "--from $from: that cluster had no HA_BACKUP, so its data are in no repository"
    from=$(peek HA_BACKUP) restore_cluster=${restore_cluster:-$(<"$saved/cluster")}
    ask_swarm || need_manager
    [ -d "$folder" ] || mkdir -m 700 "$folder"
    if has_own_file; then say "$env_file exists, and stays as it is"; else restore_file; fi
    saved_settings=$folder/settings-$restore_cluster-$(sha256sum <"$saved/settings" | cut -c 1-8)
    [ -e "$saved_settings" ] || { with_new_addresses >"$scratch/settings" && mv "$scratch/settings" "$saved_settings"; }
    ! grep -qF "$MASK" "$saved_settings" ||
        die "$saved_settings has $MASK in the place of secrets, and nothing was deployed. Write them there, or" \
            "remove those entries, and repeat this command"
    restore_secrets
    doing ''
    again secrets
}

# As early as the agents take them: until then the access rules are not in force.
apply_saved_settings() {
    [ -n "$saved_settings" ] || return 0
    session=$(database_here)
    [[ -n $session || -z $1 ]] || need_session
    if [ -n "$session" ] && hactl_in_session settings apply - --force <"$saved_settings" >"$scratch/applied" 2>&1; then
        say "the declared settings, access rules and roles are in force"
        saved_settings=''
    elif [ -n "$1" ]; then
        cat "$scratch/applied" >&2
        die "the data are restored, but NOT the declared settings and access rules. Correct $saved_settings, and give" \
            "it to: hactl settings apply -"
    fi
}
