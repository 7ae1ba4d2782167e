/*
 * pg_unlogged.h - the unlogged tables of a primary, whose rows no standby gets.
 *
 * This part finds them, has them made logged for a switchover and unlogged again afterwards, and
 * reports those that a promotion or a crash has emptied. The names of the files show which
 * databases have any, so that no other database needs a session.
 */
#ifndef HA_POSTGRES_PG_UNLOGGED_H
#define HA_POSTGRES_PG_UNLOGGED_H

#include <stdbool.h>

struct postgres;
struct unlogged_wish;

void pg_unlogged_set_wish(struct postgres *pg, const struct unlogged_wish *wish);

/* See postgres_look_afresh(). */
void pg_unlogged_look_afresh(struct postgres *pg);
bool pg_unlogged_is_looking(struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_unlogged_open(struct postgres *pg);
void pg_unlogged_start(struct postgres *pg);
void pg_unlogged_on_look(struct postgres *pg);
void pg_unlogged_stop(struct postgres *pg);
void pg_unlogged_free(struct postgres *pg);

#endif
