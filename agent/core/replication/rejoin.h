/*
 * rejoin.h - what stopped data may do, by the control file against the ledger of reigns.
 */
#ifndef HA_CORE_REJOIN_H
#define HA_CORE_REJOIN_H

#include "agent/core/view/view.h"

enum rejoin_verdict {
    REJOIN_STREAM = 1, /* start as a standby and follow */
    REJOIN_REWIND,     /* they left the cluster's timelines, at a place that can be found */
    REJOIN_CLONE,      /* the data left the cluster's timelines: a base backup replaces them */
    REJOIN_WAIT,       /* cannot be told yet */
    REJOIN_FOREIGN,    /* another cluster's data: touch nothing */
    REJOIN_DAMAGED,    /* unreadable: touch nothing */
};

/* What stopped data may do, by the control file against the ledger of reigns. `self` = own
 * address: a member that lost its state directory alone is still the same data. */
enum rejoin_verdict rejoin_judge(const struct state *state,
                                 const struct pg_facts *pg,
                                 const char *self,
                                 const char **why);

/* REBUILD_REWIND, for it moves less; REBUILD_COPY where that has failed or is not possible. */
uint8_t rejoin_rung_next(const struct core *core);

/* True when that timeline is one that a reign of this cluster began, at the same places. */
bool rejoin_is_of_ledger(const struct state *state, uint32_t timeline, uint64_t lineage);

/* True when a running standby has WAL that the cluster's timelines do not have. */
bool rejoin_has_diverged(const struct state *state, const struct pg_facts *pg);

/* The timeline of data that could be started, whether they run or not; 0 where there are none, or
 * they are another cluster's. */
uint32_t rejoin_timeline(const struct state *state, const struct pg_facts *pg);

/* How far their WAL reaches at least. */
uint64_t rejoin_lsn(const struct pg_facts *pg);

/* Up to where their WAL is that of the newest recorded timeline, at most. */
uint64_t rejoin_shared_lsn(const struct state *state, const struct pg_facts *pg);

/* The data were a primary's on a recorded timeline, and `self` is not who recorded it. */
bool rejoin_was_started_by_hand(const struct state *s, const struct pg_facts *pg, const char *self);

/* Stopped data whose WAL does not continue the cluster's, whatever position it has reached. */
bool rejoin_was_reset(const struct state *s, const struct pg_facts *pg);

/* The first reign on record whose timeline is newer than t: where t was left. Right only when t
 * itself is on record, for then all that came after it are. */
const struct reign_row *rejoin_next_reign(const struct state *s, uint32_t t);

/* The successors of these timelines have kept every commit that had waited for its standbys. */
bool rejoin_were_left_without_loss(const struct state *s,
                                   uint32_t first_timeline,
                                   uint32_t last_timeline);

/* The same for all timelines since that of these stopped data. */
bool rejoin_has_only_unconfirmed(const struct state *s, const struct pg_facts *pg);

#endif
