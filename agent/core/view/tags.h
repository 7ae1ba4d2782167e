/*
 * tags.h - what the tags of a member imply. See decision 28.
 *
 * A standby with `delay` or `upstream` stands aside: it never takes over, and no commit waits for
 * it. One with `delay` serves no reads through gateways either.
 *
 * Pure.
 */
#ifndef HA_CORE_TAGS_H
#define HA_CORE_TAGS_H

#include "agent/core/view/view.h"

/* It has the tag `delay` or `upstream`. */
bool tags_stand_aside(const struct core_config *config);

/* No commit may wait for it: it stands aside, or has the tag `nosync`. */
bool tags_are_nosync(const struct core_config *config);

/* Writes the tags into a status, together with those that they and the server imply. */
void tags_say(const struct core *core, struct status *status);

/* Why a member with this status never takes over, or NULL. */
const char *tags_why_no_failover(const struct status *status);

/* No commit may wait for that member, by its own status or by its declared tags. */
bool tags_forbid_sync(const struct core *core, const struct member *member);

/* How well a member's machine can run the database; the lower, the better as a successor. */
enum lack {
    LACK_NONE = 0,
    LACK_SHARED, /* the primary lacks the same, so clients are no worse off */
    LACK_OWN,
};

enum lack tags_lack(const struct core *core, const struct pg_facts *pg);

#endif
