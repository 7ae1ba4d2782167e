# shellcheck shell=bash
# Part of deploy/hawser: the update of a stack from before 0.7.0, and its rollback
# (tools/hadeploy/upgrade/former_defaults.c).
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

# Applies the arguments of sed to hawser.env, and to the copy that this deployment reads. It fails for a pipe.
edit_settings() {
    [[ -f ${option[env_file]} && -w ${option[env_file]} ]] &&
        sed -i --follow-symlinks -E "$@" "${option[env_file]}" && sed -i -E "$@" "$facts/env"
}

# $1: the lines. The Swarm keeps these ports too, so a file that cannot be written is no reason to stop.
keep_ports_in_file() {
    local line edits=()
    for line in $1; do edits+=(-e "\$a $line"); done
    for line in $1; do edits+=(-e "/^\s*(export\s+)?${line%%=*}\s*=/d"); done
    if edit_settings "${edits[@]}"; then
        say "added ${1//$'\n'/ and } to ${option[env_file]}, so that the gateway keeps its ports"
    else
        warn "the gateway keeps its ports. To keep them on another Swarm too, add to your settings: ${1//$'\n'/ }"
    fi
}

# $1: a variable that the scripts of the deployed release would refuse.
comment_out() {
    if edit_settings -e "s/^\s*(export\s+)?$1\s*=/#&/"; then
        say "turned the line $1 of ${option[env_file]} into a comment, because the deployed release does not know it"
    else
        warn "the deployed release does not know $1. Before you use its scripts, remove that line from your settings"
    fi
}

# $1: the options of `hactl lockouts`. It reads the gateways' variables from its environment.
check_lockouts() {
    local status=0 danger="the gateways of this release might refuse the clients listed above"
    doing "checking that all clients can still log in"
    need_release_session
    # shellcheck disable=SC2086,SC2154 # one word each; trials.sh sets `session`
    docker exec -e "$(as_hactl)" -e PGPOOL_HBA -e HA_CLIENT_TLS -e HAPOOL_PRELOAD "$session" hactl lockouts $1 \
        >&2 </dev/null || status=$?
    end_session
    [ "$status" -ne 0 ] || return 0
    [ "$status" -eq 1 ] || danger="Hawser could not check whether the gateways of this release refuse some clients"
    if [ "${option[command]}" = check ]; then warn "$danger"; else demand_consent "$danger"; fi
}
