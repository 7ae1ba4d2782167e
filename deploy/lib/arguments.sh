# shellcheck shell=bash
# Part of deploy/hawser: reading the command line by the tables of commands.sh.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

split_time='' # the value of --time with the words that follow it, if there are any

pass_to_hactl() { of_hactl+=("$1=$2"); }

# $1: the value of --time; then the remaining arguments. An offset such as -05:00 is not an option.
note_split_time() {
    local whole=$1
    while shift && [[ -n ${1:-} && $1 != -[!0-9]* ]]; do whole+=" $1" split_time=$whole; done
}
refuse_words() {
    [ -z "$split_time" ] || die "$*. If the time has several words, put it in quotes: --time $(quoted "$split_time")"
    die "$*"
}

is_command() { [[ -n $1 && -n ${USAGE[$1]+1} ]]; }
is_hactl_verb() { [[ -n $1 && -n ${HACTL_USAGE[$1]+1} ]]; }
has_subcommands() { [[ -n $1 && -n ${SUBCOMMANDS[$1]:-} ]]; }
has_word() { [[ " $1 " = *" $2 "* ]]; }

# $1: the option; $2: its value, if it takes one.
take_option() {
    local field=${FIELD_OF[$1]:-}
    [[ -z ${VALUE_OF[$1]} || -n ${2:-} ]] || die "$1 needs a value"
    if [ -n "$field" ]; then option[$field]=${2:-1}; else "${FUNCTION_OF[$1]}" "$@"; fi
}

# An option that a command does not use could make it do something other than what the user meant.
check_option() {
    local command=${option[command]} other users=()
    if contains "$1" "${CHOICES[@]}" && ! has_word "${VALUE_OF[$1]//|/ }" "${option[${FIELD_OF[$1]}]// /_}"; then
        die "$1 ${option[${FIELD_OF[$1]}]}: the value must be one of: ${VALUE_OF[$1]//|/, }"
    fi
    ! has_word "${OPTIONS[$command]} $ALWAYS_ACCEPTED" "$1" || return 0
    for other in "${COMMANDS[@]}"; do ! has_word "${OPTIONS[$other]}" "$1" || users+=("$other"); done
    printf -v other '%s, ' "${users[@]}"
    [[ $command != app\ * || $1 != --undo ]] ||
        other="${other%, }. To undo an app load, run: ${option[program]} app restore NAME --undo"
    refuse_words "nothing was changed, because $1 is only an option of ${other%, }"
}

check_arguments() {
    local command=${option[command]} words usage required extra
    read -r -a words <<<"$command"
    read -r -a usage <<<"${USAGE[$command]%...}"
    read -r -a required <<<"${USAGE[$command]%%[.[]*}"
    [ ${#arguments[@]} -ge ${#required[@]} ] || refuse_words "usage: $command ${USAGE[$command]}"
    [ ${#arguments[@]} -gt ${#usage[@]} ] || return 0
    extra=${arguments[*]:${#usage[@]}}
    refuse_words "$command does not take the argument '$extra' (see $(me help "${words[@]}")); nothing was changed"
}

# hactl gets the words after $1, the command, unchanged, except for the options that choose the stack, and --help.
read_for_hactl() {
    local verb=$1
    shift
    while [ $# -gt 0 ]; do
        case $1 in
        --env | --env-py) take_option "$1" "${2:-}"; shift ;;
        -h | --help) print_help "$verb"; exit 0 ;;
        --) of_hactl+=("$@"); return ;;
        *)
            of_hactl+=("$1")
            if [[ $# -gt 1 && -n $(value_of_option "$verb" "$1") ]]; then of_hactl+=("$2"); shift; fi
            ;;
        esac
        shift
    done
}

# Fills `option` and `arguments`. For a verb of hactl, option[command] stays empty, and `of_hactl` has the words.
# shellcheck disable=SC2034 # consent.sh reads `command_line`
read_command_line() {
    local command='' given=() name n_words=0
    command_line=("$@")
    [ "${1:-}" != __complete ] || { complete_words "${@:2}"; exit 0; }
    while [ $# -gt 0 ]; do
        if [[ ${#arguments[@]} -gt 0 && ${USAGE[${command:-help}]:-} = *... && $1 != --env?(-py) ]]; then
            [ "$1" = -- ] || of_hactl+=("$1")
        elif [[ $1 = @(-h|--help) ]]; then
            if is_command "$command" || has_subcommands "$command"; then print_help "$command"; else print_help all; fi
            exit 0
        elif [[ $1 = -?*=?* && ${FUNCTION_OF[${1%%=*}]:-} = pass_to_hactl ]]; then
            given+=("${1%%=*}") of_hactl+=("$1")
        elif [[ $1 = -?* && -z ${VALUE_OF[$1]+1} ]] && contains "$command" "${WITH_HACTL_OPTIONS[@]}"; then
            read_for_hactl "$command" "$@"
            option[command]=$command
            return
        elif [[ $1 = -?* ]]; then
            [ -n "${VALUE_OF[$1]+1}" ] ||
                refuse_words "unknown option $1 (see --help)$(suggest "${1%%=*}" "${!VALUE_OF[@]}")"
            given+=("$1")
            take_option "$1" ${VALUE_OF[$1]:+"${2:-}"}
            [ -z "${VALUE_OF[$1]}" ] || shift
            [ "${given[-1]}" != --time ] || note_split_time "$@"
        elif ((n_words++ == 0)); then
            if is_hactl_verb "$1" || [[ $1 = hactl && ${2:---help} != @(-h|--help) ]]; then
                for name in "${given[@]}"; do [[ $name = --env?(-py) ]] || die "put $name after the command $1"; done
                if [ "$1" = hactl ]; then option[command]=$1 of_hactl=("${@:2}"); else read_for_hactl "$1" "$@"; fi
                return
            fi
            [ -z "$1" ] || contains "$1" "${COMMANDS[@]%% *}" || refuse_command "$1"
            command=$1
        elif has_subcommands "$command"; then
            command+=" $1"
        else
            arguments+=("$1")
        fi
        shift
    done
    [ -n "$command" ] || { print_help '' >&2; exit 2; }
    name=${command%% *}
    # shellcheck disable=SC2086 # one word each
    is_command "$command" || refuse_words "usage: $name ${SUBCOMMANDS[$name]// /|} (see $(me help "$name"))$(
        suggest "${command#* }" ${SUBCOMMANDS[$name]})"
    option[command]=$command option[name]=${arguments[0]:-} option[file]=${arguments[1]:-}
    for name in "${given[@]}"; do check_option "$name"; done
    check_arguments
}
