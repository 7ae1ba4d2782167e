# shellcheck shell=bash
# Part of deploy/hawser: all that its parts share, and its messages.
#
# hadeploy (tools/hadeploy) decides, and these scripts act. It exports the variables of hawser.env here.
# shellcheck disable=SC2034 # the other parts read these
! declare -F die >/dev/null || return 0

here=$(cd "${BASH_SOURCE[0]%/*}/.." && pwd) # the directory deploy
scratch=$(mktemp -d)
facts=$scratch/facts # what hadeploy gets as parts
mkdir "$facts"
env -0 >"$scratch/environment"

# tools/make-release adds the version to these.
RELEASE_DATABASE_IMAGE=hawser-database
RELEASE_PGPOOL_IMAGE=hawser-pgpool
RELEASE_PGBOUNCER_IMAGE=hawser-pgbouncer

ENCRYPTED_FOLDER=hawser-encrypted # as in base/encrypted_folder.h
CIPHER_TYPE=PGBACKREST_REPO1_CIPHER_TYPE
PASSPHRASE=PGBACKREST_REPO1_CIPHER_PASS

# shellcheck source=deploy/lib/commands.sh
. "$here/lib/commands.sh"

# Prints the arguments as they are typed in a shell, as base/quote.h does.
quoted() {
    local word words=()
    for word; do
        [[ $word = [!=]* && $word != *[!A-Za-z0-9_.,:/@+=-]* ]] || word="'${word//\'/\'\\\'\'}'"
        words+=("$word")
    done
    printf '%s\n' "${words[*]}"
}

# For a user's text in a field that Swarm reads as a template, and for reading it back
# (tools/hadeploy/config/template.c).
# shellcheck disable=SC2016 # a template of Docker's
ESCAPED_BRACES='{{`{{`}}'
template_escape() { printf '%s' "${1//'{{'/"$ESCAPED_BRACES"}"; }
template_unescape() { printf '%s' "${1//"$ESCAPED_BRACES"/'{{'}"; }

# The fields of tools/hadeploy/commands.def, which hadeploy gets as its request.
declare -A option=([resolve]=always [lost]='not asked' [program]=${HAWSER_LAUNCHER:-$(quoted "$0")}
    [image_of_database]=$RELEASE_DATABASE_IMAGE [image_of_pgpool]=$RELEASE_PGPOOL_IMAGE
    [image_of_pgbouncer]=$RELEASE_PGBOUNCER_IMAGE [image_of_haproxy]=haproxy:2.6)
for key in "${FIELDS[@]}"; do option[$key]=${option[$key]:-}; done
command_line=() # as it was typed
arguments=() # the words after the command's name
of_hactl=()  # the words that were typed for hactl, or for psql
printf -v 'option[begun]' '%(%s)T' -1
[[ ! -e $here/../SHA256SUMS || -e $here/.release ]] || option[has_release]=1

# What hadeploy has told: by variable its file and line; the variables of other programs, which are never exported
# here; its findings in the agents' status; and those in Swarm's tasks.
declare -A set_in=() extra=() seen=() swarm=()
is_worker='' # this machine is no manager
reader='' # the image that has hadeploy and hactl
REGISTRY_LOGIN='' # the option that gives Swarm this user's login

# A message; if it begins with the name of a variable from a file, with that file and line before it.
with_line() {
    local place=''
    [[ ! $1 =~ ^[A-Z][A-Z0-9_]* ]] || place=${set_in[${BASH_REMATCH[0]}]:-}
    echo "${place:+$place: }$1"
}

tell() { printf '%s\n' "$*"; }

# All faults are reported, and then the program ends.
n_faults=0
fault() {
    say "$(with_line "$*")" >&2
    n_faults=$((n_faults + 1))
}
end_if_faulty() {
    [ "$n_faults" -eq 0 ] || die "nothing was changed. Fix the errors above, then run this command again"
}
die() {
    say "$(with_line "$*")" >&2
    exit 1
}
say() { tell "hawser: $*"; }
warn() { say "note: $(with_line "$*")" >&2; }
no_answer() {
    die "a Docker command failed with the error above, so the work on the stack $STACK has stopped. Try again"
}

primary_failed() {
    die "an SQL statement could not be run on the primary. Run this command again when the primary accepts writes." \
        "To check that, run: $(me status)"
}

# This program with these arguments, as it is typed again.
me() { echo "${option[program]} $(quoted "$@")${option[options]}"; }

contains() {
    local word wanted=$1
    shift
    for word in "$@"; do [ "$word" != "$wanted" ] || return 0; done
    return 1
}
