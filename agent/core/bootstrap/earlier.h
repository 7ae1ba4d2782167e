/*
 * earlier.h - the signs of an earlier cluster that keep an empty member from founding a new one,
 * and the operator's force that sets them aside.
 */
#ifndef HA_CORE_EARLIER_H
#define HA_CORE_EARLIER_H

#include "agent/core/view/view.h"

void earlier_on_repository(struct core *core, const struct repository_facts *facts);

/* The force lasts for a minute and is not stored, so it cannot apply to a later founding. */
void earlier_force(struct core *core);
bool earlier_is_forced(const struct core *core);

/* The deployment remembers a cluster, and this member joins only that one. */
bool earlier_is_remembered(const struct core *core);

/* The backup repository has an earlier cluster, or that is not ruled out yet. */
bool earlier_may_have_backups(const struct core *core);

/* Sets the rule for earlier_may_have_backups(). */
void earlier_explain_backups(struct core *core, struct effect_list *fx);

#endif
