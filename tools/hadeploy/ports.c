/*
 * The ports that the stack publishes. Swarm would accept one that is taken in host mode, and leave
 * the task pending for ever.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/names.h"
#include "tools/hadeploy/hadeploy.h"

#define SESSION "PGBOUNCER_SESSION_PORT"
#define OURS "database witness pgpool pgbouncer haproxy"

/* Pairs of a name and its default. */
static char **
published(const char *gateway)
{
    const char *all = "PORT_DATABASE 5432 HA_PEER_PORT 7420 HA_HTTP_PORT 8008";

    if (*get("HA_BACKUP") != '\0') {
        all = format("%s HA_BACKUP_PORT 8432", all);
    }
    if (strcmp(gateway, "pgbouncer") != 0) {
        all = format("%s PGPOOL_PORT 9999", all);
    }
    if (names_contain("pgpool both", gateway) && !matches(get("PGPOOL_READ_PORT"), "^0?$")) {
        all = format("%s PGPOOL_READ_PORT 0", all);
    }
    if (strcmp(gateway, "haproxy") == 0) {
        all = format("%s HAPROXY_WRITE_PORT 5000 HAPROXY_READ_PORT 5001", all);
    } else if (strcmp(gateway, "pgpool") != 0) {
        all = format("%s PGBOUNCER_PORT 6432 PGBOUNCER_READ_PORT 6433 %s",
                     all,
                     strcmp(get(SESSION), "0") == 0 ? "" : SESSION " 6434");
    }
    return items(all);
}

static bool
is_port(const char *name, const char *text)
{
    if (!matches(text, "^[1-9][0-9]*$") || strtoul(text, NULL, 10) > UINT16_MAX) {
        TELL("fault %s=%s: the value must be a port number from 1 to 65535", name, text);
        return false;
    }
    return true;
}

/* A file of 0.1.0 does not know this port, and may have given its number to something else. */
static bool
yields(const char *name, const char *to)
{
    if (strcmp(name, SESSION) != 0 || *get(name) != '\0') {
        return false;
    }
    TELL("note %s already uses port 6434, so PgBouncer has no port for session pooling. To choose "
         "another port, set " SESSION,
         to);
    set(SESSION, "0");
    return true;
}

void
check_own_ports(const char *gateway)
{
    static const char *name_of[UINT16_MAX + 1];

    if (*get("PGPOOL_NETWORK_PORT") != '\0') {
        (void)is_port("PGPOOL_NETWORK_PORT", get("PGPOOL_NETWORK_PORT"));
    }
    for (char **p = published(gateway); *p != NULL; p += 2) {
        const bool is_given = *get(p[0]) != '\0';
        const char *text = is_given ? get(p[0]) : p[1];
        const char **first = is_port(p[0], text) ? &name_of[strtoul(text, NULL, 10)] : NULL;

        if (first != NULL && *first == NULL) {
            *first = p[0];
        } else if (first != NULL && !yields(p[0], *first)) {
            TELL("fault %s=%s: %s uses the same port. Choose a different port for one of them%s",
                 is_given ? p[0] : *first,
                 text,
                 is_given ? *first : p[0],
                 is_given && strcmp(p[0], "PGPOOL_PORT") == 0
                     ? ". To give Pgpool-II that port only on the stack's network, set "
                       "PGPOOL_NETWORK_PORT"
                     : "");
        }
    }
}

const char *
check_others_ports(void)
{
    const char *unpublished = ""; /* only the nodes know of other programs */
    const char *stack = format("%s_", get("STACK"));

    for (char **p = published(get("gateway")); *p != NULL; p += 2) {
        const char *port = *get(p[0]) != '\0' ? get(p[0]) : p[1];
        const char *other = NULL;
        bool may_work = false;

        for (char *rest = format("%s", get("ports")); rest != NULL;) {
            char *line = strsep(&rest, "\n");
            char **word = items(line);

            if (!matches(line, format("^[^ ]+ %s tcp ", port))) {
                continue;
            }
            /* The stack has it already, and a deployment may be the answer to a lost primary. */
            if (strncmp(word[0], stack, strlen(stack)) == 0 &&
                names_contain(OURS, word[0] + strlen(stack))) {
                may_work = true;
            } else {
                other = word[0];
                /* It may be kept to nodes that have no task of this stack. */
                may_work |= matches(line, " tcp host [^ ]") &&
                            !matches(line, " host node.labels.database ?!= ?false *$");
            }
        }
        if (other == NULL && !may_work) {
            unpublished = format("%s %s=%s", unpublished, p[0], port);
        } else if (other != NULL && !yields(p[0], other)) {
            TELL("%s %s=%s: the service %s publishes that port%s",
                 may_work ? "note" : "fault",
                 p[0],
                 port,
                 other,
                 may_work ? " too, so the two cannot run on the same node"
                          : ". Choose a free port");
        }
    }
    return unpublished;
}
