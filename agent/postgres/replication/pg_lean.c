/*
 * A standby removes WAL only at a checkpoint of the primary that comes after its own slots have
 * moved. So the primary makes a series of checkpoints, also when only a standby is short of room.
 */
#include "agent/postgres/replication/pg_lean.h"

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/replication/pg_surplus.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/settings/pg_settings.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/reserve.h"

#define CARE_MS 500
#define ENDS_BYTES (1ULL << 30) /* more than the usual wal_keep_size takes back */
#define SERIES 6
#define SOON_MS 3000
#define SELDOM_MS 60000 /* an archive or a slot may have let WAL go meanwhile */
#define CHECKPOINT_MS 600000

struct pg_lean {
    struct pg_session *session;
    bool is_lean;
    uint64_t care_at_ms;
    uint64_t checkpoint_ms;
    uint64_t series_lsn; /* where the WAL was at the first checkpoint of the series */
    unsigned n_checkpoints;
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

/* A restartpoint costs nothing where the primary has made no checkpoint. */
static void
make_checkpoint(struct postgres *pg, uint64_t reserve, uint64_t now)
{
    struct pg_lean *lean = pg->lean;

    if (pg->facts.lsn - lean->series_lsn >= reserve / 16) {
        lean->series_lsn = pg->facts.lsn;
        lean->n_checkpoints = 0;
    }
    const bool is_soon = lean->n_checkpoints < SERIES || pg->facts.is_in_recovery;

    if (now >= lean->checkpoint_ms + (is_soon ? SOON_MS : SELDOM_MS) && pg->op.type == PG_OP_NONE &&
        !pg->look.are_logins_locked && !pg_session_is_busy(lean->session)) {
        lean->checkpoint_ms = now;
        lean->n_checkpoints++;
        (void)pg_session_ask(lean->session, "CHECKPOINT", CHECKPOINT_MS, on_checkpoint, lean);
    }
}

void
pg_lean_on_look(struct postgres *pg)
{
    struct pg_lean *lean = pg->lean;
    const uint64_t now = uv_now(pg->config.loop);
    const uint64_t reserve = pg_lean_reserve_bytes(pg);
    const uint8_t stage = pg->facts.room.stage;

    if (now < lean->care_at_ms || pg->facts.run != PG_RUN_UP || (reserve == 0 && !lean->is_lean)) {
        return;
    }
    lean->care_at_ms = now + CARE_MS;
    const uint64_t free_bytes = reserve == 0 ? UINT64_MAX : surplus_free_bytes(pg);
    const bool is_lean = free_bytes < RESERVE_LEAN(reserve) + (lean->is_lean ? ENDS_BYTES : 0);

    if (is_lean != lean->is_lean) {
        pg_log(pg,
               LOG_LEVEL_INFO,
               "lean",
               "%s",
               is_lean ? "the disk is short of room: PostgreSQL keeps little WAL"
                       : "PostgreSQL keeps its usual WAL again");
        lean->is_lean = is_lean;
        lean->n_checkpoints = 0;
        pg_settings_renew(pg);
    } else if (free_bytes < RESERVE_LEAN(reserve) ||
               (stage >= ROOM_LEAN && stage <= ROOM_NO_ROWS)) {
        make_checkpoint(pg, reserve, now);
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
