# shellcheck shell=bash
# Part of deploy/hawser: the other clusters in a backup repository. One may have the data of lost volumes, and one may
# be the original of a copy (docs/guide/staging.md).
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

RECEIVER_VARIABLES='NOTIFY_SECRET HA_WEBHOOK_URL HA_HOOKS'
clusters=''  # the table of tools/habackup/catalog/clusters.h, indented
original=''  # the stack whose backups are restored; '' if it is not known
inherited=() # sums of the settings that this stack has from that one

# $1: the databases' image; $2: the repository. It fails with an image before 0.6.0.
read_clusters() {
    local said options
    doing "listing the backups in $2"
    find_repository_options "$2"
    said=$(prints_log=1 try_in_task clusters --constraint 'node.labels.database!=false' "${options[@]}" \
        --entrypoint sh "$1" -c "$WITH_SECRETS" sh /usr/lib/hawser/habackup --repository "$2" \
        ${HA_RESTORE_AS_OF:+--as-of "$HA_RESTORE_AS_OF"} clusters) || return
    clusters=$(sed -nE 's/^(CLUSTER|[0-9a-f]{16}) /  &/p' <<<"$said")
    [ -n "$clusters" ]
}

# $1: the databases' image.
show_choice_of_clusters() {
    TRIAL_SECONDS=0 read_clusters "$1" "$HA_RESTORE_FROM" && [ "$(wc -l <<<"$clusters")" -gt 2 ] || return 0
    say "$HA_RESTORE_FROM has the backups of several clusters:"$'\n'"$clusters"
    if [ -z "$HA_RESTORE_CLUSTER" ]; then
        say "to choose one, add --cluster ID"
    else
        say "this restore is of the cluster $HA_RESTORE_CLUSTER. To choose a cluster, add --cluster ID"
    fi
} >&2

# ---- lost volumes ----

# Ends a deployment onto empty volumes if this stack has had a cluster, unless the owner asks for a new one.
# $1: the databases' image, if there are backups; $2: the cluster that the Swarm remembers; $3: the volume.
# The agents check a repository that cannot be read now, and wait meanwhile.
look_for_earlier_cluster() {
    local id=$2 rows found="It has no backups, because HA_BACKUP is not set." restore=''
    if [ -n "$1" ] && read_clusters "$1" "$HA_BACKUP"; then
        rows=$(awk -v id="$2" -v stack="$STACK" '$1 == id "" || (id == "" && ($2 == stack "" || $2 == "-"))' \
            <<<"$clusters") # backups before 0.6.0 have no name, so they may be of this stack
        [ -n "$id" ] || id=$(sort -k 4 <<<"$rows" | awk 'END {print $1}') # its backups end last
        found="The repository $HA_BACKUP has no backup of it."
        [ -z "$rows" ] || restore=1 found="Its backups in $HA_BACKUP:"$'\n'${clusters%%$'\n'*}$'\n'$rows
    elif [ -n "$1" ]; then
        restore=1 found="The repository $HA_BACKUP could not be read, but it may have backups of that cluster."
    fi
    [ -n "$id" ] || return 0
    [ -z "$restore" ] || found+=$'\n'"To get that data back, run: $(me restore --cluster "$id" --latest)"
    doing ''
    [ -n "${option[new_cluster]}" ] ||
        die "the stack $STACK has had the cluster $id, but the volume $3 is empty on every node, so nothing was" \
            "deployed. If only a disk is not mounted, mount it, and run this command again. $found"$'\n'"To create" \
            "a new, empty cluster instead, run: $(again --new-cluster)"
    say "WARNING: this deployment creates a new cluster, and does NOT restore the data of the previous cluster $id." \
        "$found" >&2
}

# Empty agents wait while an earlier cluster might exist. The caller has the owner's consent to go ahead, and repeats
# this until there is a cluster. Members that are still starting must not be left out.
allow_new_cluster() {
    ! see_tasks || [ -n "${swarm[starts.${STACK}_database]:-}" ] ||
        as_operator create-cluster --force --timeout 20 >/dev/null 2>&1 || true
}

# ---- a copy under another stack name ----

# Backups before 0.6.0 do not have the name, but this Swarm or a saved file may know it.
find_original() {
    local id=$HA_RESTORE_CLUSTER
    [ -n "$id" ] || id=$(awk 'NR == 2 {print $1}' <<<"$clusters")
    original=$(awk -v id="$id" '$1 == id "" && $2 != "-" {print $2}' <<<"$clusters")
    [[ -n $original || -z $id ]] ||
        original=$(ask_docker config ls --filter "label=hawser.cluster=$id" --format '{{.Label "hawser.cluster.of"}}' |
            sed -n 1p) || true
    original=${original:-$saved_stack}
}

# Prints "service VARIABLE=value" for the receivers of each stack in this Swarm, and for those of a saved file.
list_receivers() {
    # shellcheck disable=SC2016 # a template of Docker's
    docker service ls --format '{{.Name}}' | sed -n '/_database$/p' | xargs -r docker service inspect --format '
        {{- $service := .Spec.Name}}{{with .Spec.TaskTemplate.ContainerSpec}}
        {{- range .Secrets}}{{$service}} NOTIFY_SECRET={{println .SecretName}}{{end}}
        {{- range .Env}}{{$service}} {{println .}}{{end}}{{end}}' || no_answer
    [ -z "$saved_stack" ] || cat "$scratch/saved-receivers"
}

# $1: a variable; $2: the output of list_receivers. No manager can read a secret, and no service shows where its hooks
# came from, so the name of the secret or directory must tell.
is_inherited() {
    local users value=${!1}
    [ "$1" != HA_HOOKS ] || value=$(basename -- "$value")
    if [[ $1 != HA_WEBHOOK_URL && $value = "$original"_* ]]; then
        [[ $STACK != "$original"_* || $value != "$STACK"_* ]]
        return
    fi
    [[ $1 = HA_WEBHOOK_URL || $value != "$STACK"_* ]] || return 1
    [ "$1" != HA_HOOKS ] || return 0
    users=$(setting="$1=$(template_escape "$value")" awk 'substr($0, length($1) + 2) == ENVIRON["setting"] {print $1}' <<<"$2")
    if [ -n "$users" ]; then
        grep -qvxF "${STACK}_database" <<<"$users"
    else # if the original's settings are known, they differ
        ! grep -q "^${original}_database " <<<"$2"
    fi
}

# This comes before the current cluster stops, because its service shows which receivers are this stack's own.
find_inherited_receivers() {
    local variable all
    find_original
    if [[ $original = @(|"$STACK") ]]; then
        [ -z "${NOTIFY_SECRET:-}${HA_WEBHOOK_URL:-}" ] ||
            { [ -n "$original" ] && docker config inspect "${STACK}_cluster" >/dev/null 2>&1; } ||
            warn "the restored cluster uses the notification channels and the heartbeat in your settings. If the" \
                "original cluster is still running, that heartbeat can hide its outages. For a second copy, see" \
                "docs/guide/staging.md"
        return 0
    fi
    all=$(list_receivers)
    for variable in $RECEIVER_VARIABLES; do
        if [ -n "${!variable:-}" ] && is_inherited "$variable" "$all"; then
            inherited+=("$(printf %s "$variable=${!variable}" | sha256sum | cut -c 1-12)")
        fi
    done
    say "the backups are of the stack $original, so the stack $STACK becomes a copy of it. To give an application of" \
        "the copy its own password and secrets, run this after the restore: $(me app add NAME)"
}

# $1: the record of an earlier restore, whose sums stay (tools/hadeploy/backup/inherited.c).
record_copy() {
    [ ${#inherited[@]} -gt 0 ] || return 0
    [ -z "$1" ] || remove config "${STACK}_copy"
    create_record copy "$original ${inherited[*]}${1:+ ${1#* }}"
}
