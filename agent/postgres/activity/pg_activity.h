/*
 * pg_activity.h - asks the server what its sessions are doing, and what has been slow.
 *
 * The result is a JSON object with an array of rows for each question of activity_sql.h:
 * "sessions", "limits" and, for PG_ACTIVITY_ALL, also "settings", "statistics", "statements" and
 * "tables". "unread" lists what could not be read. If the sessions are unknown, the result has only
 * "error".
 *
 * Threads: the loop's.
 */
#ifndef HA_POSTGRES_PG_ACTIVITY_H
#define HA_POSTGRES_PG_ACTIVITY_H

#include <jansson.h>
#include <stdbool.h>

#define PG_ACTIVITY_NAME_MAX 256 /* 63 characters of any encoding, in UTF-8 */

struct postgres;

enum pg_activity_scope {
    PG_ACTIVITY_WAITS, /* without the texts of statements */
    PG_ACTIVITY_ALL,
    PG_ACTIVITY_SCOPES,
};

/* `measured` is borrowed. */
typedef void (*pg_activity_fn)(void *data, json_t *measured);

/* Returns false if the server cannot be asked now. Otherwise `done` runs later, unless `pg` closes.
 * If a measurement of that scope is running already, only its own `done` runs. Unless `name` is "",
 * the statements and tables are only those of the database or role with that name. */
bool pg_activity_measure(struct postgres *pg,
                         enum pg_activity_scope scope,
                         const char *name,
                         pg_activity_fn done,
                         void *data);

/* As a part: see pg_parts.h. */
void pg_activity_open(struct postgres *pg);
void pg_activity_close(struct postgres *pg);

#endif
