/*
 * schedule_step.h - what this agent does next about the schedules that are due.
 *
 * Raft's leader carries out the switchover, and each member its own restart. The agent first
 * records in the document that it has begun, then asks its core as an operator would, and then
 * removes the entry. Each record replaces one version of the document, so a flush, or an agent with
 * an outdated view, cannot cross it. Decision 38 says
 * why that happens once.
 */
#ifndef HA_CORE_SCHEDULE_STEP_H
#define HA_CORE_SCHEDULE_STEP_H

#include "agent/core/switchover/conditions.h"

/* What could not begin within this time after it was due does not happen. */
#define SCHEDULE_GRACE_S 600

enum schedule_action { SCHEDULE_SWITCHOVER = 0, SCHEDULE_RESTART, SCHEDULE_ACTION_COUNT };

enum schedule_phase {
    SCHEDULE_WAITING = 0,
    SCHEDULE_BEGUN,  /* it can no longer be flushed */
    SCHEDULE_MISSED, /* it stays until an operator flushes or replaces it */
    SCHEDULE_PHASE_COUNT,
};

struct schedule {
    enum schedule_action action;
    enum schedule_phase phase;
    int64_t at_s; /* Unix time */
    /* Whose server is restarted. For a switchover, who must be the primary; "" = anybody. */
    char member[HA_ADDRESS_MAX];
    char candidate[HA_ADDRESS_MAX]; /* "" = the best one at that time */
    struct restart_conditions conditions;
    /* When it began: the declaration's generation and the reign for a switchover, and for a restart
     * how often the member's agent had been started. */
    uint64_t generation;
    uint64_t reign;
    uint64_t boots;
    char why[HA_ERR_TEXT_MAX]; /* it was missed */
};

/* What the core does not hold itself. */
struct schedule_facts {
    const struct schedule *all;
    size_t n;
    uint64_t document_version; /* that has them */
    uint32_t server_version;   /* of this member's PostgreSQL; 0 = unknown */
};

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

struct schedule_step schedule_step(const struct picture *p,
                                   const struct schedule_facts *facts,
                                   const struct schedule_memory *memory);

#endif
