/*
 * After its shutdown checkpoint a postmaster still waits for its archiver, for each WAL sender to
 * be answered, and for each stranger who connected and said nothing. The data need none of that
 * (pg_archive.h), and nobody takes writes meanwhile. This file notices it; the core knows whether
 * the standbys have all WAL.
 */
#include "agent/postgres/server/pg_stop.h"

#include <signal.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_operation.h"
#include "agent/postgres/common/pg_parts.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/datadir/pg_control.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_proc.h"
#include "agent/postgres/settings/pg_settings.h"
#include "agent/postgres/upgrade/pg_upgrade.h"

#define COMMAND_MS 1500
#define LOOK_MS 5       /* clients wait, and those that try again hold the postmaster up */
#define LINGER_MS 1000  /* a receiver that is no member has this long for the last WAL */
#define SENDERS_MS 1000 /* most stops are over by then */

struct pg_stop {
    uint64_t cut_ms;     /* when the rest of a clean stop was given up */
    uint64_t written_ms; /* when the shutdown checkpoint was seen */
    uint64_t senders_ms; /* when the WAL senders get a short time limit; UINT64_MAX = they have */
};

/* How far the postmaster's children are below the agent's child. */
static int
depth_of_backends(const struct postgres *pg)
{
    return pg->config.guardian[0] != '\0' ? 2 : 1;
}

/* Strangers come back for as long as the postmaster accepts, so they are ended at each look. */
static void
linger(struct postgres *pg)
{
    if (pg->postmaster.child != NULL) {
        pg_proc_end_strangers(pg_child_pid(pg->postmaster.child), depth_of_backends(pg));
    }
    if (uv_now(pg->config.loop) - pg->stop->written_ms < LINGER_MS) {
        pg_op_step_after(pg, LOOK_MS, linger);
    } else {
        pg_report_lingers(pg, pg_control_read_shutdown(pg->config.pgdata));
    }
}

/* The shutdown checkpoint waits for each consumer to confirm its changes, and a silent one would
 * get the server killed. A postmaster that shuts down passes no reload on. */
static void
hurry_senders(struct postgres *pg)
{
    if (uv_now(pg->config.loop) < pg->stop->senders_ms || pg->postmaster.child == NULL) {
        return;
    }
    pg->stop->senders_ms = UINT64_MAX;
    if (pg_settings_shorten_senders(pg)) {
        pg_proc_reload_senders(pg_child_pid(pg->postmaster.child), depth_of_backends(pg));
    }
}

static void
look(struct postgres *pg)
{
    if (pg_control_read_shutdown(pg->config.pgdata) == 0) {
        hurry_senders(pg);
        pg_op_step_after(pg, LOOK_MS, look);
    } else {
        pg->stop->written_ms = uv_now(pg->config.loop);
        linger(pg);
    }
}

/* The reader of a failover slot continues on the next primary, so the shutdown need not wait for
 * its confirmation. pg_upgrade, however, accepts only slots whose changes are all confirmed. */
static void
stop_readers(struct postgres *pg)
{
    if (pg_settings_has_failover_slots(pg) && pg_upgrade_disk(pg).stage != STAGE_PREPARED) {
        pg_proc_stop_readers(pg_child_pid(pg->postmaster.child), depth_of_backends(pg));
    }
}

int
pg_stop_begin(struct postgres *pg, struct err *err)
{
    (void)err;
    if (pg->postmaster.child == NULL) {
        pg_op_finish(pg, HA_OK, "%s", "");
    } else if (pg->facts.run != PG_RUN_STOPPING) {
        pg_parts_stop(pg);
        pg_report_run(pg, PG_RUN_STOPPING);
        pg_child_signal(pg->postmaster.child, SIGINT);
        stop_readers(pg);
        pg->stop->senders_ms = uv_now(pg->config.loop) + SENDERS_MS;
        pg_op_step_after(pg, LOOK_MS, look);
    }
    return HA_OK;
}

/* An archive command that is killed may leave half a file. So the archiver begins no further one,
 * and the one that runs gets a little time. */
static void
let_command_end(struct postgres *pg)
{
    if (pg->postmaster.child == NULL) {
        return;
    }
    if (pg->look.archives_as_primary && uv_now(pg->config.loop) - pg->stop->cut_ms < COMMAND_MS &&
        pg_proc_hold(pg_child_pid(pg->postmaster.child), depth_of_backends(pg))) {
        pg_op_step_after(pg, LOOK_MS, let_command_end);
    } else {
        pg_child_kill(pg->postmaster.child);
    }
}

void
pg_stop_cut(struct postgres *pg)
{
    if (pg->postmaster.child != NULL && pg->facts.lingers_lsn != 0) {
        pg_log(pg,
               LOG_LEVEL_INFO,
               "stop_cut",
               "the shutdown checkpoint is complete, so the remaining PostgreSQL processes are "
               "stopped");
        pg_report_lingers(pg, 0);
        pg->stop->cut_ms = uv_now(pg->config.loop);
        let_command_end(pg);
    }
}

void
pg_stop_init(struct postgres *pg)
{
    pg->stop = pg_parts_new_state(pg, sizeof *pg->stop);
}
