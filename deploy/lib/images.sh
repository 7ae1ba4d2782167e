# shellcheck shell=bash
# Part of deploy/hawser: bringing images and these files to the nodes. Nothing else needs SSH.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

declare -A tried_ssh=() # by node
is_release_loaded=''

# A clone has no such files. hawser.env is there to be edited, so its checksum does not count.
# shellcheck disable=SC2034 # the other parts read `reader`
load_release() {
    local kind file said
    [[ -n ${option[has_release]} && -z $is_release_loaded ]] || return 0
    doing "checking the release files"
    (cd -P "$here/.." && grep -E -e '  (hawser-.*\.tar\.gz|upgrade\.Dockerfile)$' \
        -e '  deploy/(hawser|launcher|install-copy|.*\.sh)$' SHA256SUMS |
        sha256sum --check --quiet) >&2 ||
        die "the release files do not match their checksums, so nothing was changed. Copy them to this machine again"
    for kind in database pgbouncer pgpool; do
        file=$here/../hawser-$kind.tar.gz
        [ -e "$file" ] || continue
        doing "loading ${file##*/}"
        # An image that was saved from a node has the tag of its content.
        { said=$(docker load --quiet <"$file") && docker tag "${said##* }" "${option[image_of_$kind]}"; } ||
            die "Docker could not load ${file##*/}. No task was stopped. Copy the release files to this machine again"
        say "loaded ${option[image_of_$kind]}"
    done
    is_release_loaded=1 reader='' # from now on, the release's own image comes first
}

tag_image() { docker tag "$1" "$2" && docker tag "$1" "$3"; }

# Pushes the image $1 as $2. With $3, this manager does not keep that tag.
push_image() {
    doing "pushing $1"
    { docker tag "$1" "$2" && docker push --quiet "$2"; } >/dev/null ||
        die "the image $2 could not be pushed. If the registry requires a login, run: docker login $(quoted "${2%%/*}")"
    [ -z "${3:-}" ] || remove image "$2"
}

over_ssh() {
    ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=10 -o StrictHostKeyChecking=accept-new \
        ${option[ssh_user]:+-l "${option[ssh_user]}"} -- "$@" 3>&- 7>&-
}

# $1: the node; $2: its address. It prints why it fails.
try_ssh() {
    local said status=0
    said=$(over_ssh "$2" docker version 2>&1 >/dev/null </dev/null) || status=$?
    said=${said//$'\r'/} said=${said##*$'\n'}
    if [[ $status = 255 && $said = 'Host key verification failed'* ]]; then
        echo -n "the SSH host key of $1 differs from the one in your known_hosts file. If you have reinstalled that" \
            "machine, remove its old key with: ssh-keygen -R $2"
    elif [ "$status" -eq 255 ] || ! type ssh >/dev/null 2>&1; then
        echo -n "the SSH connection to $1 failed ($said). Start sshd on that node, and run: ssh-copy-id" \
            "${option[ssh_user]:+${option[ssh_user]}@}$2 (to log in as another user, add --ssh-user). Without SSH," \
            "copy the files to that node yourself, load the images with docker load, and give them the same tags as" \
            "on this machine"
    elif [ "$status" -ne 0 ]; then
        echo -n "the SSH user cannot use Docker on $1 ($said). Add that user to the group docker, or add" \
            "--ssh-user root"
    fi
    return "$status"
}

advise_ssh() {
    local said
    [ -n "${tried_ssh[$1]:-}" ] || said=$(try_ssh "$@") || warn "$said"
    tried_ssh[$1]=1
}

# $1: the node; $2: its address; $3: the image's name; $4: its pin, under which the node may have it already.
send_image() {
    local sum='{{.RootFS.Layers}} {{.Created}} {{.Config.Env}} {{.Config.Entrypoint}} {{.Config.Cmd}}' there
    there=$(over_ssh "$2" "docker tag ${4@Q} ${3@Q}; docker image inspect --format '$sum' ${3@Q}" \
        2>/dev/null </dev/null) || true
    doing "sending $3 to $1"
    {
        { [ "$there" = "$(docker image inspect --format "$sum" "$3")" ] ||
            docker save "$3" | over_ssh "$2" docker load --quiet >/dev/null; } &&
            { [ "$3" = "$4" ] || over_ssh "$2" "docker tag ${3@Q} ${4@Q}" </dev/null; }
    } || die "the image $3 could not be copied to $1. Fix the cause, then run this command again"
    say "$1 has the image $3"
}
