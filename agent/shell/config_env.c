/* The process's environment: nothing else reads it. */
#include "agent/shell/config_internal.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/key.h"

#define NAME_WITH_FILE_MAX 64

/* The one table: what is not in here is not read. docs/configuration.md follows it. */
static const struct config_variable VARIABLES[] = {
    /* clang-format off */
    {"PRIMARY_IP", "required", "IP address of the declared primary", false},
    {"REPLICAS_IP", "none", "IP addresses of the other database nodes, separated by commas or spaces", false},
    {"WITNESS_IPS", "none", "IP addresses of the witnesses: agents that vote and have no database", false},
    {"POSTGRES_PRIMARY_NODE", "not used", "host name to use instead of PRIMARY_IP; must resolve to a listed address", false},
    {"MY_NODE_HOSTNAME", "the host name", "name of this node in status and log", false},
    {"NODE_IP", "detected", "which of the listed addresses is this node's", false},
    {"PORT_DATABASE", "5432", "PostgreSQL's port, the same on every node", false},
    {"POSTGRES_USER", "postgres", "name of the superuser", false},
    {"POSTGRES_DB", "POSTGRES_USER", "database that is created at the first start", false},
    {"POSTGRES_PASSWORD", "required", "the superuser's password", true},
    {"POSTGRES_INITDB_ARGS", "none", "additional arguments of initdb", false},
    {"POSTGRES_INITDB_WALDIR", "not used", "not supported: a separate WAL directory is refused", false},
    {"POSTGRES_HOST_AUTH_METHOD", "scram-sha-256", "`scram-sha-256`; `md5` means the same here, all others are refused", false},
    {"PGDATA", "/var/lib/postgresql/data", "the data directory", false},
    {"POSTGRESQL_CONF", "none", "PostgreSQL settings: name=value|name=value", false},
    {"REPLICATION_USER", "replicator", "role that standbys use for replication", false},
    {"REPLICATION_PASSWORD", "derived from HA_CLUSTER_SECRET", "its password", true},
    {"HA_CLUSTER_SECRET", "derived from POSTGRES_PASSWORD", "authenticates agents", true},
    {"HA_OBSERVER_SECRET", "derived from HA_CLUSTER_SECRET", "for reading over HTTP", true},
    {"HA_OPERATOR_SECRET", "derived from HA_CLUSTER_SECRET", "for changes over HTTP", true},
    {"HA_BREAKGLASS_SECRET", "derived from HA_CLUSTER_SECRET", "for forced recovery", true},
    {"HA_POOLER_SECRET", "derived from HA_CLUSTER_SECRET", "authenticates gateways", true},
    {"HA_CORE_DUMPS", "off", "`on` allows core dumps, which contain secrets, also of PostgreSQL", false},
    {"HA_LEGACY_SECRETS", "off", "`use` or `accept` the secrets of a cluster of level 1, even if they are weak", false},
    {"HA_FAILOVER", "declared", "who may take over: `declared` = only the declared primary, `auto` = the best standby", false},
    {"HA_LEASE_MS", "2000", "length of the primary's lease in ms, 500 to 60000", false},
    {"HA_ON_CRASH", "default", "if the primary's PostgreSQL crashes: `failover`, `restart`, or `default` (by HA_FAILOVER)", false},
    {"HA_ON_STOP", "handover", "if the primary's agent is stopped: `handover` = switch over first, `stop` = only stop", false},
    {"HA_PAUSE_MS", "5000", "wait for transactions in PgBouncer before a planned stop, up to 30000; 0 = hold nobody", false},
    {"HA_PAUSE", "go", "if one lasts longer: `go` = it ends with an error, `call-off` = the primary stays up", false},
    {"HA_RETURN", "quiet", "back to a restarted declared primary: `quiet` = if it ends no transaction, `now`, `never`", false},
    {"HA_SYNC", "off", "synchronous replication: `off`, `on`, `quorum` or `strict`", false},
    {"HA_SYNC_COUNT", "1 of 3 members, 2 of 5", "number of standbys that a commit waits for, 1 to 8", false},
    {"HA_MAX_LAG", "16MB", "how far behind a standby may be to take over: bytes, kB, MB, GB; 0 = any", false},
    {"HA_DECLARATION", "0", "deployment counter: a lower number than the recorded one is ignored; 0 = not used", false},
    {"HA_NOFAILOVER", "off", "`on`: this node never takes over", false},
    {"HA_PRIORITY", "100", "of standbys with the same WAL, the highest priority takes over, 0 to 1000", false},
    {"HA_NOSYNC", "off", "`on`: no commit ever waits for this node", false},
    {"HA_NOLOADBALANCE", "off", "`on`: this node gets no read queries while it is a standby", false},
    {"HA_LAPSE_MS", "20000", "a primary whose lease ran out stays up so long, refusing clients, 0 to 600000", false},
    {"HA_SICK_MS", "10000", "PostgreSQL is sick if no commit or new session succeeds for so long, 2000 to 600000; 0 = off", false},
    {"HA_START_TIMEOUT_MS", "60000", "end a start of PostgreSQL that makes no progress for so long, 5000 to 86400000", false},
    {"HA_DISK_RESERVE", "64MB", "a primary with less free space is sick; size of the ballast file; 0 = off", false},
    {"HA_REWIND", "on", "`off`: always use a base backup, never pg_rewind", false},
    {"HA_CLONE_FROM", "primary", "preferred source of base backups: `primary`, `replica` (any standby), or an address", false},
    {"HA_CLONE_RATE", "0", "maximum rate of a base backup per second: bytes, kB, MB, GB (32kB to 1GB); 0 = no limit", false},
    {"HA_KEEP_OLD", "0", "number of replaced data directories to keep, 0 to 9", false},
    {"HA_SLOT_TTL", "86400", "seconds until the replication slot of an absent member is dropped, up to 30 days; 0 = never", false},
    {"HA_BOOT_GRACE_MS", "15000", "how long to wait for the last primary after the whole cluster was restarted", false},
    {"HA_LEVEL_PAUSE_MS", "600000", "how long after an update the version before can still be started", false},
    {"HA_PEER_PORT", "7420", "port for the connections between agents", false},
    {"HA_HTTP_PORT", "8008", "port of the HTTP API", false},
    {"HA_HTTP_TLS", "optional", "required: the HTTP port refuses plain HTTP", false},
    {"HA_HTTP_CLIENT_CERT", "optional", "required: HTTP clients need a certificate", false},
    {"HA_HTTP_NETWORKS", "all", "networks that may use the HTTP port, besides the members", false},
    {"HA_LISTEN", "NODE_IP if local, else all", "address that the agent and PostgreSQL listen on", false},
    {"HA_CLIENT_NETWORKS", "all", "networks that clients may connect from: 10.0.0.0/8,fd00::/8", false},
    {"HA_CLIENT_TLS", "optional", "`required`: PostgreSQL refuses clients that connect over TCP without TLS", false},
    {"HA_TLS_NAMES", "none", "more DNS names and addresses for this node's certificates, separated by commas", false},
    {"HA_TLS_CA_FILE", "none", "CAs of an own PKI; with HA_TLS_CERT_FILE they replace the derived CA", false},
    {"HA_TLS_CERT_FILE", "issued by the agent", "this node's certificate; read again when it changes", false},
    {"HA_TLS_KEY_FILE", "made by the agent", "its private key", false},
    {"HA_TLS_POSTGRES_CERT_FILE", "HA_TLS_CERT_FILE", "a separate certificate for PostgreSQL", false},
    {"HA_TLS_POSTGRES_KEY_FILE", "HA_TLS_KEY_FILE", "its private key", false},
    {"PGPOOL_HOSTS", "none", "names or addresses of the gateways, separated by commas or spaces", false},
    {"PGPOOL_PCP_PORT", "9898", "the gateways' PCP port", false},
    {"PCP_USER", "POSTGRES_USER", "user that the agent logs in as over PCP", false},
    {"PCP_PASSWORD", "derived from HA_CLUSTER_SECRET", "that user's password", true},
    {"HA_STATE_DIR", "/var/lib/hawser", "directory of the agent's durable state", false},
    {"HA_RUN_DIR", "/run/hawser", "directory of sockets and the lease page; should be a tmpfs", false},
    {"HA_LIB_DIR", "where they are installed", "directory of haguard and of ha_fence_15.so (of the server's major version)", false},
    {"HA_PG_BIN", "detected", "directory of PostgreSQL's programs", false},
    {"HA_PG_USER", "postgres, or the agent's user", "user that PostgreSQL runs as", false},
    {"HA_FENCE", "on", "`off`: PostgreSQL does not check the lease itself (unsafe; logged at each start)", false},
    {"HA_INITDB_SCRIPTS", "/docker-entrypoint-initdb.d", "scripts that run once, after the first initdb", false},
    {"HA_LOG_LEVEL", "info", "error, warn, info or debug", false},
    {"HA_LOG_FORMAT", "plain", "plain or json", false},
    /* clang-format on */
};

/* Variables of the other programs of this project, which share environments with the agent. */
static const char *const FOREIGN[] = {"HA_URL", "HA_GATEWAYS", NULL};

extern char **environ;

const struct config_variable *
config_variables(size_t *n)
{
    *n = HA_COUNT_OF(VARIABLES);
    return VARIABLES;
}

static const struct config_variable *
find_variable(const char *name, size_t len)
{
    for (size_t i = 0; i < HA_COUNT_OF(VARIABLES); i++) {
        if (strlen(VARIABLES[i].name) == len && strncmp(VARIABLES[i].name, name, len) == 0) {
            return &VARIABLES[i];
        }
    }
    return NULL;
}

/* An empty variable counts as one that is not set: stack files leave many empty. */
static const char *
get(const char *name)
{
    const char *value = getenv(name);

    return value == NULL || value[0] == 0 ? NULL : value;
}

const char *
config_env(const char *name)
{
    REQUIRE(find_variable(name, strlen(name)) != NULL, "every variable is in the table");
    return get(name);
}

int
config_env_secrets(struct secrets *out, unsigned wanted, struct err *err)
{
    return secrets_read(out, wanted, getenv, err);
}

/* Overwrites the value in the process's environment and takes the variable out. */
static void
forget(const char *name)
{
    char *value = getenv(name);

    if (value != NULL) {
        key_wipe(value, strlen(value)); /* /proc/PID/environ shows this very memory */
        (void)unsetenv(name);
    }
}

void
config_warn(struct config *config, const char *fmt, ...)
{
    va_list args;

    if (config->n_warnings == CONFIG_WARNINGS_MAX) {
        return;
    }
    char *text = config->warnings[config->n_warnings++];
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof config->warnings[0], fmt, args);
    va_end(args);
}

int
config_text(const char *name, const char *fallback, char *out, size_t size, struct err *err)
{
    const char *value = config_env(name);
    const char *text = value == NULL ? fallback : value;

    if (strlen(text) >= size) {
        return err_set(err,
                       HA_EINVAL,
                       "%s=%.40s...: too long; allowed: less than %zu characters",
                       name,
                       text,
                       size);
    }
    memcpy(out, text, strlen(text) + 1);
    return HA_OK;
}

/* As the official image has it, these three may stand in a file as well: a Docker secret. */
int
config_text_or_file(const char *name, const char *fallback, char *out, size_t size, struct err *err)
{
    char file[NAME_WITH_FILE_MAX];
    struct secret_text text;

    (void)snprintf(file, sizeof file, "%s_FILE", name);
    if (get(file) == NULL) {
        return config_text(name, fallback, out, size, err);
    }
    if (secret_text_read(name, config_env(name), get(file), &text, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (text.len >= size) {
        return err_set(err, HA_EINVAL, "%s: too long; allowed: %zu characters", file, size - 1);
    }
    memcpy(out, text.bytes, text.len + 1);
    return HA_OK;
}

/* A mistyped HA_ name would silently mean its default. */
void
config_env_check_names(struct config *config)
{
    for (char **at = environ; at != NULL && *at != NULL; at++) {
        size_t len = strcspn(*at, "=");
        bool is_known = strncmp(*at, "HA_", 3) != 0 || find_variable(*at, len) != NULL;

        for (size_t i = 0; !is_known && FOREIGN[i] != NULL; i++) {
            is_known = strlen(FOREIGN[i]) == len && strncmp(*at, FOREIGN[i], len) == 0;
        }
        if (!is_known && len > 5 && strncmp(*at + len - 5, "_FILE", 5) == 0) {
            const bool is_other = len > 11 && strncmp(*at + len - 11, "_OTHER", 6) == 0;
            const struct config_variable *v = find_variable(*at, len - (is_other ? 11 : 5));

            is_known = v != NULL && v->is_secret;
        }
        if (!is_known) {
            config_warn(config, "%.*s: unknown variable, ignored", (int)len, *at);
        }
    }
}

/*
 * What people set for psql in the container is not meant for the agent: libpq would take a password
 * or options from there wherever the agent gives none. A variable of ours that begins like libpq's
 * is in the table, PGTZ is for PostgreSQL itself.
 */
static void
forget_libpq(void)
{
    char name[64];

    for (char **at = environ; at != NULL && *at != NULL;) {
        const size_t len = strcspn(*at, "=");

        if (strncmp(*at, "PG", 2) != 0 || (*at)[len] != '=' || len >= sizeof name ||
            find_variable(*at, len) != NULL || strncmp(*at, "PGTZ=", 5) == 0) {
            at++;
            continue;
        }
        (void)snprintf(name, sizeof name, "%.*s", (int)len, *at);
        forget(name);
        at = environ;
    }
}

void
config_env_clean(void)
{
    for (size_t i = 0; i < HA_COUNT_OF(VARIABLES); i++) {
        if (VARIABLES[i].is_secret) {
            forget(VARIABLES[i].name);
        }
    }
    forget_libpq();
}
