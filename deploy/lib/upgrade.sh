# shellcheck shell=bash
# Part of deploy/hawser: the steps of `upgrade` (tools/hadeploy/upgrade/upgrade.c, docs/guide/upgrades.md).
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

STANDBY_SECONDS=120

# The arguments are the command line. Its argument is either a major version or a directory of release files.
hand_over_upgrade() {
    local major=${option[name]}
    if [[ $major = */* || ($major = *[!0-9]* && -d $major) ]]; then
        hand_over_to_new_release "$@"
        major=''
        [ -e "$here/../upgrade.Dockerfile" ] ||
            die "${option[name]}: these release files cannot upgrade PostgreSQL, so nothing was changed. To build" \
                "suitable ones, run: tools/make-release images --postgres MAJOR"
    elif [ -e upgrade.Dockerfile ] && [ -e deploy/hawser ]; then
        option[name]=''
        hand_over_to_new_release "$@"
    fi
    option[name]=$major
}

upgrade() {
    # Release files that can start an upgrade are new, so they lack the stack's settings.
    if [[ -n ${option[has_release]} && -e $here/../upgrade.Dockerfile ]]; then
        ask_swarm || need_manager
        find_settings
    fi
    carry_out upgrade
}

# Builds the image $2 from the deployed image $1 and that of the release files. $3: a label.
combine_images() {
    local from=$1 new said status=0
    new=$(docker image inspect --format '{{.Id}}' "${option[image_of_database]}")
    [ "$(docker image inspect --format '{{index .Config.Labels "hawser.upgrade.next"}}' "$1")" != "$new" ] || return 0
    doing "building $2"
    # BuildKit takes an ID for the name of a repository.
    [[ $1 != sha256:* ]] || { from=$2-source; docker tag "$1" "$from"; }
    said=$(docker build --network none --build-arg "OLD_IMAGE=$from" --label "$3" --label "hawser.upgrade.next=$new" \
        --build-arg "NEW_IMAGE=${option[image_of_database]}" -t "$2" - <"$here/../upgrade.Dockerfile" 2>&1) || status=$?
    [ "$from" = "$1" ] || remove image "$from" || true
    [ "$status" -eq 0 ] ||
        die "the image with both PostgreSQL versions could not be built, so the stack is unchanged. Docker reports:" \
            $'\n'"$(tail -n 20 <<<"$said")"
    say "built $2, which has both PostgreSQL versions"
}

# Standbys reconnect a moment after a restart, and hactl names one that does not. The check that an interrupted
# command has begun takes as long as it needs.
wait_for_standbys() {
    local until=$((SECONDS + STANDBY_SECONDS))
    while see_status || true
        [[ -n ${seen[is_checking_upgrade]:-} || (-n ${seen[lagging]-unknown} && $SECONDS -lt $until) ]]; do
        doing "waiting for the databases to be ready"
        meanwhile 1
    done
}

# The agents go on if this command is interrupted.
run_hactl_upgrade() {
    # A task that is replaced meanwhile would undo it.
    [ $# -eq 0 ] || contains --undo "$@" || wait_updated database running earlier
    # The check asks nothing, and must not swallow an answer that is typed early.
    if contains --check "$@"; then run_hactl_verb upgrade "$@" </dev/null; else run_hactl_verb upgrade "$@"; fi || exit
}

# hactl first waits for the full backup that the agents have begun.
back_up_upgraded_data() {
    say "waiting for a backup of the upgraded data"
    run_hactl_verb backup ||
        die "the data is upgraded, but its first backup failed, so you could not restore the newest commits. Fix the" \
            "cause, then run this command again"
}
