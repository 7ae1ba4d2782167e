/*
 * site.h - questions about the other site, for the rules of standbys and of the governor.
 *
 * The standby leader is the holder of a reign that follows (store/state/site.h). It is a standby
 * like any other, whose upstream is at the other site, and the others follow it.
 */
#ifndef HA_CORE_SITE_H
#define HA_CORE_SITE_H

#include "agent/core/replication/candidate.h"

/* What was found there lately, or NULL. */
const struct site_facts *site_seen(const struct core *core);

/* Of what site_seen() returns. */
enum site_verdict site_verdict_of(const struct core *core, const struct site_facts *seen);

/* A primary of the same system answers there. */
bool site_sees_primary(const struct core *core);

/* Where the standby leader is to stream from, or NULL: a server on the newest recorded timeline. */
const char *site_source(const struct core *core);

/* Says what the standby leader does, if nothing is wrong with its own server. */
void site_explain(struct core *core, struct effect_list *fx);

/* Who is to be the standby leader where no member is fit, or NULL. */
const struct candidate *
site_best_unfit(const struct core *core, const struct candidate *list, size_t n);

#endif
