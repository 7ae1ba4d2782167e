/*
 * rules_admission.h - who is heard under which name, and who is expelled
 * (decision 20).
 */
#ifndef HA_CORE_RULES_ADMISSION_H
#define HA_CORE_RULES_ADMISSION_H

#include "agent/core/io/effect.h"
#include "agent/core/io/event.h"
#include "agent/core/view/view.h"

/* True when nobody at that address is spoken to. */
bool core_shuns(const struct core *core, const char *address);

/* True when a message of Raft from the address `from` is believed to be of the id that it names. */
bool core_believes(const struct core *core, const char *from, const struct claim *claim);

/* True when an EVENT_MESSAGE is not to be looked at. A false claim is counted and reported. */
bool admission_refuses(struct core *core, struct effect_list *fx, const struct event *event);

/* REQUEST_EXPEL, REQUEST_READMIT. */
void admission_on_request(struct core *core, struct effect_list *fx, const struct event *event);

/* Puts the own key on record, and says so when the others do not hear this member. */
void admission_step(struct core *core, struct effect_list *fx);

#endif
