# shellcheck shell=bash
# Part of deploy/hawser: the databases' memory limit, and the bound of each task's log.
# shellcheck disable=SC2154

LOG_FILES=4

# Of a size such as 4GB or 512MB; 0 for what hadeploy refuses.
bytes_of() {
    if [[ ${1^^} =~ ^([1-9][0-9]{0,6})([MG])B$ ]]; then
        [ "${BASH_REMATCH[2]}" = M ] && echo $((BASH_REMATCH[1] << 20)) || echo $((BASH_REMATCH[1] << 30))
    else
        echo 0
    fi
}

# The least memory that a database gets, in bytes: this manager may be another node.
least_memory() {
    {
        xargs docker node inspect --format \
            '{{index .Spec.Labels "database"}} {{.Description.Resources.MemoryBytes}}' <<<"$node_ids" |
            awk 'tolower($1) != "false" {print $NF}'
        bytes_of "${HAWSER_MEMORY:-}" | grep -vx 0 || true
    } | sort -n | head -n 1
}

# For files().
files_of_bounds() {
    local service
    [ -z "${HAWSER_MEMORY:-}" ] ||
        printf '  database:\n    deploy: {resources: {limits: {memory: "%s"}}}\n' "$(bytes_of "$HAWSER_MEMORY")" |
        overlay memory
    [ -n "${HAWSER_LOG_SIZE:-}" ] || return 0
    for service in database ${witness:+witness} $(gateways); do
        printf '  %s:\n    logging: {driver: json-file, options: {max-size: "%s", max-file: "%s"}}\n' "$service" \
            $(($(bytes_of "$HAWSER_LOG_SIZE") / LOG_FILES)) $LOG_FILES
    done | overlay logs
}
