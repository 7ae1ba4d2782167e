/*
 * The slots that a member keeps for the others: for each that has a database, unless it is away for
 * longer than HA_SLOT_TTL. On a standby a slot follows what its owner has, so that whoever is
 * promoted still has the WAL that each of the others lacks.
 */
#include "agent/core/replication/rules_slots.h"

#include <string.h>

#include "agent/core/replication/rejoin.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/readers.h"
#include "store/state/admission.h"
#include "store/state/voters.h"

#define SLOTS_MS 3000 /* between two words about positions */

/* A slot of a member that never comes back would fill the disk with WAL. */
static bool
is_away_for_good(const struct core *core, const struct member *m, const struct peer_view *p)
{
    struct mono seen = p != NULL && p->is_heard ? p->heard_at : core->started_at;

    /* Only the holder can tell of a reader, and only since it is the holder. */
    if (m->kind == MEMBER_READER && !core_is_reader(core)) {
        if (!core_is_holder(core)) {
            return false;
        }
        seen = mono_before(seen, core->reign_seen_at) ? core->reign_seen_at : seen;
    }

    return core->config.slot_ttl_ms != 0 &&
           mono_sub(core->now, seen) > (int64_t)core->config.slot_ttl_ms;
}

/* A delayed standby streams only when it has replayed what it has. With a long delay, or with its
 * replay paused, it is heard all the time and takes no WAL all the same. */
static bool
is_stalled_for_good(struct core *core, size_t i, const struct peer_view *p)
{
    struct mono *since = &core->slots.stalled_since[i];

    if (p == NULL || p->status.delay_ms == 0 || p->status.pg.is_streaming ||
        p->status.id == core->state.holder) {
        *since = (struct mono){0};
        return false;
    }
    if (since->ms == 0) {
        *since = core->now;
    }
    return core->config.slot_ttl_ms != 0 &&
           mono_sub(core->now, *since) > (int64_t)core->config.slot_ttl_ms;
}

static bool
streams_elsewhere(const struct core *core, const struct peer_view *p)
{
    return peer_is_fresh(core, p) && p->status.is_cascaded && p->status.pg.is_streaming &&
           strcmp(p->status.pg.upstream, core->config.address) != 0;
}

/* How far that member has the cluster's WAL. */
static uint64_t
position(const struct core *core, const struct member *m, const struct peer_view *p)
{
    const struct pg_facts *pg = &p->status.pg;

    if (!peer_is_fresh(core, p) || p->status.id != m->id || pg->run != PG_RUN_UP ||
        pg->sysid != core->state.sysid || pg->timeline != core->state.timeline ||
        !rejoin_is_of_ledger(&core->state, pg->timeline, pg->lineage)) {
        return 0;
    }
    return pg->lsn;
}

/* A slot that this holder has given up holds no WAL back on the others either. */
uint64_t
slots_of_readers_lsn(const struct core *core)
{
    const struct pg_slots *kept = &core->slots.sent;
    uint64_t least = core_is_holder(core) && core->slots.is_said ? core->pg.lsn : 0;

    for (uint32_t i = 0; i < kept->n; i++) {
        if (kept->at[i].is_reader && kept->at[i].lsn < least) {
            least = kept->at[i].lsn;
        }
    }
    return least;
}

unsigned
slots_count_lost(const struct status *primary, const struct status *standby)
{
    return primary->pg.has_only_member_slots ? 0 : standby->pg.n_slots_uncopied;
}

/* A standby hears no reader: their slots follow the last of them, as the holder says. */
static uint64_t
slot_position(const struct core *core, const struct member *m, const struct peer_view *p)
{
    const struct member *holder = state_member(&core->state, core->state.holder);

    if (m->kind == MEMBER_READER && !peer_is_fresh(core, p) && holder != NULL &&
        !core_is_reader(core)) {
        const struct peer_view *h = core_peer(core, holder->id);

        return h != NULL && position(core, holder, h) != 0 ? h->status.readers_lsn : 0;
    }
    return p == NULL ? 0 : position(core, m, p);
}

static bool
is_to_fetch_here(const struct core *core, const struct member *m)
{
    const struct peer_view *leader = core_peer(core, core->raft.leader);

    return peer_is_fresh(core, leader) && leader->status.fetch_member == m->id &&
           leader->status.fetch_from == core->durable.id;
}

/* A reader is never promoted: it keeps slots only for those that are to stream from it. */
static bool
needs_slot(struct core *core, size_t i, const struct peer_view *p)
{
    const struct member *m = &core->state.members[i];

    if (core_is_reader(core) && !is_to_fetch_here(core, m) &&
        (p == NULL || p->status.upstream_id != core->durable.id)) {
        return false;
    }
    return !is_stalled_for_good(core, i, core_watches(core, m) ? p : NULL) &&
           !is_away_for_good(core, m, p) && !admission_is_expelled(&core->state, m->address);
}

static uint32_t
others_timeline(const struct core *core)
{
    const uint64_t writer = state_timeline_writer(&core->state);

    return writer != 0 && writer != core->durable.id ? core->state.timeline : 0;
}

/* Every voter keeps a slot for every other member, so that whoever is promoted has the WAL that the
 * others still need. */
void
slots_step(struct core *core, struct effect_list *fx)
{
    struct pg_slots wish;
    bool is_same;

    if (core_self(core) == NULL || core->pg.run != PG_RUN_UP) {
        core->slots.is_said = false;
        return;
    }
    memset(&wish, 0, offsetof(struct pg_slots, at)); /* the rest is large, and seldom needed */
    for (size_t i = 0; i < state_slots(&core->state) && wish.n < HA_MEMBERS_MAX; i++) {
        const struct member *m = &core->state.members[i];

        if (!member_is_current(m) || !kind_has_database(m->kind) || m->id == core->durable.id) {
            continue;
        }
        const struct peer_view *p = core_peer(core, m->id);

        if (!needs_slot(core, i, p)) {
            continue;
        }
        memset(&wish.at[wish.n], 0, sizeof wish.at[0]);
        memcpy(wish.at[wish.n].address, m->address, HA_ADDRESS_MAX);
        wish.at[wish.n].lsn = slot_position(core, m, p);
        wish.at[wish.n].is_reader = m->kind == MEMBER_READER;
        wish.at[wish.n].is_writer =
            !state_is_following(&core->state) && m->id == state_timeline_writer(&core->state);
        wish.at[wish.n].is_elsewhere = streams_elsewhere(core, p);
        if (m->id == core->state.holder && core->config.upstream[0] != 0) {
            memcpy(wish.primary, m->address, sizeof wish.primary);
        }
        if (m->id == core->state.holder && wish.at[wish.n].lsn != 0 && p != NULL) {
            wish.is_nothing_to_copy = p->status.pg.has_only_member_slots;
            wish.slots_sum = p->status.pg.slots_sum;
        }
        if (p != NULL && p->status.pg.unarchived.lsn != 0 &&
            p->status.pg.timeline == core->state.timeline) {
            wish.unarchived = p->status.pg.unarchived;
        }
        wish.n++;
    }
    wish.is_nothing_to_copy |= core_is_reader(core);
    wish.others_timeline = others_timeline(core);
    is_same = core->slots.is_said && wish.n == core->slots.sent.n &&
              wish.unarchived.lsn == core->slots.sent.unarchived.lsn &&
              wish.unarchived.timeline == core->slots.sent.unarchived.timeline &&
              wish.is_nothing_to_copy == core->slots.sent.is_nothing_to_copy &&
              wish.others_timeline == core->slots.sent.others_timeline &&
              wish.slots_sum == core->slots.sent.slots_sum;
    for (uint32_t i = 0; is_same && i < wish.n; i++) {
        is_same = strcmp(wish.at[i].address, core->slots.sent.at[i].address) == 0 &&
                  wish.at[i].is_elsewhere == core->slots.sent.at[i].is_elsewhere;
    }
    if (is_same && !mono_reached(core->now, core->slots.at)) {
        return;
    }
    memset(wish.at + wish.n, 0, (HA_MEMBERS_MAX - wish.n) * sizeof wish.at[0]);
    memcpy(wish.expelled, core->state.expelled, sizeof wish.expelled);
    wish.ttl_ms = core->config.slot_ttl_ms;
    core->slots.is_said = true;
    core->slots.at = mono_add(core->now, SLOTS_MS);
    core->slots.sent = wish;
    effect_push(fx, EFFECT_PG_SLOTS)->pg_slots = wish;
}
