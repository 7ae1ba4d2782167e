# shellcheck shell=bash
# Part of deploy/hawser: questions. Silence is never consent.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

has_terminal() { [[ -t 0 && -t 2 ]]; }

# Sets option[typed]. A notification URL has a token, so no message repeats it.
remember_command_line() {
    local word before='' words=()
    for word in "${command_line[@]}"; do
        [[ $before != --notify || $word != *://* ]] || word=URL
        before=$word
        # What `check` reports is decided by a deployment.
        if [[ ${option[command]} = check && $word = check ]]; then word=deploy; fi
        [ "$word" = --print ] || words+=("$word")
    done
    option[typed]="${option[program]} $(quoted "${words[@]}")"
    TYPED_VARIABLES=$(sed -zn '/^STACK=./s/$/ /p' "$scratch/environment" | tr -d '\0') # hadeploy finds the others
}

# The command that is running, with the variables that were typed before it, and with these options.
again() { echo "$TYPED_VARIABLES${option[typed]}${*:+ $(quoted "$@")}"; }

# Succeeds only if a yes is typed. A script may have a terminal at which nobody sits, and SIGTTIN would stop a job in
# the background.
is_answered_with_yes() {
    has_terminal || return 1
    doing ''
    printf 'hawser: %s [y/N] ' "$1" >&2
    (trap '' TTIN; read -r -t 300 2>/dev/null && [[ $REPLY = [yY]* ]])
}

# $1: the consequence.
demand_consent() {
    doing ''
    [ -n "${option[force]}" ] || is_answered_with_yes "$1. Continue?" ||
        die "$1. Nothing was changed. To continue, run: $(again --force)"
}
