/*
 * rules_consent.h - keeps the record of consent true: it gets the loss that an operator is shown,
 * and learns that the primary serves. store/state/consent.h has the record.
 */
#ifndef HA_CORE_RULES_CONSENT_H
#define HA_CORE_RULES_CONSENT_H

#include "agent/core/view/view.h"

/* Writes wait in this step, and going on would lose at least so much WAL. */
void consent_show(struct core *core, uint64_t bytes);

/* After the governor, whose appointment goes first. */
void rules_consent(struct core *core, struct effect_list *fx);

#endif
