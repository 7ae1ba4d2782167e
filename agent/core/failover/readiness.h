/*
 * readiness.h - if the primary's node died now, who would take over, and what would be lost?
 *
 * The governor answers, in a dry run (plan.h). Never optimistic: whatever would make writes wait
 * afterwards, or lose more than HA_SYNC allows, is "not ready".
 *
 * Clock:  core->now.
 * Memory: plain data; the stack of a plan.
 * Errors: none.
 */
#ifndef HA_CORE_READINESS_H
#define HA_CORE_READINESS_H

#include "agent/core/view/view.h"

/* The reason, and then the name and the rule of each member that has a problem. */
#define READINESS_TEXT_MAX (RULE_TEXT_MAX + HA_MEMBER_SLOTS * (HA_NAME_MAX + RULE_TEXT_MAX + 16))

struct readiness {
    bool is_ready;
    uint64_t successor;  /* 0 unless ready */
    bool needs_operator; /* HA_FAILOVER=declared: the successor has to be declared first */
    bool is_lossless;    /* no acknowledged write would be lost */
    uint64_t lost_bytes; /* else: the WAL that the successor lacks, as both said last */
    char text[READINESS_TEXT_MAX]; /* one sentence, with the cause where it is not ready */
};

/* As far as this member knows; any member can answer. */
void core_readiness(const struct core *core, struct readiness *out);

#endif
