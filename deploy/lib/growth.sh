# shellcheck shell=bash
# Part of deploy/hawser: the gateways' settings for a cluster that grows to three voting members
# (tools/hadeploy/membership/growth.c).
#
# Copying the data can take hours. The Docker config STACK_growing exists from the owner's consent until the file has
# the settings, so the next deployment asks again if this one is interrupted.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

accepts_growth=''

forget_growth() { remove config "${STACK}_growing" 2>/dev/null || true; }

offer_growth_settings() {
    [[ -f ${option[env_file]} && -w ${option[env_file]} ]] && has_terminal || return 0
    is_answered_with_yes "Do that automatically, as part of this deployment?" || { forget_growth; return 0; }
    forget_growth
    create_record growing yes
    accepts_growth=1
}

# $1: whether the job runs. Until it has, the cluster still has the old member list. Then lines for the file.
apply_growth_settings() {
    local line
    [ -n "$accepts_growth" ] || return 0
    [ -z "$1" ] || wait_declared
    wait_updated database replaced
    wait_for_members
    begin_draft < <(awk 1 "${option[env_file]}")
    for line in "${@:2}"; do replace_line "${line%%=*}" "${line#*=}"; done
    overwrite_with_draft
    read_files
    option[has_grown]=1 option[wait]=1
    # shellcheck disable=SC2034 # so that note_deployment copies the changed file too
    has_noted_deployment=''
    decide deploy
}
