# shellcheck shell=bash
# Part of deploy/hawser: does the new image fit the data? It is compared with the database that runs on this
# node. The agents notice the same, but only when the update has reached them.
# shellcheck disable=SC2154

# The libraries that sort text, as the newest server of an image loads them: "glibc 2.41 libicui18n.so.76".
# shellcheck disable=SC2016 # for the shell in the container
ASK_LIBRARIES='echo $(getconf GNU_LIBC_VERSION) \
    $(ldd "$(ls -v /usr/lib/postgresql/*/bin/postgres | tail -n 1)" | grep -o "libicui18n[.a-z0-9]*" | head -n 1)'

in_new_image() { docker run --rm --network none "$HAWSER_DATABASE_IMAGE" "$@"; }

check_image_fits() {
    local id major old new image="HAWSER_DATABASE_IMAGE=$HAWSER_DATABASE_IMAGE"
    contains "${words[0]}" check deploy rotate || return 0
    id=$(docker ps -q -f "name=/${STACK}_database\\.") || no_answer
    id=${id%%$'\n'*}
    [ -n "$id" ] || return 0
    [ "$(docker inspect --format '{{.Image}}' "$id")" != \
        "$(docker image inspect --format '{{.Id}}' "$HAWSER_DATABASE_IMAGE")" ] || return 0
    # A task that is ending, or has no data yet, says nothing; a deployment may be its repair.
    # shellcheck disable=SC2016 # for the shell in the container
    major=$(docker exec "$id" sh -c 'cat "$PGDATA/PG_VERSION"' 2>/dev/null) &&
        old=$(docker exec "$id" sh -c "$ASK_LIBRARIES" 2>/dev/null) || return 0
    if ! in_new_image test -x "/usr/lib/postgresql/$major/bin/postgres"; then
        fault "$image: the data are of PostgreSQL $major, which this image lacks; allowed: an image with that" \
            "major (docs/install/images.md). If the running stack has this tag, build it again now: a task that" \
            "restarts would not start. docs/guide/upgrades.md describes the upgrade to another major"
        return
    fi
    new=$(in_new_image sh -c "$ASK_LIBRARIES") || no_answer
    if [ "$old" = "$new" ]; then
        return
    elif [ -n "$new_collations" ]; then
        say "note: $old becomes $new: after the update, type hactl reindex"
    else
        fault "$image has $new, the running databases have $old: text may sort differently, and indexes" \
            "would give wrong answers. Keep the former Debian release; or stop all writers, deploy with" \
            "--new-collations, and then type hactl reindex (docs/install/images.md)"
    fi
}
