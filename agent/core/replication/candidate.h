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
    bool lacks_route;  /* to the most WAL; false until route_mark() has looked */
    const char *unfit; /* why it cannot be appointed, or NULL */
    uint8_t lack;      /* enum lack */
};

/* Fills `out` for every current voter; returns how many. */
size_t candidates_list(const struct core *core, struct candidate out[HA_MEMBER_SLOTS]);

/* The same with the readers, none of which is fit. */
size_t candidates_list_all(const struct core *core, struct candidate out[HA_MEMBER_SLOTS]);

/* The same for people, who ask for another member: a holder that is in recovery is not fit. */
size_t candidates_list_successors(const struct core *core, struct candidate out[HA_MEMBER_SLOTS]);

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

/* What a member is chosen for. One ranking serves all; the occasion says who is eligible, and in
 * which order the criteria count. */
enum occasion {
    /* The fit standby that has the most WAL: what it lacks is what a failover loses (S2). */
    OCCASION_MOST_WAL,
    /* The fit standby that replaces a lost primary. It first fetches the WAL that others have more,
     * so whether it can serve soon counts before its WAL. Its WAL counts before its priority,
     * because the member to fetch from may be lost, too. */
    OCCASION_FAILOVER,
    /* The fit, streaming standby that a serving primary hands over to: by command, by schedule, or
     * because it stops. It gets all WAL anyway, so the operator's wishes count before its WAL. */
    OCCASION_SWITCHOVER,
    /* The reader that could take over if it had a vote. */
    OCCASION_READER,
    /* Any member with a database that answers: before the first reign, and where nobody is fit. */
    OCCASION_ANY_DATA,
};

/* The best candidate for that occasion; NULL if nobody is eligible. */
const struct candidate *candidate_first(const struct core *core,
                                        const struct candidate *list,
                                        size_t n,
                                        enum occasion occasion);

/* The same for OCCASION_MOST_WAL. */
const struct candidate *
candidate_best(const struct core *core, const struct candidate *list, size_t n);

/* The same for a switchover from a primary that has stopped already: among the fit standbys that
 * have replayed its last record, which begins at `last_lsn`. */
const struct candidate *candidate_first_past(const struct core *core,
                                             const struct candidate *list,
                                             size_t n,
                                             uint64_t last_lsn);

/* The place of `c` in the ranking, from 1; 0 if `c` is NULL or not eligible. */
unsigned candidate_rank(const struct core *core,
                        const struct candidate *list,
                        size_t n,
                        enum occasion occasion,
                        const struct candidate *c);

/* Bytes of WAL that a standby has yet to replay; 0 if they are too few to matter. */
uint64_t candidate_backlog(const struct pg_facts *pg);

/* True when `a` has more WAL than `b`: timeline first, then LSN. */
bool candidate_has_more(const struct pg_facts *a, const struct pg_facts *b);

/* It is heard, but knows no leader or another one, and so never learns of an election. */
bool candidate_misses_leader(const struct core *core, const struct candidate *c);
#define CANDIDATE_MISSES_LEADER                                                                    \
    "it cannot reach the agent that coordinates the cluster (the Raft leader)"

/* Its own status shows too few links for a first lease, so it would not even ask for one. */
bool candidate_misses_majority(const struct core *core, const struct candidate *c);
#define CANDIDATE_MISSES_MAJORITY "it cannot reach a majority of the members"

/* A standby that answers, runs, and has WAL of the newest recorded timeline to send. */
bool candidate_can_send(const struct core *core, const struct candidate *c);

/* Why a standby would not replay the primary's next record at once; NULL = it would. */
const char *candidate_why_held_up(const struct pg_facts *pg);

/* Why a switchover from `holder` to the fit standby `c` cannot begin now; NULL = it can. */
const char *candidate_why_not_close(const struct core *core,
                                    const struct candidate *holder,
                                    const struct candidate *c);

/*
 * A standby connects to a new or restarted primary only when it has replayed what it has. Returns a
 * standby whose replay the commits of `to` would wait for in that way, or NULL. Planned work can
 * wait for a smaller lag than is worth an alarm.
 */
const struct candidate *candidate_delaying_commits(const struct core *core,
                                                   const struct candidate *list,
                                                   size_t n,
                                                   const struct candidate *to,
                                                   bool is_planned);

/* The same for the successor of a primary that is stopped now. */
const struct member *core_delaying_handover(const struct core *core);

/* Why that member could not take the reign over now, as far as this one knows; NULL = it could. */
const char *core_why_unfit(const struct core *core, uint64_t id);

#endif
