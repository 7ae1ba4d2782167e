#include "agent/config/config.h"

#include <stdio.h>
#include <string.h>

#include "agent/config/config_internal.h"
#include "agent/config/config_site.h"
#include "store/state/sync.h"
#include "trust/secrets/key.h"

#define RUN_DIR_DEFAULT "/run/hawser"
#define BOOT_GRACE_MS 15000
#define LEVEL_PAUSE_MS 600000       /* long enough to see that an update went wrong, and go back */
#define LEVEL_PAUSE_MS_MAX 86400000 /* for longer there is `hactl level hold` */
#define MAX_LAG (16ULL << 20)
#define PRIORITY 100
#define LAPSE_MS 20000
#define PAUSE_MS 5000
#define SICK_MS 10000
#define START_MS 60000
#define SICK_MS_LEAST 2000
#define DISK_RESERVE (64ULL << 20)
#define MILE_MS 2000

static int
read_path(const char *name, const char *fallback, char out[CONFIG_PATH_MAX], struct err *err)
{
    if (config_text(name, fallback, out, CONFIG_PATH_MAX, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (out[0] != '/') {
        return err_set(err, HA_EINVAL, "%s=%s: not absolute; allowed: a path from /", name, out);
    }
    return HA_OK;
}

static int
read_number(
    const char *name, uint64_t fallback, uint64_t min, uint64_t max, uint64_t *out, struct err *err)
{
    const char *value = config_env(name);

    *out = fallback;
    return value == NULL ? HA_OK : config_parse_number(name, value, min, max, out, err);
}

static int
read_choice(
    const char *name, uint8_t fallback, const char *const choices[], uint8_t *out, struct err *err)
{
    const char *value = config_env(name);

    *out = fallback;
    return value == NULL ? HA_OK : config_parse_choice(name, value, choices, out, err);
}

static int
read_port(const char *name, uint16_t fallback, uint16_t *out, struct err *err)
{
    uint64_t number;
    const int rc = read_number(name, fallback, 1, 65535, &number, err);

    *out = rc == HA_OK ? (uint16_t)number : 0;
    return rc;
}

static int
read_ports(struct config *out, struct err *err)
{
    int rc;

    if ((rc = read_port("PORT_DATABASE", 5432, &out->port_database, err)) != HA_OK ||
        (rc = read_port("HA_PEER_PORT", 7420, &out->port_peer, err)) != HA_OK ||
        (rc = read_port("HA_HTTP_PORT", 8008, &out->port_http, err)) != HA_OK) {
        return rc;
    }
    if (out->port_database == out->port_peer || out->port_database == out->port_http ||
        out->port_peer == out->port_http) {
        return err_set(err,
                       HA_EINVAL,
                       "PORT_DATABASE=%u, HA_PEER_PORT=%u, HA_HTTP_PORT=%u: two are equal; "
                       "allowed: three different ports",
                       out->port_database,
                       out->port_peer,
                       out->port_http);
    }
    return HA_OK;
}

static int
read_sync(struct declaration *d, struct err *err)
{
    static const char *const choices[] = {"off", "on", "quorum", "strict", NULL};
    uint64_t count;

    if (read_choice("HA_SYNC", SYNC_OFF, choices, &d->sync, err) != HA_OK ||
        read_number("HA_SYNC_COUNT", 0, 1, HA_VOTERS_MAX - 1, &count, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (d->sync == SYNC_OFF && count != 0) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_SYNC_COUNT=%u: it has no effect without HA_SYNC; allowed: together with "
                       "HA_SYNC=on, quorum or strict",
                       (unsigned)count);
    }
    d->sync_count = (uint8_t)count;
    return HA_OK;
}

/* The members are known last of all. */
static int
check_sync(const struct declaration *d, struct err *err)
{
    unsigned n_databases = 0;

    for (size_t i = 0; i < d->n_members; i++) {
        n_databases += d->members[i].kind == MEMBER_DATABASE;
    }
    if (d->sync_count != 0 && d->sync_count >= n_databases) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_SYNC_COUNT=%u: there are %u database members; allowed: fewer",
                       d->sync_count,
                       n_databases);
    }
    if (d->sync >= SYNC_QUORUM && n_databases < 2) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_SYNC=%s: there is no standby; allowed: off, on, or more in REPLICAS_IP",
                       sync_mode_text(d->sync));
    }
    return HA_OK;
}

static int
read_max_lag(struct declaration *d, struct err *err)
{
    const char *value = config_env("HA_MAX_LAG");

    d->max_lag = MAX_LAG;
    return value == NULL ? HA_OK : config_parse_bytes("HA_MAX_LAG", value, &d->max_lag, err);
}

/* When PostgreSQL counts as sick. */
static int
read_health(struct core_config *core, struct err *err)
{
    const char *reserve = config_env("HA_DISK_RESERVE");
    uint64_t sick;
    uint64_t start;
    uint64_t lapse;

    if (read_number("HA_SICK_MS", SICK_MS, 0, 600000, &sick, err) != HA_OK ||
        read_number("HA_LAPSE_MS", LAPSE_MS, 0, 600000, &lapse, err) != HA_OK ||
        read_number("HA_START_TIMEOUT_MS", START_MS, 5000, 86400000, &start, err) != HA_OK) {
        return HA_EINVAL;
    }
    core->lapse_ms = (uint32_t)lapse;
    core->start_ms = (uint32_t)start;
    if (sick != 0 && sick < SICK_MS_LEAST) {
        return err_set(
            err,
            HA_EINVAL,
            "HA_SICK_MS=%llu: too short for a busy machine; allowed: 2000 to 600000, or 0",
            (unsigned long long)sick);
    }
    core->sick_ms = (uint32_t)sick;
    core->disk_reserve = DISK_RESERVE;
    return reserve == NULL
               ? HA_OK
               : config_parse_bytes("HA_DISK_RESERVE", reserve, &core->disk_reserve, err);
}

/* How much of a dead primary's WAL a failover waits for. */
static int
read_mile(struct core_config *core, struct err *err)
{
    const char *bytes = config_env("HA_LAST_MILE");
    uint64_t ms;

    if (read_number("HA_LAST_MILE_MS", MILE_MS, 0, MILE_MS_MAX, &ms, err) != HA_OK) {
        return HA_EINVAL;
    }
    core->mile_ms = (uint32_t)ms;
    core->mile_bytes = MILE_BYTES_ANY;
    if (bytes != NULL &&
        config_parse_bytes("HA_LAST_MILE", bytes, &core->mile_bytes, err) != HA_OK) {
        return HA_EINVAL;
    }
    core->mile_bytes = ms == 0 ? 0 : core->mile_bytes;
    return HA_OK;
}

/* How planned work treats the clients of gateways. */
static int
read_hold(struct core_config *core, struct err *err)
{
    static const char *const pauses[] = {"go", "call-off", NULL};
    static const char *const returns[] = {"quiet", "now", "never", NULL};
    uint64_t pause;

    if (read_number("HA_PAUSE_MS", PAUSE_MS, 0, PAUSE_MS_MAX, &pause, err) != HA_OK ||
        read_choice("HA_PAUSE", ON_BUSY_GO, pauses, &core->on_busy, err) != HA_OK ||
        read_choice("HA_RETURN", ON_RETURN_QUIET, returns, &core->on_return, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (pause == 0 && core->on_busy == ON_BUSY_CALL_OFF) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_PAUSE=call-off: no gateway is asked with HA_PAUSE_MS=0; allowed: go");
    }
    core->pause_ms = (uint32_t)pause;
    return HA_OK;
}

/* What is special about this node. */
static int
read_tags(struct core_config *core, struct err *err)
{
    static const char *const switches[] = {"off", "on", NULL};
    uint8_t is_nosync;
    uint8_t is_noloadbalance;
    uint64_t priority;

    if (read_choice("HA_NOSYNC", 0, switches, &is_nosync, err) != HA_OK ||
        read_choice("HA_NOLOADBALANCE", 0, switches, &is_noloadbalance, err) != HA_OK ||
        read_number("HA_PRIORITY", PRIORITY, 0, 1000, &priority, err) != HA_OK) {
        return HA_EINVAL;
    }
    core->is_nosync = is_nosync != 0;
    core->is_noloadbalance = is_noloadbalance != 0;
    core->priority = (uint16_t)priority;
    return HA_OK;
}

static int
read_policy(struct config *out, struct err *err)
{
    static const char *const failovers[] = {"declared", "auto", NULL};
    static const char *const crashes[] = {"default", "failover", "restart", NULL};
    static const char *const stops[] = {"handover", "stop", NULL};
    static const char *const switches[] = {"off", "on", NULL};
    struct core_config *core = &out->core;
    struct declaration *d = &core->declaration;
    uint64_t lease;
    uint64_t grace;
    uint64_t pause;
    uint8_t is_nofailover;

    if (read_tags(core, err) != HA_OK || read_hold(core, err) != HA_OK ||
        read_choice("HA_FAILOVER", FAILOVER_DECLARED, failovers, &d->failover, err) != HA_OK ||
        read_choice("HA_ON_CRASH", ON_CRASH_DEFAULT, crashes, &core->on_crash, err) != HA_OK ||
        read_choice("HA_ON_STOP", ON_STOP_HANDOVER, stops, &core->on_stop, err) != HA_OK ||
        read_choice("HA_NOFAILOVER", 0, switches, &is_nofailover, err) != HA_OK ||
        read_number(
            "HA_LEASE_MS", HA_LEASE_MS_DEFAULT, HA_LEASE_MS_MIN, HA_LEASE_MS_MAX, &lease, err) !=
            HA_OK ||
        read_number("HA_BOOT_GRACE_MS", BOOT_GRACE_MS, 0, 3600000, &grace, err) != HA_OK ||
        read_number("HA_LEVEL_PAUSE_MS", LEVEL_PAUSE_MS, 0, LEVEL_PAUSE_MS_MAX, &pause, err) !=
            HA_OK ||
        read_number("HA_DECLARATION", 0, 0, INT64_MAX, &d->number, err) != HA_OK ||
        read_max_lag(d, err) != HA_OK || read_sync(d, err) != HA_OK ||
        read_health(core, err) != HA_OK || read_mile(core, err) != HA_OK ||
        config_read_rebuild(out, err) != HA_OK) {
        return HA_EINVAL;
    }
    d->lease_ms = (uint32_t)lease;
    core->boot_grace_ms = (uint32_t)grace;
    core->level_pause_ms = (uint32_t)pause;
    core->is_nofailover = is_nofailover != 0;
    return HA_OK;
}

/* What the official image knows, and must not be taken for done where it is not. */
static int
read_refused(struct err *err)
{
    static const char *const METHODS[] = {"scram-sha-256", "md5", NULL};
    const char *waldir = config_env("POSTGRES_INITDB_WALDIR");
    uint8_t method;

    if (waldir != NULL) {
        return err_set(err,
                       HA_EINVAL,
                       "POSTGRES_INITDB_WALDIR=%s: not supported, as a copied or rebuilt directory "
                       "must be whole; allowed: not set (put the volume on the fast disk)",
                       waldir);
    }
    return read_choice("POSTGRES_HOST_AUTH_METHOD", 0, METHODS, &method, err);
}

/* What would only show when data are founded, or copied with all that lies in them. */
static int
check_names(const struct config *out, struct err *err)
{
    const size_t len = strlen(out->pgdata);
    const bool is_role = strncmp(out->superuser, "pg_", 3) == 0;

    if (is_role || strncmp(out->replication_user, "pg_", 3) == 0) {
        return err_set(err,
                       HA_EINVAL,
                       "%s=%s: PostgreSQL keeps names with pg_ for itself; allowed: another name",
                       is_role ? "POSTGRES_USER" : "REPLICATION_USER",
                       is_role ? out->superuser : out->replication_user);
    }
    if (strncmp(out->state_dir, out->pgdata, len) == 0 && strchr("/", out->state_dir[len])) {
        return err_set(err,
                       HA_EINVAL,
                       "PGDATA=%s: HA_STATE_DIR=%s lies in it; allowed: a separate directory",
                       out->pgdata,
                       out->state_dir);
    }
    return HA_OK;
}

static int
read_database(struct config *out, struct err *err)
{
    if (read_refused(err) != HA_OK ||
        config_text_or_file("POSTGRES_USER", "postgres", out->superuser, CONFIG_USER_MAX, err) !=
            HA_OK ||
        config_text_or_file("POSTGRES_DB", out->superuser, out->database, CONFIG_USER_MAX, err) !=
            HA_OK ||
        config_text(
            "REPLICATION_USER", "replicator", out->replication_user, CONFIG_USER_MAX, err) !=
            HA_OK ||
        config_text_or_file("POSTGRES_INITDB_ARGS", "", out->initdb_args, CONFIG_TEXT_MAX, err) !=
            HA_OK ||
        config_text("POSTGRESQL_CONF", "", out->extra_conf, CONFIG_TEXT_MAX, err) != HA_OK ||
        config_text("POSTGRESQL_CONF_FILE", "", out->conf_file, CONFIG_PATH_MAX, err) != HA_OK ||
        config_text("HA_HBA_FILE", "", out->hba_file, CONFIG_PATH_MAX, err) != HA_OK ||
        config_text("HA_IDENT_FILE", "", out->ident_file, CONFIG_PATH_MAX, err) != HA_OK ||
        read_path("HA_ROLE_SECRETS_DIR", "/run/secrets/roles", out->role_secrets_dir, err) !=
            HA_OK ||
        read_path("PGDATA", "/var/lib/postgresql/data", out->pgdata, err) != HA_OK ||
        read_path("HA_STATE_DIR", "/var/lib/hawser", out->state_dir, err) != HA_OK ||
        read_path("HA_RUN_DIR", RUN_DIR_DEFAULT, out->run_dir, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (strcmp(out->superuser, out->replication_user) == 0) {
        return err_set(err,
                       HA_EINVAL,
                       "REPLICATION_USER=%s: the same as POSTGRES_USER; allowed: another name",
                       out->replication_user);
    }
    return check_names(out, err);
}

static int
read_server(struct config *out, struct err *err)
{
    static const char *const logs[] = {"agent", "stdout", "file", NULL};
    static const char *const auths[] = {"password", "trust", NULL};
    uint8_t is_trusted;

    if (read_choice("HA_POSTGRES_LOG", POSTGRES_LOG_AGENT, logs, &out->postgres_log, err) !=
            HA_OK ||
        read_choice("HA_LOCAL_AUTH", 0, auths, &is_trusted, err) != HA_OK) {
        return HA_EINVAL;
    }
    out->is_local_trusted = is_trusted != 0;
    return config_read_passed(out, err);
}

static int
read_gateways(struct config *out, struct err *err)
{
    if (config_text("PGPOOL_HOSTS", "", out->gateway_hosts, CONFIG_HOSTS_MAX, err) != HA_OK ||
        config_text("PCP_USER", out->superuser, out->pcp_user, CONFIG_USER_MAX, err) != HA_OK) {
        return HA_EINVAL;
    }
    return read_port("PGPOOL_PCP_PORT", 9898, &out->port_pcp, err);
}

int
config_read_changeable(struct config *out, struct err *err)
{
    static const char *const levels[] = {"error", "warn", "info", "debug", NULL};
    const char *networks = config_env("HA_CLIENT_NETWORKS");

    if (read_choice("HA_LOG_LEVEL", LOG_LEVEL_INFO, levels, &out->log_level, err) != HA_OK ||
        read_policy(out, err) != HA_OK || config_read_http(out, err) != HA_OK ||
        config_read_backup_plan(&out->backup.plan, err) != HA_OK) {
        return HA_EINVAL;
    }
    return config_parse_networks("HA_CLIENT_NETWORKS",
                                 networks == NULL ? "" : networks,
                                 out->client_networks,
                                 CONFIG_TEXT_MAX,
                                 err);
}

static int
read_all(struct config *out, config_self_fn ask, struct err *err)
{
    static const char *const formats[] = {"plain", "json", NULL};
    int rc;

    if ((rc = config_read_changeable(out, err)) != HA_OK ||
        (rc = read_choice("HA_LOG_FORMAT", LOG_FORMAT_PLAIN, formats, &out->log_format, err)) !=
            HA_OK ||
        (rc = read_ports(out, err)) != HA_OK || (rc = read_database(out, err)) != HA_OK ||
        (rc = read_gateways(out, err)) != HA_OK || (rc = config_read_hooks(out, err)) != HA_OK ||
        (rc = config_read_members(out, ask, err)) != HA_OK ||
        (rc = config_read_listen(out, err)) != HA_OK ||
        (rc = config_read_secrets(out, err)) != HA_OK || (rc = read_server(out, err)) != HA_OK ||
        (rc = config_read_host(out, err)) != HA_OK || (rc = config_read_tls(out, err)) != HA_OK ||
        (rc = config_read_backup(out, err)) != HA_OK ||
        (rc = config_read_site(out, err)) != HA_OK ||
        (rc = check_sync(&out->core.declaration, err)) != HA_OK) {
        return rc;
    }
    const char *fault = declaration_fault(&out->core.declaration);
    return fault == NULL ? HA_OK : err_set(err, HA_EINVAL, "the environment: %s", fault);
}

int
config_from_env(struct config *out, config_self_fn ask, struct err *err)
{
    int rc;

    memset(out, 0, sizeof *out);
    rc = config_env_check_names(err);
    if (rc == HA_OK) {
        rc = read_all(out, ask, err);
    }
    config_env_clean();
    if (rc != HA_OK) {
        config_wipe(out);
    }
    return rc;
}

int
config_http_from_env(struct config *out, struct err *err)
{
    memset(out, 0, sizeof *out);
    if (read_ports(out, err) != HA_OK ||
        read_path("HA_RUN_DIR", RUN_DIR_DEFAULT, out->run_dir, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (config_read_members(out, NULL, NULL) != HA_OK) {
        out->core.address[0] = 0; /* it listens on all, then */
    }
    return config_read_listen(out, err);
}

void
config_wipe(struct config *config)
{
    secrets_wipe(&config->secrets);
    key_wipe(&config->webhook_secret, sizeof config->webhook_secret);
}
