/*
 * rules_torn.h - a standby whose WAL ends inside a record (decision 55).
 */
#ifndef HA_CORE_RULES_TORN_H
#define HA_CORE_RULES_TORN_H

#include "agent/core/view/view.h"

/* For a running standby without a stream. False while the end of its WAL is being read. */
bool torn_is_read(struct core *core, struct effect_list *fx);

/* How far replay must get with the WAL that the running standby reports; 0 = that was not read. */
uint64_t torn_whole_lsn(const struct core *core);

/* As mile_has_diverged(), but the first pages of a torn record are no history of their own. */
bool torn_has_diverged(const struct core *core);

/* Before the standby gets an upstream. False while torn records at later forks are voided. */
bool torn_allows_stream(struct core *core, struct effect_list *fx);

/* Before mile_on_result(), which ends the job. */
void torn_on_result(struct core *core, const struct mile_result *result);

void torn_on_stopped(struct core *core);

#endif
