/*
 * Only a checkpoint removes WAL, but each checkpoint also causes more WAL, because pages are logged
 * in full again. So each member checks whether its own disk has WAL that is worth removing.
 *
 * A standby removes WAL at a restartpoint, which needs a new checkpoint of the primary. It usually
 * needs two, because it keeps the WAL since its last restartpoint for a rewind of the primary. The
 * standby therefore requests checkpoints in its status until that WAL is gone.
 */
#include "agent/postgres/replication/pg_lean.h"

#include <string.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/replication/pg_surplus.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/settings/pg_settings.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/reserve.h"

#define CARE_MS 500
#define ENDS_BYTES (1ULL << 30) /* more than the usual wal_keep_size takes back */
#define OWN_MS 3000             /* between two checkpoints for this server's disk */
#define NEEDED_STANDBY_MS 6000  /* for a standby's disk, if statements may fail soon */
#define SPARE_STANDBY_MS 40000  /* for a standby's disk otherwise */
#define CHECKPOINT_MS 600000
#define CHECKPOINT_BYTES (2 << 20) /* for the small files that a checkpoint writes */

struct pg_lean {
    struct pg_session *session;
    bool is_lean;
    bool is_short;
    uint64_t care_at_ms;
    uint64_t checkpoint_ms;
    uint64_t checkpoint_lsn; /* where the WAL ended before that checkpoint */
};

uint64_t
pg_lean_reserve_bytes(const struct postgres *pg)
{
    return reserve_bytes(pg->config.statement_reserve, pg->adopted->sizes.disk_mb << 20);
}

static void
on_checkpoint(void *data, const struct pg_answer *answer)
{
    const struct pg_lean *lean = data;

    (void)answer;
    pg_session_reset(lean->session);
}

/* On a disk without any free space, a checkpoint crashes the server before it removes WAL. */
static void
make_checkpoint(struct postgres *pg, uint64_t interval_ms)
{
    struct pg_lean *lean = pg->lean;
    const uint64_t now = uv_now(pg->config.loop);

    if (now >= lean->checkpoint_ms + interval_ms && pg->op.type == PG_OP_NONE &&
        !pg->look.are_logins_locked && !pg_session_is_busy(lean->session) &&
        surplus_free_bytes(pg) >= CHECKPOINT_BYTES) {
        lean->checkpoint_ms = now;
        lean->checkpoint_lsn = pg->facts.lsn;
        (void)pg_session_ask(lean->session, "CHECKPOINT", CHECKPOINT_MS, on_checkpoint, lean);
    }
}

static void
report_need(struct postgres *pg, bool needs_checkpoint)
{
    struct pg_facts f;

    if (needs_checkpoint != pg->facts.room.needs_checkpoint) {
        memcpy(&f, &pg->facts, sizeof f);
        f.room.needs_checkpoint = needs_checkpoint;
        pg_report_take(pg, &f);
        pg_report_tell(pg);
    }
}

bool
pg_lean_is_short(const struct postgres *pg)
{
    return pg->lean->is_short;
}

/* The closer the disk is to the reserve, the less WAL is worth a checkpoint. A restartpoint costs
 * nothing if the primary has made no checkpoint. */
void
pg_lean_note_needed_wal(struct postgres *pg, uint64_t lsn)
{
    const uint64_t reserve = pg_lean_reserve_bytes(pg);
    const uint64_t free_bytes = surplus_free_bytes(pg);
    const uint64_t margin = free_bytes > reserve ? free_bytes - reserve : 0;
    const bool is_worth = pg->lean->is_short && surplus_bytes_before(pg, lsn) > margin / 4;

    report_need(pg, is_worth && pg->facts.is_in_recovery);
    if (is_worth) {
        make_checkpoint(pg, OWN_MS);
    }
}

/* A standby that has not replayed the last checkpoint yet has no use for another one. */
void
pg_lean_request_checkpoint(struct postgres *pg, uint64_t replayed_lsn)
{
    const uint8_t stage = pg->facts.room.stage;
    const bool is_urgent = stage >= ROOM_LEAN && stage <= ROOM_NO_ROWS;

    if (replayed_lsn > pg->lean->checkpoint_lsn && pg->facts.run == PG_RUN_UP &&
        !pg->facts.is_in_recovery) {
        make_checkpoint(pg, is_urgent ? NEEDED_STANDBY_MS : SPARE_STANDBY_MS);
    }
}

void
pg_lean_on_look(struct postgres *pg)
{
    struct pg_lean *lean = pg->lean;
    const uint64_t now = uv_now(pg->config.loop);
    const uint64_t reserve = pg_lean_reserve_bytes(pg);

    if (now < lean->care_at_ms || pg->facts.run != PG_RUN_UP || (reserve == 0 && !lean->is_lean)) {
        return;
    }
    lean->care_at_ms = now + CARE_MS;
    const uint64_t free_bytes = reserve == 0 ? UINT64_MAX : surplus_free_bytes(pg);
    const bool is_lean = free_bytes < RESERVE_LEAN(reserve) + (lean->is_lean ? ENDS_BYTES : 0);

    lean->is_short = free_bytes < RESERVE_LEAN(reserve);
    report_need(pg, lean->is_short && pg->facts.room.needs_checkpoint);
    if (is_lean != lean->is_lean) {
        pg_log(pg,
               LOG_LEVEL_INFO,
               "lean",
               "%s",
               is_lean
                   ? "disk space is low, so PostgreSQL keeps less WAL than usual, and a standby "
                     "that falls behind may need a new copy of the data. Free some disk space"
                   : "PostgreSQL keeps the usual amount of WAL again");
        lean->is_lean = is_lean;
        pg_settings_renew(pg);
    } else if (pg->facts.is_in_recovery && free_bytes < reserve) {
        /* The primary allows more writes as soon as one standby has removed its WAL. The others
         * must follow immediately, or those writes fill their disks. */
        make_checkpoint(pg, 0);
    }
}

void
pg_lean_add_defaults(const struct postgres *pg, struct pg_text *text)
{
    if (pg->config.statement_reserve != 0) {
        pg_text_add(text, "ha_fence.statement_reserve = %d\n", pg->config.statement_reserve);
    }
    if (pg->lean->is_lean) {
        pg_text_add(text, "wal_keep_size = 48MB\nwal_recycle = off\n");
    }
}

void
pg_lean_init(struct postgres *pg)
{
    pg->lean = pg_parts_new_state(pg, sizeof *pg->lean);
}

void
pg_lean_open(struct postgres *pg)
{
    pg->lean->session = pg_postmaster_session(pg, pg->config.run_dir, PG_ANY_DATABASE);
}

void
pg_lean_close(struct postgres *pg)
{
    pg_session_close(pg->lean->session);
}
