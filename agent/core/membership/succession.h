/*
 * succession.h - a change of members adds before it removes: docs/internals/protocol.md, section 6.
 *
 * The governor, the holder's choice of synchronous standbys and the status all go by these answers.
 * Only the holder and Raft's leader hear members without a vote, and only those two act.
 */
#ifndef HA_CORE_SUCCESSION_H
#define HA_CORE_SUCCESSION_H

#include "agent/core/view/view.h"

/* The member's status if it is recent, else NULL. */
const struct status *succession_status(const struct core *core, const struct member *m);

/* By its last status the member has no data, or gets a base backup. */
bool succession_is_copying(const struct core *core, const struct member *m);

/* The member is the holder, or a standby that is as close to the holder as its tags allow. */
bool succession_has_caught_up(const struct core *core, const struct member *m);

/* The declaration no longer wants the member, or not its vote. */
bool succession_is_outgoing(const struct state *state, const struct member *m);

/* The address of the successor for which an outgoing member stays, or NULL. */
const char *succession_awaited(const struct core *core, const struct member *m);

#endif
