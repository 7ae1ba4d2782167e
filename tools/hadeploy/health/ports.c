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

/* The names of their variables. */
static const char *const *
published(void)
{
    const char *all = "PORT_DATABASE HA_PEER_PORT HA_HTTP_PORT";

    if (*env_get("HA_BACKUP") != '\0') {
        all = format("%s HA_BACKUP_PORT", all);
    }
    if (request.gateway != USE_PGBOUNCER) {
        all = format("%s PGPOOL_PORT", all);
    }
    if (wants_pgpool() && !matches(env_get("PGPOOL_READ_PORT"), "^0?$")) {
        all = format("%s PGPOOL_READ_PORT", all);
    }
    if (request.gateway == USE_HAPROXY) {
        all = format("%s HAPROXY_WRITE_PORT HAPROXY_READ_PORT", all);
    } else if (wants_pgbouncer()) {
        all = format("%s PGBOUNCER_PORT PGBOUNCER_READ_PORT %s",
                     all,
                     strcmp(env_get(SESSION), "0") == 0 ? "" : SESSION);
    }
    return list_items(split(all));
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
    if (strcmp(name, SESSION) != 0 || *env_get(name) != '\0') {
        return false;
    }
    TELL("note %s already uses port 6434, so PgBouncer has no port for session pooling. To choose "
         "another port, set " SESSION,
         to);
    env_export(SESSION, "0");
    return true;
}

void
check_own_ports(void)
{
    static const char *name_of[UINT16_MAX + 1];

    if (*env_get("PGPOOL_NETWORK_PORT") != '\0') {
        (void)is_port("PGPOOL_NETWORK_PORT", env_get("PGPOOL_NETWORK_PORT"));
    }
    for (const char *const *p = published(); *p != NULL; p++) {
        const bool is_given = *env_get(p[0]) != '\0';
        const char *text = is_given ? env_get(p[0]) : default_of(p[0]);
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

struct list
check_others_ports(struct list taken)
{
    struct list unpublished = {0}; /* only the nodes know of other programs */
    const char *stack = format("%s_", env_get("STACK"));

    for (const char *const *p = published(); *p != NULL; p++) {
        const char *port = *env_get(p[0]) != '\0' ? env_get(p[0]) : default_of(p[0]);
        const char *other = NULL;
        bool may_work = false;

        EACH_IN(line, taken) {
            const char *service = list_item(split(line), 0);

            if (!matches(line, format("^[^ ]+ %s tcp ", port))) {
                continue;
            }
            /* The stack has it already, and a deployment may be the answer to a lost primary. */
            if (strncmp(service, stack, strlen(stack)) == 0 &&
                names_contain(OURS, service + strlen(stack))) {
                may_work = true;
            } else {
                other = service;
                /* It may be kept to nodes that have no task of this stack. */
                may_work |= matches(line, " tcp host [^ ]") &&
                            !matches(line, " host node.labels.database ?!= ?false *$");
            }
        }
        if (other == NULL && !may_work) {
            list_add(&unpublished, format("%s=%s", p[0], port));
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
