/*
 * The settings that depend on the number of machines. `init` writes them, and `deploy` proposes
 * them to a cluster that grows.
 */
#include <sys/param.h>

#include "tools/hadeploy/deployment.h"

enum shape
starting_shape(size_t n_databases, size_t n_witnesses)
{
    return n_databases >= 3                      ? THREE_DATABASES
           : n_databases == 2 && n_witnesses > 0 ? WITH_WITNESS
                                                 : FEWER_VOTERS;
}

json_t *
starting_settings(enum shape shape)
{
    json_t *settings = json_object();

    EACH_IN(line, lines_of(part("starting-settings")->text)) {
        const char *const *row = list_items(split(line));

        if (split(line).n > FEWER_VOTERS && names_contain("all swarm", row[0]) &&
            !same(row[shape], "-")) {
            put_text(settings, row[1], row[shape]);
        }
    }
    return settings;
}

static size_t
count_gateway_nodes(const struct deployment *d)
{
    size_t n = 0;

    EACH(node, d->swarm.nodes) {
        n += local_has_gateway(node);
    }
    return n;
}

/* An own certificate lacks the names of local gateways. */
bool
starting_turns_local_on(const struct deployment *d, bool has_own_number)
{
    return count_gateway_nodes(d) >= 2 && list_has(d->gateways, "pgpool") && !has_own_number &&
           env_list("PGPOOL_LOCAL PGPOOL_DEPLOY_MODE HA_TLS_DIR").n == 0;
}

unsigned long
starting_max_connections(const struct deployment *d, bool turns_local_on, unsigned long sessions)
{
    const size_t n = turns_local_on || local_is_on(d) ? count_gateway_nodes(d) : 2;

    return MAX(3 * sessions, connections_needed(n, sessions));
}
