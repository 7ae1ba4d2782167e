# shellcheck shell=bash
# Part of deploy/hawser: help, suggestions and completion. They need neither Docker nor an image.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

# Prints the words of $2... that are nearest to $1, if at most two letters differ. Swapped letters count as one.
suggest() {
    printf '%s\n' "${@:2}" | sort -u | typed=${1:0:40} awk '
        function least(x, y) { return x < y ? x : y }
        function distance(a, b,    d, i, k) {
            for (i = 0; i <= length(a); i++) for (k = 0; k <= length(b); k++) {
                d[i, k] = i * k == 0 ? i + k : least(least(d[i - 1, k], d[i, k - 1]) + 1,
                    d[i - 1, k - 1] + (substr(a, i, 1) != substr(b, k, 1)))
                if (i > 1 && k > 1 && substr(a, i - 1, 2) == substr(b, k, 1) substr(b, k - 1, 1))
                    d[i, k] = least(d[i, k], d[i - 2, k - 2] + 1)
            }
            return d[length(a), length(b)]
        }
        BEGIN { typed = tolower(ENVIRON["typed"]); best = least(2, length(typed) - 1) }
        $0 != ENVIRON["typed"] { n = distance(typed, $0) }
        $0 != ENVIRON["typed"] && n <= best { found = (n == best && found != "" ? found " or " : "") $0; best = n }
        END { if (found != "") printf ". Did you mean %s?", found }'
}

refuse_command() {
    say "unknown command $1 (see $(me help all))$(
        suggest "$1" "${COMMANDS[@]%% *}" "${COMMANDS[@]}" "${!HACTL_USAGE[@]}")" >&2
    exit 2
}

# $1: a command, `all`, `options`, or '' for the everyday commands. A verb of hactl has one page for its subcommands.
print_help() {
    local page=$1
    ! is_hactl_verb "${page%% *}" || page=${page%% *}
    page="== ${page:-everyday}" awk '/^== / {is_shown = $0 == ENVIRON["page"]; found += is_shown; next} is_shown
        END {exit !found}' "$here/lib/help.txt" || refuse_command "$1"
    [[ -z ${HAWSER_LAUNCHER:-} || $page != @(|all|deploy|check) ]] ||
        printf '\nYour settings file is %s\n' "$here/hawser.env"
}

# Prints the value that the option $2 needs, such as FILE, if it needs one. $1: the command.
value_of_option() {
    [[ $2 = -?* ]] || return 0
    if is_hactl_verb "$1" && [[ $2 != --env?(-py) ]]; then
        echo "${HACTL_VALUE_OF[$1 $2]:-${HACTL_VALUE_OF[$2]:-}}"
    else
        echo "${VALUE_OF[$2]:-}"
    fi
}

# The arguments are the words of a command line. Prints what the last one can become.
complete_words() {
    local current=${*: -1} command='' value='' n_arguments=0 offers='' word
    for word in "${@:1:$# - 1}"; do
        if [[ -z $command && $word = hactl ]]; then
            continue
        elif [[ -n $value || $word = -?* ]]; then
            if [ -n "$value" ]; then value=''; else value=$(value_of_option "$command" "$word"); fi
        elif [[ -z $command || $command = help ]]; then
            command=$word
        elif has_subcommands "$command"; then
            command+=" $word"
        else
            n_arguments=$((n_arguments + 1))
        fi
    done
    if [ -n "$value" ]; then
        offers=$value
    elif [[ $current = -* ]]; then
        offers="--help ${OPTIONS[${command:-help}]:-}"
        ! is_hactl_verb "$command" || offers+=" $HACTL_COMMON_OPTIONS"
    elif [[ -z $command || $command = help ]]; then
        offers="${COMMANDS[*]%% *} ${!HACTL_USAGE[*]} ${command:+all options}"
    elif [ "$n_arguments" -eq 0 ]; then
        offers=${SUBCOMMANDS[$command]:-}${USAGE[$command]:-}${HACTL_USAGE[$command]:-}
    fi
    # Words in capitals stand for the user's own values.
    for word in ${offers//[^[:alnum:]-]/ }; do
        [[ $word != "$current"* || $word = *[[:upper:]]* ]] || echo "$word"
    done | sort -u
}

# The scripts ask the program each time, so they stay right after an update. Without an offer, they complete files.
print_completion() {
    case $1 in
    bash) cat <<'END' ;;
_hawser() {
    local line=${COMP_LINE:0:COMP_POINT} typed
    # COMP_WORDS would split a URL at its colons.
    read -r -a typed <<<"$line"
    [[ $line != *[[:blank:]] ]] || typed+=('')
    mapfile -t COMPREPLY < <("${1/#\~/$HOME}" __complete "${typed[@]:1}" 2>/dev/null)
}
complete -o default -F _hawser hawser
END
    zsh) cat <<'END' ;;
#compdef hawser
_hawser() {
    local offers=($(${~words[1]} __complete "${(@)words[2,CURRENT]}" 2>/dev/null))
    if ((${#offers})); then compadd -- $offers; else _files; fi
}
if [[ $funcstack[1] = _hawser ]]; then _hawser "$@"; else compdef _hawser hawser; fi
END
    *) die "usage: completion ${USAGE[completion]}" ;;
    esac
}
