/*
 * pg_upkeep.h - what a primary needs so that others can be rewound to it and copied from it.
 */
#ifndef HA_POSTGRES_PG_UPKEEP_H
#define HA_POSTGRES_PG_UPKEEP_H

struct postgres;

/* As a part: see pg_parts.h. */
void pg_upkeep_open(struct postgres *pg);
void pg_upkeep_start(struct postgres *pg);
void pg_upkeep_on_look(struct postgres *pg);
void pg_upkeep_close(struct postgres *pg);

#endif
