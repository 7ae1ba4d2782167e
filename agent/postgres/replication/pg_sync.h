/*
 * pg_sync.h - synchronous_standby_names: whom commits wait for.
 */
#ifndef HA_POSTGRES_PG_SYNC_H
#define HA_POSTGRES_PG_SYNC_H

#include <stdbool.h>

#include "agent/core/io/pg_sync.h"

struct pg_text;
struct postgres;

/* See postgres_set_sync(). */
void pg_sync_set(struct postgres *pg, const struct sync_names *names);

/* As a part: see pg_parts.h. */
void pg_sync_open(struct postgres *pg);
void pg_sync_start(struct postgres *pg);
void pg_sync_on_look(struct postgres *pg);
void pg_sync_stop(struct postgres *pg);
void pg_sync_close(struct postgres *pg);
void pg_sync_add_settings(const struct postgres *pg, struct pg_text *text);
void pg_sync_on_foreign_names(struct postgres *pg, bool is_empty);

#endif
