/*
 * A slot is dropped, because that hits no other one. PostgreSQL refuses it for the copy of a slot
 * for failover, and for a slot whose consumer is back at once. Such a slot is invalidated instead,
 * by a max_slot_wal_keep_size that is in force just for that time.
 */
#include "agent/postgres/replication/pg_slots_drop.h"

#include "agent/postgres/backup/pg_archive.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/replication/pg_lean.h"
#include "agent/postgres/replication/pg_slots_lost.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/settings/pg_settings.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_sql.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/lsn.h"

#define CARE_MS 1000
#define TIMEOUT_MS 30000
#define RESERVES 3 /* so many times HA_DISK_RESERVE keep a primary from being called sick */

/* clang-format off */
/* Takes the position behind which a slot is blamed. */
#define FROM_BLAMED \
    " FROM pg_catalog.pg_replication_slots s WHERE restart_lsn" SQL_LT "'%s' AND " \
    SQL_SLOT_IS_VALID " AND NOT (slot_name" SQL_MATCHES "'^hawser_|^" PG_SITE_SLOT "$')"

/* Only a standby keeps a copy from being dropped. */
#define IS_COPY \
    "(pg_catalog.pg_is_in_recovery() AND coalesce(" \
    "pg_catalog.jsonb_extract_path_text(pg_catalog.to_jsonb(s), 'synced')::boolean, false))"

#define END_SENDERS \
    "SELECT pg_catalog.pg_terminate_backend(active_pid)" FROM_BLAMED " AND active;" \
    "SELECT pg_catalog.pg_sleep(0.1);"

#define DROP \
    "SELECT pg_catalog.pg_drop_replication_slot(slot_name)" FROM_BLAMED \
    " AND NOT active AND NOT " IS_COPY ";"
/* clang-format on */

static void
cap(struct postgres *pg, unsigned keep_mb)
{
    if (keep_mb != pg->settings.user_keep_mb) {
        pg_settings_cap_user_slots(pg, keep_mb);
        pg_settings_renew(pg);
    }
}

static void
on_done(void *data, const struct pg_answer *answer)
{
    struct slots_drop *drop = data;

    if (answer->rc == HA_EREFUSED) {
        pg_log(drop->pg, LOG_LEVEL_WARN, "slots", "%s", answer->text);
    }
    pg_session_reset(drop->session);
}

/* Up to max_wal_size may be written before a checkpoint has freed anything. Within that size the
 * server would also keep the files for reuse, so the disk would gain nothing. */
static bool
find_surplus(struct slots_drop *drop)
{
    const struct postgres *pg = drop->pg;
    const struct pg_wal_terms *terms = &pg->adopted->wal;
    const uint64_t anyway =
        terms->keep_bytes > terms->max_bytes ? terms->keep_bytes : terms->max_bytes;
    const uint64_t lsn = pg->facts.is_in_recovery ? pg->facts.replay_lsn : pg->facts.lsn;
    const uint64_t archive_lsn = pg_archive_kept_lsn(pg);

    return lsn > anyway && pg_settings_gives_up_slots(pg) &&
           surplus_free_bytes(pg) <
               terms->max_bytes + RESERVES * pg->config.disk_reserve + pg_lean_reserve_bytes(pg) &&
           surplus_find(
               pg, archive_lsn < lsn - anyway ? archive_lsn : lsn - anyway, &drop->surplus);
}

/* The agent learns of ALTER SYSTEM only at a later look, and a dropped slot is gone for good. */
static bool
confirm_surplus(struct slots_drop *drop)
{
    pg_adopt_read_wal(drop->pg);
    return find_surplus(drop);
}

static void
on_blamed(void *data, const struct pg_answer *answer)
{
    struct slots_drop *drop = data;
    struct postgres *pg = drop->pg;
    const uint64_t blamed_lsn = drop->surplus.blamed_lsn;
    const bool has_rows = answer->rc == HA_OK && answer->n_rows > 0 && pg->facts.lsn > blamed_lsn &&
                          confirm_surplus(drop);
    struct pg_text sql = {0};
    char lsn[LSN_TEXT_MAX];
    bool needs_cap = false;

    if (answer->rc == HA_OK) {
        lost_slots_settle(drop->lost);
    }
    for (int i = 0; has_rows && i < answer->n_rows; i++) {
        const bool is_first = lost_slots_give_up(pg, drop->lost, pg_answer_get(answer, i, 0));

        needs_cap = needs_cap || !is_first || pg_answer_get(answer, i, 1)[0] == 't';
    }
    cap(pg, needs_cap ? (unsigned)((pg->facts.lsn - blamed_lsn) >> 20) : 0);
    on_done(drop, answer);
    if (has_rows) {
        /* A sender with a full socket needs two signals. Only a checkpoint removes WAL. */
        lsn_format(blamed_lsn, lsn);
        pg_text_add(&sql, END_SENDERS END_SENDERS DROP "CHECKPOINT", lsn, lsn, lsn);
        (void)pg_session_ask(drop->session, sql.data, TIMEOUT_MS, on_done, drop);
        pg_text_free(&sql);
    }
}

void
slots_drop_care(struct slots_drop *drop)
{
    const uint64_t now = uv_now(drop->pg->config.loop);
    struct pg_text sql = {0};
    char lsn[LSN_TEXT_MAX];

    if (now < drop->at_ms || pg_session_is_busy(drop->session)) {
        return;
    }
    drop->at_ms = now + CARE_MS;
    if (!find_surplus(drop)) {
        lost_slots_settle(drop->lost);
        cap(drop->pg, 0);
        return;
    }
    lsn_format(drop->surplus.blamed_lsn, lsn);
    pg_text_add(&sql, "SELECT slot_name, " IS_COPY FROM_BLAMED, lsn);
    (void)pg_session_ask(drop->session, sql.data, TIMEOUT_MS, on_blamed, drop);
    pg_text_free(&sql);
}
