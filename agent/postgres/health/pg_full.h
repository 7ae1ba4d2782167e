/*
 * pg_full.h - a standby whose disk is full stays down, and keeps the room that a rebuild needs.
 */
#ifndef HA_POSTGRES_PG_FULL_H
#define HA_POSTGRES_PG_FULL_H

#include "base/err.h"

struct postgres;

/* Before a start writes anything. HA_ENOSPC if that start would only end in the next crash. */
int pg_full_check_start(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* Before a rebuild writes its first small files. */
void pg_full_make_room(const struct postgres *pg);

#endif
