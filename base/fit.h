/*
 * fit.h - whether settings of different programs fit together.
 *
 * hadeploy and hactl ask before a change. The findings ask about the values in force, which may
 * have come any other way. Pure.
 */
#ifndef HA_BASE_FIT_H
#define HA_BASE_FIT_H

#include <stdbool.h>
#include <stdint.h>

/* What initdb writes into postgresql.conf, whatever the machine has. */
#define INITDB_MAX_CONNECTIONS 100
#define INITDB_SHARED_BUFFERS "128MB"
#define INITDB_MAX_WAL_SIZE "1GB"
#define INITDB_MIN_WAL_SIZE "80MB"

/* The agent's defaults of superuser_reserved_connections and reserved_connections. */
#define FIT_RESERVED_FOR_SUPERUSERS 8
#define FIT_RESERVED_FOR_REWINDS 2

#define FIT_POOL_SIZE "20" /* default_pool_size of PgBouncer */

/* The most connections that gateways can open to the primary. */
struct fit_gateways {
    unsigned long of_pgpools;
    unsigned long of_pgbouncers; /* for one role and database */
};

enum fit_verdict {
    FIT_ROOM,
    FIT_DOUBTFUL, /* only with PgBouncer's pools, which its clients may never fill */
    FIT_SHORT,
};

/* `processes` are those of the usual port. The primary serves the read port too when there is no
 * standby; that port caches no connection, so its spare processes have none. */
static inline unsigned long
fit_of_pgpool(unsigned long processes, unsigned long read_sessions)
{
    return processes + read_sessions;
}

static inline unsigned long
fit_of_pgbouncer(unsigned long pool_size, bool has_session_port)
{
    return has_session_port ? 2 * pool_size : pool_size;
}

static inline enum fit_verdict
fit_connections(struct fit_gateways gateways, unsigned long max_connections, unsigned long reserved)
{
    const unsigned long all = gateways.of_pgpools + gateways.of_pgbouncers;

    if (gateways.of_pgpools > 0 && gateways.of_pgpools + reserved > max_connections) {
        return FIT_SHORT;
    }
    return all > 0 && all + reserved > max_connections ? FIT_DOUBTFUL : FIT_ROOM;
}

/* After a restart, a delayed standby leaves its slot unused for as long as its delay. */
static inline bool
fit_delay_outlasts_slot(uint32_t delay_ms, uint32_t slot_ttl_ms)
{
    return slot_ttl_ms != 0 && delay_ms >= slot_ttl_ms;
}

#endif
