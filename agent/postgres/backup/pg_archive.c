#include "agent/postgres/backup/pg_archive.h"

#include <stdio.h>
#include <string.h>

#include "agent/postgres/backup/pg_archive_marks.h"
#include "agent/postgres/backup/pg_backup.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/common/pg_task.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/site/pg_site.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_sql.h"
#include "base/lsn.h"
#include "base/system/span.h"

#define EVERY_MS 1000
#define TIMEOUT_MS 5000

/* clang-format off */
/*
 * The file of an earlier timeline at which the archiver has failed since it was offered. Segments
 * are archived in their order: once the archive has taken one, it does not have the next already,
 * and a failure is the archive's own.
 */
static const char REFUSED_SQL[] =
    "SELECT f FROM pg_catalog.pg_stat_archiver, LATERAL"
    " (SELECT last_failed_wal COLLATE pg_catalog.\"C\", coalesce(last_archived_wal, '')) x(f, a)"
    " WHERE pg_catalog.left(f, 8)" SQL_LT
    "  pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn()), 8)"
    " AND NOT (pg_catalog.length(f)" SQL_EQ "24 AND pg_catalog.length(a)" SQL_EQ "24"
    "  AND a" SQL_LT "f)"
    " AND last_failed_time" SQL_GT "(interval '1 s'" SQL_OP("+") "(pg_catalog.pg_stat_file("
    "  pg_catalog.concat('pg_wal/archive_status/', f, '.ready'), true)).change)";
/* clang-format on */

struct pg_archive {
    struct pg_session *session;
    struct pg_task task;
    struct pg_archive_job asked;
    struct pg_archive_job job; /* with its answer, which stands while the marks are as before */
    uint64_t stamp;
    bool is_job_primarys;
    bool is_hole_new; /* found before the promotion, and not noted yet */
    uint64_t at_ms;   /* of the next job */
    struct pg_unarchived heard;
    char refused[PG_ARCHIVE_NAME_MAX]; /* for the next job */
};

static bool
is_on(const struct postgres *pg)
{
    return pg->look.n != 0 && pg->look.archives_as_primary && pg->look.segment_bytes != 0;
}

static struct pg_archive_job
job_of(const struct postgres *pg)
{
    const struct pg_backup_wish *wish = pg_backup_wish(pg);

    return (struct pg_archive_job){.pgdata = pg->config.pgdata,
                                   .segment_bytes = pg->look.segment_bytes,
                                   .timeline = pg->facts.timeline,
                                   .lsn = pg->facts.lsn,
                                   .unarchived = pg->archive->heard,
                                   .dropped = {wish->drop_lsn, wish->drop_timeline}};
}

static void
on_refused(void *data, const struct pg_answer *answer)
{
    const struct postgres *pg = data;
    struct pg_archive *a = pg->archive;
    const char *name = pg_answer_get(answer, 0, 0);

    if (pg->facts.run == PG_RUN_UP && strchr(name, '/') == NULL) {
        (void)snprintf(a->refused, sizeof a->refused, "%s", name);
    }
}

static void
job_run(struct postgres *pg)
{
    if (pg_archive_marks_are_as_before(pg->config.pgdata, &pg->archive->stamp)) {
        return;
    }
    pg->archive->job = pg->archive->asked;
    if (pg->archive->is_job_primarys) {
        pg_archive_marks_lead(&pg->archive->job);
    } else {
        pg_archive_marks_follow(&pg->archive->job);
    }
}

static void
job_done(struct postgres *pg)
{
    struct pg_archive *a = pg->archive;

    if (!a->is_job_primarys || pg->facts.run != PG_RUN_UP) {
        return;
    }
    a->is_hole_new = a->is_hole_new && !a->job.has_hole;
    pg_report_unarchived(pg, &a->job.unarchived, a->is_hole_new || a->job.has_hole);
    if (a->job.is_given_up) {
        pg_log(pg,
               LOG_LEVEL_WARN,
               "archive_refused",
               "the WAL archive accepts other files but refuses %s, probably because the previous "
               "primary already stored it. Compare the archived file with pg_wal/%s.refused, then "
               "delete the .refused file",
               a->job.refused,
               a->job.refused);
    }
    if (a->job.is_changed) {
        pg_postmaster_reload(pg); /* wakes an archiver that rests after its failures */
    }
    if (a->job.n_dropped != 0) {
        pg_log(pg,
               LOG_LEVEL_WARN,
               "wal_dropped",
               "%u WAL segments were dropped without being archived, as requested, so you cannot "
               "restore to any time between the archiving failure and the next backup",
               (unsigned)a->job.n_dropped);
        a->job.n_dropped = 0;
        /* That removes their files, also if it outlasts the question. */
        (void)pg_session_ask(a->session, "CHECKPOINT", TIMEOUT_MS, on_refused, pg);
    } else if (a->job.has_inherited && !pg->look.is_refused) {
        (void)pg_session_ask(a->session, REFUSED_SQL, TIMEOUT_MS, on_refused, pg);
    } else {
        pg_session_reset(a->session);
    }
}

static bool
asks_the_same(const struct pg_archive_job *a, const struct pg_archive_job *b)
{
    return a->timeline == b->timeline && a->lsn / b->segment_bytes == b->lsn / b->segment_bytes &&
           a->dropped.lsn == b->dropped.lsn && a->unarchived.lsn == b->unarchived.lsn &&
           a->unarchived.timeline == b->unarchived.timeline && !b->has_hole && !b->ends_hole &&
           b->refused[0] == 0;
}

void
pg_archive_on_look(struct postgres *pg)
{
    struct pg_archive *a = pg->archive;
    const uint64_t now = uv_now(pg->config.loop);
    const bool is_primary = !pg->facts.is_in_recovery;

    /* After a demotion nobody archives, and the last primary's word would keep all later WAL. */
    if (is_primary || pg_site_is_following(pg)) {
        a->heard = (struct pg_unarchived){0};
    }
    if (!is_on(pg) || pg_task_is_running(&a->task) || now < a->at_ms ||
        pg_session_is_busy(a->session) ||
        (!is_primary && (a->heard.lsn == 0 || pg->op.type == PG_OP_PROMOTE))) {
        return;
    }
    a->at_ms = now + EVERY_MS;
    const struct pg_backup_wish *wish = pg_backup_wish(pg);
    struct pg_archive_job job = job_of(pg);

    memcpy(job.refused, a->refused, sizeof a->refused);
    a->refused[0] = '\0';
    job.has_hole = a->is_hole_new ||
                   (is_primary && wish->hole_timeline != 0 && wish->hole_timeline != job.timeline);
    job.ends_hole = pg->facts.has_archive_hole && wish->backed_up_timeline == job.timeline;
    if (a->is_job_primarys != is_primary || !asks_the_same(&a->asked, &job)) {
        a->stamp = 0;
    }
    a->asked = job;
    a->is_job_primarys = is_primary;
    pg_task_start(pg, &a->task);
}

void
pg_archive_hear(struct postgres *pg, const struct pg_unarchived *unarchived)
{
    if (unarchived->lsn != 0) {
        pg->archive->heard = *unarchived;
    }
}

uint64_t
pg_archive_kept_lsn(const struct postgres *pg)
{
    return is_on(pg) && pg->archive->heard.lsn != 0 ? pg->archive->heard.lsn : UINT64_MAX;
}

static void
mark_at_once(void (*mark)(struct pg_archive_job *job), struct pg_archive_job *job)
{
    const int64_t begun = span_begin();

    mark(job);
    span_end(begun, "reading pg_wal/archive_status");
}

void
pg_archive_inherit(struct postgres *pg)
{
    struct pg_archive_job job = job_of(pg);
    char lsn[LSN_TEXT_MAX];

    if (!is_on(pg) || job.unarchived.lsn == 0) {
        return;
    }
    offload_cancel(&pg->archive->task.offload);
    pg->archive->at_ms = 0;
    mark_at_once(pg_archive_marks_follow, &job);
    pg->archive->is_hole_new = job.has_hole;
    if (job.has_hole) {
        lsn_format(job.unarchived.lsn, lsn);
        pg_log(pg,
               LOG_LEVEL_ERROR,
               "archive_hole",
               "the WAL archive has a gap at %s: the previous primary did not archive that WAL, "
               "and this server does not have it. Take a new base backup",
               lsn);
    }
}

/* After a clean stop the successor gets the exact end, and so offers nothing twice. */
void
pg_archive_stop(struct postgres *pg)
{
    pg_session_reset(pg->archive->session);
    pg->archive->refused[0] = '\0';
    if (is_on(pg) && !pg->facts.is_in_recovery && pg->op.type == PG_OP_STOP_FAST &&
        !pg->op.is_canceled && pg->facts.run == PG_RUN_STOPPING) {
        struct pg_archive_job job = job_of(pg);

        mark_at_once(pg_archive_marks_lead, &job);
        pg_report_unarchived(pg, &job.unarchived, pg->facts.has_archive_hole);
    }
}

void
pg_archive_close(struct postgres *pg)
{
    pg_session_close(pg->archive->session);
    pg->archive->session = NULL;
}

void
pg_archive_open(struct postgres *pg)
{
    pg->archive = pg_parts_new_state(pg, sizeof *pg->archive);
    pg->archive->task = (struct pg_task){.run = job_run, .done = job_done};
    pg->archive->session = pg_postmaster_session(pg, pg->config.run_dir, PG_ANY_DATABASE);
}
