/*
 * promotion.h - the hook pre_promote, between the core's order to promote and PostgreSQL.
 * Decision 39
 *
 * To the core, the hook's time is part of the promotion, and a veto is a promotion that failed.
 *
 * Threads: the loop's.
 */
#ifndef HA_SHELL_PROMOTION_H
#define HA_SHELL_PROMOTION_H

#include "agent/shell/agent.h"

/* Like postgres_promote(): after HA_OK the core gets EVENT_PG_DONE. */
int promotion_begin(struct agent *agent, uint32_t timeline, uint32_t next) HA_MUST_CHECK;

/* PostgreSQL is being killed: a promotion that still waits for the hook ends as canceled. */
void promotion_cancel(struct agent *agent);

/* An operator has asked for a reload: after a veto, this member may be appointed again at once. */
void promotion_forgive(struct agent *agent);

/* Call it after each step. */
void promotion_follow(struct agent *agent);

#endif
