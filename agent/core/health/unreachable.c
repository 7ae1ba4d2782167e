#include "agent/core/health/unreachable.h"

#include <string.h>

#include "agent/core/membership/links.h"
#include "agent/core/replication/candidate.h"
#include "agent/core/replication/rejoin.h"
#include "store/state/admission.h"
#include "store/state/sync.h"
#include "store/state/voters.h"

#define DOUBT_MS 3600000 /* nobody calls a standby, so nothing shows that its port is open again */
#define CONNECT_MS 2000  /* a standby that has just started may still get its stream */

static const struct status *
fresh_status(const struct core *core, const struct member *m)
{
    const struct peer_view *p = m->id == core->durable.id ? NULL : core_peer(core, m->id);
    /* No fresh peer is NULL. NOLINTNEXTLINE(clang-analyzer-core.NullDereference) */
    return peer_is_fresh(core, p) && p->status.id == m->id ? &p->status : NULL;
}

/* It could stream from this primary, and then take over. */
static bool
is_sound_standby(const struct core *core, const struct pg_facts *pg)
{
    return pg->run == PG_RUN_UP && pg->is_in_recovery && pg->replay == PG_REPLAY_RUNS &&
           !pg->is_reading_wal && !pg->misses_wal &&
           strcmp(pg->upstream, core->config.address) == 0 &&
           rejoin_is_of_ledger(&core->state, pg->timeline, pg->lineage);
}

/* Nothing on its own side explains why it gets no WAL, or no copy. */
static bool
waits_for_primary(const struct core *core, const struct member *m, const struct status *st)
{
    return m->kind == MEMBER_DATABASE && !st->is_nofailover && !st->is_leaving &&
           st->health <= HEALTH_WELL && st->n_stuck == 0 &&
           (is_sound_standby(core, &st->pg) ||
            (st->pg.run == PG_RUN_STOPPED && st->cannot_connect));
}

static bool
is_serving(const struct core *core)
{
    return core_has_lease(core) && core->state.is_opened && core->pg.run == PG_RUN_UP &&
           !core->pg.is_in_recovery && core->server.op == PG_OP_NONE &&
           mono_reached(core->now, core->tilt_until) && core->config.sick_ms != 0;
}

static bool
is_too_long(const struct core *core, struct mono since)
{
    return mono_sub(core->now, since) > core->config.sick_ms;
}

/* A stream that stands still looks connected for a while, so only WAL that moves counts. */
static void
watch_standby(struct core *core, size_t slot, const struct status *st)
{
    struct unreachable *u = &core->unreachable;
    const struct pg_facts *pg = &st->pg;
    const uint64_t sum = pg->lsn + pg->replay_lsn + pg->clone_done_bytes;
    const bool streams = pg->is_streaming && strcmp(pg->upstream, core->config.address) == 0;
    const bool moves =
        sum != u->standbys[slot].sum || (streams && (pg->lsn >= core->pg.lsn || st->is_working));

    u->standbys[slot].sum = sum;
    if (moves && (streams || pg->clone_total_bytes != 0)) {
        u->fed_at = core->now;
        u->doubted_until = (struct mono){0};
    }
    if (moves || !waits_for_primary(core, &core->state.members[slot], st)) {
        u->standbys[slot].since = core->now;
    }
}

/* A standby that hangs in its restore_command has not tried, so a receiver must have been seen. */
bool
unreachable_judge(struct core *core)
{
    const struct state *s = &core->state;
    struct unreachable *u = &core->unreachable;
    bool is_awaited = false;
    bool has_tried = false;

    if (!is_serving(core)) {
        u->fed_at = core->now;
        u->is_so = false;
        return false;
    }
    for (size_t i = 0; i < state_slots(s); i++) {
        const struct status *st = fresh_status(core, &s->members[i]);

        if (st == NULL) {
            u->standbys[i].since = core->now;
            continue;
        }
        watch_standby(core, i, st);
        if (is_too_long(core, u->standbys[i].since)) {
            is_awaited = true;
            has_tried |= st->pg.has_receiver || st->cannot_connect;
        }
    }
    u->is_so = is_too_long(core, u->fed_at) && is_awaited && (has_tried || u->is_so);
    if (u->is_so) {
        u->doubted_until = mono_add(core->now, DOUBT_MS);
    }
    return u->is_so;
}

/* The election may then find that this primary has acknowledged nothing: governor_sync.c. It needs
 * enough other databases for that, and hears those that `heir` hears. One try is enough. */
static bool
has_nobody_followed(const struct core *core, const struct status *heir)
{
    const struct state *s = &core->state;
    uint32_t n_unheard = 0;

    for (const struct member *m = s->members; m < s->members + state_slots(s); m++) {
        const struct status *st = fresh_status(core, m);
        const uint32_t timeline = st == NULL ? 0 : rejoin_timeline(s, &st->pg);

        if (!member_is_current(m) || m->kind != MEMBER_DATABASE || m->id == core->durable.id) {
            continue;
        }
        if (timeline >= s->timeline) {
            return false;
        }
        n_unheard += st == NULL ? (links_of(core, heir) & sync_bit(s, m->id)) == 0 : timeline == 0;
    }
    return n_unheard < sync_least_confirmed(s) && s->sync_count != 0 &&
           (core->sick.unreachable_reign == 0 || core->sick.unreachable_reign == s->reign);
}

/* It has every synchronous commit, or the last mile can bring it the rest of the WAL. */
static bool
loses_nothing(const struct core *core, const struct status *heir)
{
    const struct state *s = &core->state;
    const struct pg_facts *pg = &heir->pg;

    if (pg->timeline != s->timeline) {
        return has_nobody_followed(core, heir);
    }
    return s->sync_count != 0 ||
           (core->config.mile_bytes != 0 && core->pg.lsn - pg->lsn <= core->config.mile_bytes);
}

const struct status *
unreachable_find_heir(const struct core *core, const char *address)
{
    const struct state *s = &core->state;
    const struct status *heir = NULL;

    for (const struct member *m = s->members; m < s->members + state_slots(s); m++) {
        const struct status *st = fresh_status(core, m);

        if (st != NULL && st->pg.run == PG_RUN_UP && waits_for_primary(core, m, st) &&
            st->raft_leader != 0 && /* else it would not hear of its appointment */
            mono_sub(core->now, core->unreachable.standbys[m - s->members].since) > CONNECT_MS &&
            (address == NULL || strcmp(address, m->address) == 0) &&
            admission_wants_voter(s, m->address) && loses_nothing(core, st) &&
            (heir == NULL || candidate_has_more(&st->pg, &heir->pg))) {
            heir = st;
        }
    }
    return heir;
}
