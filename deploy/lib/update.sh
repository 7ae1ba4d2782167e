# shellcheck shell=bash
# Part of deploy/hawser: `update`, which brings a running stack to these files and their images
# (docs/guide/maintenance.md). Each step finds what an interrupted run has done.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

# $1: the path of a copy; $2: file or directory. An earlier copy may have been edited, and is kept.
make_room() {
    [ ! -e "$1" ] || mv --backup=numbered -T "$1" "$1.before"
    if [ "$2" = directory ]; then mkdir -p "$1"; else mkdir -p "${1%/*}"; fi
}

# $1: the config; $2: the path; $3: its mode.
fetch_config() {
    install -m "$3" /dev/null "$2"
    docker config inspect --format '{{json .Spec.Data}}' "$1" | tr -d '"' | base64 -d >"$2"
}

fetch_secret() {
    install -m 600 /dev/null "$2"
    print_secret "$1" >"$2"
}

# It may have secrets.
write_deployed_file() {
    begin_draft < <(printf %s "$1")
    keep_draft 600
}

# $1: the variable; $2: its value, which may be the default; $3: its new one.
rename_image() {
    cp --backup=numbered --preserve=mode "${option[env_file]}" "${option[env_file]}.before"
    if [ -n "${set_in[$1]:-}" ]; then
        sed -i --follow-symlinks -E "s,($1\s*=\s*[\"']?)$2,\1$3,g" "${option[env_file]}"
    else
        sed -i --follow-symlinks "\$a$1=$3" "${option[env_file]}"
    fi
    read_files
    [ "$(peek "$1")" = "$3" ] || die "$1=$2 is an image of another release. Set $1=$3, then run this command again"
    say "changed $1 to $3 in ${option[env_file]}"
}

# The arguments are the command line, which the script of the new release gets unchanged.
hand_over_to_new_release() {
    local given=${option[name]} new built
    [[ -n $given || (-n ${HAWSER_LAUNCHER:-} && -e $here/.release) ]] || return 0
    new=${given:-.}
    [ -f "$new/hawser" ] || new+=/deploy
    if [[ ! -f $new/hawser || ! -f $new/../SHA256SUMS || -e $new/.release ]]; then
        built=$(compgen -G "${given:-.}/build-release/hawser-*" | paste -s -d ' ') || true
        die "${given:-the current directory} does not contain release files, so nothing was changed. Make or copy" \
            "the files of the new release (docs/guide/maintenance.md), then run:" \
            "$(me "${option[command]}" DIRECTORY)${built:+. These directories exist: $built}"
    fi
    [ ! "$new" -ef "$here" ] || return 0
    new=$(realpath "$new")
    say "using the release files in ${new%/*}"
    clean_up
    exec "$new/hawser" "$@"
}

# New release files have only the example of hawser.env.
find_settings() {
    if [[ ! -e ${option[env_file]} || (-f ${option[env_file]} && -z $(own_lines)) ]]; then
        read_files /dev/null
        decide recover_file
    elif is_example; then
        die "${option[env_file]} contains your own settings, but still has the example addresses. Replace it with" \
            "your complete hawser.env, or with the unchanged example file, then run this command again"
    fi
}

# Deploys the images that hawser.env names. With $1, the images of an earlier release become those of this one.
# shellcheck disable=SC2034 # the other parts read `reader`
roll_out() {
    option[updates]=$1 option[wait]=1
    reader='' # the release's own image may have been loaded since it was chosen
    read_files
    [ -z "$1" ] || decide push
    decide distribute sends_images=1 skips_pulled=1
    decide deploy
    decide distribute sends_files=1
}

update() {
    ask_swarm || need_manager
    load_release
    find_settings
    roll_out 1
}
