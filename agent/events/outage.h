/*
 * outage.h - why no server accepts writes, as far as one member knows, and what to do about it.
 *
 * Pure: it reads the core's picture.
 */
#ifndef HA_EVENTS_OUTAGE_H
#define HA_EVENTS_OUTAGE_H

#include "agent/core/replication/candidate.h"
#include "agent/events/cluster_event.h"

/* The members as this one sees them at core->now. It points into the core. */
struct roster {
    const struct core *core;
    size_t n;
    struct candidate at[HA_MEMBER_SLOTS];
    const struct candidate *holder; /* of the newest reign, or NULL */
    size_t n_voters;
    size_t n_here; /* voters that answer, this member included */
};

void roster_make(struct roster *roster, const struct core *core);

/* The host name of a member, or its address while the name is not known. */
const char *roster_name(const struct member *member);

/* Sets the rule and the text of `out`, for a member that hears no majority. */
void outage_explain_minority(const struct roster *roster, struct cluster_event *out);

/* The same for a member that hears a majority, and knows of no primary. */
void outage_explain(const struct roster *roster, struct cluster_event *out);

#endif
