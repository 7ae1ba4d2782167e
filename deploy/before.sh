# shellcheck shell=bash
# Part of deploy/hawser: the stack that is there already. Another version of deploy/hawser may have made it.
#
# STACK_LEVEL stands for what the files here name: services, volumes, secrets, labels. Each service has
# it in the label hawser.stack; it is raised when a name gets another meaning. A stack of a higher level is
# left alone. What these files do not know is never removed: deploy/hawser does not use `--prune`.
# deploy/hawser has `here`, `env_file`, `die`, `say` and `contains`.
# shellcheck disable=SC2154

STACK_LEVEL=2

# Without an answer of Docker nothing is deployed: what is not known of data, secrets and versions must
# not be taken for "there are none".
no_answer() { die "Docker does not say what runs in the stack $STACK; nothing was changed. Try again"; }

find_services() {
    services=$(docker service ls --filter "label=com.docker.stack.namespace=$STACK" \
        --format '{{.Name}}') || no_answer
}

# What `docker service inspect --format $2` says of the service $1; nothing when the stack has none.
ask_service() {
    # shellcheck disable=SC2086 # one word each
    ! contains "$1" $services || remembered "$1$2" docker service inspect --format "$2" "$1"
}

level_of() { ask_service "$1" '{{index .Spec.Labels "hawser.stack"}}'; }

refuse_newer_stack() {
    local service level
    find_services
    for service in $services; do
        level=$(level_of "$service") || no_answer
        [[ ! $level =~ ^[0-9]+$ ]] || [ "$level" -le "$STACK_LEVEL" ] ||
            die "$service was deployed by a newer deploy/hawser (stack level $level, this one knows" \
                "$STACK_LEVEL); nothing was changed. Use the deploy directory of the release that runs there"
    done
}

# Of a compose file's services, those that stand in the files here.
services_known() {
    awk 'FNR == 1 {on = 0} /^[a-z]/ {on = /^services:/} on && /^  [a-z_]+:$/ {print substr($1, 1, length($1) - 1)}' \
        "$here"/*.yml
}

# Data that are in another volume would be gone for the new tasks.
check_volume_there() {
    local used volume=${HAWSER_VOLUME:-${STACK}_database}
    used=$(ask_service "${STACK}_database" \
        '{{range .Spec.TaskTemplate.ContainerSpec.Mounts}}{{if eq .Type "volume"}}{{println .Source .Target}}{{end}}{{end}}' |
        awk '$2 ~ "^/var/lib/postgresql" && !n++ {print $1}') || no_answer
    [ -z "$used" ] || [ "$used" = "$volume" ] ||
        fault "the stack $STACK keeps its data in the volume $used, these files in $volume: the databases" \
            "would start empty. Set HAWSER_VOLUME=$used, or deploy with another STACK"
}

tell_settings_there() {
    local name names gone='' known
    known=$(grep -ohE '^ +[A-Z][A-Z0-9_]*:' "$here"/*.yml | tr -d ' :')
    names=$(ask_service "$1" '{{range .Spec.TaskTemplate.ContainerSpec.Env}}{{println .}}{{end}}' |
        sed -n 's/^\([A-Za-z_][A-Za-z0-9_]*\)=.*/\1/p') || no_answer
    for name in $names; do
        [[ $'\n'$known$'\n' != *$'\n'$name$'\n'* ]] || continue
        contains "$name" HA_JOIN PGPOOL_USERS_FILE "${!extra[@]}" || is_config_variable "$name" || gone+=" $name"
    done
    [ -z "$gone" ] || say "note: $1 has settings that these files do not know, and a deployment ends them:$gone"
}

# Before services had the label, all but HAProxy's had a variable of Hawser's.
is_ours() {
    local level names
    level=$(level_of "$1") || no_answer
    names=$(ask_service "${1/%_haproxy/_database}" \
        '{{range .Spec.TaskTemplate.ContainerSpec.Env}}{{println .}}{{end}}') || no_answer
    [ -n "$level" ] || grep -q '^HA_' <<<"$names"
}

# Such a service may be somebody's database, and its successor would be empty.
refuse_foreign_services() {
    local service foreign=''
    for service in database declare ${witness:+witness} $(gateways) $([ "$gateway" != haproxy ] || echo pgpool); do
        # shellcheck disable=SC2086 # one word each
        ! contains "${STACK}_$service" $services || is_ours "${STACK}_$service" || foreign+=" ${STACK}_$service"
    done
    [ -z "$foreign" ] || [ -n "$replace" ] ||
        die "STACK=$STACK: these services are not Hawser's:$foreign; nothing was changed. Choose another" \
            "STACK, or save their data and add --replace (docs/install/migrating.md)"
    [ -z "$foreign" ] || say "note: a deployment replaces$foreign"
}

# What a deployment does to a stack that these files did not make.
check_before() {
    local service level known is_old=''
    known=$(services_known)
    refuse_foreign_services
    check_secrets_there
    ! is_ours "${STACK}_database" || check_volume_there
    for service in $services; do
        # shellcheck disable=SC2086 # one word each
        if ! contains "${service#"${STACK}"_}" $known; then
            say "note: $service is not known to these files and stays as it is"
            continue
        fi
        is_ours "$service" || continue
        level=$(level_of "$service") || no_answer
        [ "$level" = "$STACK_LEVEL" ] || is_old+=" $service"
        tell_settings_there "$service"
    done
    [ -z "$is_old" ] || say "note: an older deploy/hawser deployed$is_old; a deployment updates them"
}

# Does the new image fit the data? It is compared with the database that runs on this
# node. The agents notice the same, but only when the update has reached them.

# The libraries that sort text, as the newest server of an image loads them: "glibc 2.41 libicui18n.so.76".
# shellcheck disable=SC2016 # for the shell in the container
ASK_LIBRARIES='echo $(getconf GNU_LIBC_VERSION) \
    $(ldd "$(ls -v /usr/lib/postgresql/*/bin/postgres | tail -n 1)" | grep -o "libicui18n[.a-z0-9]*" | head -n 1)'

in_new_image() { docker run --rm --network none "$HAWSER_DATABASE_IMAGE" "$@"; }

check_image_fits() {
    local id major old new image="HAWSER_DATABASE_IMAGE=$HAWSER_DATABASE_IMAGE"
    id=$(docker ps -q -f "name=/${STACK}_database\\.") || no_answer
    id=${id%%$'\n'*}
    [ -n "$id" ] && is_ours "${STACK}_database" || return 0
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
