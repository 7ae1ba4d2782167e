#include "agent/postgres/health/pg_recovery.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/postgres/common/pg_close.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/common/pg_task.h"
#include "agent/postgres/wal/pg_wal.h"
#include "base/system/beat_timers.h"

#define EVERY_MS 1000
#define WAITS_MIN 3 /* longer than a standby that lacks only a snapshot takes to count as up */
#define LOG_EVERY 10
#define PAGE_ADDRESS_AT 8 /* xlp_pageaddr, in every major version */
#define MB (1024.0 * 1024.0)

struct pg_recovery {
    uv_timer_t timer;
    struct pg_task task;
    uint64_t first_lsn; /* that was seen of this start; 0 = none yet */
    uint64_t first_ms;
    unsigned n_told;
    unsigned n_waits; /* looks that found it waiting for WAL at this position */
    /* Of the job: */
    struct pg_replayed at;
    uint64_t end_lsn;
};

/* A recycled segment has its new name, and the address of its old place. */
static bool
is_written(const char *pgdata, const struct pg_replayed *at, uint64_t lsn)
{
    char path[PG_PATH_MAX + 64];
    char name[PG_SEGMENT_NAME_MAX];
    uint64_t address = 0;
    int fd;

    pg_segment_name(at->timeline, lsn, at->segment_bytes, name);
    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", pgdata, name);
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0) {
        return false;
    }
    (void)!pread(fd, &address, sizeof address, PAGE_ADDRESS_AT);
    (void)close(fd);
    return address == lsn;
}

static void
find_end(struct postgres *pg)
{
    struct pg_recovery *r = pg->recovery;

    if (r->end_lsn <= r->at.lsn) {
        r->end_lsn = r->at.lsn - r->at.lsn % r->at.segment_bytes + r->at.segment_bytes;
    }
    while (is_written(pg->config.pgdata, &r->at, r->end_lsn)) {
        r->end_lsn += r->at.segment_bytes;
    }
}

static void
on_end_found(struct postgres *pg)
{
    struct pg_recovery *r = pg->recovery;
    const double seconds = (double)(uv_now(pg->config.loop) - r->first_ms + 1) / 1000;
    const double rate = (double)(r->at.lsn - r->first_lsn) / MB / seconds;
    const double left = (double)(r->end_lsn - r->at.lsn) / MB;
    char text[PG_PENDING_MAX] = "";

    if (r->first_lsn == 0 || pg->facts.run != PG_RUN_STARTING) {
        return;
    }
    (void)snprintf(
        text, sizeof text, "%.1f MB/s, about %.0f MB and %.0f s left", rate, left, left / rate);
    pg_report_recovery(pg, text);
    if (++r->n_told % LOG_EVERY == 0) {
        pg_log(pg, LOG_LEVEL_INFO, "recovery", "replaying WAL: %s", text);
    }
}

static void
on_timer(uv_timer_t *timer)
{
    struct postgres *pg = timer->data;
    struct pg_recovery *r = pg->recovery;

    if (pg->facts.run != PG_RUN_STARTING) {
        (void)uv_timer_stop(timer);
        return;
    }
    if (pg_task_is_running(&r->task) || pg->look.beats == 0 ||
        pg->look.replayed.segment_bytes == 0) {
        return;
    }
    r->n_waits = pg->look.replayed.lsn != r->at.lsn ? 0 : r->n_waits + pg->look.replayed.is_at_end;
    pg_report_waits_for_wal(pg, r->n_waits >= WAITS_MIN);
    r->at = pg->look.replayed;
    if (r->first_lsn == 0) {
        r->first_lsn = r->at.lsn;
        r->first_ms = uv_now(pg->config.loop);
        r->end_lsn = 0;
    } else if (r->at.lsn > r->first_lsn) {
        pg_task_start(pg, &r->task);
    }
}

void
pg_recovery_start(struct postgres *pg)
{
    pg->recovery->first_lsn = 0;
    pg->recovery->n_told = 0;
    pg->recovery->n_waits = 0;
    (void)uv_timer_start(&pg->recovery->timer, on_timer, EVERY_MS, EVERY_MS);
}

void
pg_recovery_close(struct postgres *pg)
{
    pg_close_handle(pg, (uv_handle_t *)&pg->recovery->timer);
}

void
pg_recovery_open(struct postgres *pg)
{
    pg->recovery = pg_parts_new_state(pg, sizeof *pg->recovery);
    (void)uv_timer_init(pg->config.loop, &pg->recovery->timer);
    beat_timers_add(&pg->recovery->timer, on_timer);
    pg->recovery->timer.data = pg;
    pg->recovery->task = (struct pg_task){.run = find_end, .done = on_end_found};
}
