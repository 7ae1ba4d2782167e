#include "agent/postgres/access/pg_reach.h"

#include <string.h>

#include "agent/postgres/common/pg_context.h"

bool
pg_reach_is_other_site(const struct postgres *pg, const char *host)
{
    for (size_t i = 0; i < pg->config.n_other_site; i++) {
        if (strcmp(pg->config.other_site[i], host) == 0) {
            return true;
        }
    }
    return false;
}

uint16_t
pg_reach_port(const struct postgres *pg, const char *host)
{
    return pg->config.variables.source_port != 0 && pg_reach_is_other_site(pg, host)
               ? pg->config.variables.source_port
               : pg->config.port;
}

const char *
pg_reach_sslmode(const struct postgres *pg, const char *host)
{
    return pg_reach_is_other_site(pg, host) ? pg->config.source_sslmode : NULL;
}
