/*
 * pg_unlogged.h - whether a primary has unlogged tables, whose rows no standby gets.
 *
 * It is read from the names of the files, in the thread pool: SQL would need a session in every
 * database.
 */
#ifndef HA_POSTGRES_PG_UNLOGGED_H
#define HA_POSTGRES_PG_UNLOGGED_H

#include <stdbool.h>

struct postgres;

/* See postgres_look_afresh(). */
void pg_unlogged_look_afresh(struct postgres *pg);
bool pg_unlogged_is_looking(struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_unlogged_open(struct postgres *pg);
void pg_unlogged_on_look(struct postgres *pg);

#endif
