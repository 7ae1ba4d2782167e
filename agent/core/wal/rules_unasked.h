/*
 * rules_unasked.h - the primary of two voters restarts alone, and so on its old timeline. A member
 * that it could not ask learns where it went on, before that member takes any WAL.
 * docs/internals/protocol.md, section 5.
 */
#ifndef HA_CORE_RULES_UNASKED_H
#define HA_CORE_RULES_UNASKED_H

#include "agent/core/view/view.h"

/* The holder will write on from `end_lsn` without the word of these members (bit i = members[i]).
 * False until that is on its disk, and has had time to reach a member that only listens. */
bool unasked_note(struct core *core, uint64_t members, uint64_t end_lsn);

/* Both ends: a member answers such a note, and the answer ends it. */
void unasked_watch(struct core *core, struct effect_list *fx);

/* A stream could overwrite commits that only this member has. */
bool unasked_bars_stream(const struct core *core);

#endif
