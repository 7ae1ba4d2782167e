# shellcheck shell=bash
# Part of deploy/hawser: which Docker secrets the stack gets, and making those that are missing.
#
# A Docker secret cannot change, so each generation has a name: NAME, NAME.2, NAME.3. hawser.env only
# knows NAME. The databases' service says which generation is in force, so a deployment from any copy
# of hawser.env neither undoes a rotation nor disturbs one that is half done.
# shellcheck disable=SC2154

# The purpose; the file in /run/secrets; the variable with the Docker secret's name; the agent's variable.
SECRET_TABLE='superuser superadmin_pass SUPERADMIN_PASS_SECRET POSTGRES_PASSWORD
replication replication_pass REPLICATION_PASS_SECRET REPLICATION_PASSWORD
cluster ha_secret CLUSTER_SECRET HA_CLUSTER_SECRET
observer observer_secret OBSERVER_SECRET HA_OBSERVER_SECRET
operator operator_secret OPERATOR_SECRET HA_OPERATOR_SECRET
breakglass breakglass_secret BREAKGLASS_SECRET HA_BREAKGLASS_SECRET
pooler pooler_secret POOLER_SECRET HA_POOLER_SECRET
pcp pcp_pass PCP_PASS_SECRET PCP_PASSWORD'
# By file: the name in hawser.env; what the databases had when this program began; their second generation.
declare -A first_name_of=() used_of=() other_of=()
has_new_secret='' # the databases do not run with all of the secrets yet

secret_names() {
    local file variable
    while read -r _ file variable _; do
        first_name_of[$file]=${!variable:-${STACK}_$file}
        export "$variable=${first_name_of[$file]}"
        [[ ${!variable} =~ ^[A-Za-z0-9][A-Za-z0-9_.-]*$ ]] ||
            fault "$variable: not the name of a Docker secret; allowed: letters, digits, _, . and -"
    done <<<"$SECRET_TABLE"
}

has_secret() { docker secret inspect "$1" >/dev/null 2>&1; }

random_text() { head -c 24 /dev/urandom | od -An -tx1 | tr -d ' \n'; }

# Random, and never in an argument or a file.
create_secret() {
    random_text | docker secret create "$1" - >/dev/null
    forget
    say "created the secret $1"
}

# The secrets that the databases have now, each as "FILE SECRET".
secrets_there() {
    ask_service "${STACK}_database" \
        '{{range .Spec.TaskTemplate.ContainerSpec.Secrets}}{{if .File}}{{.File.Name}} {{.SecretName}}{{println}}{{end}}{{end}}'
}
# Of those lines on the standard input, the secret that is /run/secrets/$1; nothing when there is none.
secret_in() { awk -v file="$1" '$1 == file {print $2}'; }

# The number of the newest generation of the secret $1.
newest_generation() {
    local name names newest=1
    names=$(remembered secrets docker secret ls --format '{{.Name}}') || return
    for name in $names; do
        if [[ $name =~ ^"$1"\.([1-9][0-9]*)$ ]] && [ "${BASH_REMATCH[1]}" -gt "$newest" ]; then
            newest=${BASH_REMATCH[1]}
        fi
    done
    echo "$newest"
}

# Those in force; the newest ones for a stack that was removed.
find_generations() {
    local file variable there used n
    local -A mounted=()
    there=$(secrets_there) || no_answer
    while read -r file used; do [ -z "$file" ] || mounted[$file]=$used; done <<<"$there"
    while read -r _ file variable _; do
        used=${mounted[$file]:-}
        used_of[$file]=$used other_of[$file]=${mounted[$file.other]:-}
        if [[ $used =~ ^"${first_name_of[$file]}"(\.[0-9]+)?$ ]]; then
            export "$variable=$used"
        else
            n=$(newest_generation "${first_name_of[$file]}") || no_answer
            [ "$n" -eq 1 ] || export "$variable=${first_name_of[$file]}.$n"
        fi
    done <<<"$SECRET_TABLE"
}

# For files(): a compose file for each second generation. Only agents get one: they accept both, so
# gateways and the job can go from the old one to the new one in a single step.
files_of_other_generations() {
    local file service
    for file in "${!other_of[@]}"; do
        [ -n "${other_of[$file]}" ] || continue
        {
            for service in database ${witness:+witness}; do
                [ "$service" = database ] || grep -q "source: $file," "$here/witness.yml" || continue
                echo "  $service: {secrets: [{source: ${file}_other, target: $file.other, mode: 0400}]}"
            done
            echo "secrets: {${file}_other: {external: true, name: \"${other_of[$file]}\"}}"
        } | overlay "$file"
    done
}

# The options of `docker service update` that give the job the operator's secret that is in force.
job_secret_options() {
    local has
    has=$(secrets_of "${STACK}_declare" | xargs) || no_answer
    [ "$has" = "$OPERATOR_SECRET" ] || [ -z "$(secrets_there | secret_in operator_secret)" ] ||
        echo "${has:+--secret-rm $has} --secret-add source=$OPERATOR_SECRET,target=operator_secret,mode=0400" \
            "--env-rm HA_CLUSTER_SECRET_FILE --env-add HA_OPERATOR_SECRET_FILE=/run/secrets/operator_secret"
}

# A new random secret beside members that have the old one would cut them off from each other.
check_secrets_there() {
    local purpose file variable used
    while read -r purpose file variable _; do
        used=${used_of[$file]}
        # shellcheck disable=SC2034 # trials.sh reads it
        [ "$used" = "${!variable}" ] || has_new_secret=1
        if [ -z "$used" ] || [ "$used" = "${!variable}" ]; then
            continue
        elif has_secret "${!variable}"; then
            say "note: $variable: ${STACK}_database gets the secret ${!variable} instead of $used; if its" \
                "value differs, old and new tasks do not work together, which '$(me rotate "$purpose")' avoids"
        else
            fault "$variable=${!variable}: no such secret, and the stack $STACK runs with $used; allowed:" \
                "$variable=$used in $env_file, or a new secret of that name with the value that is meant"
        fi
    done <<<"$SECRET_TABLE"
}

check_secrets() {
    local purpose file variable missing=()
    while read -r purpose file variable _; do
        # Of a stack that runs with another one, check_secrets_there() says more.
        if [ -z "${used_of[$file]}" ] && ! has_secret "${!variable}"; then
            missing+=("${!variable}")
            [ -z "${set_in[$variable]:-}" ] || fault "$variable=${!variable}: no such secret"
        fi
        [ -z "${other_of[$file]:-}" ] || [ "${words[0]}" = rotate ] ||
            say "note: two generations of the $purpose secret stay valid until: $(me rotate "$purpose")"
    done <<<"$SECRET_TABLE"
    [ "${first_name_of[pcp_pass]}" != "${first_name_of[superadmin_pass]}" ] ||
        say "note: $(with_line "PCP_PASS_SECRET is the superuser's secret"), so the gateways have that password"
    [ ${#missing[@]} -eq 0 ] || fault "no such secret: ${missing[*]}; create the missing ones:" \
        "$(me secrets), or one with your own password: docker secret create NAME FILE"
    end_if_faulty
}

make_secrets() {
    local variable
    doing "creating the secrets"
    find_generations
    check_secrets_there
    end_if_faulty
    while read -r _ _ variable _; do
        has_secret "${!variable}" || create_secret "${!variable}"
    done <<<"$SECRET_TABLE"
}
