/*
 * pg_slots.h - replication slots: of the members, and those that people made.
 */
#ifndef HA_POSTGRES_PG_SLOTS_H
#define HA_POSTGRES_PG_SLOTS_H

#include <stdbool.h>

#include "agent/core/io/pg_slots.h"
#include "base/err.h"

struct postgres;

void pg_slots_set(struct postgres *pg, const struct pg_slots *wish);
void pg_slots_set_following(struct postgres *pg, bool is_following);
/* See slots_rescue(). */
int pg_slots_before_start(struct postgres *pg, struct err *err) HA_MUST_CHECK;
/* A rewind or a copy begins: the slots that only this server has will be lost. */
void pg_slots_before_replacing(struct postgres *pg);
/* The voter of that slot is heard of, and up in the history that the cluster follows. */
bool pg_slots_is_heard(const struct postgres *pg, const char *name);

/* See postgres_look_afresh(). */
void pg_slots_look_afresh(struct postgres *pg);
bool pg_slots_is_looking(struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_slots_open(struct postgres *pg);
void pg_slots_on_look(struct postgres *pg);
void pg_slots_stop(struct postgres *pg);
void pg_slots_close(struct postgres *pg);

#endif
