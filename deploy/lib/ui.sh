# shellcheck shell=bash
# Part of deploy/hawser: the verb `ui`.
#
# hactl ui must listen on this machine's loopback address, so it runs in a container on the host network. That is a
# plain container and not a service, so that it ends with this script and needs no majority of the Swarm's managers.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

# For the shell in a container that has the secrets. Prints each variable with the contents of its file.
# shellcheck disable=SC2016
UI_PRINT_FILES='for name; do ! file=$(printenv "$name") || echo "$name $(base64 -w 0 "$file")"; done'

# For the shell in the new container. It reads those lines up to an empty one. The end of the input stops hactl,
# so hactl does not outlive a script that was killed.
# shellcheck disable=SC2016
UI_RUN_HACTL='umask 077
    while read -r name text && [ -n "$name" ]; do
        echo "$text" | base64 -d >"/dev/shm/$name" && export "$name=/dev/shm/$name"
    done
    exec 3<&0
    (read -r _ <&3; kill $$) &
    exec hactl ui "$@"'

# Copies the output of hactl ui, and opens its link if the user is at this machine's desktop. Every user can read a
# browser's arguments, so the link is in a private file. A snap can open files only in the home directory.
open_printed_link() (
    local line page=''
    trap 'rm -f "$page"' EXIT
    while IFS= read -r line; do
        printf '%s\n' "$line"
        [[ -z ${SSH_CONNECTION:-} && -n ${DISPLAY:-}${WAYLAND_DISPLAY:-} &&
            $line =~ http://127\.0\.0\.1:[0-9]+/[0-9a-f]+ ]] || continue
        page=$(mktemp --suffix .html ~/hawser-ui-XXXXXX) || continue
        echo "<!doctype html><meta http-equiv=\"refresh\" content=\"0; url=${BASH_REMATCH[0]}\">" >"$page"
        setsid --fork xdg-open "$page" </dev/null &>/dev/null 3>&- 7>&- || true
    done
)

# The arguments are options of hactl ui.
serve_ui() {
    local files names=(HA_OPERATOR_SECRET_FILE)
    [ "${HA_HTTP_CLIENT_CERT:-}" != required ] || names+=(HA_CLUSTER_SECRET_FILE HA_TLS_{CERT,KEY}_FILE)
    need_reader
    find_hactl ui
    [ -z "$plain_container" ] || die "the status page cannot be opened here, because it needs the operator secret"
    [ -z "$session_service" ] || find_running_members service "${STACK}_database"
    files=$(in_session sh -c "$UI_PRINT_FILES" sh "${names[@]}" </dev/null) || no_answer
    end_session
    doing ''
    exec 8> >(docker run --rm -i --network host --read-only --cap-drop ALL --log-driver none --no-healthcheck \
        -e "HA_URL=$(HA_HTTP_TLS=required agents_url)" -e "$(as_hactl)" \
        -e SSH_CONNECTION -e DISPLAY -e WAYLAND_DISPLAY -e USER -e SUDO_USER \
        --entrypoint /usr/bin/tini "$reader" -- sh -c "$UI_RUN_HACTL" sh "$@" | open_printed_link)
    printf '%s\n\n' "$files" >&8
    wait $!
}
