/*
 * damage.h - whose data are damaged, as far as this member knows.
 *
 * A member that reports no damage counts as sound, also one of a release that cannot report any.
 */
#ifndef HA_CORE_DAMAGE_H
#define HA_CORE_DAMAGE_H

#include "agent/core/view/view.h"

static inline bool
damage_is_known(const struct pg_facts *pg)
{
    return pg->damage[0] != 0;
}

/* A member that is heard, or this one, runs a server on sound data of this cluster. Without one, no
 * member is passed over for its damage. */
bool damage_spares_a_member(const struct core *core);

/* The holder is another member, is heard, and has damaged data. */
bool damage_is_at_holder(const struct core *core);

/* No switchover goes to the member with that status, because its data are damaged. */
bool damage_bars_switchover(const struct core *core, const struct status *status);

/* An operator wants this member as the primary in spite of its damage. */
bool damage_is_accepted(const struct core *core);

/* HA_HEAL is on, by the setting or by its default. */
bool damage_is_healed(const struct core *core);

#endif
