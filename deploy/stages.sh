# shellcheck shell=bash
# Part of deploy/hawser: deploying one service after the other. `docker stack deploy` updates all
# services of its files at the same time, and leaves those alone that are not in them.
# shellcheck disable=SC2154,SC2034

UPDATE_SECONDS=1800

# Whether each task of the service $1 is as the service says now. It must run too, unless $2 is `any`:
# a gateway may wait for a node that is off. With `takes_rollback`, the update is an earlier command's.
is_updated() {
    local spec='{{.ForceUpdate}} {{len .Networks}} {{with .ContainerSpec}}{{.Image}} {{.Env}}
        {{- range .Secrets}} {{.SecretName}}={{.File.Name}}{{end}}{{range .Configs}} {{.ConfigName}}{{end}}
        {{- range .Mounts}} {{.Source}}{{end}}{{end}}{{end}}'
    local wanted tasks task state='{{.Status.State}}' is_done=1
    [ -z "${2:-}" ] || state=running
    wanted=$(docker service inspect --format "running {{with .Spec.TaskTemplate}}$spec" "$1") &&
        tasks=$(docker service ps -q --no-trunc --filter desired-state=running \
            --filter desired-state=ready "$1") || return 1
    for task in $tasks; do
        [ "$(docker inspect --type task --format "$state {{with .Spec}}$spec" "$task" 2>/dev/null)" = \
            "$wanted" ] || is_done=''
    done
    state=$(docker service inspect --format '{{if .UpdateStatus}}{{.UpdateStatus.State}}{{end}}' "$1") ||
        return 1
    if [[ $state = *paused ]]; then
        tell_failure "$1"
        die "Swarm has paused the update of $1, because a task did not start; correct that, and deploy again"
    elif [[ $state = rollback_completed && -z ${takes_rollback:-} ]]; then
        tell_failure "$1"
        die "a task of $1 did not start, so Swarm has gone back to what ran; correct that, and deploy again"
    fi
    [[ -n $is_done && $state != @(updating|rollback_started) ]]
}

wait_updated() {
    local until=$((SECONDS + UPDATE_SECONDS)) look_at=$SECONDS blocked_since=''
    ! is_updated "$@" || return 0
    say "waiting until all tasks of $1 are replaced"
    doing "Swarm updates $1"
    until is_updated "$@"; do
        [ "$SECONDS" -lt "$until" ] ||
            die "the update of $1 has not ended: docker service ps $1; repeat this command to go on waiting"
        # Swarm waits without end for a task that is pending.
        if [ "$SECONDS" -ge "$look_at" ]; then
            if see_tasks && [ -n "${swarm[pending]:-}" ]; then end_if_blocked; else blocked_since=''; fi
            look_at=$((SECONDS + 10))
        fi
        meanwhile 1
    done
}

# The compose file $1 with the service $2 alone (if $3 is 1), or with all others (0).
with_services() {
    awk -v name="$2:" -v alone="$3" '
        /^[a-z]/ {skip = inside = /^services:/}
        inside && /^  [a-z_]+:/ {skip = ($1 == name) != alone; if (!skip && !n++) print "services:"}
        !skip' "$1"
}

# Deploys copies of the stack's files from which all services but $1 are left out, and waits for it.
deploy_service() {
    local file copy options=()
    while IFS= read -r file; do
        copy=$scratch/only-$(basename "$file")
        with_services "$file" "$1" 1 >"$copy"
        options+=(-c "$copy")
    done < <(files)
    stack_deploy "${options[@]}"
    wait_updated "${STACK}_$1"
}

# The databases, then the witness: two votes must not be away at once.
deploy_agents() {
    deploy_service database
    [ -z "$witness" ] || deploy_service witness
}

# Gateways and job prove themselves with secrets that the agents of a stack of level 1 do not know.
deploy_agents_first_if_old() {
    local level
    # shellcheck disable=SC2086 # one word each
    contains "${STACK}_pgpool" $services || return 0
    level=$(level_of "${STACK}_pgpool") || no_answer
    [ "${level:-1}" -lt 2 ] || return 0
    say "the agents are updated first, then the gateways"
    deploy_agents
}
