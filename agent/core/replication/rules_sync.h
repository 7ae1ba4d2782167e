/*
 * rules_sync.h - the rule by which commits wait, and the record of it, follow the policy.
 */
#ifndef HA_CORE_RULES_SYNC_H
#define HA_CORE_RULES_SYNC_H

#include "agent/core/view/view.h"

void rules_sync(struct core *core, struct effect_list *fx);

void sync_on_facts(struct core *core, const struct pg_sync *seen);

/* The oldest rule of commits that a process of the server may still use; core->sync.told is the
 * newest, and there is none between them. */
const struct sync_names *sync_oldest_rule(const struct core *core);

/* May this PostgreSQL become a primary? Not before its rule rests on the newest record, which no
 * older proposal of its own can change any more. Asks the log for what it lacks. */
bool sync_is_ready(struct core *core, struct effect_list *fx);

/* Before PostgreSQL starts as a primary on existing data: no client connects until standbys have
 * them. */
void sync_close(struct core *core, struct effect_list *fx);

/* This member disconnected from the holder for an election and may only follow a later holder. */
bool sync_is_frozen(const struct core *core);

/* The log has answered something that this agent said since it started: what was in it before has
 * been applied here. */
bool sync_has_spoken(const struct core *core);

/* The primary of this cluster may start again without a word with the log. */
bool sync_lets_start_alone(const struct core *core);

/* Also after an override was put back: the phase tells of that until standbys have caught up. */
bool sync_do_commits_wait(const struct core *core);

#endif
