/*
 * pool.h - one PgBouncer process, and the commands that bring it to an aim.
 *
 * Every step can be repeated, and what fails is tried again at the next call.
 */
#ifndef HA_HAPOOL_PGBOUNCER_POOL_H
#define HA_HAPOOL_PGBOUNCER_POOL_H

#include "tools/hapool/pgbouncer/aim.h"
#include "tools/hapool/pgbouncer/console.h"

/* Begins as zeroes. */
struct pool {
    pid_t pid;
    int64_t started_at;
    struct console console;
    struct console pauser; /* open while PAUSE waits for transactions */
    struct aim is;         /* what the process has been told */
    uint32_t used;         /* the nodes that it may have connections to */
    bool is_quiet;         /* it is paused, and no transaction runs */
    bool is_stale;         /* it has to read its files again; the caller may set this */
    bool is_resuming;      /* RESUME was sent, and not answered */
    int64_t settle_until;  /* its pools do not grow, and logins are waited for; 0 = not so */
    bool is_failing;       /* that is in the log */
};

/* Starts the process, or another in place of one that has ended. The aim has at least one host. */
int pool_start(struct pool *pool,
               const struct hapool_config *config,
               uint16_t port,
               const struct aim *aim,
               struct err *err) HA_MUST_CHECK;

/* Ms until it is to be called again, unless the aim changes or `pauser` gets its answer. */
int64_t pool_steer(struct pool *pool, const struct hapool_config *config, const struct aim *aim);

/* Those of `nodes` to which it has no connection, and makes no new one; none if it cannot tell. */
uint32_t pool_has_left(struct pool *pool, const struct hapool_config *config, uint32_t nodes);

#endif
