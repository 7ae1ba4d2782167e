/*
 * rules_mile.h - the last mile: a dead primary's agent offers its WAL, and the successor takes it.
 */
#ifndef HA_CORE_RULES_MILE_H
#define HA_CORE_RULES_MILE_H

#include "agent/core/view/view.h"

/* After the rules that may start the server again. */
void rules_mile(struct core *core, struct effect_list *fx);

void mile_on_message(struct core *core, struct effect_list *fx, const struct event *event);
void mile_on_result(struct core *core, struct effect_list *fx, const struct mile_result *result);

/* A successor has asked for a piece a moment ago. */
bool mile_is_giving(const struct core *core);

/* The stopped data are the dead primary's, and all their WAL is part of the cluster's history. */
bool mile_left_nothing(const struct core *core);

/* That will be known in a moment. */
bool mile_is_measuring(const struct core *core);

/* A piece is being written: the standby is neither promoted nor told to follow. */
bool mile_is_writing(const struct core *core);

/* The standby replays what it was given: it is promoted afterwards. */
bool mile_is_replaying(const struct core *core);

/* As rejoin_has_diverged(), with the WAL that it was given and has not replayed. */
bool mile_has_diverged(const struct core *core);

/* Has the WAL of the own stopped primary read, from where its recovery would begin. NULL until that
 * is done. */
const struct mile_verified *mile_verify(struct core *core, struct effect_list *fx);
void mile_forget_verified(struct core *core);

/* Of the own WAL at that place. NULL while it is read. */
const struct wal_digest *
mile_digest(struct core *core, struct effect_list *fx, uint32_t timeline, uint64_t lsn);
void mile_forget_digest(struct core *core);

/* Begins a job on pg_wal for other rules, unless one is under way. */
bool mile_try_job(struct core *core, struct effect_list *fx, struct mile_job job);

#endif
