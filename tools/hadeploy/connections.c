/*
 * Whether the servers have room for all sessions of all Pgpool-II gateways. Each session has a
 * connection to each server.
 */
#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "agent/core/io/gateway_facts.h"
#include "tools/hadeploy/hadeploy.h"

#define MAX_CONNECTIONS_DEFAULT 100
#define CHILDREN_DEFAULT 40
#define RESERVED 8 /* superuser_reserved_connections, as the agent sets it */

/* The last value in postgresql.conf, in POSTGRESQL_CONF, or in the words of pg_controldata. */
static unsigned long
max_connections(const char *text, unsigned long otherwise)
{
    regmatch_t found[4];
    regex_t pattern;

    REQUIRE(regcomp(&pattern,
                    "(^|\\||\xbf)[ \t]*max_connections( setting:)?[ \t=']+([0-9]+)",
                    REG_EXTENDED | REG_NEWLINE | REG_ICASE) == 0,
            "the pattern is right");
    for (; regexec(&pattern, text, 4, found, 0) == 0; text += found[0].rm_eo) {
        otherwise = strtoul(text + found[3].rm_so, NULL, 10);
    }
    return otherwise;
}

static unsigned long
number(const char *name, unsigned long otherwise)
{
    return *get(name) != '\0' ? strtoul(get(name), NULL, 10) : otherwise;
}

void
check_connections(const char *conf_file)
{
    const unsigned long deployed = max_connections(
        get("POSTGRESQL_CONF"), max_connections(conf_file, MAX_CONNECTIONS_DEFAULT));
    /* `hactl settings` may have raised it. */
    const unsigned long running = max_connections(get("control"), 0);
    const unsigned long most = running > deployed ? running : deployed;
    const unsigned long n = number("n_pgpools", 0);
    const unsigned long each =
        number("PGPOOL_NUM_INIT_CHILDREN", CHILDREN_DEFAULT) + GATEWAY_SPARE_CHILDREN;
    const unsigned long before =
        number("had_pgpools", 0) * (number("had_children", 0) + GATEWAY_SPARE_CHILDREN);
    /* What ran before, or would have with a file of 0.1.0, is no reason to refuse a deployment. */
    const bool is_asked_for =
        *get("PGPOOL_NUM_INIT_CHILDREN") != '\0' ||
        (*get("PGPOOL_REPLICAS") != '\0' && n == number("PGPOOL_REPLICAS", 0));

    if (n > 0 && n * each + RESERVED > most) {
        TELL("%s PGPOOL_NUM_INIT_CHILDREN=%lu: the gateways can open %lu times %lu connections to "
             "each server, which has max_connections=%lu and reserves %d; allowed: fewer sessions "
             "or gateways, or max_connections=%lu in POSTGRESQL_CONF",
             is_asked_for && n * each > before ? "fault" : "note",
             each - GATEWAY_SPARE_CHILDREN,
             n,
             each,
             most,
             RESERVED,
             n * each + RESERVED);
    }
}
