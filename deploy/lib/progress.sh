# shellcheck shell=bash
# Part of deploy/hawser: a sign of life on standard error every two seconds, whatever Docker waits for.

# Names what takes time from now on. With an empty text nothing is shown, as for a question.
doing() { echo "${*//$'\n'/ }" >&7; }

# A terminal gets each text once, and then only a clock, which the next line overwrites.
show_progress() {
    local text='' shown='' begun='' line next=$((SECONDS + 2))
    trap '' INT
    while :; do
        if IFS= read -r -t 0.5 line; then
            text=$begun$line begun=''
        elif [ $? -le 128 ]; then
            return
        else
            begun+=$line # the time can run out in the middle of a line
        fi
        [ "$text" != end ] || return 0
        [[ -n $text && $SECONDS -ge $next ]] || continue
        next=$((SECONDS + 2))
        if [[ -t 2 && $text = "$shown" ]]; then
            printf '%s s\r' "$SECONDS"
        else
            echo "hawser: ... $text ($SECONDS s)"
        fi
        shown=$text
    done
}

begin_progress() { exec 7> >(exec >&2; show_progress); }
end_progress() { (doing end) 2>/dev/null || true; }
