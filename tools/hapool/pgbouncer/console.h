/*
 * console.h - a connection to the admin console of a PgBouncer, over its Unix socket.
 *
 * It is opened when it is needed. After a timeout it stays open, and the next command first waits
 * for the answer to the last: a PgBouncer that was frozen runs its commands in their order.
 *
 * Errors: HA_EREFUSED when PgBouncer answers with an error; others when it does not answer.
 */
#ifndef HA_HAPOOL_PGBOUNCER_CONSOLE_H
#define HA_HAPOOL_PGBOUNCER_CONSOLE_H

#include <libpq-fe.h>

#include "tools/hapool/hapool.h"

struct console {
    const char *dir; /* of the socket; the caller's memory */
    uint16_t port;
    PGconn *conn; /* NULL at first */
};

/* Sends a command, and does not wait for its answer. */
int console_send(struct console *console, const char *command, struct err *err) HA_MUST_CHECK;

/* Waits up to `ms` for the answer; HA_ETIMEOUT when it is still to come. `rows` may be NULL; after
 * HA_OK the caller frees it with PQclear(). */
int console_wait(struct console *console, int ms, PGresult **rows, struct err *err) HA_MUST_CHECK;

/* Both, with a deadline of a few seconds. */
int console_run(struct console *console, const char *command, PGresult **rows, struct err *err)
    HA_MUST_CHECK;

/* "" where this version of PgBouncer has no such column. */
const char *console_field(const PGresult *rows, int row, const char *column);

/* The sum of a column of SHOW POOLS, without the console's own pool; or an error, < 0. */
int console_count(struct console *console, const char *column, struct err *err);

void console_close(struct console *console);

#endif
