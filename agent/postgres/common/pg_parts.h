/*
 * pg_parts.h - what cares for a running server beside any operation, a part each.
 *
 * The table of parts stands in postgres.c. What lies below them calls them through this, so that no
 * part is called by name from below.
 */
#ifndef HA_POSTGRES_PG_PARTS_H
#define HA_POSTGRES_PG_PARTS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

#define PG_STATES_MAX 64

struct pg_text;
struct postgres;

/* Each may be NULL. */
struct pg_part {
    /* Makes a state that is needed without `open`, as by postgres_check(). */
    void (*init)(struct postgres *pg);
    void (*open)(struct postgres *pg);
    /* Instead of `open`, for a part that needs files, and so can fail. */
    int (*open_files)(struct postgres *pg, struct err *err);
    /* A server was started. */
    void (*start)(struct postgres *pg);
    /* With each answered look at it: see struct pg_look. */
    void (*on_look)(struct postgres *pg);
    /* Its sessions can wait: after a promotion it is told of no look for a second, while clients
     * that have waited log in. */
    bool yields_to_clients;
    /* It ends, or is gone. May come again. */
    void (*stop)(struct postgres *pg);
    /* Closes sessions and handles; after that nothing runs. */
    void (*close)(struct postgres *pg);
    /* What its state points to. Also where `open` was never called. */
    void (*free)(struct postgres *pg);
    /* Lines of the settings file, before and behind the operator's. */
    void (*add_defaults)(const struct postgres *pg, struct pg_text *text);
    void (*add_settings)(const struct postgres *pg, struct pg_text *text);
    /* Somebody else's synchronous_standby_names may have been in force, if only for a moment. */
    void (*on_foreign_names)(struct postgres *pg, bool is_empty);
};

/* Zeroed memory for the state of a part, which lasts as long as `pg`. Never NULL. */
void *pg_parts_new_state(struct postgres *pg, size_t size);

void pg_parts_init(struct postgres *pg);
int pg_parts_open(struct postgres *pg, struct err *err) HA_MUST_CHECK;
void pg_parts_start(struct postgres *pg);
void pg_parts_on_look(struct postgres *pg);
void pg_parts_stop(struct postgres *pg);
void pg_parts_close(struct postgres *pg);
void pg_parts_free(struct postgres *pg);
void pg_parts_add_defaults(const struct postgres *pg, struct pg_text *text);
void pg_parts_add_settings(const struct postgres *pg, struct pg_text *text);
void pg_parts_on_foreign_names(struct postgres *pg, bool is_empty);

#endif
