/*
 * Who could take the reign, and who should: the candidate ladder of
 * docs/internals/protocol.md, section 4.
 */
#include "agent/core/replication/candidate.h"

#include <string.h>

#include "agent/core/replication/rejoin.h"
#include "agent/core/view/tags.h"
#include "base/require.h"
#include "store/state/admission.h"
#include "store/state/voters.h"

#define SILENT_MS 10000
#define BACKLOG_BYTES (UINT64_C(64) << 20) /* about a second of replay, or more */
#define LONG_MS 60000                      /* a machine that is started again is back by then */

static const char OTHER_TIMELINE[] = "it has not reached the newest timeline";

/* Fit is a database member that answered lately, whose PostgreSQL is up and in recovery, on the
 * newest recorded timeline of this cluster. Anything else could lose writes, or could not be
 * promoted. */
static const char *
unfit(const struct core *core, const struct candidate *c)
{
    const struct state *s = &core->state;

    if (c->member->kind == MEMBER_READER) {
        return "a reader has no vote";
    }
    if (c->member->kind != MEMBER_DATABASE) {
        return "a witness has no database";
    }
    if (!c->is_fresh) {
        return "it does not answer";
    }
    if (c->status->is_nofailover) {
        return tags_why_no_failover(c->status);
    }
    if (c->status->is_leaving) {
        return "it is being stopped";
    }
    if (c->status->pg.run != PG_RUN_UP) {
        return "its PostgreSQL does not run";
    }
    if (health_bars_writes(c->status->health)) {
        return "its PostgreSQL is sick";
    }
    if (!c->status->pg.is_in_recovery) {
        return "its PostgreSQL is not in recovery";
    }
    if (s->sysid != 0 && c->status->pg.sysid != s->sysid) {
        return "its data belong to another cluster";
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
        [PG_REPLAY_PAUSED] = "its replay is paused",
        [PG_REPLAY_DELAYED] = "its replay is delayed",
        [PG_REPLAY_BLOCKED] = "its replay waits for a query",
        [PG_REPLAY_UNCLEAR] = "its replay stands still",
    };

    if (pg->replay != PG_REPLAY_RUNS) {
        return WHY[pg->replay < PG_REPLAY_COUNT ? pg->replay : PG_REPLAY_UNCLEAR];
    }
    return pg->run == PG_RUN_UP && pg->is_streaming ? NULL : "it does not stream";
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

/* True when `a` goes before `b`. Each line decides only when the lines above tie. */
static bool
goes_before(const struct core *core, const struct candidate *a, const struct candidate *b)
{
    const char *declared = core->state.declaration.primary;
    const bool a_declared = strcmp(a->member->address, declared) == 0;
    const bool b_declared = strcmp(b->member->address, declared) == 0;

    /* 1 */
    if (candidate_has_more(&a->status->pg, &b->status->pg)) {
        return true;
    }
    if (candidate_has_more(&b->status->pg, &a->status->pg)) {
        return false;
    }
    /* 2: a disk that is nearly full, what only a later version knows, or missing files. */
    if ((a->status->health > HEALTH_WELL) != (b->status->health > HEALTH_WELL)) {
        return b->status->health > HEALTH_WELL;
    }
    if (a->lack != b->lack) {
        return a->lack < b->lack;
    }
    /* 3 */
    if (a_declared != b_declared) {
        return a_declared;
    }
    /* 4 */
    if (a->status->priority != b->status->priority) {
        return a->status->priority > b->status->priority;
    }
    /* 5 */
    return strcmp(a->member->address, b->member->address) < 0;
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

/* What kept a member from opening its reign may do so again: the others have their turn first.
 * Writes wait until the successor has replayed all that it has. It is faster to fetch the last
 * records from a standby with a backlog than to wait for that standby. */
static bool
is_better_successor(const struct core *core, const struct candidate *a, const struct candidate *b)
{
    const bool is_a_late = candidate_backlog(&a->status->pg) != 0;
    const bool is_b_late = candidate_backlog(&b->status->pg) != 0;

    if (count_attempts(&core->state, a) != count_attempts(&core->state, b)) {
        return count_attempts(&core->state, a) < count_attempts(&core->state, b);
    }
    /* A member that cannot run the database gives its WAL to one that can. */
    if (a->lack != b->lack) {
        return a->lack < b->lack;
    }
    return is_a_late != is_b_late ? is_b_late : goes_before(core, a, b);
}

static const struct candidate *
best_of(const struct core *core, const struct candidate *list, size_t n, bool is_any)
{
    const struct candidate *best = NULL;

    for (size_t i = 0; i < n; i++) {
        if (list[i].unfit == NULL && (is_any || list[i].is_listed) &&
            (best == NULL || (is_any ? goes_before : is_better_successor)(core, &list[i], best))) {
            best = &list[i];
        }
    }
    ENSURE(best == NULL || best->is_fresh, "a member that does not answer is not chosen");
    return best;
}

const struct candidate *
candidate_best(const struct core *core, const struct candidate *list, size_t n)
{
    return best_of(core, list, n, true);
}

const struct candidate *
candidate_best_listed(const struct core *core, const struct candidate *list, size_t n)
{
    return best_of(core, list, n, false);
}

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
