/*
 * pg_slots_rescue.h - a server comes back after a slot has filled its disk.
 *
 * PostgreSQL needs room to start, and must run to drop a slot. So the agent removes the slot and
 * its oldest WAL from the files. Blocks for that, while no server runs.
 */
#ifndef HA_POSTGRES_PG_SLOTS_RESCUE_H
#define HA_POSTGRES_PG_SLOTS_RESCUE_H

#include "base/err.h"

struct lost_slots;
struct postgres;

/* Before a start writes anything. HA_ENOSPC if slots fill the disk, and are to be kept. */
int slots_rescue(struct postgres *pg, struct lost_slots *lost, struct err *err) HA_MUST_CHECK;

#endif
