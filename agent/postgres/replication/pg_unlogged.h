/*
 * pg_unlogged.h - whether a primary has unlogged tables, whose rows no standby gets.
 *
 * It is read from the names of the files, in the thread pool: SQL would need a session in every
 * database.
 */
#ifndef HA_POSTGRES_PG_UNLOGGED_H
#define HA_POSTGRES_PG_UNLOGGED_H

struct postgres;

/* As a part: see pg_parts.h. */
void pg_unlogged_open(struct postgres *pg);
void pg_unlogged_on_look(struct postgres *pg);

#endif
