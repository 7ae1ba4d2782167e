/*
 * slot_copies.h - a standby copies the failover slots that slot_record.h lists, as it replays WAL.
 *
 * PostgreSQL's slot sync worker polls the primary as rarely as every 30 s, and completes a new copy
 * only after the slot's reader has passed the standby's own position. It therefore never copies a
 * slot that is read rarely, because it cannot know that the old catalog rows still exist. A record
 * proves that they do: the slot protected them on the primary at that position of the WAL.
 *
 * The copies are marked as synced, so the worker advances and drops them like its own.
 */
#ifndef HA_FENCE_SLOT_COPIES_H
#define HA_FENCE_SLOT_COPIES_H

void fence_init_slot_copies(void);

#endif
