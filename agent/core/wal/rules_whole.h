/*
 * rules_whole.h - a primary whose agent was away shows that its WAL is whole before it writes
 * again. docs/internals/protocol.md, section 5.
 */
#ifndef HA_CORE_RULES_WHOLE_H
#define HA_CORE_RULES_WHOLE_H

#include "agent/core/view/view.h"

/* Notices that the own data lack WAL which they wrote, also on a member that holds no reign. */
void whole_watch(struct core *core, struct effect_list *fx);

/* Before the holder of an opened reign starts its stopped server as the primary. False while the
 * comparison lasts, and when the holder has given the reign back. */
bool whole_allows_start(struct core *core, struct effect_list *fx);

/* Before data that were a primary's are started as a standby. False while the comparison lasts,
 * and when they must be replaced. */
bool whole_allows_standby(struct core *core, struct effect_list *fx);

/* An operator may change the data of a server that has failed to start. */
void whole_on_started(struct core *core, int rc);

/* The stopped data are known to have all WAL that this member wrote. */
bool whole_is_proven(const struct core *core);

#endif
