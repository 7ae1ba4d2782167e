/*
 * The status message: every 100 ms, once a beat while the cluster is at rest, and at once when
 * something changed that somebody else waits for.
 */
#include "agent/core/status.h"

#include <string.h>

#include "agent/core/health/rules_room.h"
#include "agent/core/health/unreachable.h"
#include "agent/core/lease/short_lease.h"
#include "agent/core/membership/links.h"
#include "agent/core/membership/rules_declare.h"
#include "agent/core/replication/rules_slots.h"
#include "agent/core/standby/cascade.h"
#include "agent/core/upgrade/upgrade_room.h"
#include "agent/core/view/damage.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/promise.h"
#include "agent/core/view/readers.h"
#include "agent/core/view/server.h"
#include "agent/core/view/tags.h"
#include "agent/core/wal/rules_digest.h"
#include "agent/core/wal/rules_torn.h"
#include "base/beat.h"
#include "base/next_level.h"
#include "base/require.h"
#include "base/text.h"
#include "store/state/voters.h"

static int32_t
lease_left_ms(const struct core *core)
{
    return core_has_lease(core) ? (int32_t)mono_sub(core->lease.deadline, core->now) : 0;
}

#define VACATE_PATIENCE_MS 1000
#define REST_WAL_BYTES 65536 /* with more since the last status, the others need to know the lag */
#define REST_AFTER_MS 1000
#define SAME_BEAT_MS 150   /* the holder's messages within this time get one status in return */
#define NEXT_KIND_EVERY 16 /* statuses, in the tests of two versions */

/* A new holder gets the length of one promise before anybody reports its reign as lapsed, unless it
 * is dead. One that released it gets some time to say so in the log, which tells more: where its
 * last record is. */
static bool
has_lapsed(const struct core *core)
{
    const struct state *s = &core->state;
    const struct mono patient_until =
        mono_add(core->reign_seen_at, promise_length_ms(s->declaration.lease_ms));
    const bool is_dead = core->promise.reign == s->reign && core->promise.is_dead;

    if (core->promise.reign == s->reign && core->promise.released_at.ms != 0 &&
        mono_sub(core->now, core->promise.released_at) < VACATE_PATIENCE_MS) {
        return false;
    }
    const struct mono due =
        short_lease_granted_ms(core) != 0 ? short_lease_lapses_at(core) : patient_until;

    return s->reign != 0 && (is_dead || mono_reached(core->now, due)) &&
           promise_has_lapsed(&core->promise, s->reign, s->holder, core->now);
}

static uint32_t
granted_ms(const struct core *core)
{
    const uint32_t short_ms = short_lease_granted_ms(core);

    return short_ms != 0 ? short_ms : core->state.declaration.lease_ms;
}

/* The last LEASE_KILL_MS of a promise are for the end of the old server: every lease that rests on
 * it is over by then. A stream that still brings WAL is left alone for that time: where a
 * node was lost, it has been silent for three quarters of a lease, less the time to notice. */
static bool
expects_lapse(const struct core *core)
{
    const struct promise *p = &core->promise;
    const struct state *s = &core->state;

    return s->reign != 0 && p->reign == s->reign && p->released_at.ms == 0 &&
           mono_sub(short_lease_lapses_at(core), core->now) <= LEASE_KILL_MS &&
           (core->pg.upstream[0] == 0 ||
            mono_sub(core->now, core->standby.received_at) >= granted_ms(core) * 5 / 8);
}

/* HA_ON_STOP=stop keeps its reign: nobody is asked to take it. Nor is anybody when all stop. */
static bool
is_leaving(const struct core *core)
{
    if (core->sick.is_leaving || core->stop.follows_shutdown || core->restored.since.ms != 0) {
        return true;
    }
    return core_is_stopping(core) && !core->stop.leads_shutdown &&
           (!core_is_holder(core) || core->config.on_stop == ON_STOP_HANDOVER);
}

/* Only the last record of a server that this agent saw serving counts: data that it found stopped
 * may be an old copy, like the program. */
static uint64_t
vacated_lsn(const struct core *core)
{
    if (core->stop.status == 0 || core->vacate.machine.state != VACATE_LOG ||
        !core->server.was_primary_up) {
        return 0;
    }
    ENSURE(core->durable_saved.released_reign >= core->state.reign,
           "INV-5: a release is on disk before others hear of it");
    return core->vacate.final_lsn;
}

/* A note stands until the disk has its end: a restart would bring it back. */
static void
fill_comparison(const struct core *core, struct status *st)
{
    const struct state *s = &core->state;
    const struct durable *d = core->durable.unasked != 0 ? &core->durable : &core->durable_saved;

    st->has_lost_wal = s->opened_reign != 0 && core->whole.lacking_reign == s->opened_reign;
    st->heard_reign = core->heard.reign;
    st->heard_lsn = core->heard.lsn;
    st->stored_lsn = core->stored.lsn;
    st->wal_digest = digest_said(core);
    st->unasked = core->durable.unasked | core->durable_saved.unasked;
    st->unasked_lsn = d->unasked_lsn;
    st->answered_lsn = core->unasked.answered_lsn;
}

static void
fill_damage(const struct core *core, struct status *st)
{
    st->scrub_need = core->scrub.need;
    st->is_scrubbing = core->scrub.told.order == SCRUB_RUN;
    st->scrub_turn = core->scrub.turn;
    st->heal = core->heal.phase;
    st->is_damage_accepted = damage_is_accepted(core);
}

static void
fill_reach(const struct core *core, struct status *st)
{
    const struct state *s = &core->state;
    const struct status *heir = core->unreachable.is_so ? unreachable_find_heir(core, NULL) : NULL;
    const bool is_copy_cut_off =
        core->survey.is_source_silent && core->survey.machine.state != SURVEY_NONE;

    st->hears = core->links.hears;
    st->linked = core->links.linked;
    st->cannot_connect =
        core->pg.run == PG_RUN_STOPPED ? is_copy_cut_off : core->pg.stream_refusal[0] != 0;
    st->heir = heir == NULL ? 0 : heir->id;
    st->was_unreachable = mono_before(core->now, core->unreachable.doubted_until);
    st->stands_back = core_is_holder(core)
                          ? s->sync_count != 0 && !core_has_lease(core) && links_are_too_few(core)
                          : core->sick.unreachable_reign == s->opened_reign &&
                                mono_before(core->now, core->sick.stands_back_until);
}

static void
fill(const struct core *core, struct status *st)
{
    const struct state *s = &core->state;

    st->cluster_id = core->durable.cluster_id;
    st->era = core->durable.era;
    st->id = core->durable.id;
    st->nonce = core->durable.nonce;
    st->uptime_ms = (uint64_t)mono_sub(core->now, core->started_at);
    st->generation = s->generation;
    st->members_generation = s->members_generation;
    st->reign = s->reign;
    st->holder = s->holder;
    st->lapsed_reign = has_lapsed(core) ? s->reign : 0;
    st->expects_lapse = expects_lapse(core);
    st->lease_left_ms = lease_left_ms(core);
    st->frozen_reign = core->standby.frozen_reign;
    st->frozen_epoch = core->durable_saved.frozen_epoch;
    st->raft_term = core->raft.term;
    st->raft_leader = core->raft.leader;
    st->raft_applied = core->state_index;
    st->raft_role = core->raft.role;
    st->freeze_reign = core->governor.freeze_reign;
    st->fetch_member = core->governor.fetch_member;
    st->fetch_from = core->governor.fetch_from;
    st->fetch_lsn = core->governor.fetch_lsn;
    tags_say(core, st);
    st->sync = core->sync.phase;
    st->n_sync = core->sync.n_streaming;
    st->is_closed = core->sync.is_closed;
    st->is_leaving = is_leaving(core);
    st->awaits_turn = core->stop.machine.state == STOP_TURN;
    st->is_stopping = core_is_stopping(core);
    st->health = core->sick.verdict;
    st->n_stuck = core->health.host.n_stuck;
    st->commit_us = core->health.server.took_us;
    st->disk_free = core->health.host.free_bytes;
    room_put_status(core, st);
    st->is_state_disk_low = core->state_disk.is_low;
    st->rule = core->rule;
    st->pg = core->pg;
    /* A promotion that is killed may have ended unseen. Offered as a standby, the member could be
     * appointed anew, and the timeline that it has begun would belong to no reign. */
    if (core->server.is_killing && core->holder.was_promoting && st->pg.run == PG_RUN_UP) {
        st->pg.run = PG_RUN_STOPPING;
    }
    st->level_lowest = LEVEL_LOWEST;
    st->level_highest = level_highest();
    st->level = s->level;
    st->is_quiet = mono_before(core->now, core->promise.quiet_until);
    st->vacated_lsn = vacated_lsn(core);
    fill_comparison(core, st);
    st->mile_offer = core->mile.offer;
    if (st->mile_offer.reign == 0) { /* what it would offer */
        st->mile_offer.most_bytes = core->config.mile_bytes;
        st->mile_offer.most_ms = core->config.mile_ms;
    }
    st->mile_order = core->mile_wait.order;
    st->mile_taken = core->mile.taken;
    st->whole_lsn = torn_whole_lsn(core);
    fill_damage(core, st);
    fill_reach(core, st);
}

/* What is never news, and so is needed only in a status that is sent. */
static void
fill_rest(struct core *core, struct status *st)
{
    (void)text_copy(st->name, sizeof st->name, core->config.name);
    (void)text_copy(st->why, sizeof st->why, core->why);
    (void)text_copy(st->version, sizeof st->version, HAWSER_VERSION);
    st->declared = declare_digest(core);
    st->is_fresh_by_env = core->config.has_fresh_reads;
    st->keeps_old_major = upgrade_room_keeps_old(core);
    st->is_working = server_is_working(core);
    st->backup_sum = core->config.backup_sum;
    cascade_say(core, st);
    st->readers_lsn = slots_of_readers_lsn(core);
}

static bool
is_mile_news(const struct status *old, const struct status *st)
{
    return old->mile_offer.reign != st->mile_offer.reign ||
           old->mile_offer.end_lsn != st->mile_offer.end_lsn ||
           old->mile_offer.most_bytes != st->mile_offer.most_bytes ||
           old->mile_offer.is_final != st->mile_offer.is_final ||
           old->mile_order.member != st->mile_order.member ||
           old->mile_taken.lsn != st->mile_taken.lsn ||
           old->mile_taken.failed_reign != st->mile_taken.failed_reign;
}

static bool
is_comparison_news(const struct status *old, const struct status *st)
{
    return old->has_lost_wal != st->has_lost_wal || old->wal_digest.lsn != st->wal_digest.lsn ||
           old->unasked != st->unasked || old->answered_lsn != st->answered_lsn ||
           old->stored_lsn != st->stored_lsn;
}

static bool
is_damage_news(const struct status *old, const struct status *st)
{
    return damage_is_known(&old->pg) != damage_is_known(&st->pg) ||
           old->scrub_need != st->scrub_need || old->is_scrubbing != st->is_scrubbing ||
           old->scrub_turn != st->scrub_turn || old->heal != st->heal ||
           old->is_damage_accepted != st->is_damage_accepted;
}

/* True when somebody may be waiting for the difference. */
static bool
is_news(const struct core *core, const struct status *old, const struct status *st)
{
    return old->reign != st->reign || old->is_leaving != st->is_leaving ||
           old->hears != st->hears || old->stands_back != st->stands_back ||
           old->awaits_turn != st->awaits_turn || old->is_stopping != st->is_stopping ||
           old->is_closed != st->is_closed || old->health != st->health ||
           old->lapsed_reign != st->lapsed_reign || old->frozen_reign != st->frozen_reign ||
           old->frozen_epoch != st->frozen_epoch || old->raft_role != st->raft_role ||
           old->freeze_reign != st->freeze_reign || old->fetch_member != st->fetch_member ||
           old->fetch_from != st->fetch_from || old->fetch_lsn != st->fetch_lsn ||
           old->vacated_lsn != st->vacated_lsn || old->is_nofailover != st->is_nofailover ||
           old->is_nosync != st->is_nosync || old->expects_lapse != st->expects_lapse ||
           is_mile_news(old, st) || (old->lease_left_ms == 0) != (st->lease_left_ms == 0) ||
           old->pg.run != st->pg.run || old->pg.data != st->pg.data ||
           old->pg.is_in_recovery != st->pg.is_in_recovery ||
           old->pg.prepares_gateways != st->pg.prepares_gateways ||
           old->pg.is_streaming != st->pg.is_streaming || old->pg.timeline != st->pg.timeline ||
           old->pg.replay != st->pg.replay || old->pg.reads != st->pg.reads ||
           old->pg.is_reading_wal != st->pg.is_reading_wal || is_comparison_news(old, st) ||
           old->pg.has_unlogged_rows != st->pg.has_unlogged_rows ||
           old->pg.unlogged.bytes != st->pg.unlogged.bytes ||
           strcmp(old->pg.unlogged.stranded, st->pg.unlogged.stranded) != 0 ||
           strcmp(old->pg.logical_slots, st->pg.logical_slots) != 0 ||
           strcmp(old->pg.upstream, st->pg.upstream) != 0 || is_damage_news(old, st) ||
           (core->is_watched &&
            (old->pg.lsn != st->pg.lsn || old->pg.replay_lsn != st->pg.replay_lsn));
}

static bool
hears_all_voters(const struct core *core)
{
    const size_t n_voters = state_count_voters(&core->state);
    const bool has_readers = n_voters != state_count_members(&core->state);
    size_t n = !core_is_reader(core);

    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        const struct member *m = has_readers ? state_member(&core->state, p->status.id) : NULL;

        n += peer_is_fresh(core, p) && (m == NULL || member_votes(m));
    }
    return n >= n_voters;
}

/* A reader promises nothing, and goes by what the holder says. */
static bool
is_lease_renewed(const struct core *core)
{
    const struct state *s = &core->state;
    const int64_t half_ms = granted_ms(core) / 2;

    if (core->promise.reign == s->reign && mono_sub(core->promise.until, core->now) > half_ms) {
        return true;
    }
    const struct peer_view *p = core_is_reader(core) ? core_peer(core, s->holder) : NULL;

    return p != NULL && peer_is_fresh(core, p) && p->status.lease_left_ms > half_ms;
}

/* Nobody waits for these, but more may follow. */
static bool
is_stirring(const struct status *old, const struct status *st)
{
    return old->raft_applied != st->raft_applied || old->rule != st->rule ||
           old->sync != st->sync || old->pg.settings.is_read != st->pg.settings.is_read ||
           st->pg.lsn - old->pg.lsn >= REST_WAL_BYTES ||
           st->pg.replay_lsn - old->pg.replay_lsn >= REST_WAL_BYTES;
}

bool
status_is_at_rest(const struct core *core)
{
    const struct state *s = &core->state;

    return s->is_opened && !s->is_vacant && s->handover == 0 && core->raft.leader != 0 &&
           is_lease_renewed(core) && core->server.op == PG_OP_NONE && !core->is_watched &&
           core->stop.machine.state == STOP_NONE && mono_reached(core->now, core->rests_from) &&
           hears_all_voters(core);
}

/* The holder sets the beat, and its status goes with each request for the lease. */
static struct mono
holder_beats_at(const struct core *core)
{
    const bool has_asked = mono_before(core->status_at, core->lease.asked_at);

    return has_asked && granted_ms(core) / 4 >= BEAT_EVERY_MS
               ? core->lease.asked_at
               : mono_add(core->status_at, BEAT_EVERY_MS);
}

/* The others speak when the holder has woken them: with their grant, or after its status. */
static struct mono
follower_beats_at(const struct core *core)
{
    const struct peer_view *holder = core_peer(core, core->state.holder);
    const struct mono next_beat = mono_add(core->status_at, SAME_BEAT_MS);
    const struct mono granted_at =
        mono_add(core->promise.until, -promise_length_ms(core->state.declaration.lease_ms));

    if (mono_reached(granted_at, next_beat) ||
        (holder != NULL && mono_reached(holder->heard_at, next_beat))) {
        return next_beat;
    }
    return mono_add(core->status_at, BEAT_EVERY_MS + BEAT_LATE_MS);
}

static struct mono
beats_at(const struct core *core)
{
    if (!status_is_at_rest(core)) {
        return mono_add(core->status_at, STATUS_EVERY_MS);
    }
    return core_is_holder(core) ? holder_beats_at(core) : follower_beats_at(core);
}

struct mono
status_due_at(const struct core *core)
{
    const struct mono beat = beats_at(core);
    struct mono probe;

    return short_lease_probes_at(core, &probe) && mono_before(probe, beat) ? probe : beat;
}

/* In the tests of two versions: a kind of message that the version before does not know. */
static void
send_next_kind(const struct core *core, struct effect_list *fx)
{
    const struct message m = {.type = MESSAGE_TYPE_COUNT};
    const int64_t n = mono_sub(core->now, core->started_at) / STATUS_EVERY_MS;

    if (next_level_is_spoken() && n % NEXT_KIND_EVERY == 0) {
        effect_send(fx, "", &m);
    }
}

void
rules_status(struct core *core, struct effect_list *fx)
{
    struct message m = {.type = MESSAGE_STATUS, .status = {0}};

    fill(core, &m.status);
    const bool has_news = is_news(core, &core->status, &m.status);

    if (has_news || is_stirring(&core->status, &m.status)) {
        core->rests_from = mono_add(core->now, REST_AFTER_MS);
    }
    if (core->status_at.ms != 0 && mono_before(core->now, status_due_at(core)) && !has_news) {
        return;
    }
    fill_rest(core, &m.status);
    core->status = m.status;
    core->status_at = core->now;
    effect_send(fx, "", &m);
    short_lease_probe(core, fx);
    send_next_kind(core, fx);
}
