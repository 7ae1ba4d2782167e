/*
 * sync_wish.h - whom the commits of this member wait for.
 */
#ifndef HA_CORE_SYNC_WISH_H
#define HA_CORE_SYNC_WISH_H

#include "agent/core/view/view.h"

/* What the policy asks of this member's PostgreSQL as a primary, given who streams. */
struct sync_rule sync_wish(const struct core *core);

/* What it waits for from its first moment as a primary: covered by what is on record. */
struct sync_rule sync_first(const struct core *core);

/* What it was told, in the bits of the members of now; the weakest that a part of it may use. */
struct sync_rule sync_told(const struct core *core, const struct sync_names *names);

struct sync_rule sync_weakest(const struct core *core);

/* The whole server uses the newest configuration. */
bool sync_is_applied(const struct core *core);

#endif
