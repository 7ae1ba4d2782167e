/*
 * rules_survey.h - can the data be replaced by a base backup? Asked before they are.
 */
#ifndef HA_CORE_RULES_SURVEY_H
#define HA_CORE_RULES_SURVEY_H

#include "agent/core/view/view.h"

extern const struct machine_table SURVEY_MACHINE;

/* Can the data be replaced by a base backup of `from`? `token` is of the operator who waits. */
void survey_ask(struct core *core, struct effect_list *fx, const char *from, uint64_t token);

/* True while the newest answer is a yes; asks where there is none. */
bool survey_allows(struct core *core, struct effect_list *fx, const char *from);

/* Notes the answer; returns the token of the operator who waits for it, 0 when nobody does. */
uint64_t survey_on_done(struct core *core, struct effect_list *fx, int rc, const char *text);

/* The newest answer was no, and is not too old to count. */
bool survey_has_refused(const struct core *core);

/* A base backup was taken, or tried: the next one needs a new answer. */
void survey_is_used(struct core *core, struct effect_list *fx);

/* Why the data could not be replaced; HA_OK: nothing is in the way any more. */
void survey_note_obstacle(struct core *core, int rc, const char *text);
/* Says it: the data are to be replaced, and cannot be. */
void survey_explain_obstacle(struct core *core, struct effect_list *fx);

#endif
