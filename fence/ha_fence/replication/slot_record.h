/*
 * slot_record.h - the WAL record in which a primary lists its failover slots (PostgreSQL 17 and
 * later). slot_copies.h says what a standby does with it.
 *
 * The record is a logical message of no database. No decoder delivers it, no client can write one,
 * and a server that does not know it skips it.
 */
#ifndef HA_FENCE_SLOT_RECORD_H
#define HA_FENCE_SLOT_RECORD_H

#include "postgres.h"

#include "access/xlogdefs.h"
#include "replication/slot.h"

#define SLOT_RECORD_PREFIX "hawser.slots.1" /* another layout needs another prefix */
#define SLOT_SNAPSHOT_PATH "pg_logical/snapshots/%X-%X.snap"

/* The message is one byte with this reason, followed by an entry for each slot. */
enum slot_record_reason {
    SLOT_RECORD_PERIODIC,
    SLOT_RECORD_URGENT, /* a slot is new, or the server is stopping */
};

/* Entries are not aligned. */
struct slot_entry {
    ReplicationSlotPersistentData data;
    uint32 n_mappings;    /* see fence_slot_count_mappings() */
    uint32 snapshot_size; /* the file of the restart position follows; a new slot needs none */
};

/* Writes and flushes the record, and returns its end. Returns InvalidXLogRecPtr if there is no
 * lease, or if neither this record nor the last one of this process lists a slot. */
XLogRecPtr fence_slot_record_write(enum slot_record_reason reason);

/* How many files describe the rewrites of system catalogs (VACUUM FULL) since that position. */
uint32 fence_slot_count_mappings(XLogRecPtr since);

#endif
