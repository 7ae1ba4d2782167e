/*
 * failover_slots.h - keeps logical slots over a change of the primary (PostgreSQL 17 and later).
 *
 * With hawser.failover_slots = all, every logical slot of the primary becomes a failover slot.
 * Failover slots reach the standbys in WAL records (slot_record.h). A client that creates a slot
 * waits for the synchronous standbys to store that record, as it would for a commit. A client that
 * reads a slot gets only the changes that those standbys have stored.
 */
#ifndef HA_FENCE_FAILOVER_SLOTS_H
#define HA_FENCE_FAILOVER_SLOTS_H

void fence_init_failover_slots(void);

/* For the canary, once a second: converts the older slots, and repeats the record for standbys
 * that lack a copy. When the canary exits, it records the final positions. */
void fence_failover_slots_care(void);

#endif
