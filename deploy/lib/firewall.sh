# shellcheck shell=bash
# Part of deploy/hawser: the steps for the firewall service (docs/guide/firewall.md).
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

FIREWALL_SECONDS=30

# Sets the variable $1 to $2 in hawser.env. hadeploy has checked the value.
set_in_file() {
    local file=${option[env_file]}
    if [[ ! -f $file ]] || ! sed -i --follow-symlinks -E -e "\$a $1=$2" -e "/^\s*(export\s+)?$1\s*=/d" "$file"; then
        die "$1 could not be written to $file, so nothing was changed. Check the permissions of the file and its folder"
    fi
    say "set $1=$2 in $file"
    read_files
}

# A deployment from another manager with an older file would undo the change.
share_file() {
    (decide distribute sends_files=1) ||
        warn "the settings file could not be copied to all other managers. To try again, run: $(me distribute)"
}

# Prints the deployed variables $1. `firewall allow` changes only the firewall service, which therefore has the newest
# list of networks.
with_current_networks() {
    local line
    if ! grep -qx HAWSER_FIREWALL=off <<<"$1" && line=$(docker service inspect "${STACK}_firewall" 2>/dev/null \
        --format '{{range .Spec.TaskTemplate.ContainerSpec.Env}}{{println .}}{{end}}'); then
        grep -v '^HAWSER_FIREWALL_ALLOW=' <<<"$1"
        grep '^HAWSER_FIREWALL_ALLOW=.' <<<"$line" || true
    else
        echo "$1"
    fi
}

deploy_changed_file() { decide deploy; }

# A node that is down must not hold up a deployment, so a timeout is only a note.
wait_for_firewall() {
    local name=${STACK}_firewall until=$((SECONDS + FIREWALL_SECONDS))
    doing "waiting for the firewall service"
    until see_tasks && [ "${swarm[update.$name]:-}" = running ]; do
        if [ "$SECONDS" -ge "$until" ]; then
            warn "the firewall service is not running on every node yet, so some nodes may have the previous rules or" \
                "none. To see why, run: docker service ps --no-trunc $name"
            return
        fi
        meanwhile 0.5
    done
}

# $1: an image that has hafirewall. A node that is down loses its table when it boots.
remove_firewall_rules() {
    local left
    doing "removing the firewall rules"
    left=$(probe_nodes rules 60 --network host --cap-add NET_ADMIN --read-only --env "STACK=$STACK" \
        --entrypoint /usr/lib/hawser/hafirewall "$1" --remove) || no_answer
    left=$(grep -v '^Complete' <<<"$left" | cut -d '|' -f 2 | xargs) || true
    [ -z "$left" ] || warn "the firewall rules could not be removed from $left. To remove them, run this as root" \
        "there: nft delete table inet hawser_$STACK"
}
