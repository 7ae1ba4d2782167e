/*
 * Whether the servers have room for all sessions of all gateways. base/fit.h decides that.
 */
#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "agent/core/io/gateway_facts.h"
#include "base/fit.h"
#include "tools/hadeploy/hadeploy.h"

#define RESERVED FIT_RESERVED_FOR_SUPERUSERS

/* The digits of the last value in postgresql.conf, in a *_CONF variable, or in the words of
 * pg_controldata. NULL if there is none. */
static const char *
find_setting(const char *name, const char *text)
{
    const char *digits = NULL;
    regmatch_t found[4];
    regex_t pattern;

    REQUIRE(regcomp(&pattern,
                    format("(^|\\||\xbf)[ \t]*%s( setting:)?[ \t=']+([0-9]+)", name),
                    REG_EXTENDED | REG_NEWLINE | REG_ICASE) == 0,
            "the pattern is right");
    for (; regexec(&pattern, text, 4, found, 0) == 0; text += found[0].rm_eo) {
        digits = text + found[3].rm_so;
    }
    return digits;
}

static unsigned long
setting(const char *name, const char *text, unsigned long otherwise)
{
    const char *digits = find_setting(name, text);

    return digits != NULL ? strtoul(digits, NULL, 10) : otherwise;
}

static unsigned long
number(const char *text, unsigned long otherwise)
{
    return *text != '\0' ? strtoul(text, NULL, 10) : otherwise;
}

unsigned long
connections_chosen(const char *conf_file)
{
    return setting(
        "max_connections", env_get("POSTGRESQL_CONF"), setting("max_connections", conf_file, 0));
}

static unsigned long
max_connections(const char *conf_file, const char *control)
{
    const unsigned long chosen = connections_chosen(conf_file);
    const unsigned long deployed = chosen != 0 ? chosen : INITDB_MAX_CONNECTIONS;
    /* `hactl settings` may have raised it. */
    const unsigned long running = setting("max_connections", control, 0);

    return running > deployed ? running : deployed;
}

static unsigned long
read_sessions(const char *port, const char *sessions)
{
    return number(port, 0) == 0 ? 0
                                : number(text_or(sessions, default_of("PGPOOL_READ_SESSIONS")), 0);
}

/* How many pools PgBouncer fills depends on its clients, so too many are never a fault. */
static void
check_pgbouncers(unsigned long of_pgpools, unsigned long most)
{
    const unsigned long size =
        setting("default_pool_size", env_get("PGBOUNCER_CONF"), strtoul(FIT_POOL_SIZE, NULL, 10));
    const unsigned long n =
        env_number("PGBOUNCER_REPLICAS") *
        fit_of_pgbouncer(size, number(env_get("PGBOUNCER_SESSION_PORT"), 1) != 0);

    if (wants_pgbouncer() &&
        fit_connections((struct fit_gateways){of_pgpools, n}, most, RESERVED) != FIT_ROOM) {
        TELL("note clients could be refused, because the gateways can open %lu connections to the "
             "primary, %lu of them from PgBouncer for one role and database, but the primary has "
             "max_connections=%lu and reserves %d of them. Raise max_connections, or lower "
             "default_pool_size in PGBOUNCER_CONF",
             of_pgpools + n,
             n,
             most,
             RESERVED);
    }
}

/* A file from before PGPOOL_REPLICAS keeps its size where a larger one would add up over nodes. */
static void
keep_former_default(void)
{
    if (strcmp(env_get("PGPOOL_DEPLOY_MODE"), "global") == 0 &&
        *env_get("PGPOOL_REPLICAS") == '\0' && *env_get("PGPOOL_NUM_INIT_CHILDREN") == '\0') {
        env_export("PGPOOL_NUM_INIT_CHILDREN", "32");
    }
}

unsigned long
connections_needed(unsigned long n_pgpools, unsigned long sessions)
{
    const unsigned long reads = env_number("PGPOOL_READ_SESSIONS");

    return n_pgpools * fit_of_pgpool(sessions + GATEWAY_SPARE_CHILDREN, reads) + RESERVED;
}

unsigned long
connections_per_pgpool(void)
{
    return env_number("PGPOOL_NUM_INIT_CHILDREN");
}

const char *
connections_raise(const char *conf_file, const char *control, unsigned long wanted)
{
    const char *had = env_get("POSTGRESQL_CONF");
    const char *digits = find_setting("max_connections", had);

    if (max_connections(conf_file, control) >= wanted) {
        return NULL;
    }
    if (digits == NULL) {
        return format("max_connections=%lu%s%s", wanted, *had != '\0' ? "|" : "", had);
    }
    return format(
        "%.*s%lu%s", (int)(digits - had), had, wanted, digits + strspn(digits, "0123456789"));
}

void
check_connections(const char *conf_file, const char *control, unsigned long n, struct pgpools had)
{
    keep_former_default();
    const unsigned long most = max_connections(conf_file, control);
    const unsigned long children = connections_per_pgpool();
    const unsigned long reads =
        read_sessions(env_get("PGPOOL_READ_PORT"), env_get("PGPOOL_READ_SESSIONS"));
    const unsigned long each = fit_of_pgpool(children + GATEWAY_SPARE_CHILDREN, reads);
    const unsigned long before =
        had.n *
        fit_of_pgpool(number(text_or(had.children, default_of("PGPOOL_NUM_INIT_CHILDREN")), 0) +
                          GATEWAY_SPARE_CHILDREN,
                      read_sessions(had.read_port, had.read_sessions));
    /* A file that a release has accepted, and what runs already, get a warning only. 0.1.0 accepted
     * every size, and had neither a read port nor PGPOOL_REPLICAS. */
    const bool is_new_file =
        reads > 0 || env_is_set("PGPOOL_LOCAL") || n == number(env_get("PGPOOL_REPLICAS"), 0);

    if (fit_connections((struct fit_gateways){.of_pgpools = n * each}, most, RESERVED) ==
        FIT_SHORT) {
        TELL("%s PGPOOL_NUM_INIT_CHILDREN=%lu: %sthe gateways can open %lu times %lu connections, "
             "%lu in total, but the server has max_connections=%lu and reserves %d of them, so "
             "clients could be refused. Use fewer connections or gateways, or set "
             "max_connections=%lu in POSTGRESQL_CONF",
             is_new_file && n * each > before ? "fault" : "note",
             children,
             reads > 0 ? format("with PGPOOL_READ_SESSIONS=%lu, ", reads) : "",
             n,
             each,
             n * each,
             most,
             RESERVED,
             n * each + RESERVED);
    }
    check_pgbouncers(n * each, most);
    if (n > 0 && strcmp(env_get("PGPOOL_LOAD_BALANCE"), "on") == 0) {
        TELL("note %s", GATEWAY_BALANCE_WARNING);
    }
}
