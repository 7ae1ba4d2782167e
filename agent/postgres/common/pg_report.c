#include "agent/postgres/common/pg_report.h"

#include <string.h>

#include "agent/postgres/common/pg_context.h"

/* --- handing over --- */

static void
on_timer(uv_timer_t *timer)
{
    struct postgres *pg = timer->data;
    void (*const then)(struct postgres *) = pg->report.then;

    if (pg->closing.is_begun) {
        return;
    }
    pg->report.then = NULL;
    if (pg->report.is_changed) {
        struct pg_facts facts;

        memcpy(&facts, &pg->facts, sizeof facts); /* with its padding, see pg_report_is_news() */
        pg->report.is_changed = false;
        memcpy(&pg->report.told, &facts, sizeof facts);
        pg->config.callbacks.on_facts(pg->config.callbacks.data, &facts);
    }
    if (then != NULL && !pg->closing.is_begun) {
        then(pg);
    }
}

void
pg_report_open(struct postgres *pg)
{
    (void)uv_timer_init(pg->config.loop, &pg->report.timer);
    pg->report.timer.data = pg;
}

void
pg_report_tell(struct postgres *pg)
{
    pg->report.is_changed = true;
    (void)uv_timer_start(&pg->report.timer, on_timer, 0, 0);
}

void
pg_report_then(struct postgres *pg, void (*then)(struct postgres *pg))
{
    pg->report.then = then;
    (void)uv_timer_start(&pg->report.timer, on_timer, 0, 0);
}

/* --- all of them --- */

void
pg_report_take(struct postgres *pg, const struct pg_facts *facts)
{
    memcpy(&pg->facts, facts, sizeof *facts);
}

/* Positions count at every look: the lag of a standby is made of its own and of the primary's, and
 * gateways and people go by it while nothing else happens. Compared as bytes, so facts are copied
 * with their padding everywhere. */
bool
pg_report_is_news(const struct postgres *pg, const struct pg_facts *facts)
{
    /* Copied with their padding. NOLINTNEXTLINE(*-memory-comparison) */
    return memcmp(&pg->report.told, facts, sizeof *facts) != 0;
}

/* --- single ones --- */

void
pg_report_run(struct postgres *pg, enum pg_run run)
{
    if (pg->facts.run != run) {
        pg->facts.run = (uint8_t)run;
        pg_report_tell(pg);
    }
}

void
pg_report_started(struct postgres *pg, bool is_standby)
{
    pg->facts.timeline = 0;
    pg->facts.is_in_recovery = is_standby;
    pg->facts.is_streaming = false;
    pg->facts.has_receiver = false;
    pg->facts.exit_status = 0;
    pg->facts.is_fresh_copy = false;
    pg->facts.misses_wal = false;
    pg->facts.stream_refusal[0] = '\0';
    pg->facts.lingers_lsn = 0;
    pg->facts.recovery[0] = '\0';
    pg->facts.waits_for_wal = false;
    pg->facts.logins = PG_LOGINS_ANSWERED;
    pg->facts.unarchived.lsn = 0;
    pg->facts.has_archive_hole = false;
    pg->facts.is_held = false;
    pg->facts.has_unread_wal = is_standby && pg->settings.delay_ms != 0;
    pg->facts.replay = PG_REPLAY_RUNS;
    pg->facts.lacks_snapshot = false;
    pg->facts.n_slots_uncopied = is_standby ? PG_SLOTS_UNCHECKED : 0;
    pg_report_run(pg, PG_RUN_STARTING);
}

void
pg_report_exit(struct postgres *pg, int status)
{
    pg->facts.exit_status = status;
    pg_report_run(pg, PG_RUN_STOPPING);
}

void
pg_report_upstream(struct postgres *pg, const char upstream[HA_ADDRESS_MAX])
{
    memcpy(pg->facts.upstream, upstream, sizeof pg->facts.upstream);
    pg->facts.is_streaming = false; /* of the new one, until a look says so */
    pg->facts.misses_wal = false;   /* what one server has removed, another may have */
    pg->facts.stream_refusal[0] = '\0';
    pg_report_tell(pg);
}

void
pg_report_data(struct postgres *pg, enum pg_data data)
{
    pg->facts.data = (uint8_t)data;
    /* Half-rewound data have no timeline. Otherwise, an election that returns to the old timeline
     * would wait for this member, which can never start on it. */
    if (data == PG_DATA_TORN) {
        pg->facts.control_timeline = 0;
    }
    pg_report_tell(pg);
}

void
pg_report_has_old(struct postgres *pg, bool has_old)
{
    if (pg->facts.has_old != has_old) {
        pg->facts.has_old = has_old;
        pg_report_tell(pg);
    }
}

void
pg_report_progress(struct postgres *pg, uint64_t done_bytes, uint64_t total_bytes, uint64_t rate)
{
    pg->facts.clone_done_bytes = done_bytes;
    pg->facts.clone_total_bytes = total_bytes;
    pg->facts.clone_rate = rate;
    pg_report_tell(pg);
}

void
pg_report_data_disk(struct postgres *pg, uint64_t free_bytes)
{
    if (pg->facts.data_disk_free != free_bytes) {
        pg->facts.data_disk_free = free_bytes;
        pg_report_tell(pg);
    }
}

void
pg_report_work(struct postgres *pg, uint64_t work, uint64_t checkpoint_work)
{
    if (pg->facts.work != work || pg->facts.checkpoint_work != checkpoint_work) {
        pg->facts.checkpoint_work = checkpoint_work;
        pg->facts.work = work;
        pg_report_tell(pg);
    }
}

void
pg_report_misses_wal(struct postgres *pg)
{
    pg->facts.misses_wal = true;
    pg_report_tell(pg);
}

/* A long reason ends with a whole word. */
void
pg_report_stream_refusal(struct postgres *pg, const char *reason)
{
    char text[PG_REFUSAL_MAX] = "";
    size_t len = strnlen(reason, sizeof text);

    if (len == sizeof text) {
        const char *blank = memrchr(reason, ' ', sizeof text);

        len = blank != NULL ? (size_t)(blank - reason) : sizeof text - 1;
    }
    for (size_t i = 0; i < len; i++) {
        text[i] = (char)(reason[i] >= ' ' && reason[i] <= '~' ? reason[i] : '?');
    }
    pg->report.refused_ms = uv_now(pg->config.loop);
    if (strcmp(text, pg->facts.stream_refusal) != 0) {
        memcpy(pg->facts.stream_refusal, text, sizeof text);
        pg_report_tell(pg);
    }
}

void
pg_report_detours(struct postgres *pg, uint8_t detours)
{
    if (pg->facts.detours != detours) {
        pg->facts.detours = detours;
        pg_report_tell(pg);
    }
}

void
pg_report_gateways(struct postgres *pg, bool fails, bool prepares)
{
    if (pg->facts.fails_gateways != fails || pg->facts.prepares_gateways != prepares) {
        pg->facts.fails_gateways = fails;
        pg->facts.prepares_gateways = prepares;
        pg_report_tell(pg);
    }
}

void
pg_report_logins(struct postgres *pg, enum pg_logins logins)
{
    if (pg->facts.logins != logins) {
        pg->facts.logins = (uint8_t)logins;
        pg_report_tell(pg);
    }
}

void
pg_report_lingers(struct postgres *pg, uint64_t shutdown_lsn)
{
    pg->facts.lingers_lsn = shutdown_lsn;
    pg_report_tell(pg);
}

void
pg_report_unarchived(struct postgres *pg, const struct pg_unarchived *unarchived, bool has_hole)
{
    pg->facts.unarchived.lsn = unarchived->lsn;
    pg->facts.unarchived.timeline = unarchived->timeline;
    pg->facts.has_archive_hole = has_hole;
    pg_report_tell(pg);
}

void
pg_report_recovery(struct postgres *pg, const char recovery[PG_PENDING_MAX])
{
    memcpy(pg->facts.recovery, recovery, sizeof pg->facts.recovery);
    pg_report_tell(pg);
}

void
pg_report_waits_for_wal(struct postgres *pg, bool waits)
{
    pg->facts.waits_for_wal = waits;
    pg_report_tell(pg);
}

void
pg_report_refused(struct postgres *pg, const char refused[PG_PENDING_MAX])
{
    memcpy(pg->facts.refused, refused, sizeof pg->facts.refused);
    pg_report_tell(pg);
}

void
pg_report_held(struct postgres *pg)
{
    pg->facts.is_held = true;
    pg_report_tell(pg);
}

void
pg_report_pending(struct postgres *pg, const char pending[PG_PENDING_MAX])
{
    memcpy(pg->facts.pending, pending, sizeof pg->facts.pending);
}

void
pg_report_version(struct postgres *pg, uint32_t major)
{
    pg->facts.version = major;
}
