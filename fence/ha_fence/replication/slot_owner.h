/*
 * slot_owner.h - the process that uses a replication slot.
 */
#ifndef HA_FENCE_SLOT_OWNER_H
#define HA_FENCE_SLOT_OWNER_H

#include "postgres.h"

#include "replication/slot.h"
#include "storage/proc.h"

/* 0 = the slot is not active. The field is read once, so that no lock is needed. */
static inline pid_t
slot_owner_pid(const ReplicationSlot *slot)
{
#if PG_VERSION_NUM >= 190000
    const ProcNumber number = *(const volatile ProcNumber *)&slot->active_proc;

    return number == INVALID_PROC_NUMBER ? 0 : GetPGProcByNumber(number)->pid;
#else
    return slot->active_pid;
#endif
}

/* The caller holds the slot's mutex. */
static inline void
slot_owner_clear(ReplicationSlot *slot)
{
#if PG_VERSION_NUM >= 190000
    slot->active_proc = INVALID_PROC_NUMBER;
#else
    slot->active_pid = 0;
#endif
}

#endif
