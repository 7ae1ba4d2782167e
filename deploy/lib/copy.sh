# shellcheck shell=bash
# Part of deploy/hawser: the copy ~/STACK-deploy, which the command `hawser` runs on each manager (launcher).
#
# Besides the scripts and hawser.env, a copy has:
#   .release    the release of its scripts
#   .deployed   the deployed variables that its hawser.env is known to include, as `hawser deployed` prints them
#   .origin     a link to the file that hawser.env was copied from on this machine
#   .env.py     a link to the file that --env-py has named
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

copy_directory='' # once the stack is known
has_named_file='' # with --env
has_noted_deployment=''

is_launched() { [ -n "${HAWSER_LAUNCHER:-}" ]; }
uses_file_of_copy() { [ "${option[env_file]}" -ef "$copy_directory/hawser.env" ]; }

# What a deployment of the files would record, without the caller's variables.
print_file_as_deployed() (
    grep -z '^STACK=' "$scratch/environment" >"$scratch/only-stack" || true
    consult print_file "$scratch/only-stack" "$facts" lost=unasked 2>/dev/null
)

# ---- making copies ----

# Prints the directory that install-copy needs. $1: the text of .deployed, unless it is that of the running stack.
stage_copy() {
    local stage from
    stage=$(mktemp -d -p "$scratch") || return
    # During an update, the owner's other files are in the copy, and the scripts in the new release files.
    for from in ${HAWSER_LAUNCHER:+"$copy_directory"} "$here"; do
        tar -c -C "$from" --exclude ./hawser.env --exclude './backup-key*' --exclude './*.before*' \
            --exclude ./.origin --exclude ./.env.py . | tar -x --no-overwrite-dir -C "$stage" || return
    done
    cp "$facts/env" "$stage/hawser.env" || return
    [ ! -f "${option[env_py]}" ] || ln -s "$(realpath -s "${option[env_py]}")" "$stage/.env.py"
    [[ -e $stage/.release && $here -ef $copy_directory ]] ||
        docker image inspect --format '{{index .Config.Labels "hawser.release"}}' "$reader" >"$stage/.release"
    { [ -z "${1:-}" ] && (print_deployed) 2>/dev/null || echo "${1:-$(print_file_as_deployed)}"; } >"$stage/.deployed"
    echo "$stage"
}

# For the day on which this machine is lost.
send_files() {
    local stage
    doing "sending the files to $1"
    # shellcheck disable=SC2016 # for the shell there
    { stage=$(stage_copy) && tar -c -C "$stage" . | over_ssh "$2" 'stage=$(mktemp -d) && trap "rm -rf $stage" EXIT &&
        tar -x --no-same-owner --no-overwrite-dir -C "$stage" && bash "$stage/install-copy"' "$STACK" "${1@Q}"; } ||
        die "the deploy directory could not be copied to $1. Fix the cause, then run this command again"
}

# A file that the owner keeps elsewhere, and names with --env, stays the only one. The arguments are the text of
# .deployed and the option of install-copy.
write_own_copy() {
    local stage file=${option[env_file]}
    stage=$(stage_copy "${1:-}") || return
    if uses_file_of_copy; then
        rm "$stage/hawser.env"
    elif [[ -f $file && $file = "$here/hawser.env" ]]; then
        ln -s "$file" "$stage/.origin"
    elif [ -f "$file" ]; then
        ln -sf "$(realpath "$file")" "$stage/hawser.env"
    fi
    bash "$stage/install-copy" "$STACK" ${2:+"$2"}
}

install_command() {
    copy_directory=~/$STACK-deploy
    doing "installing the command hawser"
    if ! write_own_copy; then
        warn "the command hawser is not installed, because $copy_directory could not be written. Use $0 instead"
    elif ! is_launched && [ -e "$copy_directory/.release" ]; then
        say "the command hawser reads its settings from $copy_directory/hawser.env"
        ! grep -qs '^# Installed by Hawser' "$(type -P hawser)" || name_as_launched
    fi
}

# From now on, advice sends the user to the command on the PATH.
name_as_launched() {
    local stamps=(~/*-deploy/.release)
    option[program]=hawser option[options]=''
    [ ${#stamps[@]} -eq 1 ] || option[program]+=" --stack $STACK"
}

# After a deployment, `hawser deploy` must continue from the same files.
note_deployment() {
    copy_directory=~/$STACK-deploy
    [[ -z $has_noted_deployment && -e $copy_directory/.release ]] || return 0
    has_noted_deployment=1
    if uses_file_of_copy && [ "$here" -ef "$copy_directory" ]; then
        print_file_as_deployed >"$copy_directory/.deployed"
    else
        write_own_copy "$(print_file_as_deployed)" --only-copy >&2
    fi || warn "$copy_directory could not be updated, so the command hawser may have older settings"
}

# ---- using a copy ----

# Relative names in a linked hawser.env begin at the link's target.
choose_files_of_copy() {
    STACK=$HAWSER_STACK copy_directory=~/$HAWSER_STACK-deploy
    local file=$copy_directory/hawser.env
    [ -z "$has_named_file" ] || uses_file_of_copy || return 0
    [[ ! -L $file || ! -e $file ]] || file=$(realpath "$file")
    option[env_file]=$file
    [[ -n ${option[env_py]} || ! -L $copy_directory/.env.py ]] || option[env_py]=$(readlink "$copy_directory/.env.py")
    # The default name stays out, because the Swarm would record it as a changed setting.
    [ "$HAWSER_STACK" = hawser ] || printf 'STACK=%s\0' "$STACK" >>"$scratch/environment"
}

# The settings of one stack must not be deployed to another one.
check_stack_of_named_file() {
    [[ -z ${HAWSER_STACK:-} || -z $has_named_file || $(peek STACK hawser) = "$HAWSER_STACK" ]] ||
        die "--env ${option[env_file]}: this file is for the stack $(peek STACK hawser), but the command is for the" \
            "stack $HAWSER_STACK. Nothing was changed. Choose the stack with --stack NAME, or use deploy/hawser"
}

# After the command line is read.
choose_files() {
    has_named_file=${option[env_file]:+1}
    [[ ${option[env_file]} = @(|"$here/hawser.env") ]] || option[options]=" --env $(quoted "${option[env_file]}")"
    option[options]+=${option[env_py]:+ --env-py $(quoted "${option[env_py]}")}
    ! is_launched || choose_files_of_copy
    option[env_file]=${option[env_file]:-$here/hawser.env}
    option[env_directory]=$(dirname "${option[env_file]}")
}

recover_missing_file() (
    [ ! -e "${option[env_file]}" ] && ask_swarm 0 && (print_deployed) >"$scratch/deployed" 2>/dev/null || return 0
    warn "${option[env_file]} is missing, so it is recreated from the settings that the Swarm has stored"
    trap 'end_session; drop_draft' EXIT
    read_files /dev/null
    decide recover_file "stack=$STACK"
    cp "$scratch/deployed" "$copy_directory/.deployed"
) >&2

# For a command that deploys nothing. In an emergency, it must also work without the files.
provide_file_of_copy() {
    is_launched && [ -z "$has_named_file" ] || return 0
    [[ -e ${option[env_py]} || ! -L $copy_directory/.env.py ]] || option[env_py]=''
    [ ! -e "${option[env_file]}" ] || return 0
    (recover_missing_file) || true
    [ -e "${option[env_file]}" ] || option[env_file]=/dev/null
}

# $1: a variable; $2: lines as `hawser deployed` prints them, in which a possible secret is only a comment.
line_of() { grep -E "^(# )?$1[= ]" <<<"$2" || true; }

# Brings what was deployed from elsewhere into hawser.env, so that a deployment from here does not undo it.
merge_deployed_variables() {
    local deployed base mine name file=${option[env_file]} conflicts='' taken=()
    deployed=$(print_deployed 2>/dev/null) && base=$(cat "$copy_directory/.deployed" 2>/dev/null) || return 0
    [ "$deployed" != "$base" ] || return 0
    read_files
    need_reader
    mine=$(print_file_as_deployed)
    for name in $(printf '%s\n' "$base" "$deployed" | sort | uniq -u | sed -E 's/^(# )?(\w+).*/\2/' | sort -u); do
        set -- "$(line_of "$name" "$base")" "$(line_of "$name" "$mine")" "$(line_of "$name" "$deployed")"
        # Each manager has its own path for a file.
        if [ "$2" = "$3" ] || { [[ -n $2 && -n $3 ]] && has_word "$FILE_VARIABLES" "$name"; }; then
            continue
        elif [[ $1 = "$2" && $3 != '#'* && -w $file ]]; then
            taken+=("$name")
        else
            conflicts+=$'\n'"  deployed: ${3:-no $name}"$'\n'"  here:     ${2:-no $name}"
        fi
    done
    [ -z "$conflicts" ] ||
        die "the deployed settings have changed, for example from another manager, and $file disagrees:$conflicts" \
            $'\n'"Nothing was changed. Correct the file. To deploy it as it is, add: --env $file"
    if [ ${#taken[@]} -gt 0 ]; then
        cp --backup=numbered --preserve=mode "$file" "$file.before"
        sed -i --follow-symlinks -E -e "/^\s*(export\s+)?($(IFS='|' && echo "${taken[*]}"))\s*=/d" "$file"
        [ -z "$(tail -c 1 "$file")" ] || echo >>"$file"
        for name in "${taken[@]}"; do line_of "$name" "$deployed"; done >>"$file"
        warn "updated ${taken[*]} in $file to match the last deployment, which did not use this file's values"
    fi
    echo "$deployed" >"$copy_directory/.deployed"
}

# The launcher trusts a container on this node, which can be behind the service during an update.
demand_deployed_release() {
    local release
    release=$(<"$here/.release")
    HAWSER_ONLY_SYNC=1 bash "$here/launcher" --stack "$STACK" || exit
    [ "$release" = "$(<"$here/.release")" ] || die "hawser has just been updated. Run this command again"
}

# $1: the file that this command reads; $2: another one on this machine, for the same stack.
note_other_file() {
    [[ $2 -nt $1 ]] && ! cmp -s "$1" "$2" || return 0
    warn "this command reads $1, and ignores the newer file $2. To use that file, run: $(quoted cp "$2" "$1")"
}

# Before a command that deploys the files, or copies them.
follow_deployment() (
    if is_launched; then
        ask_swarm || return 0
        [ ! "$here" -ef "$copy_directory" ] || demand_deployed_release
        [ -z "$has_named_file" ] || return 0
        note_other_file "${option[env_file]}" "$(readlink "$copy_directory/.origin")"
        recover_missing_file
        merge_deployed_variables
    elif [[ -z $has_named_file && -f ${option[env_file]} && ${option[command]} != update ]]; then
        option[env_py]='' # it may be a pipe, which can be read only once
        read_files
        note_other_file "${option[env_file]}" ~/"$(peek STACK hawser)-deploy/hawser.env"
    fi
)
