/*
 * The steady look at a running server, every 100 ms, once a beat at rest, or every 2 to 5 ms while
 * somebody waits. It reads the server's pulse page, which needs no session
 * (decision 11). Only where no page tells, the server is asked over SQL.
 */
#include "agent/postgres/health/pg_watch.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/postgres/common/pg_close.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_operation.h"
#include "agent/postgres/common/pg_parts.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/health/pg_ask.h"
#include "agent/postgres/health/pg_restore.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/settings/pg_least.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/wal/pg_history.h"
#include "base/beat.h"
#include "base/system/beat_timers.h"
#include "base/text.h"
#include "fence/pulse_page.h"

#define LOOK_MS 100
#define LOOK_HURRIED_MS 5
#define LOOK_OPERATION_MS 2
#define ANSWER_MS 3 /* for a beat that was asked for */
#define LOOK_TIMEOUT_MS 2000
#define CONNECT_RETRY_MS 20
#define SILENT_MS 2000 /* without a beat: then it is asked */
#define KNOCK_MS 1000  /* between two questions to a server that should beat */
#define FOLLOWS_MS 1500
#define REFUSAL_MS 10000 /* a WAL receiver that is refused tries again much sooner */
#define STEADY_MS 2000
#define STILL_MS 1000    /* replay waits for less than this all the time */
#define SNAPSHOT_MS 2000 /* a standby that has replayed all WAL usually opens at once */
#define NO_LEASE_STATE "25006"
#define MISFIT_STATE "0A000" /* ha_fence and this agent are of two versions */

struct pg_watch {
    struct pg_session *session;
    uv_timer_t timer;
    bool is_running;
    bool is_fast;
    bool is_at_rest;
    pid_t guardian;         /* has had a server that answered, so it is ready for signals */
    bool is_lost;           /* the last look failed and the log has it */
    bool is_end_known;      /* since its start the server has shown where its WAL ends */
    uint64_t replayed_ms;   /* when replay last went on, or had nothing to do */
    uint64_t consistent_ms; /* since when a standby could be promoted; 0 = it could not yet */

    struct pulse_page page;
    uint64_t heard_ns; /* when it was new, or when the server was started */
    uint64_t asked_ns; /* a beat of after this moment answers the look under way; 0 = none is */
    struct pulse_fenced fenced;        /* by the newest server */
    struct pulse_fenced fenced_before; /* by all before it */
};

static void look(struct postgres *pg);

static uint32_t
max_of(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* Between two of its waits a look may find replay busy. A delay lets the position move on, and
 * never to the end. */
static uint8_t
replay_of(struct postgres *pg, const struct pulse *p)
{
    const uint64_t now = uv_now(pg->config.loop);
    const bool is_delayed =
        p->replay == PULSE_REPLAY_DELAYED || pg->facts.replay == PG_REPLAY_DELAYED;

    if ((p->replayed_lsn != pg->facts.replay_lsn && !is_delayed) ||
        p->replay == PULSE_REPLAY_AT_END) {
        pg->watch->replayed_ms = now;
    }
    if (p->replay == PULSE_REPLAY_PAUSED) {
        return PG_REPLAY_PAUSED;
    }
    if (now - pg->watch->replayed_ms < STILL_MS) {
        return PG_REPLAY_RUNS;
    }
    return p->replay == PULSE_REPLAY_DELAYED   ? (uint8_t)PG_REPLAY_DELAYED
           : p->replay == PULSE_REPLAY_BLOCKED ? (uint8_t)PG_REPLAY_BLOCKED
                                               : pg->facts.replay;
}

static void
facts_of_standby(struct postgres *pg, const struct pulse *p, struct pg_facts *f)
{
    uint32_t newest = max_of(p->received_timeline, p->timeline);
    const bool is_asked = p->beats == 0;
    bool is_new;

    /* Told to follow another one, it streams from the old one for some milliseconds more. */
    f->is_streaming =
        p->receiver == PULSE_RECEIVER_STREAMING && strcmp(p->sender_host, pg->settings.follow) == 0;
    if (!f->is_streaming) {
        pg->look.streams_since_ms = 0;
    } else if (pg->look.streams_since_ms == 0) {
        pg->look.streams_since_ms = uv_now(pg->config.loop);
    } else if (uv_now(pg->config.loop) - pg->look.streams_since_ms > STEADY_MS) {
        f->misses_wal = false; /* not the moment of each try */
    }
    if (f->is_streaming || uv_now(pg->config.loop) - pg->report.refused_ms > REFUSAL_MS) {
        f->stream_refusal[0] = '\0';
    }
    f->has_receiver = p->receiver_pid != 0;
    f->replay = replay_of(pg, p);
    f->is_replay_at_end = p->replay == PULSE_REPLAY_AT_END;
    f->replay_lsn = p->replayed_lsn;
    f->lsn = p->received_lsn > p->replayed_lsn ? p->received_lsn : p->replayed_lsn;
    f->refetched_lsn = f->is_streaming && p->written_lsn < f->lsn ? p->written_lsn : 0;
    pg->watch->is_end_known |= p->received_lsn != 0 || p->replay == PULSE_REPLAY_AT_END;
    f->is_reading_wal = !pg->watch->is_end_known;
    f->has_unread_wal =
        !pg->watch->is_end_known && (f->has_unread_wal || pg->settings.delay_ms != 0 || f->is_held);
    if (newest > f->timeline &&
        pg_history_has_gap(pg->config.pgdata, newest, f, p->segment_bytes)) {
        newest = p->timeline;
    }
    /* What was received once counts for as long as the server runs: the receiver may be gone. */
    is_new = newest > f->timeline;
    f->timeline = max_of(f->timeline, newest);
    if (is_asked && p->received_timeline == 0 && p->segment_bytes != 0) {
        const uint32_t of_wal = pg_history_timeline_of_wal(pg->config.pgdata, f, p->segment_bytes);

        is_new = is_new || of_wal > f->timeline;
        f->timeline = of_wal;
    }
    if (is_new || (f->timeline > 1 && f->timeline_before == 0)) {
        pg_history_read(pg->config.pgdata, f->timeline, f);
    }
}

static void
facts_of_primary(const struct postgres *pg, const struct pulse *p, struct pg_facts *f)
{
    f->is_streaming = false;
    f->has_receiver = false;
    f->replay = PG_REPLAY_RUNS;
    f->is_reading_wal = f->has_unread_wal = false;
    f->replay_lsn = 0;
    memset(f->upstream, 0, sizeof f->upstream);
    f->lsn = p->flushed_lsn;
    f->awaits_replay = p->awaits_replay != 0 || p->synchronous_commit == PULSE_COMMIT_REMOTE_APPLY;
    if (f->timeline != p->timeline || pg->facts.is_in_recovery || pg->look.n == 0) {
        f->timeline = p->timeline;
        pg_history_read(pg->config.pgdata, p->timeline, f);
    }
}

static const char *
weak_commit(uint32_t commit)
{
    return commit == PULSE_COMMIT_OFF            ? "off"
           : commit == PULSE_COMMIT_LOCAL        ? "local"
           : commit == PULSE_COMMIT_REMOTE_WRITE ? "remote_write"
                                                 : "";
}

static uint8_t
obstacle_of(const struct pulse *p)
{
    static const uint8_t OBSTACLES[] = {[PULSE_OBSTACLE_LIBRARY] = PG_OBSTACLE_LIBRARY,
                                        [PULSE_OBSTACLE_WRAPAROUND] = PG_OBSTACLE_WRAPAROUND,
                                        [PULSE_OBSTACLE_FULL] = PG_OBSTACLE_FULL,
                                        [PULSE_OBSTACLE_READ_ONLY] = PG_OBSTACLE_READ_ONLY};

    return p->obstacle < HA_COUNT_OF(OBSTACLES) ? OBSTACLES[p->obstacle] : 0;
}

#define FAILURE_TOLD_NS (UINT64_C(900) * 1000000000)

static void
copy_name(char out[ROOM_NAME_MAX], const char name[PULSE_NAME_MAX])
{
    (void)snprintf(out, ROOM_NAME_MAX, "%.*s", ROOM_NAME_MAX - 1, name);
    text_make_printable(out);
}

static void
take_room(const struct pulse *p, struct room_facts *out)
{
    static const uint8_t STAGES[] = {[PULSE_ROOM_LEAN] = ROOM_LEAN,
                                     [PULSE_ROOM_NO_LARGE] = ROOM_NO_LARGE,
                                     [PULSE_ROOM_NO_ROWS] = ROOM_NO_ROWS,
                                     [PULSE_ROOM_UNWATCHED] = ROOM_UNWATCHED};

    memset(out, 0, sizeof *out);
    out->stage = p->room.stage < HA_COUNT_OF(STAGES) ? STAGES[p->room.stage] : 0;
    out->fullest = out->stage == ROOM_PLENTY ? 0 : (uint8_t)((uint32_t)p->room.disk + 1);
    out->has_failed = p->room.failed_ns != 0 && p->began_ns < p->room.failed_ns + FAILURE_TOLD_NS;
    if (out->has_failed) {
        copy_name(out->failed_in, p->room.failed_in);
    }
    out->question = (uint32_t)p->directory.question;
    (void)snprintf(
        out->directory, sizeof out->directory, "%.*s", ROOM_DIRECTORY_MAX - 1, p->directory.path);
    out->n_sessions = (uint32_t)p->sessions.n;
    copy_name(out->busiest_role, p->sessions.role);
}

/* Where replay is paused, gateways need not wait until a read has failed. A look by SQL says
 * nothing of reads, so the newest beat counts. */
static uint8_t
reads_of(const struct postgres *pg, const struct pg_facts *f)
{
    static const uint8_t READS[] = {[PULSE_READS_FRESH] = PG_READS_FRESH,
                                    [PULSE_READS_NO_PRIMARY] = PG_READS_NO_PRIMARY,
                                    [PULSE_READS_REFUSED] = PG_READS_REFUSED,
                                    [PULSE_READS_UNABLE] = PG_READS_UNABLE};
    const uint64_t state = pg->look.reads.state;

    if (state == PULSE_READS_FRESH &&
        (f->replay == PG_REPLAY_PAUSED || pg->settings.reads.is_cut_off)) {
        return PG_READS_REFUSED;
    }
    return state < HA_COUNT_OF(READS) ? READS[state] : 0;
}

static void
look_take(struct postgres *pg, const struct pulse *p)
{
    struct pg_facts f;
    struct pg_look *last = &pg->look;

    memcpy(&f, &pg->facts, sizeof f); /* with its padding: the two are compared as bytes */
    f.is_in_recovery = p->is_in_recovery != 0;
    f.data = f.is_in_recovery ? PG_DATA_STANDBY : PG_DATA_PRIMARY;
    f.sysid = p->sysid;
    f.has_only_member_slots = p->has_only_member_slots != 0;
    f.slots_sum = (uint32_t)p->slots_sum;
    memcpy(f.logical_slots, last->logical_slots, sizeof f.logical_slots);
    f.n_slots_uncopied = f.is_in_recovery ? f.n_slots_uncopied : 0;
    last->n_member_slots = p->n_member_slots;
    last->segment_bytes = p->segment_bytes;
    last->archives_as_primary = p->archives_as_primary != 0;
    last->about = p->about;
    f.lacks_snapshot = p->is_open == 0;
    f.obstacle = obstacle_of(p);
    memcpy(&f.room, &last->room, sizeof f.room);
    f.room.needs_checkpoint = f.is_in_recovery && pg->facts.room.needs_checkpoint;
    if (f.is_in_recovery) {
        facts_of_standby(pg, p, &f);
    } else {
        facts_of_primary(pg, p, &f);
    }
    f.reads = reads_of(pg, &f);
    last->receiver_pid = (pid_t)p->receiver_pid;
    last->received_lsn = p->received_lsn;
    last->is_local_wal_replayed = p->replay == PULSE_REPLAY_AT_END;
    (void)snprintf(last->lease_file, sizeof last->lease_file, "%s", p->lease_file);
    if (pg_report_is_news(pg, &f)) {
        pg_report_tell(pg);
    }
    last->checkpoint_timeline = p->checkpoint_timeline;
    last->sync_names = p->sync_names;
    last->senders = p->tells_senders != 0 ? p->senders : NULL;
    last->sync_commit = weak_commit(p->synchronous_commit);
    last->has_left_recovery = pg->facts.is_in_recovery && !f.is_in_recovery && last->n > 0;
    if (last->has_left_recovery) {
        last->promoted_ms = uv_now(pg->config.loop);
    }
    pg_report_take(pg, &f);
    pg_least_on_look(pg, p->replay == PULSE_REPLAY_PAUSED, p->least);
}

/* --- when --- */

/* Beats come at once while somebody waits: each is asked for. */
static unsigned
look_pause(const struct postgres *pg)
{
    const struct pg_watch *w = pg->watch;
    const bool is_silent = uv_hrtime() - w->heard_ns > SILENT_MS * UINT64_C(1000000);

    if (w->page.fd >= 0 && is_silent) {
        return KNOCK_MS;
    }
    if (pg->look.n == 0) {
        return CONNECT_RETRY_MS;
    }
    if (pg->look.is_refused && w->page.fd < 0) {
        return LOOK_MS; /* each refusal is a line in the server's log and costs a session */
    }
    if (pg->op.is_hurried) {
        return LOOK_OPERATION_MS;
    }
    if (w->is_fast) {
        return LOOK_HURRIED_MS;
    }
    /* A standby that was just started or told to follow is a successor only once it is seen to. */
    return w->page.fd >= 0 && pg->facts.is_in_recovery &&
                   uv_now(pg->config.loop) - pg->op.began_ms < FOLLOWS_MS
               ? CONNECT_RETRY_MS
               : LOOK_MS;
}

static void
on_timer(uv_timer_t *timer)
{
    look(timer->data);
}

static void
look_later(struct postgres *pg)
{
    if (pg->watch->is_running) {
        (void)uv_timer_start(&pg->watch->timer, on_timer, look_pause(pg), 0);
    }
}

static void
on_rest_over(uv_timer_t *timer)
{
    struct postgres *pg = timer->data;

    pg->look.asked++;
    pg->watch->asked_ns = uv_hrtime();
    pulse_page_ask(&pg->watch->page, PULSE_ASK_AT_REST);
    (void)uv_timer_start(timer, on_timer, ANSWER_MS, 0);
}

/* --- the look --- */

/* The edge only: a server that is starting or stopping refuses many looks in a row. */
static void
look_failed(struct postgres *pg, const struct pg_answer *answer)
{
    struct pg_watch *w = pg->watch;

    if (!w->is_lost && pg->facts.run == PG_RUN_UP) {
        w->is_lost = true;
        pg_log(pg, LOG_LEVEL_WARN, "look_failed", "%s", answer->text);
    }
}

/* The fence closes on a primary only: somebody promoted this server by hand. */
static void
take_promotion_by_hand(struct postgres *pg)
{
    struct pg_facts f;

    memcpy(&f, &pg->facts, sizeof f);
    f.is_in_recovery = false;
    f.is_streaming = false;
    f.data = PG_DATA_PRIMARY;
    pg_report_take(pg, &f);
    pg_log(pg,
           LOG_LEVEL_WARN,
           "promoted_by_hand",
           "PostgreSQL was promoted outside Hawser, so it has no lease (permission to act as the "
           "primary). To change the primary, always use hactl switchover");
    pg_report_tell(pg);
}

/* `p` is NULL where it refused to say more than that it has no lease. */
static void
look_answered(struct postgres *pg, const struct pulse *p, bool is_refused, const char *misfit)
{
    pg->look.has_left_recovery = false;
    if (is_refused && pg->facts.is_in_recovery && (p == NULL || pg->op.type != PG_OP_PROMOTE)) {
        take_promotion_by_hand(pg);
    }
    pg->look.sync_names = pg->look.sync_commit = "";
    if (p != NULL) {
        look_take(pg, p);
    }
    pg->watch->is_lost = false;
    pg->look.is_refused = is_refused;
    pg->look.misfit = misfit;
    pg->look.answered = pg->look.asked;
    if (pg->look.n++ == 0 && pg->config.guardian[0] != '\0' && pg->postmaster.child != NULL) {
        pg->watch->guardian = pg_child_pid(pg->postmaster.child);
        pg_watch_tell_lease(pg);
    }
    if (pg->facts.run == PG_RUN_STARTING) {
        pg_report_run(pg, PG_RUN_UP);
    }
    pg_op_on_look(pg);
    pg_parts_on_look(pg);
    pg->look.sync_names = pg->look.misfit = "";
    pg->look.senders = NULL;
}

static void
on_sql(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    const bool is_misfit = answer->rc == HA_EREFUSED && strcmp(answer->sqlstate, MISFIT_STATE) == 0;
    struct pulse p;

    if (answer->rc == HA_OK && answer->n_rows > 0) {
        pg_ask_read(answer, &p);
        look_answered(pg, &p, false, "");
    } else if (is_misfit ||
               (answer->rc == HA_EREFUSED && strcmp(answer->sqlstate, NO_LEASE_STATE) == 0)) {
        look_answered(pg, NULL, true, is_misfit ? answer->text : "");
    } else {
        pg->look.has_left_recovery = false;
        look_failed(pg, answer);
    }
    look_later(pg);
}

/*
 * A standby lets nobody in while a transaction with more than 64 subtransactions is open on the
 * primary, for hours if need be. It follows and is promoted without that, once it is consistent: it
 * has replayed all that it has, and as far as its control file demanded at the start.
 */
static bool
lacks_only_snapshot(struct postgres *pg, const struct pulse *p)
{
    const struct pg_facts *f = &pg->facts;
    const uint64_t now = uv_now(pg->config.loop);
    struct pg_watch *w = pg->watch;

    if (!f->is_in_recovery || p->is_in_recovery == 0) {
        return false;
    }
    if (w->consistent_ms == 0 && p->replay == PULSE_REPLAY_AT_END &&
        p->timeline >= f->control_timeline && p->replayed_lsn >= f->min_recovery_lsn &&
        p->replayed_lsn > f->checkpoint_lsn) {
        w->consistent_ms = now;
    }
    return w->consistent_ms != 0 && now - w->consistent_ms >= SNAPSHOT_MS;
}

/* True when the server beats: then nobody needs to ask it. */
static bool
look_at_page(struct postgres *pg)
{
    struct pg_watch *w = pg->watch;
    struct pulse p;

    if (!pulse_page_read(&w->page, &p)) {
        return uv_hrtime() - w->heard_ns <= SILENT_MS * UINT64_C(1000000);
    }
    if (p.beats != pg->look.beats) {
        pg->look.beats = p.beats;
        pg->look.canary = p.canary;
        pg->look.changes = p.changes;
        pg->look.reads = p.reads;
        pg->look.pressure = p.pressure;
        take_room(&p, &pg->look.room);
        pg->look.settings_sum = p.settings_sum;
        pg->look.settings_bytes = p.settings_bytes;
        pg->look.are_logins_locked = p.n_locked_logins != 0;
        pg->look.replayed = (struct pg_replayed){
            p.replayed_lsn, p.timeline, p.segment_bytes, p.replay == PULSE_REPLAY_AT_END};
        w->fenced = p.fenced;
        w->heard_ns = uv_hrtime();
        pg_restore_on_beat(pg, &p);
    }
    if (w->asked_ns != 0 && p.began_ns >= w->asked_ns) {
        w->asked_ns = 0;
        if (p.is_open != 0 || lacks_only_snapshot(pg, &p)) {
            look_answered(pg,
                          &p,
                          p.fence != PULSE_FENCE_OPEN,
                          p.fence == PULSE_FENCE_MISFIT ? p.fence_text : "");
        }
    }
    return uv_hrtime() - w->heard_ns <= SILENT_MS * UINT64_C(1000000);
}

static void
look(struct postgres *pg)
{
    struct pg_watch *w = pg->watch;

    if (!w->is_running || pg_session_is_busy(w->session)) {
        return;
    }
    if (w->page.fd >= 0 && look_at_page(pg)) {
        if (w->is_running && w->asked_ns == 0) {
            if (w->is_at_rest && look_pause(pg) == LOOK_MS) {
                (void)uv_timer_start(
                    &w->timer, on_rest_over, BEAT_EVERY_MS + BEAT_LATE_MS, BEAT_EVERY_MS);
                return;
            }
            pg->look.asked++;
            w->asked_ns = uv_hrtime();
            if (look_pause(pg) < LOOK_MS) {
                pulse_page_ask(&w->page, PULSE_ASK_NOW);
            }
        }
        look_later(pg);
        return;
    }
    pg->look.asked++;
    pg->look.beats = 0;
    w->asked_ns = 0;
    if (pg_session_ask(w->session, pg_ask_question(), LOOK_TIMEOUT_MS, on_sql, pg) != HA_OK) {
        look_later(pg);
    }
}

void
pg_watch_look_now(struct postgres *pg)
{
    if (pg->watch->is_running) {
        (void)uv_timer_start(&pg->watch->timer, on_timer, 0, 0);
    }
}

void
pg_watch_set_fast(struct postgres *pg, bool is_fast)
{
    if (pg->watch->is_fast != is_fast) {
        pg->watch->is_fast = is_fast;
        pg_watch_look_now(pg);
    }
}

void
pg_watch_set_rest(struct postgres *pg, bool is_at_rest)
{
    if (pg->watch->is_at_rest && !is_at_rest) {
        pulse_page_ask(&pg->watch->page, PULSE_ASK_NOW);
        pg_watch_look_now(pg);
    }
    pg->watch->is_at_rest = is_at_rest;
}

void
pg_watch_tell_lease(struct postgres *pg)
{
    struct pg_child *child = pg->postmaster.child;

    if (child != NULL && pg_child_pid(child) == pg->watch->guardian) {
        pg_child_signal(child, SIGRTMIN);
    }
    pulse_page_ask(&pg->watch->page, PULSE_ASK_NOW);
}

struct pulse_about
pg_watch_about(const struct postgres *pg)
{
    return pg->look.about;
}

const struct pulse_pressure *
pg_watch_pressure(const struct postgres *pg)
{
    return &pg->look.pressure;
}

struct pg_pulse_figures
pg_watch_figures(const struct postgres *pg)
{
    const struct pg_watch *w = pg->watch;

    return (struct pg_pulse_figures){.is_expected = w->is_running && w->page.fd >= 0,
                                     .reads = pg->look.reads,
                                     .age_us = (uv_hrtime() - w->heard_ns) / 1000,
                                     .fenced = {w->fenced_before.n_refused + w->fenced.n_refused,
                                                w->fenced_before.n_cut + w->fenced.n_cut}};
}

char *
pg_watch_read_settings(const struct postgres *pg)
{
    return pulse_page_read_settings(
        &pg->watch->page, pg->look.settings_bytes, pg->look.settings_sum);
}

/* --- life --- */

int
pg_watch_prepare(struct postgres *pg, struct err *err)
{
    const struct postgres_config *c = &pg->config;

    return c->fence_library[0] == '\0' || c->pulse_path[0] == '\0'
               ? HA_OK
               : pulse_page_create(&pg->watch->page, c->pulse_path, c->uid, c->gid, err);
}

void
pg_watch_start(struct postgres *pg)
{
    pg->watch->fenced_before = pg_watch_figures(pg).fenced;
    pg->watch->fenced = (struct pulse_fenced){0};
    pg->watch->is_running = true;
    pg->watch->guardian = 0;
    pg->watch->is_end_known = false;
    pg->watch->consistent_ms = 0;
    pg->look.beats = 0;
    pg->watch->heard_ns = uv_hrtime();
    pg->watch->asked_ns = 0;
    pg->look.n = 0;
    pg->look.promoted_ms = 0;
    pg->look.about = (struct pulse_about){0};
    look_later(pg);
}

void
pg_watch_stop(struct postgres *pg)
{
    pg->watch->is_running = false;
    pg->watch->is_lost = false;
    (void)uv_timer_stop(&pg->watch->timer);
}

void
pg_watch_close(struct postgres *pg)
{
    pg_session_close(pg->watch->session);
    pg->watch->session = NULL;
    pulse_page_close(&pg->watch->page);
    pg_close_handle(pg, (uv_handle_t *)&pg->watch->timer);
}

void
pg_watch_open(struct postgres *pg)
{
    pg->watch = pg_parts_new_state(pg, sizeof *pg->watch);
    pg->watch->page = PULSE_PAGE_NONE;
    (void)uv_timer_init(pg->config.loop, &pg->watch->timer);
    beat_timers_add(&pg->watch->timer, on_rest_over);
    pg->watch->timer.data = pg;
    pg->watch->session = pg_postmaster_session(pg, pg->config.run_dir, PG_ANY_DATABASE);
}
