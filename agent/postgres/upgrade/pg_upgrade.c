#include "agent/postgres/upgrade/pg_upgrade.h"

#include <stdio.h>
#include <string.h>

#include "agent/postgres/access/pg_hba.h"
#include "agent/postgres/catalog/pg_statistics.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/datadir/pg_data.h"
#include "agent/postgres/datadir/upgrade_dirs.h"
#include "agent/postgres/process/pg_job.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/command_name.h"
#include "base/require.h"
#include "base/text.h"
#include "store/document/document.h"
#include "store/state/upgrade.h"

#define REPORT_MAX 8192
#define REPORT_LINE_MAX 400
#define QUESTION_MS 10000
#define NOTE "note: "
#define PROBLEM "problem: "

struct pg_upgrade {
    struct upgrade_order order; /* of the job that runs */
    bool changes_data;          /* PGDATA is looked at after it */
    struct upgrade_facts facts; /* as they are told next */
    char report[REPORT_MAX];
    uint64_t reported; /* the number of the attempt that the report is about; 0 = not known */
};

/* The word for the program, and the stages before and after it; STAGE_NONE = it is not changed. */
static const struct {
    const char *word;
    uint8_t before;
    uint8_t after;
} JOBS[JOB_COUNT] = {
    [JOB_PREPARE] = {"prepare", STAGE_PREPARING, STAGE_PREPARED},
    [JOB_CONVERT] = {"convert", STAGE_CONVERTING, STAGE_CONVERTED},
    /* Data that are half removed must not pass for converted ones. */
    [JOB_DISCARD] = {"discard", STAGE_CONVERTING, STAGE_NONE},
    [JOB_TEND] = {"tend", STAGE_NONE, STAGE_NONE},
    [JOB_REMOVE_OLD] = {"remove-old", STAGE_NONE, STAGE_NONE},
};

/* The names of databases are anybody's, and a cut may split a character. */
static void
copy_printable(char *out, size_t size, const char *text)
{
    (void)snprintf(out, size, "%s", text);

    if (!document_text_is_printable(out)) {
        text_make_printable(out);
    }
}

/* The cluster's state stores only a short text. The report and the log have the complete one. */
static void
summarize_problem(char why[UPGRADE_WHY_MAX], const char *problem)
{
    static const char MORE[] = UNNAMED("... (see hactl log)");
    int len = UPGRADE_WHY_MAX - (int)sizeof MORE;

    if (text_copy(why, UPGRADE_WHY_MAX, problem) < strlen(problem)) {
        while (len > 0 && problem[len] != ' ') {
            len--;
        }
        (void)snprintf(why, UPGRADE_WHY_MAX, "%.*s%s", len, problem, MORE);
    }
}

/* --- on the loop, for the job --- */

static bool
on_line(struct pg_job *job, void *data, const char *line)
{
    struct postgres *pg = job->pg;
    struct pg_upgrade *u = pg->upgrade;
    const bool is_problem = strncmp(line, PROBLEM, strlen(PROBLEM)) == 0;
    const bool is_reported = is_problem || strncmp(line, NOTE, strlen(NOTE)) == 0;
    const size_t len = strlen(u->report);
    char text[REPORT_LINE_MAX];

    (void)data;
    copy_printable(text, sizeof text, line);
    pg_log(pg, is_reported ? LOG_LEVEL_WARN : LOG_LEVEL_INFO, "upgrade_job", "%s", text);
    if (is_problem && u->facts.why[0] == 0) {
        summarize_problem(u->facts.why, text + strlen(PROBLEM));
    }
    if (is_reported && strstr(u->report, text) == NULL && len + strlen(text) + 1 < REPORT_MAX) {
        (void)snprintf(u->report + len, REPORT_MAX - len, "%s\n", text);
    }
    return true;
}

/* What the job is to do. */
struct step {
    struct upgrade_order order;
    uint8_t stage;         /* on the disk, as it was read last */
    const char *libraries; /* that the server preloads, but for the fence */
};

static int
take_order(struct pg_job *job, void *data)
{
    const struct postgres *pg = job->pg;
    struct step *step = data;
    struct pg_text libraries = {0};

    pg_adopt_add_libraries(pg, &libraries);
    const char *all = libraries.data == NULL ? "" : libraries.data;
    const char *others = all + strlen(pg->config.fence_library); /* which is the first */

    step->order = pg->upgrade->order;
    step->stage = pg->upgrade->facts.disk.stage;
    step->libraries = pg_job_format(job, "%s", others + strspn(others, ", "));
    pg_text_free(&libraries);
    return HA_OK;
}

static int
note_failure(struct pg_job *job, void *data)
{
    struct upgrade_facts *facts = &job->pg->upgrade->facts;

    if (facts->why[0] == 0) { /* else the program has said why */
        (void)on_line(job, data, pg_job_format(job, PROBLEM "%s", job->err.text));
    }
    facts->rc = job->err.code;
    return HA_OK;
}

/* With NULL the disk could not be read, and nothing is started on a guess. */
static int
note_disk(struct pg_job *job, void *data)
{
    struct upgrade_facts *facts = &job->pg->upgrade->facts;
    const struct upgrade_disk *disk = data;

    if (disk == NULL) {
        facts->disk.stage = facts->job == JOB_CONVERT ? STAGE_CONVERTING : facts->disk.stage;
        return note_failure(job, NULL);
    }
    facts->disk = *disk;
    return HA_OK;
}

static int
connect_primary(struct pg_job *job, void *data)
{
    (void)data;
    pg_job_use_session(job, pg_postmaster_session(job->pg, job->pg->config.run_dir, "template1"));
    return HA_OK;
}

static int
take_installer(struct pg_job *job, void *data)
{
    (void)data;
    pg_hba_set_installer(job->pg, pg_answer_get(&job->answer, 0, 0));
    return HA_OK;
}

/* --- the job --- */

/* pg_upgrade --check logs in to the running primary as the role that ran initdb, which need not be
 * the agent's superuser. If the question fails, upgrade-job reports why. */
static int
admit_installer(struct pg_job *job)
{
    TRY(pg_job_on_loop(job, connect_primary, NULL));
    TRY(pg_job_ask(job, "SELECT pg_catalog.pg_get_userbyid(10)", QUESTION_MS));
    return job->answer.rc == HA_OK ? pg_job_on_loop(job, take_installer, NULL) : HA_OK;
}

/* The arguments are those that upgrade-job describes. */
static int
run_program(struct pg_job *job, const struct step *step)
{
    const struct postgres *pg = job->pg;
    const struct postgres_config *c = &pg->config;
    const struct upgrade_order *order = &step->order;
    const char *word = JOBS[order->job].word;
    struct pg_side_paths p;

    if (c->upgrade_program[0] == 0) {
        return err_set(&job->err,
                       HA_ENOTFOUND,
                       "the program upgrade-job is not installed with haagent, so the upgrade "
                       "cannot run; reinstall Hawser's image or package");
    }
    upgrade_dirs_paths(pg, &p);
    const char *const argv[] = {
        "/bin/sh",
        c->upgrade_program,
        word,
        pg->paths.bin_dir,
        pg_job_format(job, "/usr/lib/postgresql/%u/bin", order->plan.to),
        c->pgdata,
        order->job == JOB_REMOVE_OLD ? p.old_data : p.fresh_data,
        upgrade_mode_text(order->plan.mode),
        c->superuser,
        c->run_dir,
        pg_job_format(job, "%u", c->port),
        step->libraries,
        pg->conf_files.config_option,
        order->price.fullest,
        pg_job_format(job, "%llu", (unsigned long long)(order->price.free_bytes >> 20)),
        pg_job_format(job, "%u", order->price.n_awaited),
        pg_job_format(job, "%llu", (unsigned long long)(c->variables.clone_rate >> 10)),
        NULL};

    TRY(pg_job_run(job,
                   &(struct pg_program){.argv = argv, .env = PG_ENV_SERVER, .on_line = on_line}));
    if (job->status != 0) {
        return err_set(
            &job->err, HA_EFAILED, "the step \"%s\" exited with status %d", word, job->status);
    }
    return HA_OK;
}

static int
carry_out(struct pg_job *job, const struct step *step)
{
    struct postgres *pg = job->pg;
    struct err *err = &job->err;
    const uint8_t kind = step->order.job;
    const uint64_t number = step->order.number;
    struct pg_side_paths p;

    if (kind == JOB_MOVE) {
        return upgrade_dirs_move(pg, number, err);
    }
    if (kind == JOB_SET_ASIDE) {
        return upgrade_dirs_set_aside(pg, number, err);
    }
    if (kind == JOB_PREPARE) {
        TRY(upgrade_dirs_check_free(pg, err));
        TRY(admit_installer(job));
    }
    if (JOBS[kind].before != STAGE_NONE &&
        (kind != JOB_DISCARD || step->stage == STAGE_CONVERTED)) {
        TRY(upgrade_dirs_mark(pg, number, JOBS[kind].before, err));
    }
    TRY(run_program(job, step));
    if (JOBS[kind].after != STAGE_NONE) {
        return upgrade_dirs_mark(pg, number, JOBS[kind].after, err);
    }
    upgrade_dirs_paths(pg, &p);
    return kind == JOB_TEND ? HA_OK
                            : upgrade_dirs_remove(kind == JOB_DISCARD ? p.fresh : p.old, err);
}

/* The outcome goes into the facts, with what is on the disk afterwards. */
static int
upgrade(struct pg_job *job)
{
    struct step step;
    struct upgrade_disk disk;

    TRY(pg_job_on_loop(job, take_order, &step));
    if (carry_out(job, &step) != HA_OK) {
        TRY(pg_job_on_loop(job, note_failure, NULL));
    }
    const bool is_read = upgrade_dirs_read(job->pg, &disk, &job->err) == HA_OK;

    return pg_job_on_loop(job, note_disk, is_read ? &disk : NULL);
}

/* --- its beginning and its end --- */

static void
tell(struct postgres *pg)
{
    struct pg_upgrade *u = pg->upgrade;
    const struct upgrade_facts facts = u->facts;

    if (pg->closing.is_begun) {
        pg_close_step(pg);
        return;
    }
    u->order.job = JOB_NONE;
    pg->config.callbacks.on_upgrade(pg->config.callbacks.data, &facts);
}

static void
on_done(struct postgres *pg, int rc, const char *text)
{
    const struct pg_upgrade *u = pg->upgrade;
    const uint8_t major = u->facts.disk.data_major;

    (void)rc;
    (void)text;
    pg_hba_set_installer(pg, "");
    if (u->order.job == JOB_TEND) {
        pg_statistics_on_upgraded(pg);
    }
    /* Data of another version are for the agent that starts next. */
    if (u->changes_data && pg->tool.child == NULL && (major == 0 || major == pg->paths.major)) {
        pg_data_look(pg, tell);
    } else {
        tell(pg);
    }
}

void
pg_upgrade_order(struct postgres *pg, const struct upgrade_order *order)
{
    struct pg_upgrade *u = pg->upgrade;

    if (order->job == JOB_NONE || pg->closing.is_begun) {
        pg_job_cancel(pg, PG_JOB_UPGRADE);
        return;
    }
    REQUIRE(u->order.job == JOB_NONE, "one job at a time");
    u->order = *order;
    u->facts = (struct upgrade_facts){.disk = u->facts.disk, .job = order->job};
    u->changes_data = order->job == JOB_MOVE || order->job == JOB_SET_ASIDE ||
                      (order->job == JOB_DISCARD && u->facts.disk.stage >= STAGE_CONVERTING);
    if (order->job == JOB_PREPARE) {
        u->report[0] = 0;
        u->reported = order->number;
    }
    pg_job_start(pg, PG_JOB_UPGRADE, "", upgrade, on_done);
}

struct upgrade_disk
pg_upgrade_disk(const struct postgres *pg)
{
    return pg->upgrade->facts.disk;
}

const char *
pg_upgrade_report(const struct postgres *pg, uint64_t *number)
{
    *number = pg->upgrade->reported;
    return pg->upgrade->report;
}

int
pg_upgrade_open(struct postgres *pg, struct err *err)
{
    pg->upgrade = pg_parts_new_state(pg, sizeof *pg->upgrade);
    return upgrade_dirs_read(pg, &pg->upgrade->facts.disk, err);
}
