/*
 * The last mile, at both its ends: decision 47. The source offers the WAL of its
 * dead primary up to the last whole record. The standby that the governor names asks for it piece
 * by piece. Only synced, whole records leave, so they stay part of their timeline whatever becomes
 * of the source, the successor or the reign.
 */
#include "agent/core/wal/rules_mile.h"

#include <string.h>

#include "agent/core/replication/rejoin.h"
#include "agent/core/view/effects.h"
#include "base/err.h"
#include "base/require.h"

#define ASK_AGAIN_MS 250
#define REPLAY_STILL_MS 1000
#define REPLAY_CUT_MS 300 /* more than wal_retrieve_retry_interval */
#define FAILED_PAUSE_MS 3000
#define MEASURE_MS 10000 /* a rewind is right too, and only slower */

static uint64_t
greater(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static void
begin_job(struct core *core, struct effect_list *fx, struct mile_job job)
{
    REQUIRE(core->mile.job == MILE_JOB_NONE, "one job of the last mile at a time");
    core->mile.job = job.kind;
    core->mile.job_at = core->now;
    core->mile.is_job_void = false;
    job.timeline = job.timeline != 0 ? job.timeline : core->state.timeline;
    effect_push(fx, EFFECT_PG_MILE)->pg_mile = job;
}

bool
mile_try_job(struct core *core, struct effect_list *fx, struct mile_job job)
{
    if (core->mile.job != MILE_JOB_NONE) {
        return false;
    }
    begin_job(core, fx, job);
    return true;
}

/* ---- the source ---- */

static bool
is_on_newest_timeline(const struct core *core, uint32_t timeline)
{
    const struct state *s = &core->state;

    return core->pg.sysid == s->sysid && timeline == s->timeline && core->pg.lineage == s->lineage;
}

/* pg_upgrade starts the server as a primary. */
static bool
is_converting(const struct core *core)
{
    return core->upgrade.disk.stage >= STAGE_CONVERTING || core->upgrade.job == JOB_CONVERT;
}

/* Its files bear the names of the cluster's, and have other records. */
static bool
is_own_history(const struct core *core)
{
    return rejoin_was_reset(&core->state, &core->pg) || core->durable.parted_lsn != 0;
}

static bool
wrote_newest_timeline(const struct core *core)
{
    return state_timeline_writer(&core->state) == core->durable.id &&
           is_on_newest_timeline(core, core->pg.control_timeline);
}

/* Nobody needs that WAL any more, but its end may spare a rewind. */
static bool
crashed_on_older_timeline(const struct core *core)
{
    const struct state *s = &core->state;
    const struct pg_facts *pg = &core->pg;
    const struct reign_row *row = state_timeline(s, pg->control_timeline);

    return !pg->is_shut_down && pg->sysid == s->sysid && pg->control_timeline < s->timeline &&
           row != NULL && row->holder == core->durable.id && row->lineage == pg->lineage;
}

/* Its server wrote a recorded timeline, and no process of it is left. */
static bool
is_offer_due(const struct core *core)
{
    const struct state *s = &core->state;

    return core->pg.run == PG_RUN_STOPPED && core->server.op == PG_OP_NONE &&
           core->pg.data == PG_DATA_PRIMARY && core->pg.was_primary && core->mile.dead.reign == 0 &&
           core->config.mile_bytes != 0 && s->site.follows_from == 0 && !is_converting(core) &&
           core->durable.id != 0 &&
           (wrote_newest_timeline(core) || crashed_on_older_timeline(core)) &&
           !is_own_history(core);
}

/* As a standby the server adds nothing to its timeline, and its files stay what they are. */
static bool
is_wal_untouched(const struct core *core)
{
    const uint8_t op = core->server.op;

    return op != PG_OP_START_PRIMARY && op != PG_OP_PROMOTE && op != PG_OP_CLONE &&
           op != PG_OP_REWIND && !is_converting(core) && core->pg.sysid == core->state.sysid &&
           (core->pg.run != PG_RUN_UP || core->pg.is_in_recovery);
}

static void
offer_step(struct core *core, struct effect_list *fx)
{
    const struct state *s = &core->state;
    struct mile *m = &core->mile;

    if (m->dead.reign != 0 && (!is_wal_untouched(core) || is_own_history(core))) {
        m->dead = (struct mile_offer){0};
        m->offer = m->dead;
        m->is_job_void = m->is_job_void || m->job != MILE_JOB_WRITE;
    }
    if (is_offer_due(core)) {
        const uint32_t timeline = core->pg.control_timeline;
        const uint64_t fork_lsn = timeline == s->timeline ? s->fork_lsn : core->pg.fork_lsn;

        m->dead = (struct mile_offer){.reign = s->opened_reign,
                                      .timeline = timeline,
                                      .most_bytes = core->config.mile_bytes,
                                      .most_ms = core->config.mile_ms};
        m->offer = m->dead;
        m->measure = (struct mile_job){.kind = MILE_JOB_MEASURE,
                                       .timeline = timeline,
                                       .from_lsn = greater(core->pg.checkpoint_lsn, fork_lsn),
                                       .to_lsn = core->pg.lsn};
    }
    if (m->offer.reign != s->opened_reign || m->offer.timeline != s->timeline) {
        m->offer = (struct mile_offer){0};
    }
    m->offer.is_final |= m->offer.reign != 0 && !core_is_holder(core);
    if (m->dead.reign != 0 && m->measure.kind != MILE_JOB_NONE && m->job == MILE_JOB_NONE) {
        begin_job(core, fx, m->measure);
        m->measure.kind = MILE_JOB_NONE;
    }
}

static void
on_measured(struct core *core, struct effect_list *fx, const struct mile_result *result)
{
    struct mile *m = &core->mile;

    if (result->rc != HA_OK) {
        effect_log_rule(fx, "last_mile", RULE_MILE_UNREADABLE);
        m->offer = (struct mile_offer){0};
        return;
    }
    m->dead.end_lsn = result->end_lsn;
    m->offer.end_lsn = m->offer.reign != 0 ? result->end_lsn : 0;
    m->offer.torn_lsn = m->offer.reign != 0 ? result->torn_lsn : 0;
}

/* Until the first checkpoint after a promotion, the redo point lies in another timeline's files. */
const struct mile_verified *
mile_verify(struct core *core, struct effect_list *fx)
{
    struct mile *m = &core->mile;

    if (m->verified.checkpoint_lsn == core->pg.checkpoint_lsn) {
        return m->verified.is_done ? &m->verified : NULL;
    }
    if (m->job == MILE_JOB_NONE) {
        m->verified = (struct mile_verified){.checkpoint_lsn = core->pg.checkpoint_lsn};
        begin_job(core,
                  fx,
                  (struct mile_job){.kind = MILE_JOB_VERIFY,
                                    .timeline = core->pg.control_timeline,
                                    .from_lsn = greater(core->pg.redo_lsn, core->pg.fork_lsn)});
    }
    return NULL;
}

void
mile_forget_verified(struct core *core)
{
    core->mile.verified = (struct mile_verified){0};
}

const struct wal_digest *
mile_digest(struct core *core, struct effect_list *fx, uint32_t timeline, uint64_t lsn)
{
    struct mile *m = &core->mile;

    if (m->digest.lsn == lsn && m->digest.timeline == timeline) {
        return m->has_digest ? &m->digest : NULL;
    }
    if (m->job == MILE_JOB_NONE) {
        m->digest = (struct wal_digest){.lsn = lsn, .timeline = timeline};
        m->has_digest = false;
        begin_job(core,
                  fx,
                  (struct mile_job){.kind = MILE_JOB_DIGEST,
                                    .timeline = timeline,
                                    .later_timeline = core->pg.timeline,
                                    .to_lsn = lsn});
    }
    return NULL;
}

void
mile_forget_digest(struct core *core)
{
    core->mile.digest = (struct wal_digest){0};
    core->mile.has_digest = false;
}

/* A witness has no right to the data. A question that finds a job under way is asked again. */
static void
on_ask(struct core *core, struct effect_list *fx, const char *from, const struct mile_ask *ask)
{
    const struct member *asker = state_member_at(&core->state, from);
    struct mile *m = &core->mile;

    if (asker == NULL || asker->id != ask->asker || asker->kind != MEMBER_DATABASE ||
        m->offer.reign != ask->reign || m->offer.most_bytes == 0 || m->job != MILE_JOB_NONE ||
        !is_wal_untouched(core) || ask->from_lsn >= ask->to_lsn || ask->to_lsn > m->offer.end_lsn) {
        return;
    }
    memcpy(m->asker, asker->address, sizeof m->asker);
    begin_job(
        core,
        fx,
        (struct mile_job){.kind = MILE_JOB_READ, .from_lsn = ask->from_lsn, .to_lsn = ask->to_lsn});
}

static void
on_read(struct core *core, struct effect_list *fx, const struct mile_result *result)
{
    struct mile *m = &core->mile;
    struct message piece = {.type = MESSAGE_MILE_PIECE};

    if (m->offer.reign == 0) {
        return;
    }
    if (result->rc != HA_OK) {
        effect_log_rule(fx, "last_mile", RULE_MILE_UNREADABLE);
        m->offer.most_bytes = 0; /* its end still says what is missing */
        return;
    }
    piece.mile_piece = (struct mile_piece){.reign = m->offer.reign,
                                           .source = core->durable.id,
                                           .end_lsn = result->end_lsn,
                                           .is_last = result->end_lsn == m->offer.end_lsn,
                                           .bytes = result->bytes,
                                           .len = result->len};
    effect_send(fx, m->asker, &piece);
}

bool
mile_is_giving(const struct core *core)
{
    return core->mile.offer.reign != 0 && core->mile.asker[0] != 0 &&
           mono_sub(core->now, core->mile.job_at) < 4 * ASK_AGAIN_MS;
}

bool
mile_left_nothing(const struct core *core)
{
    const struct mile_offer *dead = &core->mile.dead;
    const struct pg_facts end = {
        .timeline = dead->timeline, .lineage = core->pg.lineage, .lsn = dead->end_lsn};

    return !core->pg.is_shut_down && core->pg.checkpoint_lsn <= dead->end_lsn &&
           dead->end_lsn != 0 && core->pg.control_timeline == dead->timeline &&
           dead->timeline < core->state.timeline && end.lineage != 0 &&
           !rejoin_has_diverged(&core->state, &end);
}

bool
mile_is_measuring(const struct core *core)
{
    return core->mile.job == MILE_JOB_MEASURE &&
           mono_sub(core->now, core->mile.job_at) < MEASURE_MS;
}

/* ---- the successor ---- */

/* Up to where the governor wants this member to get the WAL now; 0 = it does not. */
static uint64_t
ordered_lsn(const struct core *core)
{
    const struct peer_view *p = core_peer(core, core->raft.leader);
    const struct mile_order *order = &core->mile_wait.order;

    if (core->governor.freeze_reign == 0) {
        if (!peer_is_fresh(core, p) || p->status.freeze_reign != core->state.reign) {
            return 0;
        }
        order = &p->status.mile_order;
    }
    return order->member == core->durable.id ? order->lsn : 0;
}

/* Nothing else writes its WAL, which is a prefix of the newest recorded timeline. */
static bool
can_take(const struct core *core)
{
    const struct pg_facts *pg = &core->pg;

    return core->standby.frozen_reign == core->state.reign && pg->run == PG_RUN_UP &&
           pg->is_in_recovery && !pg->has_receiver && pg->upstream[0] == 0 &&
           core->server.op == PG_OP_NONE && !core->server.is_killing &&
           core->mile.job == MILE_JOB_NONE && is_on_newest_timeline(core, pg->timeline);
}

static uint64_t
own_lsn(const struct core *core)
{
    return greater(core->pg.lsn, core->mile.taken.lsn);
}

static void
ask_step(struct core *core, struct effect_list *fx)
{
    const uint64_t to_lsn = ordered_lsn(core);

    if (to_lsn <= own_lsn(core) || !can_take(core) || mono_before(core->now, core->mile.ask_at)) {
        return;
    }
    const struct member *source = state_member(&core->state, state_timeline_writer(&core->state));
    struct message m = {.type = MESSAGE_MILE_ASK};

    if (source == NULL || source->id == core->durable.id) {
        return;
    }
    m.mile_ask = (struct mile_ask){.reign = core->state.opened_reign,
                                   .asker = core->durable.id,
                                   .from_lsn = own_lsn(core),
                                   .to_lsn = to_lsn};
    core->mile.ask_at = mono_add(core->now, ASK_AGAIN_MS);
    effect_send(fx, source->address, &m);
}

/* It must continue this member's WAL without a gap. */
static void
on_piece(struct core *core, struct effect_list *fx, const char *from, const struct mile_piece *p)
{
    const struct member *source = state_member_at(&core->state, from);
    const uint64_t own = own_lsn(core);

    if (source == NULL || source->id != p->source ||
        source->id != state_timeline_writer(&core->state) || p->reign != core->state.opened_reign ||
        !can_take(core) || p->end_lsn > ordered_lsn(core)) {
        return;
    }
    if (p->end_lsn <= own) { /* replay has passed it, as at the end of a switched segment */
        core->mile.ask_at = p->end_lsn > core->mile.taken.lsn ? core->now : core->mile.ask_at;
        return;
    }
    if (p->end_lsn - own > p->len) {
        return;
    }
    begin_job(core,
              fx,
              (struct mile_job){.kind = MILE_JOB_WRITE,
                                .from_lsn = own,
                                .to_lsn = p->end_lsn,
                                .is_last = p->is_last,
                                .bytes = p->bytes,
                                .len = p->len});
    core->mile.writes_from_lsn = own;
    core->mile.writes_last = p->is_last;
}

static void
on_written(struct core *core, struct effect_list *fx, const struct mile_result *result)
{
    struct mile *m = &core->mile;

    if (result->rc != HA_OK) {
        effect_log_rule(fx, "last_mile", RULE_MILE_UNWRITABLE);
        m->taken.failed_reign = core->state.reign;
        m->ask_at = mono_add(core->now, FAILED_PAUSE_MS); /* if the governor insists */
        return;
    }
    m->taken.lsn = result->end_lsn;
    m->taken.bytes += result->end_lsn - m->writes_from_lsn;
    m->ask_at = core->now;
    m->replayed_at = core->now;
}

/* What it was given counts for one run of its server, on one timeline. */
static void
watch_taken(struct core *core)
{
    struct mile *m = &core->mile;

    if (core->pg.run != PG_RUN_UP || core->pg.timeline != m->taken_timeline) {
        m->taken = (struct mile_taken){.failed_reign = m->taken.failed_reign};
        m->taken_timeline = core->pg.timeline;
        m->is_job_void = m->is_job_void || m->job == MILE_JOB_WRITE;
    }
    m->taken.bytes = core->pg.is_streaming ? 0 : m->taken.bytes; /* that failover is over */
    if (m->replayed_at.ms != 0 && core->pg.replay_lsn != m->replay_lsn) {
        m->replayed_at = core->now;
    }
    m->replay_lsn = core->pg.replay_lsn;
}

/* A write that is later than this does not happen any more, or only its sync is left. */
bool
mile_is_writing(const struct core *core)
{
    return core->mile.job == MILE_JOB_WRITE &&
           mono_sub(core->now, core->mile.job_at) < 2 * MILE_WRITE_BEGINS_MS;
}

/* Recovery reads ahead. A promotion could end it at the end that it saw before the last piece. A
 * mile that was cut ends within a record, which replay never passes. */
bool
mile_is_replaying(const struct core *core)
{
    const struct mile *m = &core->mile;

    return m->replayed_at.ms != 0 && core->pg.replay_lsn < m->taken.lsn &&
           (core->pg.replay_lsn != m->replay_lsn ||
            mono_sub(core->now, m->replayed_at) <
                (m->writes_last ? REPLAY_STILL_MS : REPLAY_CUT_MS));
}

bool
mile_has_diverged(const struct core *core)
{
    const struct pg_facts end = {
        .timeline = core->pg.timeline, .lineage = core->pg.lineage, .lsn = own_lsn(core)};

    return rejoin_has_diverged(&core->state, &end);
}

/* ---- both ---- */

/* The new primary says once what became of its predecessor's WAL. */
static void
tell_outcome(struct core *core, struct effect_list *fx)
{
    const struct state *s = &core->state;

    if (core->mile.told_reign == s->reign || !s->is_opened || !core_is_holder(core)) {
        return;
    }
    const struct reign_row *row = state_reign(s, s->reign);

    core->mile.told_reign = s->reign;
    if (row != NULL && reign_left_bytes(row) != 0) {
        effect_log_rule(
            fx, "last_mile", RULE_MILE_LEFT_BEHIND, (unsigned long long)reign_left_bytes(row));
    } else if (row != NULL && row->mile.end_lsn != 0 && row->mile.carried_bytes != 0) {
        effect_log_rule(
            fx, "last_mile", RULE_MILE_COMPLETE, (unsigned long long)row->mile.carried_bytes);
    }
}

void
mile_on_message(struct core *core, struct effect_list *fx, const struct event *event)
{
    const struct message *m = event->message.message;

    if (m->type == MESSAGE_MILE_ASK) {
        on_ask(core, fx, event->message.from, &m->mile_ask);
    } else {
        on_piece(core, fx, event->message.from, &m->mile_piece);
    }
}

void
mile_on_result(struct core *core, struct effect_list *fx, const struct mile_result *result)
{
    const uint8_t job = core->mile.is_job_void ? (uint8_t)MILE_JOB_NONE : core->mile.job;

    if (core->mile.job == MILE_JOB_VERIFY) {
        core->mile.verified.end_lsn = result->rc == HA_OK ? result->end_lsn : 0;
        core->mile.verified.torn_lsn = result->torn_lsn;
        core->mile.verified.is_done = true;
    } else if (core->mile.job == MILE_JOB_DIGEST) {
        core->mile.digest.crc = result->rc == HA_OK ? result->crc : 0;
        core->mile.has_digest = core->mile.digest.lsn != 0;
    }
    core->mile.job = MILE_JOB_NONE;
    if (job == MILE_JOB_MEASURE) {
        on_measured(core, fx, result);
    } else if (job == MILE_JOB_READ) {
        on_read(core, fx, result);
    } else if (job == MILE_JOB_WRITE) {
        on_written(core, fx, result);
    }
}

void
rules_mile(struct core *core, struct effect_list *fx)
{
    if (core->is_exiting || core->config.kind != MEMBER_DATABASE) {
        return;
    }
    offer_step(core, fx);
    watch_taken(core);
    ask_step(core, fx);
    tell_outcome(core, fx);
}
