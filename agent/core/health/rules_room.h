/*
 * rules_room.h - carries what the standbys know of their disks to the primary's module (S6).
 */
#ifndef HA_CORE_RULES_ROOM_H
#define HA_CORE_RULES_ROOM_H

#include "agent/core/view/view.h"

struct effect_list;

/* Below this the disk of the data is low. */
uint64_t room_low_bytes(const struct core *core, uint64_t total_bytes);

/* Whether a primary with a low disk gains anything by handing over to that member. */
bool room_is_clearly_more(const struct core *core, const struct status *of, uint64_t than_bytes);

/* No primary would move to that member for room. False while its disk is not measured. */
bool room_is_scarce(const struct core *core, const struct status *of);

/* The own disk is low, and for a while a standby has had clearly more. */
bool room_is_elsewhere(const struct core *core);

/* The standby that runs in that slot of the state's members, or NULL. */
const struct status *room_standby(const struct core *core, size_t slot);

/* The same, if it streams. Only such a standby is sure to store all that the primary writes. */
const struct status *room_streaming_standby(const struct core *core, size_t slot);

/* So many of the synchronous standbys must run, or commits stop. */
uint32_t room_count_needed(const struct core *core);

/* Whether the own server's question about a directory is answered. `lacking` gets the slot of a
 * standby that lacks the directory, or -1. */
bool room_has_answer(const struct core *core, int *lacking);

/* The primary's facts while it has such a question; otherwise NULL. */
const struct room_facts *room_question(const struct core *core);

void room_put_status(const struct core *core, struct status *st);

void rules_room(struct core *core, struct effect_list *fx);

#endif
