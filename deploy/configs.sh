# shellcheck shell=bash
# Part of deploy/hawser: files on this manager that the databases get as Docker configs, and the
# Docker secrets with the passwords of declared roles.
#
# A config cannot change, so its name has the sum of its content. Swarm restarts the tasks when a
# service gets another one.
# shellcheck disable=SC2154

# The variable that names the file; its name in /run/configs; its mode; whether the agent reads that
# variable as well.
CONFIG_TABLE='POSTGRESQL_CONF_FILE postgresql.conf 0400 yes
HA_HBA_FILE pg_hba.conf 0400 yes
HA_IDENT_FILE pg_ident.conf 0400 yes
CLIENT_CA_FILE client-ca.crt 0444 no'
config_args=() # for `docker run`: where the files are in the container of the check

is_config_variable() { [[ $'\n'$CONFIG_TABLE = *$'\n'"$1 "* ]]; }

# Copies the files, so that what is deployed is what was checked. A relative path begins at the
# directory of the file of variables.
collect_configs() {
    local variable file is_read path
    mkdir -m 0755 "$scratch/configs"
    while read -r variable file _ is_read; do
        path=${!variable:-}
        [ -n "$path" ] || continue
        [[ $path = /* ]] || path=$(dirname "$env_file")/$path
        if [ ! -f "$path" ] || [ ! -r "$path" ] || [ ! -s "$path" ]; then
            fault "$variable=${!variable}: $path is empty or cannot be read; allowed: a file on this machine"
            continue
        fi
        # Every user in the container can read it, and PostgreSQL sees it only at a later reload.
        if [ "$variable" = CLIENT_CA_FILE ] && { grep -q 'PRIVATE KEY-----' "$path" ||
            ! grep -q '^-----BEGIN .*CERTIFICATE-----' "$path"; }; then
            fault "$variable=${!variable}: $path has a private key, or no certificate; allowed: certificates in PEM"
            continue
        fi
        cat "$path" >"$scratch/configs/$file"
        chmod 0644 "$scratch/configs/$file"
        [ "$is_read" = no ] || config_args+=(-e "$variable=/tmp/configs/$file")
    done <<<"$CONFIG_TABLE"
}

role_secrets() { tr -s ', ' '\n' <<<"${ROLE_SECRETS:-}" | sort -u; }

# Those that Pgpool-II gets. A file of an earlier release has neither variable, and means all.
pgpool_role_secrets() {
    local chosen=${PGPOOL_ROLE_SECRETS:-} logins=${HA_GATEWAY_LOGINS:-}
    has_gateway pgpool || return 0
    if [ -z "$chosen" ] && [ "${logins,,}" != strict ]; then role_secrets; else tr -s ', ' '\n' <<<"$chosen"; fi
}

check_role_secrets() {
    local name
    for name in $(role_secrets); do
        has_secret "$name" ||
            fault "ROLE_SECRETS: no such secret: $name; create it: docker secret create $name FILE"
    done
    while read -r name; do
        [ -z "$name" ] || grep -qxF -- "$name" <<<"$(role_secrets)" ||
            fault "PGPOOL_ROLE_SECRETS: $name is not in ROLE_SECRETS; allowed: names from there"
    done <<<"$(pgpool_role_secrets)"
    if [ -z "${PGPOOL_ROLE_SECRETS:-}" ] && [ -n "$(pgpool_role_secrets)" ]; then
        say "note: Pgpool-II gets all passwords of ROLE_SECRETS; set HA_GATEWAY_LOGINS=strict, and name in" \
            "PGPOOL_ROLE_SECRETS those whose clients have no TLS"
    fi
}

# For files(): a compose file for each config and each secret.
files_of_configs() {
    local variable file mode is_read name
    while read -r variable file mode is_read; do
        [ -f "$scratch/configs/$file" ] || continue
        name=${STACK}_${file}_$(sha256sum <"$scratch/configs/$file" | cut -c 1-12)
        {
            echo "  database:"
            echo "    configs: [{source: $file, target: /run/configs/$file, mode: $mode}]"
            [ "$is_read" = no ] || echo "    environment: {$variable: /run/configs/$file}"
            echo "configs: {$file: {name: $name, file: \"$scratch/configs/$file\"}}"
        } | overlay "config-$file"
    done <<<"$CONFIG_TABLE"
    for name in $(role_secrets); do
        {
            echo "  database: {secrets: [{source: role_$name, target: roles/$name, mode: 0400}]}"
            ! grep -qxF -- "$name" <<<"$(pgpool_role_secrets)" ||
                echo "  pgpool: {secrets: [{source: role_$name, target: roles/$name, mode: 0400}]}"
            echo "secrets: {role_$name: {external: true, name: \"$name\"}}"
        } | overlay "role-$name"
    done
}
