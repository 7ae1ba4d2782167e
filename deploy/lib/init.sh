# shellcheck shell=bash
# Part of deploy/hawser: `init`, which prepares a new installation (docs/install/swarm.md).
#
# The file is written last, after the repository and the receivers have worked. So a file that exists has
# answers that were tried, and an interrupted run leaves nothing that a deployment would use.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

draft='' # the file, until all is tried
# The lines in force of the shipped hawser.env. All others there are the user's, and stay.
SHIPPED_LINES='PRIMARY_IP=192.0.2.11
REPLICAS_IP=192.0.2.12,192.0.2.13'

# No cluster has the example's address.
is_example() {
    local nodes
    grep -qsE $'^PRIMARY_IP=192\\.0\\.2\\.11\r?$' "${option[env_file]}" || return
    nodes=$(ask_objects node) || die "the list of Swarm nodes could not be read. Run init on a Swarm manager"
    [[ $nodes != *\"192.0.2.11[\":]* ]]
}
has_own_file() { [ -e "${option[env_file]}" ] && ! is_example; }

# Sets the option $1 from the terminal, unless a flag has. $2: the question. $3: that flag, with its values.
ask_user() {
    if [ -z "${option[$1]}" ] && ! has_terminal; then
        fault "init cannot ask questions without a terminal. Add the option $3"
        return
    fi
    doing ''
    while [ -z "${option[$1]}" ]; do read -r -p "$2 " "option[$1]" || die "aborted; nothing was changed"; done
}

# A line of the user's own comes first.
put() { grep -qE "^\s*(export\s+)?$1\s*=" "$draft" || echo "$1=$2" >>"$draft"; }

replace_line() {
    sed -i -E "/^\s*(export\s+)?$1\s*=/d" "$draft"
    put "$@"
}

# The standard input has lines to begin with.
begin_draft() {
    draft=$(mktemp "${option[env_file]}.XXXXXX") ||
        die "${option[env_directory]}: cannot create a file in this directory. Check its permissions"
    cat >"$draft"
    read_files "$draft"
}
drop_draft() { [ -z "$draft" ] || rm -f "$draft"; }

name_new_stack() {
    STACK=$(peek STACK)
    if [ -n "$STACK" ]; then put STACK "$STACK"; else STACK=hawser; fi
    ! docker service inspect "${STACK}_database" >/dev/null 2>&1 ||
        die "the stack $STACK already exists, so nothing was changed. To create a second stack, put STACK=NAME before" \
            "this command. To print the settings of the existing stack, run: $(me deployed)"
}

own_lines() {
    [ ! -e "${option[env_file]}" ] ||
        tr -d '\r' <"${option[env_file]}" | grep -vE '^\s*(#|$)' | grep -vxF "$SHIPPED_LINES" || true
}

decide_on_draft() {
    read_files "$draft"
    decide "$@" "env_file=$draft"
}

prepare_machines() {
    decide_on_draft distribute sends_images=1 skips_pulled=1
    decide_on_draft look_at_machines
}

# The example stays, as the list of all variables. $1: the file's mode.
keep_draft() {
    chmod "$1" "$draft"
    sync "$draft"
    if [ -e "${option[env_file]}" ]; then
        cp --backup=numbered "${option[env_file]}" "${option[env_file]}.example"
        say "the example file, which lists all variables, is kept as ${option[env_file]}.example"
    fi
    mv "$draft" "${option[env_file]}"
    draft=''
    say "wrote ${option[env_file]}"
}

# The file keeps its owner and its mode, and may be a link.
overwrite_with_draft() {
    cp --backup=numbered --preserve=mode "${option[env_file]}" "${option[env_file]}.before"
    cp "$draft" "${option[env_file]}"
    drop_draft
    say "wrote the new settings to ${option[env_file]}, and kept the previous file as ${option[env_file]}.before"
}

tell_of_firewall() {
    [ "${option[firewall]:-$(setting HAWSER_FIREWALL)}" = off ] ||
        say "a firewall will close Hawser's ports to all hosts outside the Swarm. To allow a client or a monitoring" \
            "server later, run: $(me firewall allow ADDRESS)"
    say "close Swarm's own ports 2377, 7946 and 4789 to other hosts yourself, because Hawser leaves them alone"
}

write_first_file() {
    begin_draft < <(own_lines)
    name_new_stack
    read_values
    ask_for_repository
    ask_for_receivers
    end_if_faulty
    choose_encryption
    tell_of_firewall
    load_release
    decide_on_draft first_settings
    [ -z "${option[registry]}" ] || decide_on_draft push
    put_repository
    put_encryption
    put_receivers
    prepare_machines
    try_receivers
    try_repository
    mark_unproven
    keep_draft 644
    remove_made_key
    tell_of_encryption
    read_files
}

# After an interruption, the file has the answers. Other ones would be dropped without a word.
keep_first_file() {
    local name='' backup=${option[backup]%/}
    read_files
    read_values
    STACK=$(peek STACK hawser)
    [ -z "${option[notify]}" ] || read_receivers
    [[ -z ${option[notify]} || $(setting NOTIFY_SECRET) = "$(name_of_receivers)" ]] || name=NOTIFY_SECRET
    [[ -z ${option[failover]} || $(setting HA_FAILOVER) = "${option[failover]}" ]] || name=HA_FAILOVER
    [[ -z ${option[firewall]} || $(setting HAWSER_FIREWALL on) = "${option[firewall]}" ]] || name=HAWSER_FIREWALL
    [[ -z ${option[encrypt]} || $(encryption_state) = "${option[encrypt]}" ]] || name=$CIPHER_TYPE
    [[ -z $backup || $(setting HA_BACKUP) = "${backup#none}" ]] || name=HA_BACKUP
    [ -z "$name" ] ||
        die "${option[env_file]} already exists with a different $name, and init never overwrites it. Edit the file," \
            "or rename it and run init again"
    say "${option[env_file]} already exists, and is kept unchanged"
    load_release
    decide distribute sends_images=1 skips_pulled=1
}

init() {
    option[registry]=${option[registry]%/}
    [[ ${option[failover]} = @(|auto|declared) ]] ||
        die "--failover ${option[failover]}: the value must be auto or declared"
    [[ ${option[firewall]} = @(|on|off) ]] || die "--firewall ${option[firewall]}: the value must be on or off"
    [[ ${option[encrypt]} = @(|on|off) ]] || die "--encrypt ${option[encrypt]}: the value must be on or off"
    [ -z "${option[env_py]}" ] || die "init does not take --env-py. To install with an env.py, see" \
        "docs/install/migasfree.md"
    ask_swarm || die "${option[lost]}. To create a Swarm, see docs/install/swarm.md"
    if has_own_file; then keep_first_file; else write_first_file; fi
    decide look_at_managers
    decide secrets
    [[ -z ${option[save]} || -e ${option[save]} ]] || decide save_first
    decide check
    decide distribute sends_files=1
    say "next, deploy the stack: $(me deploy --wait)${option[gateway]:+ --gateway ${option[gateway]}}"
}
