/*
 * site.h - a cluster that follows another one: its role, and the other's timelines on its record.
 *
 * The role belongs to reigns. A reign either may write or follows, from its appointment to its end,
 * so whoever knows a reign knows its role. docs/internals/protocol.md, section 8.
 *
 * Memory: plain data.
 */
#ifndef HA_STORE_SITE_H
#define HA_STORE_SITE_H

#include "store/state/state.h"

#define SITE_TIMELINES_MAX 16

/* Timeline numbers that a forced promotion skips: the other site may go on counting unseen. */
#define SITE_TIMELINE_GAP 16

enum site_change {
    SITE_FOUND = 0, /* by STANDBY_OF, before the cluster has data */
    SITE_DEMOTE,
    SITE_PROMOTE,
    SITE_CHANGE_COUNT,
};

struct site_timeline {
    uint64_t fork_lsn;
    uint64_t lineage;
    uint32_t timeline;
};

/* The newest timelines of a server's history, its own last. */
struct site_history {
    uint64_t sysid;
    uint32_t n; /* 0 = nothing is known */
    struct site_timeline at[SITE_TIMELINES_MAX];
};

/* What a server's history is to the recorded one. */
enum site_verdict {
    SITE_KNOWN = 0,    /* its timeline is the newest on record */
    SITE_NEWS,         /* it may be recorded */
    SITE_FOREIGN,      /* of another system identifier */
    SITE_OLDER,        /* it has not got as far as the record, or has gone another way */
    SITE_DROPS_WRITES, /* it lacks what this cluster has written as a primary */
    SITE_COLLIDES,     /* a primary there writes the timeline that this cluster began */
};

/* The holder of the newest reign follows the other site. */
bool state_is_following(const struct state *state);

/* The newest reign may still write, and the next will follow. */
bool state_is_demoting(const struct state *state);

/* A member of this cluster began the newest recorded timeline. */
bool site_wrote_last(const struct state *state);

/* Not empty, and each timeline branches off the one before. */
bool site_history_is_valid(const struct site_history *history);

/* `history` is valid. Only a primary's may replace recorded timelines; a standby's adds to them. */
enum site_verdict
site_judge(const struct state *state, const struct site_history *history, bool is_primary);

/* Index of that timeline in the history; history->n if it is not there. */
uint32_t site_history_find(const struct site_history *history, uint32_t timeline, uint64_t lineage);

#endif
