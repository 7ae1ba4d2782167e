/*
 * candidate.h - who could take the reign over, and who should.
 */
#ifndef HA_CORE_CANDIDATE_H
#define HA_CORE_CANDIDATE_H

#include "agent/core/view/view.h"

/* A member as a candidate, at core->now. */
struct candidate {
    const struct member *member;
    const struct status *status; /* its newest, also of this member itself */
    bool is_fresh;
    bool is_listed;    /* the declaration names it as a voter: it is not on its way out */
    bool is_behind;    /* it would be fit, but is on a recorded timeline before the newest */
    const char *unfit; /* why it cannot be appointed, or NULL */
    uint8_t lack;      /* enum lack */
};

/* Fills `out` for every current voter; returns how many. */
size_t candidates_list(const struct core *core, struct candidate out[HA_MEMBER_SLOTS]);

/* The same with the readers, none of which is fit. */
size_t candidates_list_all(const struct core *core, struct candidate out[HA_MEMBER_SLOTS]);

/* The candidate with that id, or NULL. */
const struct candidate *candidate_find(const struct candidate *list, size_t n, uint64_t id);

/* The declared primary, or NULL while it is no member. */
const struct candidate *
candidate_declared(const struct core *core, const struct candidate *list, size_t n);

/* The holder has no lease, and so many members have been silent for 10 s that nobody can get one.
 * While members change, that can be so although Raft has a leader. */
bool core_lacks_grants(const struct core *core);

/* A majority says that its promise to the holder has run out: then it holds no lease. */
bool candidates_say_lapsed(const struct core *core, const struct candidate *list, size_t n);

/* After a start of the whole cluster the last primary has the newest writes: with HA_FAILOVER=auto
 * it gets HA_BOOT_GRACE_MS to come back before a standby takes over. */
bool candidates_are_in_boot_grace(const struct core *core, const struct candidate *list, size_t n);

/* The holder's lease is over, a failover follows when the promises are, and no WAL arrives. */
bool candidates_may_freeze_early(const struct core *core, const struct candidate *list, size_t n);

/* The Raft leader has not heard of it for a minute. */
bool candidate_is_long_gone(const struct core *core, const struct candidate *c);

/* The candidate with the most WAL among the fit; ties: declared primary, then priority,
 * then address. */
const struct candidate *
candidate_best(const struct core *core, const struct candidate *list, size_t n);

/* The same among those that the declaration lists, but one that has failed to open its reign, or
 * has a backlog, comes last; NULL when none of them is fit. */
const struct candidate *
candidate_best_listed(const struct core *core, const struct candidate *list, size_t n);

/* Bytes of WAL that a standby has yet to replay; 0 if they are too few to matter. */
uint64_t candidate_backlog(const struct pg_facts *pg);

/* True when `a` has more WAL than `b`: timeline first, then LSN. */
bool candidate_has_more(const struct pg_facts *a, const struct pg_facts *b);

/* A standby that answers, runs, and has WAL of the newest recorded timeline to send. */
bool candidate_can_send(const struct core *core, const struct candidate *c);

/* Why a standby would not replay the primary's next record at once; NULL = it would. */
const char *candidate_why_held_up(const struct pg_facts *pg);

/* Why that member could not take the reign over now, as far as this one knows; NULL = it could. */
const char *core_why_unfit(const struct core *core, uint64_t id);

#endif
