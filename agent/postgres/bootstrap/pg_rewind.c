/*
 * Data that left the cluster's history are taken back to where they left it, by pg_rewind.
 *
 * A half-rewound directory must never be started, so PGDATA is moved aside first and comes back
 * when all of it is done (pg_swap.h). Before that, nothing of it is changed but by its own crash
 * recovery: a trial run, ended before it fetches the files, shows whether pg_rewind can do it. The
 * source is the primary, and must have made a checkpoint since its promotion: before that pg_rewind
 * takes it for what it was.
 */
#include "agent/postgres/bootstrap/pg_rewind.h"

#include <string.h>

#include "agent/postgres/backup/pg_source.h"
#include "agent/postgres/bootstrap/pg_diverged.h"
#include "agent/postgres/bootstrap/pg_survey.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/datadir/pg_data.h"
#include "agent/postgres/datadir/pg_dirs.h"
#include "agent/postgres/datadir/pg_side.h"
#include "agent/postgres/datadir/pg_swap.h"
#include "agent/postgres/datadir/pg_tblspc.h"
#include "agent/postgres/process/pg_job.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/settings/pg_owned.h"
#include "agent/postgres/settings/pg_settings.h"
#include "agent/postgres/sql/pg_query.h"
#include "base/system/clock.h"

#define CHECKPOINT_WAIT_MS 60000
#define CHECKPOINT_PAUSE_MS 200
#define KEEP_ALL_WAL "--wal_keep_size=2097151MB"       /* the most that a 32-bit server takes */
#define SYNC_ONCE "--recovery_init_sync_method=syncfs" /* pg_rewind syncs again afterwards */
#define SYNCFS_SINCE 14                                /* major version */

static const char CHECKPOINT_SQL[] =
    "SELECT timeline_id, pg_catalog.concat('x', pg_catalog.left("
    "  pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn()), 8))::bit(32)::int,"
    " pg_catalog.has_function_privilege(current_user,"
    "  'pg_catalog.pg_read_binary_file(pg_catalog.text, bigint, bigint, boolean)', 'EXECUTE')"
    " FROM pg_catalog.pg_control_checkpoint()";

static const char *const C_LOCALE[] = {"LC_ALL=C", "LANG=C", NULL};

static int
wait_for_checkpoint(struct pg_job *job)
{
    const int64_t until_ms = clock_ms() + CHECKPOINT_WAIT_MS;
    const struct pg_answer *answer = &job->answer;

    TRY(pg_source_connect(job));
    for (;;) {
        TRY(pg_source_ask(job, CHECKPOINT_SQL));
        if (strcmp(pg_answer_get(answer, 0, 2), "t") != 0) {
            return err_set(&job->err,
                           HA_EFAILED,
                           "permission denied: role %s of %s may not run pg_read_binary_file()",
                           job->pg->config.replication_user,
                           job->from);
        }
        if (strcmp(pg_answer_get(answer, 0, 0), pg_answer_get(answer, 0, 1)) == 0) {
            return HA_OK;
        }
        /* A failure would lead to a base backup, which waits for the same checkpoint. */
        if (clock_ms() > until_ms) {
            return err_set(&job->err,
                           HA_EREFUSED,
                           "cannot rewind yet, because %s did not complete its first checkpoint as "
                           "the primary within 60 s",
                           job->from);
        }
        TRY(pg_job_pause(job, CHECKPOINT_PAUSE_MS));
    }
}

/* On the loop, because every part has a share in the settings. Nothing is synced. */
static int
write_settings(struct pg_job *job, void *data)
{
    (void)data;
    TRY(pg_owned_prepare(job->pg, &job->err));
    return pg_settings_write(job->pg, &job->err);
}

/* Nobody can connect to it: no socket, no commit. Its checkpoints must recycle nothing, because
 * pg_rewind reads back to the last checkpoint before the fork. */
static int
recover_from_crash(struct pg_job *job)
{
    struct postgres *pg = job->pg;

    TRY(pg_job_on_loop(job, write_settings, NULL));
    TRY(pg_owned_adapt(pg, pg->config.pgdata, &job->err));
    const char *const argv[] = {pg_job_format(job, "%s/postgres", pg->paths.bin_dir),
                                "--single",
                                "-D",
                                pg->config.pgdata,
                                pg->conf_files.config_option,
                                pg->conf_files.data_option,
                                KEEP_ALL_WAL,
                                pg->facts.version >= SYNCFS_SINCE ? SYNC_ONCE : "--fsync=on",
                                "template1",
                                NULL};

    pg_log(pg,
           LOG_LEVEL_INFO,
           "rewind",
           "running crash recovery before the rewind, without accepting connections");
    pg_postmaster_remove_stale_pid_file(pg);
    TRY(pg_job_run(job, &(struct pg_program){.argv = argv, .extra_env = C_LOCALE}));
    return pg_job_check_status(job, "crash recovery");
}

/* One run of pg_rewind. */
struct run {
    bool is_trial;
    bool is_possible; /* the trial came to where it would fetch the files */
    bool is_unneeded; /* pg_rewind says that there is nothing to take back */
};

/* A trial is ended where it would fetch all files, and throw them away. */
static bool
on_line(struct pg_job *job, void *data, const char *line)
{
    struct run *run = data;

    run->is_unneeded |= strstr(line, "no rewind required") != NULL;
    run->is_possible |= run->is_trial && strstr(line, "need to copy") != NULL;
    pg_job_take_progress(job, line);
    return !run->is_possible;
}

static int
run_rewind(struct pg_job *job, const char *data, bool is_trial)
{
    struct run run = {.is_trial = is_trial};
    const char *const argv[] = {
        pg_job_format(job, "%s/pg_rewind", job->pg->paths.bin_dir),
        "-D",
        data,
        pg_job_format(job, "--source-server=%s", pg_source_conninfo(job, "postgres")),
        "--no-ensure-shutdown",
        "--progress",
        is_trial ? "--dry-run" : pg_source_sync_option(job),
        NULL};

    REQUIRE(!job->pg->sees_server, "no server runs on data that are rewound");
    TRY(pg_job_run(job,
                   &(struct pg_program){
                       .argv = argv, .extra_env = C_LOCALE, .on_line = on_line, .data = &run}));
    if (!run.is_possible) {
        TRY(pg_job_check_status(job, is_trial ? "pg_rewind --dry-run" : "pg_rewind"));
    }
    if (is_trial && run.is_unneeded) {
        return err_set(
            &job->err,
            HA_EFAILED,
            "pg_rewind found nothing to undo, although this member's data has diverged from %s",
            job->from);
    }
    return HA_OK;
}

int
pg_rewind(struct pg_job *job)
{
    struct postgres *pg = job->pg;
    struct err *err = &job->err;
    struct pg_source source;
    char aside[PG_PATH_MAX];

    if (pg->facts.data != PG_DATA_PRIMARY && pg->facts.data != PG_DATA_STANDBY) {
        return err_set(err, HA_EREFUSED, "there is no stopped server to rewind");
    }
    if (job->from[0] == '\0' || strcmp(job->from, pg->config.self) == 0) {
        return err_set(err, HA_EINVAL, "there is no source for pg_rewind");
    }
    TRY(pg_survey(job));
    TRY(pg_tblspc_check_rewind(pg, err)); /* what hinders a rewind alone hinders no copy */

    /* Until here nothing was touched. */
    TRY(pg_swap_tidy(job));
    TRY(pg_source_identify(job, pg->facts.sysid, &source));
    TRY(pg_diverged_keep(job, &source)); /* before crash recovery, which writes WAL */
    if (source.has_other_wal) {
        return err_set(err,
                       HA_EFAILED,
                       "cannot rewind, because this member's WAL differs from that of %s within "
                       "the same timeline",
                       job->from);
    }
    TRY(wait_for_checkpoint(job));
    REQUIRE(source.is_diverged_kept, "diverged commits are kept before crash recovery or a rewind");
    if (!pg->facts.is_shut_down) {
        TRY(recover_from_crash(job));
    }
    TRY(run_rewind(job, pg->config.pgdata, true));

    TRY(pg_swap_aside(pg, err));
    pg_data_report_moved(job, PG_DATA_TORN);
    pg_side_old_data(pg, aside);
    REQUIRE(strcmp(aside, pg->config.pgdata) != 0, "data are rewound where nobody can start them");
    pg_dirs_remove_unwritable(pg, aside);
    TRY(run_rewind(job, aside, false));

    TRY(pg_file_write_standby_signal(pg, aside, err));
    TRY(pg_owned_adapt(pg, aside, err));
    TRY(pg_swap_aside_done(pg, err));
    return pg_swap_tidy(job);
}
