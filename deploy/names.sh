# shellcheck shell=bash
# Part of deploy/hawser. tools/dev/variables makes this from agent/config/variables.def.
# shellcheck disable=SC2034

# What hawser.env may set.
SETTABLE=(
    STACK
    HA_SCOPE
    PRIMARY_IP
    REPLICAS_IP
    WITNESS_IPS
    READER_IPS
    STANDBY_OF
    HA_OTHER_SITE
    POSTGRES_PRIMARY_NODE
    HA_DECLARATION
    POSTGRES_USER
    POSTGRES_DB
    POSTGRES_INITDB_ARGS
    PGDATA
    PORT_DATABASE
    POSTGRESQL_CONF
    POSTGRESQL_CONF_FILE
    REPLICATION_USER
    HA_CLIENT_NETWORKS
    HA_CLIENT_TLS
    HA_HBA_FILE
    HA_IDENT_FILE
    CLIENT_CA_FILE
    ROLE_SECRETS
    HA_TLS_NAMES
    HA_TLS_DIR
    HA_INITDB_SCRIPTS
    HA_INITDB_ENV
    HA_SERVER_ENV
    HAWSER_SECRETS
    HA_LOCAL_AUTH
    HA_POSTGRES_LOG
    HA_FAILOVER
    HA_LEASE_MS
    HA_MAX_LAG
    HA_LAST_MILE
    HA_LAST_MILE_MS
    HA_ON_CRASH
    HA_ON_STOP
    HA_PAUSE_MS
    HA_PAUSE
    HA_RETURN
    HA_LAPSE_MS
    HA_SICK_MS
    HA_START_TIMEOUT_MS
    HA_DISK_RESERVE
    HA_REWIND
    HA_CLONE_FROM
    HA_CLONE_RATE
    HA_KEEP_OLD
    HA_DIVERGED
    HA_DIVERGED_MAX
    HA_SLOT_TTL
    HA_BOOT_GRACE_MS
    HA_LEVEL_PAUSE_MS
    HA_SYNC
    HA_SYNC_COUNT
    HA_LEGACY_SECRETS
    HA_PEER_PORT
    HA_HTTP_PORT
    HA_HTTP_TLS
    HA_HTTP_CLIENT_CERT
    HA_HTTP_NETWORKS
    HA_HTTP_OBSERVERS
    HA_HTTP_OPERATORS
    HA_LOG_LEVEL
    HA_LOG_FORMAT
    TZ
    HA_HOOKS
    HA_HOOK_TIMEOUT_MS
    HA_WEBHOOK_URL
    WEBHOOK_SECRET
    HA_BACKUP
    HA_BACKUP_EVERY
    HA_BACKUP_AT
    HA_BACKUP_FULL_EVERY
    HA_BACKUP_KEEP
    HA_BACKUP_FROM
    HA_BACKUP_PORT
    HA_BACKUP_MAX_AGE
    HA_BACKUP_WAL_MAX_AGE
    HA_BACKUP_VERIFY_EVERY
    HA_BACKUP_DRILL_EVERY
    HA_BACKUP_DRILL_SQL
    HA_RESTORE_FROM
    HA_RESTORE_TO
    HA_RESTORE_CLUSTER
    HA_RESTORE_TIMELINE
    PGPOOL_HOSTS
    PGPOOL_PCP_PORT
    PCP_USER
    HA_GATEWAY_NAMES
    HA_WAIT_MS
    PGPOOL_PORT
    PGPOOL_NUM_INIT_CHILDREN
    PGPOOL_MAX_POOL
    PGPOOL_LOAD_BALANCE
    PGPOOL_CONF
    PGPOOL_HBA
    PGPOOL_DRAIN_MS
    PGPOOL_PUBLISH_MODE
    PGPOOL_DEPLOY_MODE
    PGPOOL_ENDPOINT_MODE
    PGBOUNCER_PORT
    PGBOUNCER_READ_PORT
    PGBOUNCER_REPLICAS
    PGBOUNCER_CONF
    PGBOUNCER_DRAIN_MS
    PGBOUNCER_PUBLISH_MODE
    PGBOUNCER_ENDPOINT_MODE
    HAPROXY_WRITE_PORT
    HAPROXY_READ_PORT
    HAWSER_DATABASE_IMAGE
    HAWSER_PGPOOL_IMAGE
    HAWSER_PGBOUNCER_IMAGE
    HAWSER_HAPROXY_IMAGE
    SUPERADMIN_PASS_SECRET
    REPLICATION_PASS_SECRET
    CLUSTER_SECRET
    OBSERVER_SECRET
    OPERATOR_SECRET
    BREAKGLASS_SECRET
    POOLER_SECRET
    PCP_PASS_SECRET
)

# What the server always gets.
SERVER_ENV="WALG_* AWS_* PGBACKREST_* http_proxy https_proxy no_proxy HTTP_PROXY HTTPS_PROXY NO_PROXY"

# What the stack gives a variable that is not set.
declare -A PRESET=(
    [POSTGRES_USER]="postgres"
    [PGDATA]="/var/lib/postgresql/data"
    [PORT_DATABASE]="5432"
    [REPLICATION_USER]="repuser"
    [HA_FAILOVER]="declared"
    [HA_LEASE_MS]="2000"
    [HA_MAX_LAG]="16MB"
    [HA_ON_CRASH]="default"
    [HA_ON_STOP]="handover"
    [HA_SYNC]="off"
    [HA_PEER_PORT]="7420"
    [HA_HTTP_PORT]="8008"
    [HA_LOG_LEVEL]="info"
    [HA_LOG_FORMAT]="plain"
    [TZ]="Etc/UTC"
    [PGPOOL_HOSTS]="tasks.pgpool"
    [PGPOOL_PORT]="9999"
    [PGPOOL_NUM_INIT_CHILDREN]="32"
    [PGPOOL_MAX_POOL]="4"
    [PGBOUNCER_PORT]="6432"
    [PGBOUNCER_READ_PORT]="6433"
)

# Why hawser.env may not set the others.
declare -A WHY_NOT=(
    [NODE_IP]="each task detects it"
    [MY_NODE_HOSTNAME]="each task detects it"
    [POSTGRES_PASSWORD]="the password is a Docker secret; allowed: its name in SUPERADMIN_PASS_SECRET"
    [POSTGRES_INITDB_WALDIR]="the WAL is always in the data directory"
    [POSTGRES_HOST_AUTH_METHOD]="clients always use SCRAM passwords"
    [REPLICATION_PASSWORD]="the password is a Docker secret; allowed: its name in REPLICATION_PASS_SECRET"
    [HA_ROLE_SECRETS_DIR]="allowed: ROLE_SECRETS, the names of Docker secrets"
    [HA_TLS_CA_FILE]="allowed: HA_TLS_DIR, a directory with these files on each node"
    [HA_TLS_CERT_FILE]="allowed: HA_TLS_DIR, a directory with these files on each node"
    [HA_TLS_KEY_FILE]="allowed: HA_TLS_DIR, a directory with these files on each node"
    [HA_TLS_POSTGRES_CERT_FILE]="allowed: HA_TLS_DIR, a directory with these files on each node"
    [HA_TLS_POSTGRES_KEY_FILE]="allowed: HA_TLS_DIR, a directory with these files on each node"
    [HA_ENV_DIR]="allowed: HAWSER_SECRETS, which fills such a directory from Docker secrets"
    [HA_PG_BIN]="the image sets it"
    [HA_PG_MAJOR]="a new cluster needs an image with one version"
    [HA_PG_USER]="the image sets it"
    [HA_NODE_LABELS]="deploy/hawser reads the labels database.* of the nodes"
    [HA_NOFAILOVER]="it is for a single node; allowed: a label of that node (docs/guide/replication.md)"
    [HA_PRIORITY]="it is for a single node; allowed: a label of that node (docs/guide/replication.md)"
    [HA_NOSYNC]="it is for a single node; allowed: a label of that node (docs/guide/replication.md)"
    [HA_NOLOADBALANCE]="it is for a single node; allowed: a label of that node (docs/guide/replication.md)"
    [HA_FENCE]="the fence is always on: without it two primaries could accept writes"
    [HA_CLUSTER_SECRET]="it is a Docker secret; allowed: its name in CLUSTER_SECRET"
    [HA_OBSERVER_SECRET]="it is a Docker secret; allowed: its name in OBSERVER_SECRET"
    [HA_OPERATOR_SECRET]="it is a Docker secret; allowed: its name in OPERATOR_SECRET"
    [HA_BREAKGLASS_SECRET]="it is a Docker secret; allowed: its name in BREAKGLASS_SECRET"
    [HA_POOLER_SECRET]="it is a Docker secret; allowed: its name in POOLER_SECRET"
    [HA_CORE_DUMPS]="a core dump would contain secrets"
    [HA_LISTEN]="the image sets it"
    [HA_STATE_DIR]="the image sets it"
    [HA_RUN_DIR]="the image sets it"
    [HA_LIB_DIR]="the image sets it"
    [HA_SETTINGS_FILE]="a file of a task never changes; allowed: hactl settings set"
    [HA_URL]="it is for hactl, which needs none inside a container"
    [HA_WEBHOOK_SECRET]="it is a Docker secret; allowed: its name in WEBHOOK_SECRET"
    [HA_BACKUP_DRILL_DIR]="the copy lies in the database's volume"
    [PCP_PASSWORD]="the password is a Docker secret; allowed: its name in PCP_PASS_SECRET"
    [HA_GATEWAY]="the image sets it"
    [HAPOOL_RUN_DIR]="the image sets it"
    [HAPOOL_PGPOOL]="the image sets it"
    [HAPOOL_PGBOUNCER]="the image sets it"
    [PGPOOL_USERS_FILE]="every role logs in through the gateway now; allowed: PGPOOL_HBA, to keep roles out"
    [GATEWAY_USERS]="every role logs in through the gateway now; allowed: PGPOOL_HBA, to keep roles out"
)
