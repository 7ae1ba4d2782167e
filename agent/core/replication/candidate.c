/*
 * Who could take the reign, and who should: the candidate ladder of
 * docs/internals/protocol.md, section 4.
 */
#include "agent/core/replication/candidate.h"

#include <string.h>

#include "agent/core/health/rules_room.h"
#include "agent/core/membership/links.h"
#include "agent/core/replication/max_lag.h"
#include "agent/core/replication/rejoin.h"
#include "agent/core/replication/rules_slots.h"
#include "agent/core/view/damage.h"
#include "agent/core/view/tags.h"
#include "base/require.h"
#include "store/state/admission.h"
#include "store/state/sync.h"
#include "store/state/voters.h"

#define SILENT_MS 10000
#define BACKLOG_BYTES (UINT64_C(64) << 20) /* about a second of replay, or more */
#define PLANNED_BACKLOG_BYTES (UINT64_C(1) << 20)
#define PLANNED_LAG_BYTES (UINT64_C(16) << 20) /* more, because two statuses differ in age */
#define LONG_MS 60000                          /* a machine that is started again is back by then */

static const char OTHER_TIMELINE[] = "it has not reached the newest timeline";

/* Fit is a database member that answered lately, whose PostgreSQL is up and in recovery, on the
 * newest recorded timeline of this cluster. Anything else could lose writes, or could not be
 * promoted. */
static const char *
unfit(const struct core *core, const struct candidate *c)
{
    const struct state *s = &core->state;

    if (c->member->kind == MEMBER_READER) {
        return "it is a reader, which has no vote";
    }
    if (c->member->kind != MEMBER_DATABASE) {
        return "it is a witness, which has no database";
    }
    if (!c->is_fresh) {
        return "it does not respond";
    }
    if (c->status->is_nofailover) {
        return tags_why_no_failover(c->status);
    }
    if (c->status->is_leaving) {
        return "it is being stopped";
    }
    if (c->status->pg.run != PG_RUN_UP) {
        return "its PostgreSQL is not running";
    }
    if (health_bars_writes(c->status->health)) {
        return "its PostgreSQL is unhealthy";
    }
    if (!c->status->pg.is_in_recovery) {
        return "its PostgreSQL is not running as a standby";
    }
    if (s->sysid != 0 && c->status->pg.sysid != s->sysid) {
        return "its data belongs to another cluster";
    }
    if (c->status->pg.timeline != s->timeline) {
        return OTHER_TIMELINE;
    }
    if (s->opened_reign != 0 &&
        !rejoin_is_of_ledger(s, c->status->pg.timeline, c->status->pg.lineage)) {
        return "its WAL is not part of the cluster's history";
    }
    return NULL;
}

static size_t
list_members(const struct core *core, struct candidate out[HA_MEMBER_SLOTS], bool with_readers)
{
    size_t n = 0;

    for (size_t i = 0; i < state_slots(&core->state); i++) {
        const struct member *m = &core->state.members[i];
        struct candidate *c = &out[n];
        const struct peer_view *p;

        if (!(with_readers ? member_is_current(m) : member_votes(m))) {
            continue;
        }
        c->member = m;
        c->lacks_route = false;
        c->is_listed = admission_wants_voter(&core->state, m->address);
        if (m->id == core->durable.id) {
            c->status = &core->status;
            c->is_fresh = core->status_at.ms != 0;
        } else {
            p = core_peer(core, m->id);
            c->status = p == NULL ? NULL : &p->status;
            c->is_fresh = p != NULL && peer_is_fresh(core, p) && p->status.id == m->id;
        }
        c->unfit = unfit(core, c);
        c->lack = (uint8_t)(c->is_fresh ? tags_lack(core, &c->status->pg) : LACK_NONE);
        c->is_behind =
            c->is_fresh && c->unfit == OTHER_TIMELINE &&
            rejoin_is_of_ledger(&core->state, c->status->pg.timeline, c->status->pg.lineage);
        n++;
    }
    return n;
}

size_t
candidates_list(const struct core *core, struct candidate out[HA_MEMBER_SLOTS])
{
    return list_members(core, out, false);
}

size_t
candidates_list_all(const struct core *core, struct candidate out[HA_MEMBER_SLOTS])
{
    return list_members(core, out, true);
}

size_t
candidates_list_successors(const struct core *core, struct candidate out[HA_MEMBER_SLOTS])
{
    const size_t n = list_members(core, out, true);

    for (struct candidate *c = out; c < out + n && !core->state.is_vacant; c++) {
        if (c->member->id == core->state.holder && c->unfit == NULL) {
            c->unfit = "it is the current primary";
        }
    }
    return n;
}

/* A machine that only restarts is not given up. A leader that was elected a moment ago has not
 * listened long enough to tell. */
bool
candidate_is_long_gone(const struct core *core, const struct candidate *c)
{
    const struct peer_view *p = core_peer(core, c->member->id);

    return mono_sub(core->now, core->leader_since) >= LONG_MS &&
           (p == NULL || !p->is_heard || mono_sub(core->now, p->heard_at) >= LONG_MS);
}

bool
candidate_misses_leader(const struct core *core, const struct candidate *c)
{
    return c->is_fresh && c->status->raft_leader != core->raft.leader &&
           c->status->uptime_ms >= SILENT_MS;
}

bool
candidate_misses_majority(const struct core *core, const struct candidate *c)
{
    return c->is_fresh && sync_size(links_possible(core, c->status)) < core_majority(core);
}

bool
candidate_can_send(const struct core *core, const struct candidate *c)
{
    const struct pg_facts *pg = c->is_fresh ? &c->status->pg : NULL;

    return pg != NULL && pg->run == PG_RUN_UP && pg->is_in_recovery && !pg->lacks_snapshot &&
           pg->sysid == core->state.sysid && pg->timeline == core->state.timeline &&
           c->status->health <= HEALTH_WELL &&
           rejoin_is_of_ledger(&core->state, pg->timeline, pg->lineage);
}

const char *
candidate_why_held_up(const struct pg_facts *pg)
{
    static const char *const WHY[PG_REPLAY_COUNT] = {
        [PG_REPLAY_PAUSED] = "its WAL replay is paused",
        [PG_REPLAY_DELAYED] = "its WAL replay is delayed",
        [PG_REPLAY_BLOCKED] = "its WAL replay is blocked by a query",
        [PG_REPLAY_UNCLEAR] = "its WAL replay is stalled",
    };

    if (pg->replay != PG_REPLAY_RUNS) {
        return WHY[pg->replay < PG_REPLAY_COUNT ? pg->replay : PG_REPLAY_UNCLEAR];
    }
    return pg->run == PG_RUN_UP && pg->is_streaming ? NULL : "it is not replicating";
}

/* A switchover stops the primary until the successor has replayed everything: a standby that is far
 * behind would make clients wait for that. */
const char *
candidate_why_not_close(const struct core *core,
                        const struct candidate *holder,
                        const struct candidate *c)
{
    const char *why = candidate_why_held_up(&c->status->pg);

    if (why != NULL) {
        return why;
    }
    if (c->status->health > HEALTH_WELL) {
        return "it is unhealthy";
    }
    if (damage_bars_switchover(core, c->status)) {
        return "its data is damaged, so a switchover to it needs --force";
    }
    if (candidate_misses_majority(core, c)) {
        return CANDIDATE_MISSES_MAJORITY;
    }
    /* The old primary waits for this standby's report of the last record. */
    if (holder != NULL && holder->is_fresh && !links_hears(core, holder->status, c->status)) {
        return "its agent cannot reach the agent of the primary";
    }
    const bool is_close =
        holder != NULL && holder->is_fresh &&
        holder->status->pg.lsn <= c->status->pg.replay_lsn + max_lag_or_default(core);

    return is_close ? NULL : "it is too far behind the primary";
}

static bool
lags(const struct candidate *holder, const struct candidate *c, bool is_planned)
{
    const struct pg_facts *pg = &c->status->pg;

    return is_planned ? holder->status->pg.lsn > pg->replay_lsn + PLANNED_LAG_BYTES ||
                            pg->lsn > pg->replay_lsn + PLANNED_BACKLOG_BYTES
                      : candidate_backlog(pg) != 0;
}

const struct candidate *
candidate_delaying_commits(const struct core *core,
                           const struct candidate *list,
                           size_t n,
                           const struct candidate *to,
                           bool is_planned)
{
    const struct state *s = &core->state;
    const struct candidate *holder = candidate_find(list, n, s->holder);
    const struct candidate *late = NULL;
    unsigned n_close = 0;

    if (to == NULL || holder == NULL || !holder->is_fresh || state_is_following(s)) {
        return NULL;
    }
    if (is_planned && to != holder && lags(holder, to, true)) {
        return to;
    }
    for (const struct candidate *c = list; c < list + n; c++) {
        if (c == to || c == holder || !c->is_fresh || c->status->is_nosync ||
            !c->status->pg.is_streaming) {
            continue;
        }
        if (lags(holder, c, is_planned)) {
            late = c;
        } else {
            n_close++;
        }
    }
    return sync_needs_standby(s) && n_close < sync_count_wanted(s) ? late : NULL;
}

const struct member *
core_delaying_handover(const struct core *core)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(core, list);
    const struct candidate *to = candidate_first(core, list, n, OCCASION_SWITCHOVER);
    const struct candidate *late = candidate_delaying_commits(core, list, n, to, true);

    return late == NULL ? NULL : late->member;
}

const char *
core_why_unfit(const struct core *core, uint64_t id)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list_all(core, list);

    for (size_t i = 0; i < n; i++) {
        if (list[i].member->id == id) {
            return list[i].unfit;
        }
    }
    return "it is not a member";
}

/* Positions of two timelines cannot be compared: the newer timeline has more, whatever its LSN is.
 * */
bool
candidate_has_more(const struct pg_facts *a, const struct pg_facts *b)
{
    return a->timeline != b->timeline ? a->timeline > b->timeline : a->lsn > b->lsn;
}

uint64_t
candidate_backlog(const struct pg_facts *pg)
{
    const uint64_t bytes = pg->lsn > pg->replay_lsn ? pg->lsn - pg->replay_lsn : 0;

    return bytes >= BACKLOG_BYTES ? bytes : 0;
}

/* How many reigns it was given since the last one that was opened. Once a successor has failed,
 * that one counts too: its holder may be a standby again by now, and has failed as well. */
static unsigned
count_attempts(const struct state *s, const struct candidate *c)
{
    unsigned n = !s->is_opened && s->holder != 0 && state_timeline_writer(s) == c->member->id;

    for (uint32_t i = s->n_history; i > 0 && s->history[i - 1].reign > s->opened_reign; i--) {
        n += s->history[i - 1].holder == c->member->id;
    }
    return n;
}

/* ---- the ranking ---- */

enum criterion {
    BY_ADDRESS = 0, /* ends each order, so that no two members tie */
    BY_LISTED,      /* a member that is about to be removed would have to hand over again */
    BY_REQUIRED,    /* HA_FAILOVER=declared appoints only the declared primary */
    BY_LINKS,       /* it reaches the members that its lease and its commits need */
    BY_SUPPLY,      /* it has the most WAL, or a route to a member that has */
    BY_ATTEMPTS,    /* what kept a member from opening its reign may do so again */
    BY_CLOSE,       /* a switchover to this standby can begin now */
    BY_SOUND,       /* no damage is known in its data; its WAL is as good as any */
    BY_OWN_FILES,   /* it has all extensions and libraries that the primary has */
    BY_SLOTS,       /* no later switchover brings a lost slot back */
    BY_FILES,       /* the same, and also those that the primary lacks */
    BY_BACKLOG,     /* fetching the last records is faster than replaying a backlog */
    BY_LEADER,      /* its majority would learn of its reign from Raft's present leader */
    BY_DATA,        /* the timeline of its data, also while its server is stopped */
    BY_WAL,
    BY_MILE,      /* it reaches the old primary's agent, which may have more WAL */
    BY_HEALTH,    /* such as a disk that is nearly full, or what only a later version knows */
    BY_REACHABLE, /* standbys could stream from it when it was last the primary */
    BY_DECLARED,
    BY_PRIORITY,
    BY_ROOM,    /* its disk is far from low, so the primary need not move again */
    BY_UPDATED, /* a rolling update will not stop this member again */
};

#define CRITERIA_MAX 17
#define STARTED_TOGETHER_MS 3000
#define UPDATE_MS 600000 /* from one member's start to the next member's stop */

/* Each criterion decides only where those before it tie. candidate.h has the reasons. */
/* clang-format off */
static const uint8_t ORDERS[][CRITERIA_MAX] = {
    [OCCASION_MOST_WAL]   = {BY_WAL, BY_SOUND, BY_HEALTH, BY_REACHABLE, BY_FILES, BY_DECLARED,
                             BY_PRIORITY, BY_ROOM},
    [OCCASION_FAILOVER]   = {BY_LISTED, BY_REQUIRED, BY_LINKS, BY_SUPPLY, BY_ATTEMPTS, BY_SOUND,
                             BY_FILES, BY_BACKLOG, BY_LEADER, BY_WAL, BY_MILE, BY_HEALTH,
                             BY_REACHABLE, BY_DECLARED, BY_PRIORITY, BY_ROOM},
    [OCCASION_SWITCHOVER] = {BY_CLOSE, BY_LISTED, BY_LINKS, BY_SOUND, BY_OWN_FILES, BY_SLOTS,
                             BY_REACHABLE, BY_DECLARED, BY_FILES, BY_PRIORITY, BY_UPDATED, BY_WAL},
    [OCCASION_READER]     = {BY_WAL, BY_SOUND},
    [OCCASION_ANY_DATA]   = {BY_DATA, BY_LISTED, BY_WAL, BY_SOUND, BY_DECLARED, BY_PRIORITY},
};
/* clang-format on */

struct ranking {
    const struct core *core;
    const struct candidate *holder; /* or NULL */
    enum occasion occasion;
    bool is_updating;   /* the holder stops, and a standby is updated already */
    uint64_t staying;   /* the voters without a holder that is gone or stops; bit i = members[i] */
    uint64_t databases; /* those of them that can confirm commits */
    uint64_t informed;  /* the voters that have a link with Raft's leader */
};

/* No agent is told of an update, and a rotation changes no version. So a member counts as updated
 * if it was started a short while before the holder stops, and well after the holder was. */
static bool
is_updated(const struct candidate *holder, const struct candidate *c)
{
    return holder != NULL && holder->is_fresh && holder->status->is_stopping && c->is_fresh &&
           c->status->uptime_ms < UPDATE_MS &&
           c->status->uptime_ms + STARTED_TOGETHER_MS < holder->status->uptime_ms;
}

/* A link with a lost holder stays in the reports for a moment, and a holder that stops takes its
 * link with it. So those links do not count here. */
static int64_t
score_links(const struct ranking *r, const struct candidate *c)
{
    const struct state *s = &r->core->state;
    const uint64_t linked = links_possible(r->core, c->status);
    const uint64_t standbys = linked & r->databases & ~sync_bit(s, c->member->id);

    if (sync_size(linked & r->staying) < core_majority(r->core)) {
        return candidate_misses_majority(r->core, c) ? 0 : 1;
    }
    return sync_needs_standby(s) && sync_size(standbys) < sync_count_wanted(s) ? 2 : 3;
}

/* The higher, the better. */
static int64_t
score(const struct ranking *r, enum criterion by, const struct candidate *c)
{
    const struct state *s = &r->core->state;
    const struct pg_facts *pg = &c->status->pg;
    const bool is_declared = strcmp(c->member->address, s->declaration.primary) == 0;

    switch (by) {
    case BY_LISTED:
        return c->is_listed;
    case BY_REQUIRED:
        return is_declared && s->declaration.failover == FAILOVER_DECLARED;
    case BY_LINKS:
        return score_links(r, c);
    case BY_SUPPLY:
        return !c->lacks_route;
    case BY_LEADER:
        return sync_size(links_possible(r->core, c->status) & r->staying & r->informed) >=
               core_majority(r->core);
    case BY_MILE:
        return r->holder == NULL || !r->holder->is_fresh ||
               links_connect(r->core, r->holder->status, c->status);
    case BY_ATTEMPTS:
        return -(int64_t)count_attempts(s, c);
    case BY_CLOSE:
        return candidate_why_not_close(r->core, r->holder, c) == NULL;
    case BY_SOUND:
        return !damage_is_known(pg);
    case BY_OWN_FILES:
        return c->lack != LACK_OWN;
    case BY_SLOTS:
        return r->holder == NULL || !r->holder->is_fresh
                   ? 0
                   : -(int64_t)slots_count_lost(r->holder->status, c->status);
    case BY_FILES:
        return -(int64_t)c->lack;
    case BY_BACKLOG:
        return candidate_backlog(pg) == 0;
    case BY_DATA:
        return s->sysid == 0 ? pg->control_timeline : rejoin_timeline(s, pg);
    case BY_HEALTH:
        return c->status->health <= HEALTH_WELL;
    case BY_REACHABLE:
        return !c->status->was_unreachable;
    case BY_DECLARED: /* under `auto` the role need not end there, so it is spared a second move */
        return is_declared && (!r->is_updating || s->declaration.failover == FAILOVER_DECLARED ||
                               is_updated(r->holder, c));
    case BY_UPDATED: /* the youngest, as the others may be of the update before */
        return is_updated(r->holder, c) ? UPDATE_MS - (int64_t)c->status->uptime_ms : 0;
    case BY_PRIORITY:
        return c->status->priority;
    case BY_ROOM:
        return !room_is_scarce(r->core, c->status);
    case BY_WAL: /* goes_before() compares these two pairwise */
    case BY_ADDRESS:
    default:
        return 0;
    }
}

static bool
goes_before(const struct ranking *r, const struct candidate *a, const struct candidate *b)
{
    for (const uint8_t *by = ORDERS[r->occasion]; *by != BY_ADDRESS; by++) {
        const int64_t lead = *by == BY_WAL ? candidate_has_more(&a->status->pg, &b->status->pg) -
                                                 candidate_has_more(&b->status->pg, &a->status->pg)
                                           : score(r, *by, a) - score(r, *by, b);

        if (lead != 0) {
            return lead > 0;
        }
    }
    return strcmp(a->member->address, b->member->address) < 0;
}

static bool
is_eligible(const struct ranking *r, const struct candidate *c)
{
    switch (r->occasion) {
    case OCCASION_SWITCHOVER:
        return c->unfit == NULL && c != r->holder && c->status->pg.is_streaming;
    case OCCASION_READER:
        return !member_votes(c->member) && candidate_can_send(r->core, c) &&
               !c->status->is_nofailover;
    case OCCASION_ANY_DATA:
        return c->is_fresh && kind_has_database(c->member->kind);
    case OCCASION_MOST_WAL:
    case OCCASION_FAILOVER:
    default:
        return c->unfit == NULL;
    }
}

static struct ranking
ranking_for(const struct core *core, const struct candidate *list, size_t n, enum occasion occasion)
{
    const struct state *s = &core->state;
    const struct candidate *leader = candidate_find(list, n, core->raft.leader);
    struct ranking r = {
        .core = core, .holder = candidate_find(list, n, s->holder), .occasion = occasion};

    for (const struct candidate *c = list; c < list + n; c++) {
        if (member_votes(c->member) &&
            (c != r.holder || (c->is_fresh && !c->status->is_stopping))) {
            r.staying |= sync_bit(s, c->member->id);
            r.databases |= c->member->kind == MEMBER_DATABASE ? sync_bit(s, c->member->id) : 0;
        }
    }
    r.informed =
        leader != NULL && leader->is_fresh ? links_possible(core, leader->status) : UINT64_MAX;
    for (size_t i = 0; i < n && occasion == OCCASION_SWITCHOVER; i++) {
        r.is_updating |= is_eligible(&r, &list[i]) && is_updated(r.holder, &list[i]);
    }
    return r;
}

const struct candidate *
candidate_first(const struct core *core,
                const struct candidate *list,
                size_t n,
                enum occasion occasion)
{
    const struct ranking r = ranking_for(core, list, n, occasion);
    const struct candidate *best = NULL;

    for (const struct candidate *c = list; c < list + n; c++) {
        if (is_eligible(&r, c) && (best == NULL || goes_before(&r, c, best))) {
            best = c;
        }
    }
    ENSURE(best == NULL || best->is_fresh, "a member that does not answer is not chosen");
    return best;
}

const struct candidate *
candidate_best(const struct core *core, const struct candidate *list, size_t n)
{
    return candidate_first(core, list, n, OCCASION_MOST_WAL);
}

const struct candidate *
candidate_first_past(const struct core *core,
                     const struct candidate *list,
                     size_t n,
                     uint64_t last_lsn)
{
    const struct ranking r = ranking_for(core, list, n, OCCASION_SWITCHOVER);
    const struct candidate *best = NULL;

    for (const struct candidate *c = list; c < list + n; c++) {
        if (c->unfit == NULL && c != r.holder && c->status->pg.replay_lsn > last_lsn &&
            !candidate_misses_majority(core, c) && (best == NULL || goes_before(&r, c, best))) {
            best = c;
        }
    }
    return best;
}

unsigned
candidate_rank(const struct core *core,
               const struct candidate *list,
               size_t n,
               enum occasion occasion,
               const struct candidate *c)
{
    const struct ranking r = ranking_for(core, list, n, occasion);
    unsigned rank = 1;

    if (c == NULL || !is_eligible(&r, c)) {
        return 0;
    }
    for (const struct candidate *other = list; other < list + n; other++) {
        rank += is_eligible(&r, other) && goes_before(&r, other, c);
    }
    return rank;
}

/* ---- the members and the holder ---- */

const struct candidate *
candidate_find(const struct candidate *list, size_t n, uint64_t id)
{
    for (size_t i = 0; i < n; i++) {
        if (list[i].member->id == id) {
            return &list[i];
        }
    }
    return NULL;
}

const struct candidate *
candidate_declared(const struct core *core, const struct candidate *list, size_t n)
{
    const struct member *m = state_member_at(&core->state, core->state.declaration.primary);

    return m == NULL ? NULL : candidate_find(list, n, m->id);
}

bool
candidates_say_lapsed(const struct core *core, const struct candidate *list, size_t n)
{
    unsigned n_lapsed = 0;

    for (size_t i = 0; i < n; i++) {
        n_lapsed += member_votes(list[i].member) && list[i].is_fresh &&
                    list[i].status->lapsed_reign == core->state.reign;
    }
    return n_lapsed >= core_majority(core);
}

bool
candidates_are_in_boot_grace(const struct core *core, const struct candidate *list, size_t n)
{
    unsigned n_young = 0;

    if (core->was_holder_live) {
        return false; /* it came back already, and is lost again */
    }
    for (size_t i = 0; i < n; i++) {
        n_young += list[i].is_fresh && list[i].status->uptime_ms < core->config.boot_grace_ms;
    }
    return n_young >= core_majority(core);
}

/* A holder that is heard may send WAL, or renew. With synchronous commits a freeze is on disk,
 * and a false alarm would hold up commits until the log has another epoch.
 * docs/internals/protocol.md. */
bool
candidates_may_freeze_early(const struct core *core, const struct candidate *list, size_t n)
{
    const struct state *s = &core->state;
    const struct candidate *d = candidate_declared(core, list, n);
    unsigned n_expecting = 0;

    for (const struct candidate *c = list; c < list + n; c++) {
        if (c->is_fresh && c->status->reign == s->reign && c->status->expects_lapse) {
            n_expecting++;
        } else if (c->is_fresh && (c->status->pg.is_streaming || c->member->id == s->holder)) {
            return false;
        }
    }
    if (n_expecting < core_majority(core) || s->sync_count != 0 || s->is_paused) {
        return false;
    }
    return s->declaration.failover == FAILOVER_AUTO ? !candidates_are_in_boot_grace(core, list, n)
                                                    : d != NULL && d->member->id != s->holder;
}

static bool
is_silent(const struct core *core, const struct member *m)
{
    const struct peer_view *p = core_peer(core, m->id);

    return m->id != core->durable.id &&
           (p == NULL || p->status.id != m->id || mono_sub(core->now, p->heard_at) >= SILENT_MS);
}

bool
core_lacks_grants(const struct core *core)
{
    const struct state *s = &core->state;
    const struct peer_view *holder = core_peer(core, s->holder);
    int current = 0; /* those that answer, less those that do not */
    int settled = 0;

    if (s->reign == 0 || core_has_lease(core) ||
        (peer_is_fresh(core, holder) && holder->status.lease_left_ms > 0) ||
        mono_sub(core->now, core->started_at) < SILENT_MS) {
        return false;
    }
    for (const struct member *m = s->members; m < s->members + state_slots(s); m++) {
        const int vote = is_silent(core, m) ? -1 : 1;

        current += member_votes(m) ? vote : 0;
        settled += member_voted(s, m) ? vote : 0;
    }
    return current <= 0 || settled <= 0;
}
