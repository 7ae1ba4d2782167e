# shellcheck shell=bash
# Part of deploy/hawser: `upgrade`, which is hactl upgrade in the container of a member on this node.
# That container has the secret; and the agents go on if this command is interrupted.
# shellcheck disable=SC2154

upgrade() {
    local id terminal=()
    local typed="hactl upgrade${*:+ $*}"
    # A task that is replaced meanwhile would undo it.
    [ $# -eq 0 ] || contains --undo "$@" || wait_updated "${STACK}_database"
    id=$(docker ps -q -f "name=/${STACK}_database\\." -f "name=/${STACK}_witness\\.")
    [ -n "$id" ] || die "no member runs on this node; on one that runs a database, type:" \
        "docker exec -it \$(docker ps -qf name=/${STACK}_database.) $typed"
    if [ -t 0 ] && [ -t 1 ]; then terminal=(-it); fi
    docker exec "${terminal[@]}" "${id%%$'\n'*}" hactl upgrade "$@" || exit
    ! contains --finish "$@" ||
        say "next, set HAWSER_DATABASE_IMAGE to the image with the new version alone: $(me deploy)"
}
