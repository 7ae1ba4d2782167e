/*
 * route.h - over which standbys the newest WAL reaches the successor, when links are broken.
 *
 * A route decides only who is asked to copy from whom. The governor still appoints a successor
 * only when its own status shows the WAL, so a wrong route costs time and never a commit.
 *
 * Pure.
 */
#ifndef HA_CORE_ROUTE_H
#define HA_CORE_ROUTE_H

#include "agent/core/replication/candidate.h"

/* One standby copies WAL from another one. */
struct hop {
    const struct member *fetcher;
    const struct member *source;
};

/* Sets `lacks_route` of each fit member that has neither the most WAL nor a route to it. */
void route_mark(const struct core *core, struct candidate *list, size_t n);

/*
 * The next hop that brings the WAL of `most` closer to `to`. `avoided[i]` has the members that
 * members[i] must not copy from. Returns false if there is no route, and `out` is then the direct
 * hop: the links are those of the agents, so PostgreSQL may be able to connect all the same.
 */
bool route_next_hop(const struct core *core,
                    const struct candidate *to,
                    const struct candidate *most,
                    const uint64_t avoided[HA_MEMBER_SLOTS],
                    struct hop *out);

/* The standby that takes the last mile for `to`: another one only if `to` does not reach the old
 * primary, and that standby reaches both. */
const struct candidate *route_mile_carrier(const struct core *core,
                                           const struct candidate *list,
                                           size_t n,
                                           const struct candidate *to);

#endif
