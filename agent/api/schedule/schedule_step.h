/*
 * schedule_step.h - what this agent does next about the schedules that are due.
 *
 * Raft's leader carries out the switchover, and each member its own restart. The agent first
 * records in the document that it has begun, then asks its core as an operator would, and then
 * removes the entry. Each record replaces one version of the document, so a flush, or an agent with
 * an outdated view, cannot cross it. docs/internals/decisions/0038-schedules-and-patronictl.md says
 * why that happens once.
 *
 * Pure, like api.h.
 */
#ifndef HA_NET_SCHEDULE_STEP_H
#define HA_NET_SCHEDULE_STEP_H

#include "agent/api/schedule/schedule.h"

/* What this process has done that the document may not show yet. Times name the schedules. */
struct schedule_memory {
    int64_t declared_at_s;
    int64_t restarted_at_s;
    bool is_restarting;
    struct err restart; /* how that restart has ended */
};

struct schedule_step {
    enum {
        SCHEDULE_STEP_NONE = 0,
        SCHEDULE_STEP_RECORD,  /* the schedule has a new phase */
        SCHEDULE_STEP_REMOVE,  /* it is done; or unnecessary, and `why` says so */
        SCHEDULE_STEP_DECLARE, /* its candidate */
        SCHEDULE_STEP_RESTART, /* this member's server */
    } kind;
    struct schedule schedule;
};

struct schedule_step schedule_step(const struct picture *p, const struct schedule_memory *memory);

#endif
