/*
 * oldest.h - the age of a PgBouncer's transactions, which its console does not show.
 *
 * A transaction is taken to last while one server connection stays with one client, and says
 * nothing. So a slow transaction of many statements may count as several.
 */
#ifndef HA_HAPOOL_PGBOUNCER_OLDEST_H
#define HA_HAPOOL_PGBOUNCER_OLDEST_H

#include "tools/hapool/pgbouncer/console.h"

#define OLDEST_MAX 1024 /* further transactions are not followed */

/* Begins as zeroes. */
struct oldest {
    unsigned n;
    struct running {
        char key[96];
        int64_t seen_at;
    } running[OLDEST_MAX];
};

/* When the oldest running transaction was first seen by these calls; 0 if none runs. */
int64_t oldest_look(struct oldest *oldest, struct console *console, int64_t now);

#endif
