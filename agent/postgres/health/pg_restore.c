#include "agent/postgres/health/pg_restore.h"

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/site/pg_site.h"
#include "fence/pulse_layout.h"

#define WITHOUT_PRIMARY_MS 10000 /* writes may be waiting for this server */
#define WITH_PRIMARY_MS 25000    /* less than a standby has before its data are replaced */

struct pg_restore {
    uint64_t since_ms; /* every beat has shown the command running; 0 = the last one has not */
    uint64_t lsn;      /* and replay at this position */
    bool has_hung;
};

void
pg_restore_on_beat(struct postgres *pg, const struct pulse *beat)
{
    const uint64_t now = uv_now(pg->config.loop);
    const bool has_primary = pg->settings.follow[0] != '\0' && pg->op.type != PG_OP_PROMOTE;
    struct pg_restore *r = pg->restore;

    /* There one slow command follows the other, and nothing is won by leaving it out. */
    if (beat->replay != PULSE_REPLAY_RESTORING || pg_site_has_only_archive(pg)) {
        r->since_ms = 0;
    } else if (r->since_ms == 0 || r->lsn != beat->replayed_lsn) {
        r->since_ms = now;
        r->lsn = beat->replayed_lsn;
    } else if (!r->has_hung && pg->postmaster.child != NULL &&
               now - r->since_ms >= (has_primary ? WITH_PRIMARY_MS : WITHOUT_PRIMARY_MS)) {
        r->has_hung = true;
        pg_log(pg,
               LOG_LEVEL_ERROR,
               "restore_hangs",
               "restore_command has been hanging for %llu s, so the agent kills PostgreSQL. "
               "PostgreSQL then runs without restore_command until its next restart. Check the WAL "
               "archive, and add a timeout to the command",
               (unsigned long long)((now - r->since_ms) / 1000));
        pg_child_kill(pg->postmaster.child);
    }
}

bool
pg_restore_is_left_out(struct postgres *pg)
{
    const bool has_hung = pg->restore->has_hung;

    *pg->restore = (struct pg_restore){0};
    return has_hung;
}

void
pg_restore_init(struct postgres *pg)
{
    pg->restore = pg_parts_new_state(pg, sizeof *pg->restore);
}
