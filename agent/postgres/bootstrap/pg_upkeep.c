#include "agent/postgres/bootstrap/pg_upkeep.h"

#include <string.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_sql.h"
#include "agent/postgres/sql/pg_text.h"

#define TIMEOUT_MS (3600 * 1000)
#define RETRY_MS 1000
#define DOUBLINGS_MAX 6
#define LOGIN_TRIGGERS_SINCE 17

struct pg_upkeep {
    struct pg_session *session;
    bool has_granted;
    bool has_checkpointed; /* the pulse page shows it up to a second later */
    bool is_checkpointing;
    unsigned n_failures; /* in a row */
    uint64_t at_ms;
};

static void
on_upkeep(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct pg_upkeep *u = pg->upkeep;

    if (answer->rc != HA_OK) {
        u->at_ms = uv_now(pg->config.loop) + ((uint64_t)RETRY_MS << u->n_failures);
        if (u->n_failures == 0) {
            pg_log(pg, LOG_LEVEL_WARN, "rewind_source", "%s", answer->text);
        }
        u->n_failures += u->n_failures < DOUBLINGS_MAX;
    } else if (u->is_checkpointing) {
        u->has_checkpointed = true;
    } else {
        u->has_granted = true;
        u->n_failures = 0;
        pg_log(
            pg, LOG_LEVEL_DEBUG, "rewind_source", "pg_rewind can use this primary as its source");
    }
    u->is_checkpointing = false;
    pg_session_reset(u->session);
}

/* What only a superuser can pin, as this session has it: a library that is not there would end each
 * session of the role, and a login trigger would run with its rights. */
static void
add_pins(const struct postgres *pg, struct pg_text *sql)
{
    pg_text_add(sql, "; ALTER ROLE ");
    pg_text_add_name(sql, pg->config.replication_user);
    /* One that every server has: pg_dumpall, and so pg_upgrade, writes an empty list as no SQL. */
    pg_text_add(sql, " SET session_preload_libraries = 'plpgsql'");
    if (pg->facts.version >= LOGIN_TRIGGERS_SINCE) {
        pg_text_add(sql, "; ALTER ROLE ");
        pg_text_add_name(sql, pg->config.replication_user);
        pg_text_add(sql, " SET event_triggers = off");
    }
}

/* The functions that pg_rewind's manual names, for the role that may copy all of it anyway. Not
 * waiting for a standby: none may be there. */
static void
ask_grants(struct postgres *pg)
{
    static const char FUNCTIONS[] =
        "pg_catalog.pg_ls_dir(pg_catalog.text, boolean, boolean),"
        " pg_catalog.pg_stat_file(pg_catalog.text, boolean),"
        " pg_catalog.pg_read_binary_file(pg_catalog.text),"
        " pg_catalog.pg_read_binary_file(pg_catalog.text, bigint, bigint, boolean)";
    struct pg_text sql = {0};

    pg_text_add(&sql,
                "SET LOCAL synchronous_commit = 'local';" SQL_SHORT_LOCK_WAITS SQL_TRIGGERS_OFF
                "GRANT EXECUTE ON FUNCTION %s TO ",
                FUNCTIONS);
    pg_text_add_name(&sql, pg->config.replication_user);
    /* Who copies it asks it in that database for its tablespaces and their sizes. */
    pg_text_add(&sql, SQL_TRIGGERS_BACK "; GRANT CONNECT ON DATABASE postgres TO ");
    pg_text_add_name(&sql, pg->config.replication_user);
    pg_text_add(&sql,
                "; GRANT pg_read_all_stats%s TO ",
                pg->facts.version >= PG_RESERVED_FOR_ROLES_SINCE ? ", pg_use_reserved_connections"
                                                                 : "");
    pg_text_add_name(&sql, pg->config.replication_user);
    if (strcmp(pg->config.replication_user, pg->config.superuser) != 0) {
        add_pins(pg, &sql);
    }
    (void)pg_session_ask(pg->upkeep->session, sql.data, TIMEOUT_MS, on_upkeep, pg);
    pg_text_free(&sql);
}

/*
 * Once for each start as a primary the rights; and a checkpoint after a promotion, for until then
 * the control file names the timeline before, which is all that pg_rewind looks at.
 */
void
pg_upkeep_on_look(struct postgres *pg)
{
    struct pg_upkeep *u = pg->upkeep;
    const bool is_checkpoint_due = !u->has_checkpointed && pg->look.checkpoint_timeline != 0 &&
                                   pg->look.checkpoint_timeline < pg->facts.timeline;

    if (pg->look.is_refused || pg->facts.is_in_recovery || pg->facts.run != PG_RUN_UP ||
        pg_session_is_busy(u->session) || uv_now(pg->config.loop) < u->at_ms) {
        return;
    }
    /* Where a GRANT fails, the rights are usually there from an earlier primary. */
    if (!u->has_granted && (u->n_failures == 0 || !is_checkpoint_due)) {
        ask_grants(pg);
    } else if (is_checkpoint_due) {
        u->is_checkpointing =
            pg_session_ask(u->session, "CHECKPOINT", TIMEOUT_MS, on_upkeep, pg) == HA_OK;
    }
}

/* --- life --- */

void
pg_upkeep_start(struct postgres *pg)
{
    pg->upkeep->has_granted = false;
    pg->upkeep->has_checkpointed = false;
    pg->upkeep->n_failures = 0;
    pg->upkeep->at_ms = 0;
}

void
pg_upkeep_close(struct postgres *pg)
{
    pg_session_close(pg->upkeep->session);
    pg->upkeep->session = NULL;
}

void
pg_upkeep_open(struct postgres *pg)
{
    pg->upkeep = pg_parts_new_state(pg, sizeof *pg->upkeep);
    pg->upkeep->session = pg_postmaster_session(pg, pg->config.run_dir, "postgres");
}
