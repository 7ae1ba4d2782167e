/*
 * rules_position.h - a member's duties to the position in the log (S2): to raise it, and to open no
 * reign before it. docs/internals/protocol.md, section 4.
 */
#ifndef HA_CORE_RULES_POSITION_H
#define HA_CORE_RULES_POSITION_H

#include "agent/core/view/view.h"

/* Last of all who propose: nobody waits for it. */
void rules_position(struct core *core, struct effect_list *fx);

/* The agent is stopping, keeps its reign, and the log could still hear where its WAL ends. */
bool position_owes_stop(const struct core *core);

/* Of a holder whose server is up and in recovery: true while it must not be promoted. */
bool position_holds_promotion(struct core *core, struct effect_list *fx);

/* The promoted data of this holder left the old timeline before the position of its appointment. */
bool position_forked_short(struct core *core);

/* Of a holder whose server is stopped: true if it gives the reign back for want of WAL. */
bool position_gives_way(struct core *core, struct effect_list *fx);

#endif
