/*
 * pg_running.h - the settings that the server runs with, against those that it should have.
 *
 * The server lists them on its pulse page after each reload, so no session is needed. From this
 * come the facts (struct pg_settings_facts) and the rows of `hactl settings`. Without ha_fence
 * there is no list, and nothing is known to be pending.
 *
 * Threads: the loop's.
 */
#ifndef HA_POSTGRES_PG_RUNNING_H
#define HA_POSTGRES_PG_RUNNING_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct pg_user_conf;
struct postgres;
struct server_fit;

/* One setting of this node. Its texts are valid during the callback. */
struct pg_running_row {
    const char *name;
    const char *value;      /* as the server has it; NULL = not known */
    const char *configured; /* as its source gives it; NULL = no operator does */
    const char *source;     /* in words: docs/guide/settings.md lists them */
    bool is_pending;        /* it needs a restart */
};

typedef void (*pg_running_fn)(void *data, const struct pg_running_row *row);

/* Calls `visit` once for each setting that a file, the agent or an operator gives. */
void pg_running_walk(const struct postgres *pg, pg_running_fn visit, void *data);

const struct server_fit *pg_running_fit(const struct postgres *pg);

/* PostgreSQL's words for what it has refused, or "". Valid until the loop goes on. */
const char *pg_running_refusal(const struct postgres *pg);

/* Removes each setting of ALTER SYSTEM whose value is the declared one, and whose name is in
 * `only`, unless that is NULL. HA_EREFUSED when the server is not up. */
int pg_running_drop_adopted(struct postgres *pg,
                            const struct pg_user_conf *only,
                            struct err *err) HA_MUST_CHECK;

/* See postgres_set_imposed(). */
void pg_running_set_imposed(struct postgres *pg, uint8_t imposed);

/* As a part: see pg_parts.h. pg_running_start() forgets the server before. */
void pg_running_init(struct postgres *pg);
void pg_running_start(struct postgres *pg);
void pg_running_on_look(struct postgres *pg);
void pg_running_free(struct postgres *pg);

#endif
