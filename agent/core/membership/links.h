/*
 * links.h - which voters reach each other.
 *
 * Each voter says whom it hears. A link works if both of its ends hear the other one. A member that
 * knows other members cannot say so, and is taken to hear everybody.
 *
 * Pure.
 */
#ifndef HA_CORE_LINKS_H
#define HA_CORE_LINKS_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/core/view/view.h"

void links_watch(struct core *core);

/* The voters that `status` says it has links with, its sender among them; bit i = members[i]. */
uint64_t links_of(const struct core *core, const struct status *status);

/* The sender of `status` says that it does not hear this voter. */
bool links_is_deaf(const struct core *core, const struct status *status);

/* The voters that the sender of `status` may have links with: all, unless it says otherwise. */
uint64_t links_possible(const struct core *core, const struct status *status);

/* False only if both senders vote, and `listener` says that it does not hear `speaker`. */
bool
links_hears(const struct core *core, const struct status *listener, const struct status *speaker);

/* The same in both directions. */
bool links_connect(const struct core *core, const struct status *a, const struct status *b);

/* False if the reports show that this voter has too few links for a majority. Those of the other
 * members count too, so a member that does not hear the voter comes to the same result. */
bool links_may_reach_majority(const struct core *core, uint64_t id);

/* This member has long not heard that voter, and another one hears it. */
bool links_is_only_heard_by_others(const struct core *core, uint64_t id);

/* For some time this member has had too few links to be granted a lease. */
bool links_are_too_few(const struct core *core);

/* Of the voters that this member hears, and itself: those that members[slot] has long not heard. */
uint64_t links_broken_to(const struct core *core, size_t slot);

#endif
