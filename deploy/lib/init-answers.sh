# shellcheck shell=bash
# Part of deploy/hawser: the two questions of `init`, where backups go and who is told, and the trials of the answers.
#
# The name of a secret has a sum of its value, so another answer never replaces or reuses an earlier one.
# shellcheck source=deploy/lib/common.sh
. "${BASH_SOURCE[0]%/*}/common.sh"

receivers='' # their URLs
made_key=''  # the file of a key for SFTP, until a secret has it
declare -A wanted_secrets=() # name -> value
# shellcheck disable=SC2016 # for the shell in the container
WITH_SECRETS='for f in /run/secrets/env/*; do [ ! -f "$f" ] || export "${f##*/}=$(cat "$f")"; done; exec "$@"'
SFTP_URL='^sftp://([^@/]+)@(\[[^]/]+\]|[^:/]+)(:([0-9]+))?/'

# A secret's name shows in logs, so the Swarm's random ID keeps it from confirming a guess.
secret_for() {
    echo "${STACK}_$1_$({ docker info --format '{{.Swarm.Cluster.ID}}'; printf %s "$2"; } | sha256sum | cut -c 1-12)"
}

# Prints the file of the flag $1, which is named $2. need_reader must have run.
read_answer_file() {
    [[ -r $2 && ! -d $2 ]] || die "$1: the file does not exist or is not readable"
    read_with_hadeploy text "$2" < <(head -c 65536 <"$2")
}

ask_for_repository() {
    local places="sftp://USER@HOST/PATH, s3://BUCKET/PATH, a /DIRECTORY that all nodes share, or none"
    option[backup]=${option[backup]:-$(setting HA_BACKUP)}
    ask_user backup "Where should backups be stored ($places)?" "--backup $places"
    option[backup]=${option[backup]%/}
    [[ ${option[backup]} != *[[:space:]\"\'\#\$,]* ]] ||
        die "--backup: the value must not contain a space, a comma, a quote, # or \$"
    case ${option[backup]} in
    '' | none | /*) ;;
    sftp://*) [[ ${option[backup]} =~ $SFTP_URL && ${BASH_REMATCH[1]} != *:* && ${BASH_REMATCH[2]} != -* ]] ||
        die "--backup: use the form sftp://USER@HOST/PATH or sftp://USER@HOST:PORT/PATH, without a password" ;;
    s3://?*)
        option[s3_endpoint]=${option[s3_endpoint]:-$(setting PGBACKREST_REPO1_S3_ENDPOINT)}
        option[s3_region]=${option[s3_region]:-$(setting PGBACKREST_REPO1_S3_REGION)}
        ask_user s3_endpoint "Host name of the S3 server (such as s3.eu-central-1.amazonaws.com):" "--s3-endpoint HOST"
        ask_user s3_region "Region of the bucket (such as eu-central-1):" "--s3-region NAME"
        [[ ${option[s3_endpoint]}${option[s3_region]} =~ ^[][A-Za-z0-9_.:/-]*$ ]] ||
            die "--s3-endpoint, --s3-region: invalid characters. Specify a host name and a region name"
        ask_user backup_key "Path of a file with the access key ID in line 1 and the secret key in line 2:" \
            "--backup-key FILE"
        ;;
    *) die "--backup: the value must be $places" ;;
    esac
}

# A URL has a token, so no message repeats the answer.
read_receivers() {
    case ${option[notify]} in
    none) ;;
    *://*) receivers=${option[notify]} ;;
    *)
        need_reader
        receivers=$(read_answer_file "--notify takes a URL, none, or a file of URLs" "${option[notify]}")
        [[ $receivers = *://* ]] || die "--notify: the file contains no URL. Put one notification URL on each line"
        ;;
    esac
}
name_of_receivers() { [ -z "$receivers" ] || secret_for notify "$receivers"; }

ask_for_receivers() {
    ask_user notify \
        "Where should notifications be sent (an ntfy, chat or mail URL as in docs/guide/notifications.md, or none)?" \
        "--notify URL, a FILE of URLs, or none"
    [ -z "${option[notify]}" ] || read_receivers
}

put_receivers() {
    [ -n "$receivers" ] || return 0
    wanted_secrets[$(name_of_receivers)]=$receivers
    put NOTIFY_SECRET "$(name_of_receivers)"
}

# Arguments: a variable of pgBackRest's first repository and its secret value, and so on.
put_repository_secrets() {
    local name list
    list=$(setting HAWSER_SECRETS)
    while [ $# -gt 0 ]; do
        name=$(secret_for backup "$2")
        wanted_secrets[$name]=$2
        list+=${list:+,}PGBACKREST_REPO1_$1=$name
        shift 2
    done
    replace_line HAWSER_SECRETS "$list"
}

put_s3() {
    local key
    key=$(read_answer_file --backup-key "${option[backup_key]}" | awk NF)
    [[ $key =~ ^[[:blank:]]*([^[:space:]]+)[[:blank:]]*$'\n'[[:blank:]]*([^[:space:]]+)[[:blank:]]*$ ]] ||
        die "--backup-key ${option[backup_key]}: the file must have two lines: the access key ID, then the secret key"
    put_repository_secrets S3_KEY "${BASH_REMATCH[1]}" S3_KEY_SECRET "${BASH_REMATCH[2]}"
    put PGBACKREST_REPO1_S3_ENDPOINT "${option[s3_endpoint]#https://}"
    put PGBACKREST_REPO1_S3_REGION "${option[s3_region]}"
    # Other servers seldom have a name for each bucket.
    [[ ${option[s3_endpoint]} = *.amazonaws.com ]] || put PGBACKREST_REPO1_S3_URI_STYLE path
}

# pgBackRest's library asks for the kinds of keys in this order, and the pin must be of the one that it gets.
pin_host_key() {
    local kind key='' entry=$1
    doing "asking $1 for its host key"
    for kind in ecdsa ed25519 rsa; do
        key=$(ssh-keyscan -T 10 -t "$kind" -p "$2" "$1" 2>/dev/null | awk '!/^#/ && !n++ {print $2, $3}') || true
        [ -z "$key" ] || break
    done
    [ -n "$key" ] || die "--backup: no SSH server responds at $1, port $2; nothing was deployed." \
        "Check the host name, the port and that server's firewall"
    [ "$2" = 22 ] || entry="[$1]:$2"
    ! ssh-keygen -F "$entry" 2>/dev/null | grep -F " ${key% *} " | grep -qvF "$key" ||
        die "--backup: the host key of $1 differs from the one in your known_hosts file; nothing was deployed." \
            "Verify the server's key with its provider, and only then remove the old key with ssh-keygen -R"
    put PGBACKREST_REPO1_SFTP_HOST_FINGERPRINT "$(base64 -d <<<"${key#* }" | sha256sum | cut -d ' ' -f 1)"
    say "backups will be sent only to the server with this host key:" \
        "$(ssh-keygen -l -f - <<<"$key" | cut -d ' ' -f 2) (${kind^^}; ssh may show the fingerprint of another key" \
        "type)"
}

put_sftp() {
    [[ ${option[backup]} =~ $SFTP_URL ]]
    local account=${BASH_REMATCH[1]} host=${BASH_REMATCH[2]} port=${BASH_REMATCH[4]:-22} key
    host=${host#[} host=${host%]}
    [ -n "$(setting PGBACKREST_REPO1_SFTP_HOST_FINGERPRINT)" ] || pin_host_key "$host" "$port"
    if [ -z "${option[backup_key]}" ]; then
        made_key=${option[env_directory]}/backup-key option[backup_key]=$made_key
        [[ -e $made_key || -e $made_key.pub ]] || ssh-keygen -q -t ed25519 -N '' -C "hawser $STACK" -f "$made_key"
        # The comment tells the key of an interrupted init from a user's file, which must not be removed.
        [[ -f $made_key.pub && $(<"$made_key.pub") = *" hawser $STACK" ]] ||
            die "$made_key or its .pub file already exists, and was not created by init. To use that key, specify it" \
                "with --backup-key. Otherwise, move it to another directory"
        say "this public key must be authorized for $account@$host: $(<"$made_key.pub")"
        say "to install the key, run this in another terminal:" \
            "$(quoted ssh-copy-id -f -s -i "$made_key" -p "$port" "$account@$host")"
        doing ''
        ! has_terminal || read -r -p "Press Enter when the key is installed. " _
    fi
    key=$(read_answer_file --backup-key "${option[backup_key]}")
    (umask 077 && echo "$key" >"$scratch/key" && ssh-keygen -y -P '' -f "$scratch/key") >/dev/null 2>&1 ||
        die "--backup-key ${option[backup_key]}: the file must be an SSH private key without a passphrase"
    put_repository_secrets SFTP_PRIVATE_KEY_FILE "$key"$'\n'
}

remove_made_key() { [ -z "$made_key" ] || rm -f "$made_key" "$made_key.pub"; }

put_repository() {
    [ "${option[backup]}" != none ] || return 0
    put HA_BACKUP "${option[backup]}"
    case ${option[backup]} in
    s3://*) put_s3 ;;
    sftp://*) put_sftp ;;
    esac
}

# ---- the trials, with the variables of the draft ----

create_wanted_secrets() {
    local name
    for name in "${!wanted_secrets[@]}"; do
        has_secret "$name" || printf %s "${wanted_secrets[$name]}" | docker secret create "$name" - >/dev/null
    done
}

try_receivers() {
    local name proxies=()
    [ -n "$receivers" ] || return 0
    doing "sending a test notification"
    for name in "${!extra[@]}"; do [[ ${name,,} != *_proxy ]] || proxies+=("$name=${extra[$name]}"); done
    { printf '%s\0' "STACK=$STACK" "${proxies[@]}" ''; echo "$receivers"; } |
        docker run --rm -i --log-driver none --entrypoint "$HADEPLOY" "$reader" receivers ||
        die "--notify: a notification channel does not work, so nothing was deployed. Fix the cause, then run this" \
            "command again"
    doing "preparing the installation"
}

# The options of `docker service create` with which a task reaches the repository $1 as the servers do.
find_repository_options() {
    local name item secrets=${HAWSER_SECRETS:-}
    options=(--user 999:999 --read-only --mount "type=tmpfs,target=/tmp" --env PGBACKREST_IO_TIMEOUT=10)
    [[ $1 != /* || ${extra[PGBACKREST_REPO1_TYPE]:-} = @(azure|gcs|sftp) ]] ||
        options+=(--mount "type=bind,source=${1%/"$ENCRYPTED_FOLDER"},target=${1%/"$ENCRYPTED_FOLDER"}")
    for name in "${!extra[@]}"; do options+=(--env "$name=${extra[$name]}"); done
    for item in ${secrets//,/ }; do
        name=${item%%=*}
        if [[ $name = *_FILE ]]; then options+=(--env "$name=/run/secrets/$name"); else name=env/$name; fi
        options+=(--secret "source=${item#*=},target=$name,uid=999,mode=0400")
    done
}

# Each node looks for the file that the one before has left, so all must see the same repository.
try_repository() {
    local node said nodes options found=- left n=0 token=$RANDOM$RANDOM
    create_wanted_secrets
    [ -n "${HA_BACKUP:-}" ] || return 0
    find_repository_options "$HA_BACKUP"
    read -r -a nodes <<<"$DATABASE_NODES"
    for node in "${nodes[@]}"; do
        doing "testing the backup repository from $node"
        n=$((n + 1)) left=$token-$n
        [ "$n" -lt ${#nodes[@]} ] || left=-
        said=$(try_in_task "repository_$n" --constraint "node.hostname==$node" "${options[@]}" --entrypoint sh \
            "$HAWSER_DATABASE_IMAGE" -c "$WITH_SECRETS" sh /usr/lib/hawser/habackup --repository "$HA_BACKUP" \
            try "$found" "$left") ||
                fault "--backup $HA_BACKUP, from $node: ${said:-the test task did not run on that node}"
        [ "$n_faults" -eq 0 ] || refuse_repository
        found=$left
    done
    say "each node can write to $HA_BACKUP"
}

refuse_repository() {
    local name
    for name in "${!wanted_secrets[@]}"; do docker secret rm "$name" >/dev/null 2>&1 || true; done
    [[ $HA_BACKUP != /* ]] || warn "the backup directory must be on storage that all nodes share, and must be owned" \
        "by user ID 999"
    die "the backup repository does not work, so nothing was deployed. Fix the cause, then run this command again"
}
