/*
 * The variables that only Pgpool has.
 */
#include "tools/hapool/pgpool/pgpool.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "tools/hapool/env.h"

#define WAIT_MS 10000 /* shorter than for PgBouncer, because a client that waits occupies a child */

#define AGENTS_DECIDE "the agents decide which servers are used"
#define SERVERS_JUDGE "hapool manages the logins, so use PGPOOL_HBA or PGPOOL_USERS_FILE instead"
#define OWN_FILES "hapool writes and reads these files"
#define OWN_TLS "use HA_TLS_CERT_FILE, HA_TLS_KEY_FILE and HA_TLS_CA_FILE instead"

static const struct settings_owned OWNED[] = {
    {"port", "use PGPOOL_PORT instead"},
    {"pcp_*", "use PGPOOL_PCP_PORT instead"},
    {"num_init_children", "use PGPOOL_NUM_INIT_CHILDREN instead"},
    {"max_pool", "a second cached connection would block DROP DATABASE"},
    {"load_balance_mode", "use PGPOOL_LOAD_BALANCE instead"},
    {"search_primary_node_timeout", "use HA_WAIT_MS instead"},
    {"backend_[!w]*", AGENTS_DECIDE ", so you can set only backend_weightN"},
    {"replication_mode", AGENTS_DECIDE},
    {"health_check_*", AGENTS_DECIDE},
    {"sr_check_*", AGENTS_DECIDE},
    {"fail*", AGENTS_DECIDE},
    {"follow_primary_command", AGENTS_DECIDE},
    {"auto_failback*", AGENTS_DECIDE},
    {"detach_false_primary", AGENTS_DECIDE},
    {"recovery_*", AGENTS_DECIDE},
    {"use_watchdog", AGENTS_DECIDE},
    {"delay_threshold*", "use HA_MAX_LAG instead"},
    {"enable_shared_relcache",
     "with a shared cache, one unreachable server would block all connections"},
    {"enable_pool_hba", SERVERS_JUDGE},
    {"pool_passwd", SERVERS_JUDGE},
    {"allow_clear_text_frontend_auth", SERVERS_JUDGE},
    {"ssl", OWN_TLS},
    {"ssl_key", OWN_TLS},
    {"ssl_*cert*", OWN_TLS},
    {"*socket_dir*", OWN_FILES},
    {"logdir", OWN_FILES},
    {"work_dir", OWN_FILES},
    {"pid_file_name", OWN_FILES},
    {"include", OWN_FILES},
    {NULL, NULL},
};

/* Pgpool takes any other word for `on`, also `no`. */
static const char BOOLEANS[] =
    "@(log_@(*connections|hostname|client_messages|pcp_processes|truncate_on_rotation)|*_statement|"
    "logging_collector|serialize_accept|allow_sql_comments|ignore_leading_white_space|"
    "check_unlogged_table|statement_level_load_balance|prefer_*|ssl_prefer_*|memory_cache_enabled|"
    "memqcache_auto_*|connection_cache)";
static const char BOOLEAN_VALUES[] = "@(on|off|true|false|1|0)";

/* A value goes between quotes as it is: Pgpool leaves backslashes to its regular expressions. */
static int
read_value(struct setting *s, struct err *err)
{
    const size_t len = strlen(s->value);

    if (len >= 2 && s->value[0] == '\'' && s->value[len - 1] == '\'') {
        memmove(s->value, s->value + 1, len - 2);
        s->value[len - 2] = 0;
    }
    for (const char *at = s->value; *at != 0; at++) {
        if (*at == '\'' || (*at == '\\' && *++at == 0)) {
            return err_set(err,
                           HA_EINVAL,
                           "PGPOOL_CONF: the value of %s contains a single quote or ends in a "
                           "backslash. You can write \\' and \\\\ only in a regular expression, "
                           "because Pgpool-II keeps the backslash in the value",
                           s->name);
        }
    }
    if (fnmatch(BOOLEANS, s->name, FNM_EXTMATCH) == 0 &&
        fnmatch(BOOLEAN_VALUES, s->value, FNM_EXTMATCH | FNM_CASEFOLD) != 0) {
        return err_set(err,
                       HA_EINVAL,
                       "PGPOOL_CONF: %s=%s is not valid. Set it to on or off",
                       s->name,
                       s->value);
    }
    return HA_OK;
}

static int
read_settings(struct settings *out, struct err *err)
{
    int rc = settings_parse("PGPOOL_CONF", env_get("PGPOOL_CONF"), OWNED, out, err);

    for (unsigned i = 0; rc == HA_OK && i < out->n; i++) {
        rc = read_value(&out->of[i], err);
    }
    return rc;
}

/* Names stand in files whose fields a colon divides. */
static int
check_name(const char *variable, const char *name, struct err *err)
{
    if (strpbrk(name, ":\\ \t'") != NULL) {
        return err_set(
            err,
            HA_EINVAL,
            "%s=%s: invalid name. Use a name without spaces, colons, backslashes or single quotes",
            variable,
            name);
    }
    return HA_OK;
}

int
pgpool_config_read(struct hapool_config *out, struct err *err)
{
    if (env_read(TO_PGPOOL, out, err) != HA_OK ||
        check_name("POSTGRES_USER", out->superuser, err) != HA_OK ||
        check_name("POSTGRES_DB", out->database, err) != HA_OK ||
        check_name("PCP_USER", out->pcp_user, err) != HA_OK ||
        read_settings(&out->settings, err) != HA_OK ||
        pgpool_hba_parse(env_get("PGPOOL_HBA"), out->hba, sizeof out->hba, err) != HA_OK) {
        return HA_EINVAL;
    }
    /* Only the library sees where a transaction ends, and only if the session passes Pgpool by. */
    out->can_hold = pgpool_interpreting_setting(out, PGPOOL_USUAL_PORT) == NULL;
    if (env_get("HA_WAIT_MS") == NULL) {
        out->wait_ms = WAIT_MS;
    }
    if (out->port == out->port_pcp) {
        return err_set(
            err,
            HA_EINVAL,
            "PGPOOL_PORT=%u: PGPOOL_PCP_PORT uses the same port. Choose a different port",
            out->port);
    }
    if (out->port_read == out->port || out->port_read == out->port_pcp) {
        return err_set(err,
                       HA_EINVAL,
                       "PGPOOL_READ_PORT=%u: %s uses the same port. Choose a different port",
                       out->port_read,
                       out->port_read == out->port ? "PGPOOL_PORT" : "PGPOOL_PCP_PORT");
    }
    return HA_OK;
}

/* Pgpool has no option to check. `reload` reads the file, and then finds no process. */
static int
try_setting(const struct hapool_config *config, const struct setting *s, struct err *err)
{
    /* NOLINTNEXTLINE(android-cloexec-memfd-create): Pgpool inherits it */
    const int fd = memfd_create("pgpool.conf", 0);
    char path[32];
    char said[256];
    const char *const argv[] = {config->program, "-f", path, "reload", NULL};
    const char *reason;

    if (fd < 0) {
        return err_set(err,
                       HA_EFAILED,
                       "PGPOOL_CONF cannot be checked, because the system call memfd_create fails. "
                       "Check the container's limits for memory and open files");
    }
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    (void)dprintf(fd,
                  "log_min_messages = info\n%s = '%s'\nlog_min_messages = info\n"
                  "log_destination = stderr\npid_file_name = '/dev/null/none'\n",
                  s->name,
                  s->value);
    (void)hapool_capture(argv, NULL, said, sizeof said);
    (void)close(fd);
    if (strstr(said, "pid file") != NULL || strstr(said, "DEBUG:") != NULL) {
        return HA_OK;
    }
    reason = strstr(said, ":  ");
    return err_set(err,
                   HA_EINVAL,
                   "PGPOOL_CONF: %s: %s; see the manual of Pgpool-II %u.%u",
                   s->name,
                   reason != NULL ? reason + 3 : said,
                   config->version / 100,
                   config->version % 100);
}

int
pgpool_config_try(const struct hapool_config *config, struct err *err)
{
    int rc = HA_OK;

    for (unsigned i = 0; rc == HA_OK && i < config->settings.n; i++) {
        rc = try_setting(config, &config->settings.of[i], err);
    }
    return rc;
}

/* The query cache and these logs work only where Pgpool reads the statements. */
const char *
pgpool_interpreting_setting(const struct hapool_config *config, enum pgpool_kind kind)
{
    static const char *const NAMES[] = {"memory_cache_enabled", /* always off at the read port */
                                        "log_statement",
                                        "log_per_node_statement",
                                        "notice_per_node_statement",
                                        "log_client_messages",
                                        "log_backend_messages"};

    for (size_t i = kind == PGPOOL_READ_PORT; i < HA_COUNT_OF(NAMES); i++) {
        const char *value = settings_get(&config->settings, NAMES[i], "off");

        if (fnmatch("@(off|false|0|none)", value, FNM_EXTMATCH | FNM_CASEFOLD) != 0) {
            return NAMES[i];
        }
    }
    return config->is_preloading ? NULL : "HAPOOL_PRELOAD=off";
}

/* That limit acts only while Pgpool itself waits in a graceful PCP command. */
bool
pgpool_has_table(const struct hapool_config *config)
{
    const char *limit = settings_get(&config->settings, "client_idle_limit_in_recovery", "0");

    return config->can_hold && !config->is_balancing && strcmp(limit, "0") == 0;
}
