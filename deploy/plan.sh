# shellcheck shell=bash
# Part of deploy/hawser: what a deployment changes, and what does not run. hadeploy judges both by what Swarm has.
#
# Its answers are lines in `swarm`. Of `plan`: change, weakening, danger, awaits, awaits_rollback, overlay,
# mounts.SERVICE, and the services as new, restarts or stays. Of `tasks`: coming, lost, blocked, pending, warning,
# explains, failure.SERVICE and log.SERVICE.
# shellcheck disable=SC2154,SC2034

declare -A swarm=() plan=()
kept=''            # the variables without secrets
BLOCKED_SECONDS=45 # more than a task needs to get over one failure
NO_STACK=3
is_blind='' # Swarm has not answered the plan's last survey

# The hadeploy of an image before 0.4.0 has neither verb.
can_plan() { [ -n "${preset[HA_CLUSTER_ID]+set}" ]; }

# Writes the stack's services, the nodes and the tasks into a file. $1: the seconds for Swarm's first answer.
# Its status is NO_STACK when Swarm says that there are no such services.
survey() {
    local ids names tasks
    printf '\0\0\0' >"$scratch/survey"
    ids=$(timeout "$1" docker node ls -q) &&
        names=$(timeout 15 docker service ls --filter "label=com.docker.stack.namespace=$STACK" --format '{{.Name}}') ||
        return 1
    [ -n "$names" ] || return "$NO_STACK"
    # shellcheck disable=SC2086 # one word each
    {
        tasks=$(timeout 15 docker service ps -q --no-trunc $names) && timeout 15 docker service inspect $names &&
            printf '\0' && timeout 15 docker node inspect $ids || return 1
        # Swarm may have dropped an old task meanwhile, but not all of them.
        [ -z "$tasks" ] || tasks=$(timeout 15 docker inspect --type task $tasks) || [[ $tasks = *'"ID"'* ]] || return 1
        printf '\0%s\0' "$tasks"
    } >"$scratch/survey.new"
    mv "$scratch/survey.new" "$scratch/survey"
} 2>/dev/null </dev/null

judge_survey() {
    swarm=()
    ! can_plan || ask_reader tasks <"$scratch/survey" || no_reading
}
see_tasks() { swarm=(); ! can_plan || { survey 15 && judge_survey; }; }

# With $1, the agents are asked again, so that their word is no older than Swarm's.
ask_plan() {
    local file kind key answering='' digests=()
    is_blind=''
    # The second try outlasts an election among the managers.
    survey 15 || survey 15 || [ $? -eq "$NO_STACK" ] || is_blind=1
    [ -z "$1" ] || see_status || true
    for key in "${!seen[@]}"; do [[ $key != answers.* ]] || answering+=" ${key#*.}"; done
    for kind in database $(gateways); do
        key=$(image_of "$kind")
        [[ $key != */* ]] || digests+=("digests.$key=$(docker image inspect --format '{{.RepoDigests}}' "$key" || true)")
    done
    swarm=() plan=()
    ask_reader plan "verb=${words[0]}" "resolve=$resolve" "head=${seen[head]:-}" "answering=$answering" "${digests[@]}" \
        "kept=$(printf %s "$kept" | base64 -w 0)" \
        < <(cat "$scratch/survey"; files | while IFS= read -r file; do cat "$file"; printf '\0'; done) || no_reading
    for key in "${!swarm[@]}"; do plan[$key]=${swarm[$key]}; done
}

make_plan() {
    local service
    can_plan || return 0
    doing "comparing with what runs"
    if [ "${words[0]}" = rotate ]; then ask_plan again; else ask_plan ''; fi
    if [[ -n ${plan[awaits]:-}${plan[awaits_rollback]:-} && -z $force && ${words[0]} != check ]]; then
        for service in ${plan[awaits]:-}; do wait_updated "${STACK}_$service" any; done
        for service in ${plan[awaits_rollback]:-}; do
            (takes_rollback=1 wait_updated "${STACK}_$service" any) || true # this file may be the cure
        done
        ask_plan again
    elif [ -n "${plan[danger]:-}" ]; then
        ask_plan again
    fi
    tell_plan >&2
    if [ -n "$is_blind" ]; then
        refuse_unless_forced \
            "Swarm does not describe the stack $STACK, so a deployment may stop the writes or weaken the policy" \
            "Try again"
    elif [ -n "${plan[danger]:-}" ]; then
        refuse_unless_forced "${plan[danger]}" "Bring that member back, or remove it"
    elif [[ ${plan[restarts]:-} = *@(database|witness)* && -z ${seen[cluster_id]:-} ]]; then
        # This is no refusal, because the deployment may be what brings the cluster back.
        warn "no agent answers, so the members restart even if that stops the writes"
    fi
    end_if_faulty
}

# $1: the danger. $2: the remedy.
refuse_unless_forced() {
    if [ -n "$force" ]; then warn "$1"; else fault "$1. $2; deploy --force goes on all the same"; fi
}

tell_plan() {
    local line
    [ -n "${plan[restarts]:-}${plan[stays]:-}" ] || return 0
    [ -z "${plan[change]:-}" ] || say "the deployment changes"$'\n  '"${plan[change]//$'\n'/$'\n  '}"
    if [ -n "${plan[restarts]:-}" ]; then
        say "these restart, one task at a time: ${plan[restarts]//$'\n'/, }"
    elif [ -z "$needs_restart" ]; then
        say "no task restarts"
    fi
    [ -z "${plan[new]:-}" ] || say "these are added: ${plan[new]//$'\n'/, }"
    while IFS= read -r line; do [ -z "$line" ] || warn "the deployment $line"; done <<<"${plan[weakening]:-}"
}

# shellcheck disable=SC2086 # one word each
will_start() { contains "$1" ${plan[restarts]:-} ${plan[new]:-}; }

# For files().
file_of_plan() { [ -z "${plan[overlay]:-}" ] || overlay plan <<<"${plan[overlay]}"; }

# Before any task is replaced, so that a webhook or a hook hears of its own end.
announce_weakening() {
    [[ -n ${plan[weakening]:-} && -n ${seen[cluster_id]:-} ]] || return 0
    doing "recording the event"
    as_operator events --weakened "a deployment ${plan[weakening]//$'\n'/; }" --timeout 10 >/dev/null 2>&1 ||
        warn "the agents have recorded no event of that"
}

# Why the update of the service $1 has failed: Swarm's words, and the last ones of the task.
tell_failure() {
    see_tasks || true
    [ -z "${swarm[failure.$1]:-}" ] || say "Swarm says of $1 ${swarm[failure.$1]}"
    [ -z "${swarm[log.$1]:-}" ] || timeout 10 docker service logs --raw --tail 5 "${swarm[log.$1]}" || true
} >&2

# After see_tasks(). Ends the program when something has been unable to start for long enough. Each wait has
# its own `blocked_since`.
end_if_blocked() {
    if [ -z "${swarm[blocked]:-}" ]; then blocked_since=''; else blocked_since=${blocked_since:-$SECONDS}; fi
    ((SECONDS - ${blocked_since:-$SECONDS} >= BLOCKED_SECONDS)) || return 0
    echo "${swarm[warning]}" >&2
    die "the stack is deployed, but not all of it runs"
}

# A lost machine is only a note: the deployment may be the answer to its loss.
wait_for_tasks() {
    local until=$((SECONDS + PRIMARY_SECONDS)) blocked_since=''
    doing "waiting for the tasks"
    until see_tasks && [ -z "${swarm[blocked]:-}${swarm[coming]:-}" ]; do
        end_if_blocked
        [ "$SECONDS" -lt "$until" ] || die "not all tasks run: ${swarm[coming]:-Swarm does not answer}"
        meanwhile 2
    done
    [ -z "${swarm[lost]:-}" ] || warn "${swarm[lost]//$'\n'/; }"
}

# The verb `deployed`. The file is a label of the databases' service, so that a rollback takes it back too.
print_deployed() {
    local text
    text=$(docker service inspect --format '{{index .Spec.Labels "hawser.file"}}' "${STACK}_database") ||
        die "the Swarm does not run the stack $STACK"
    [ -n "$text" ] || die "a version before 0.4.0 has deployed $STACK, and has kept no file"
    base64 -d <<<"$text"
}
