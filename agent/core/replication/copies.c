#include "agent/core/replication/copies.h"

#include "agent/core/replication/rejoin.h"
#include "agent/core/view/effects.h"
#include "agent/core/wal/governor_mile.h"
#include "store/state/upgrade.h"
#include "store/state/voters.h"

#define SETTLED_MS 1000 /* a status that comes so much later shows a position of afterwards */
#define HOLDER_MS 30000 /* for a holder without a lease to get one, or to end its server */

static const struct status *
fresh_status(const struct core *core, uint64_t id)
{
    const struct peer_view *p = core_peer(core, id);

    if (id == core->durable.id) {
        return core->status_at.ms != 0 ? &core->status : NULL;
    }
    return peer_is_fresh(core, p) && p->status.id == id ? &p->status : NULL;
}

static void
note_replay(struct core *core, size_t slot, const struct status *st)
{
    const struct state *s = &core->state;
    struct replayed *r = &core->replayed[slot];

    if (r->id != s->members[slot].id || r->reign != s->opened_reign || state_is_accepting(s) ||
        s->members[slot].rebuild != 0 || upgrade_is_live(s)) {
        *r = (struct replayed){.id = s->members[slot].id, .reign = s->opened_reign};
    } else if (st != NULL && st->pg.run == PG_RUN_UP && st->pg.is_in_recovery &&
               st->pg.sysid == s->sysid && st->pg.timeline == s->timeline &&
               st->pg.lineage == s->lineage && st->pg.replay_lsn > r->lsn) {
        r->lsn = st->pg.replay_lsn;
    }
}

uint64_t
copies_replayed_lsn(const struct core *core, const struct candidate *c)
{
    return core->replayed[c->member - core->state.members].lsn;
}

/* A standby that has taken no WAL since some moment has no more than the primary had after it. So a
 * long start holds up no failover to a standby that streamed meanwhile. */
void
copies_watch(struct core *core)
{
    const struct state *s = &core->state;
    const struct status *holder = fresh_status(core, s->holder);
    const bool is_serving = holder != NULL && s->is_opened && holder->lease_left_ms > 0 &&
                            holder->pg.run == PG_RUN_UP && holder->pg.timeline == s->timeline;

    for (size_t i = 0; i < state_slots(s); i++) {
        const uint64_t id = s->members[i].id;
        const struct status *st = id == 0 ? NULL : fresh_status(core, id);
        struct copy *copy = &core->copies[i];

        note_replay(core, i, st);
        if (st == NULL || id != copy->id || id == s->holder || copy->reign != s->opened_reign ||
            (st->pg.run == PG_RUN_UP && st->pg.has_receiver)) {
            *copy = (struct copy){.id = id, .reign = s->opened_reign, .idle_since = core->now};
        } else if (copy->most_lsn == 0 && is_serving &&
                   mono_sub(core->now, copy->idle_since) >= SETTLED_MS) {
            copy->most_lsn = holder->pg.lsn;
        }
    }
}

/* Sick or not: if it sends nothing, an operator decides. */
static bool
is_running_standby(const struct core *core, const struct candidate *c)
{
    const struct state *s = &core->state;
    const struct pg_facts *pg = c->is_fresh ? &c->status->pg : NULL;

    return pg != NULL && pg->run == PG_RUN_UP && pg->is_in_recovery && pg->sysid == s->sysid &&
           pg->timeline == s->timeline && rejoin_is_of_ledger(s, pg->timeline, pg->lineage);
}

const struct candidate *
copies_fullest(const struct core *core,
               const struct candidate *all,
               size_t n,
               const struct candidate *to)
{
    const struct candidate *most = to;

    for (const struct candidate *c = all; c < all + n; c++) {
        if (is_running_standby(core, c) && candidate_has_more(&c->status->pg, &most->status->pg)) {
            most = c;
        }
    }
    return most;
}

/* By its address, because a machine that was restored as a whole returns as a new member. */
bool
copies_has_writer_lost_wal(const struct core *core)
{
    const struct state *s = &core->state;
    const struct reign_row *row = state_timeline(s, s->timeline);
    const struct member *m = row == NULL ? NULL : state_member_at(s, row->holder_address);
    const struct peer_view *p = m == NULL ? NULL : core_peer(core, m->id);

    if (s->position.has_writer_lost_wal) {
        return true;
    }
    if (m != NULL && m->id == core->durable.id) {
        return core->whole.lacking_reign == s->opened_reign;
    }
    return p != NULL && p->status.has_lost_wal && p->status.reign >= s->opened_reign;
}

bool
copies_is_complete(const struct core *core, const struct candidate *to)
{
    const struct state *s = &core->state;
    const struct status *writer = fresh_status(core, state_timeline_writer(s));
    const uint64_t own = governor_mile_lsn(core, to);

    if (s->is_vacant && s->is_opened && s->final_lsn != 0) {
        return own > s->final_lsn;
    }
    if (copies_has_writer_lost_wal(core)) {
        return false;
    }
    if (writer != NULL && writer->pg.run == PG_RUN_UP && writer->pg.is_in_recovery &&
        writer->pg.timeline == s->timeline && writer->frozen_reign == s->reign) {
        return own >= writer->pg.lsn;
    }
    return governor_mile_is_complete(core, to);
}

/* Its data are the cluster's, and its agent starts them without a primary. The control file of a
 * standby may name an older timeline than its WAL has. */
static bool
will_start(const struct core *core, const struct candidate *c)
{
    const struct pg_facts *pg = &c->status->pg;
    /* The log has the rebuild until the member streams, also when its new data are whole. */
    const bool is_rebuilt =
        (c->member->rebuild_rung == REBUILD_REWIND || c->member->rebuild_rung == REBUILD_COPY) &&
        c->status->rule != RULE_STARTING_STANDBY;
    const char *why;

    if (is_rebuilt || c->status->rule == RULE_NO_SOURCE || c->status->rule == RULE_STANDBY_WAITS ||
        pg->data == PG_DATA_EMPTY) {
        return false;
    }
    if (pg->data == PG_DATA_UNKNOWN) {
        return true;
    }
    return rejoin_judge(&core->state, pg, c->member->address, &why) == REJOIN_STREAM &&
           (!pg->was_primary || pg->control_timeline == core->state.timeline);
}

bool
copies_shows_its_wal(const struct core *core, const struct candidate *c)
{
    const struct pg_facts *pg = c->is_fresh ? &c->status->pg : NULL;

    return pg != NULL && (pg->run == PG_RUN_UP ? pg->is_in_recovery && !pg->is_reading_wal
                                               : !will_start(core, c));
}

/* Its status does not show all its WAL, or it cannot send that yet. */
static bool
is_on_its_way(const struct core *core, const struct candidate *c, const struct candidate *to)
{
    const struct state *s = &core->state;
    const struct status *st = c->status;

    if (rule_waits_for_operator(st->rule)) {
        return false;
    }
    /* It is heard, but may hear nobody: then it never learns that its reign is over. Just after an
     * election its status cannot name the leader yet. */
    if (c->member->id == s->holder && !s->is_vacant &&
        ((st->raft_leader != core->raft.leader &&
          mono_sub(core->now, core->leader_since) >= SETTLED_MS) ||
         mono_sub(core->now, core->governor.freeze_at) >= HOLDER_MS)) {
        return false;
    }
    if (st->pg.run != PG_RUN_UP) {
        return will_start(core, c);
    }
    return !st->pg.is_in_recovery && c->member->id == state_timeline_writer(s) &&
           st->pg.timeline == s->timeline && st->pg.lsn > governor_mile_lsn(core, to);
}

/* A standby that does not start, and whose control file shows more. A primary that does not start
 * is what a failover is for: HA_MAX_LAG judges what it has more. */
static bool
is_stuck_with_more(const struct core *core, const struct candidate *c, const struct candidate *to)
{
    const struct pg_facts *pg = &c->status->pg;

    return c->status->rule == RULE_STANDBY_DOES_NOT_START && pg->run != PG_RUN_UP &&
           c->member->id != state_timeline_writer(&core->state) && will_start(core, c) &&
           pg->control_timeline == core->state.timeline &&
           rejoin_lsn(pg) > governor_mile_lsn(core, to);
}

/* It has followed a successor whose timeline was never recorded, so it can send nothing. What it
 * has before that fork is the cluster's all the same, also when a restart has left it stopped. */
static bool
is_astray_with_more(const struct core *core, const struct candidate *c, const struct candidate *to)
{
    const struct state *s = &core->state;
    const struct pg_facts *pg = &c->status->pg;
    const bool is_standby =
        pg->run == PG_RUN_UP ? pg->is_in_recovery : pg->data == PG_DATA_STANDBY && !pg->was_primary;

    return is_standby && rejoin_timeline(s, pg) > s->timeline &&
           pg->timeline_before == s->timeline && c->member->id != s->holder &&
           pg->fork_lsn > governor_mile_lsn(core, to);
}

/* A writer that has lost WAL and does not start has nothing more to show. */
bool
copies_has_all_that_is_left(const struct core *core, const struct candidate *to)
{
    struct candidate all[HA_MEMBER_SLOTS];
    const size_t n = candidates_list_all(core, all);

    for (const struct candidate *c = all; c < all + n; c++) {
        if (kind_has_database(c->member->kind) && !copies_shows_its_wal(core, c) &&
            !(c->is_fresh && c->status->has_lost_wal &&
              c->status->rule == RULE_STANDBY_DOES_NOT_START)) {
            return false;
        }
    }
    return !candidate_has_more(&copies_fullest(core, all, n, to)->status->pg, &to->status->pg);
}

bool
copies_are_awaited(struct core *core, struct effect_list *fx, const struct candidate *to)
{
    struct candidate all[HA_MEMBER_SLOTS];
    const struct state *s = &core->state;
    const size_t n = copies_is_complete(core, to) ? 0 : candidates_list_all(core, all);

    for (const struct candidate *c = all; c < all + n; c++) {
        const uint64_t most_lsn = core->copies[c->member - s->members].most_lsn;

        if (!c->is_fresh || c->member == to->member || !kind_has_database(c->member->kind) ||
            (most_lsn != 0 && most_lsn <= governor_mile_lsn(core, to)) ||
            (c->member->id == state_timeline_writer(s) && governor_mile_is_waived(core, c, to))) {
            continue;
        }
        if (is_stuck_with_more(core, c, to) || is_astray_with_more(core, c, to)) {
            governor_explain_member(core, fx, c, RULE_BEST_COPY_STUCK, c->member->address);
            return true;
        }
        if (is_on_its_way(core, c, to)) {
            governor_explain_member(core, fx, c, RULE_AWAITS_COPY, c->member->address);
            return true;
        }
    }
    return false;
}

/* A reader sends its status to no voter but the holder and Raft's leader (readers.h). */
bool
copies_await_readers(struct core *core, struct effect_list *fx)
{
    struct candidate all[HA_MEMBER_SLOTS];
    const bool is_new_leader = mono_sub(core->now, core->leader_since) < STATUS_FRESH_MS;
    const size_t n = is_new_leader ? candidates_list_all(core, all) : 0;

    for (const struct candidate *c = all; c < all + n; c++) {
        if (!c->is_fresh && member_only_reads(c->member)) {
            governor_explain_member(core, fx, c, RULE_AWAITS_COPY, c->member->address);
            return true;
        }
    }
    return false;
}
