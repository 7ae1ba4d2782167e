#include "agent/postgres/bootstrap/pg_diverged.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/backup/pg_source.h"
#include "agent/postgres/bootstrap/pg_shared.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/datadir/pg_side.h"
#include "agent/postgres/process/pg_job.h"
#include "agent/postgres/replication/pg_slots.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/lsn.h"
#include "base/path.h"

#define WAITING_DIR "diverged-waiting" /* tools/habackup/wal/cases.h */
#define SAYS "habackup: "
#define PATH_MAX_HERE (PG_PATH_MAX + 32)

struct pg_diverged {
    bool was_started_by_hand;
    bool is_urgent;
    bool is_lossless;
    uint64_t fork_lsn; /* the data have left the cluster's history by then; 0 = not known */
};

static void
cases_path(const struct postgres *pg, char out[PATH_MAX_HERE])
{
    (void)path_format(out, PATH_MAX_HERE, "%s/" PG_DIVERGED_DIR, pg->config.state_dir);
}

static json_t *
read_summary(const char *cases, const char *id)
{
    char path[2 * PATH_MAX_HERE];
    char *text = NULL;

    (void)PATH_FORMAT(path, "%s/%s/summary", cases, id);
    json_t *summary = pg_file_read(path, &text, NULL) == HA_OK ? json_loads(text, 0, NULL) : NULL;

    free(text);
    return summary;
}

static uint64_t
commits_of(const json_t *summary)
{
    return (uint64_t)json_integer_value(json_object_get(summary, "commits"));
}

static void
report(struct postgres *pg, const struct pg_diverged_facts *diverged)
{
    struct pg_facts f;

    memcpy(&f, &pg->facts, sizeof f);
    f.diverged = *diverged;
    pg_report_take(pg, &f);
    pg_report_tell(pg);
}

/* A case that `by_id` has already is replaced. */
static void
read_cases(const char *cases, json_t *by_id)
{
    DIR *dir = opendir(cases);

    for (const struct dirent *e; dir != NULL && (e = readdir(dir)) != NULL;) {
        json_t *summary = e->d_name[0] == '.' ? NULL : read_summary(cases, e->d_name);

        if (json_is_object(summary)) {
            (void)json_object_set(by_id, e->d_name, summary);
        }
        json_decref(summary);
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
}

static void
note_timeline(struct pg_diverged_facts *facts, const json_t *summary)
{
    const uint32_t timeline =
        json_is_true(json_object_get(summary, "is_of_failover"))
            ? (uint32_t)json_integer_value(json_object_get(summary, "timeline"))
            : 0;

    if (facts->n_cases == 0 || timeline < facts->first_timeline) {
        facts->first_timeline = timeline;
    }
    if (timeline > facts->last_timeline) {
        facts->last_timeline = timeline;
    }
}

/* The summaries of all cases, which are also counted in `facts`. */
static json_t *
list_cases(const struct postgres *pg, struct pg_diverged_facts *facts)
{
    char cases[PATH_MAX_HERE];
    json_t *by_id = json_object();
    json_t *list = json_array();

    (void)PATH_FORMAT(cases, "%s/" WAITING_DIR, pg->config.run_dir);
    read_cases(cases, by_id);
    cases_path(pg, cases);
    read_cases(cases, by_id);
    facts->n_cases = facts->n_unsaved = facts->first_timeline = facts->last_timeline = 0;
    facts->n_commits = 0;
    for (void *i = json_object_iter(by_id); i != NULL; i = json_object_iter_next(by_id, i)) {
        json_t *summary = json_object_iter_value(i);

        note_timeline(facts, summary);
        facts->n_cases++;
        facts->n_unsaved += !json_is_true(json_object_get(summary, "is_saved"));
        facts->n_commits += commits_of(summary);
        (void)json_array_append(list, summary);
    }
    json_decref(by_id);
    return list;
}

json_t *
pg_diverged_list(struct postgres *pg)
{
    struct pg_diverged_facts facts = pg->facts.diverged;
    json_t *list = list_cases(pg, &facts);

    report(pg, &facts);
    return list;
}

/* --- keeping them --- */

static int
report_cases(struct pg_job *job, void *facts)
{
    report(job->pg, facts);
    return HA_OK;
}

/* `said` is habackup's last word. */
static bool
on_line(struct pg_job *job, void *said, const char *line)
{
    struct postgres *pg = job->pg;
    json_t *summary = line[0] == '{' ? json_loads(line, 0, NULL) : NULL;
    const char *id = json_string_value(json_object_get(summary, "id"));

    if (id != NULL) {
        struct pg_diverged_facts facts = pg->facts.diverged;

        (void)snprintf(facts.newest, sizeof facts.newest, "%s", id);
        facts.newest_commits = commits_of(summary);
        report(pg, &facts);
    } else if (strncmp(line, SAYS, strlen(SAYS)) == 0) {
        (void)snprintf(said, HA_ERR_TEXT_MAX, "%s", line + strlen(SAYS));
    } else {
        pg_log_forward(pg, line);
    }
    json_decref(summary);
    return true;
}

/* A full disk must not hold up data that have nothing to keep, so habackup meets the failure. */
static void
make_directory(const struct postgres *pg, const char *path)
{
    const bool is_new = mkdir(path, 0700) == 0;

    (void)!lchown(path, pg->config.uid, pg->config.gid);
    if (is_new) {
        (void)!pg_side_sync(pg->config.state_dir, NULL);
    }
}

static const char *
mode_argument(const struct postgres *pg, bool is_urgent)
{
    if (pg->config.variables.diverged >= PG_DIVERGED_AUTO) {
        return is_urgent ? "urgent" : "auto";
    }
    return pg->config.variables.diverged == PG_DIVERGED_DATA ? "data" : "wal";
}

static int
run_habackup(struct pg_job *job,
             const struct pg_source *source,
             const struct pg_diverged *how,
             const char *history)
{
    struct postgres *pg = job->pg;
    const struct postgres_config *c = &pg->config;
    const char *file = pg_job_format(job, "%s/source.history", c->run_dir);
    char said[HA_ERR_TEXT_MAX] = "habackup was killed while it was saving diverged commits";
    char cases[PATH_MAX_HERE];
    char fork[LSN_TEXT_MAX];
    struct pg_text text = {0};
    /* clang-format off */
    const char *const argv[] = {
        c->backup_program, "--run-dir", c->run_dir, "--bin-dir", pg->paths.bin_dir,
        "--pgdata", c->pgdata, "--cases", cases,
        "--sysid", pg_job_format(job, "%llu", (unsigned long long)source->sysid),
        "--timeline", pg_job_format(job, "%u", source->timeline), "--history", file,
        "--limit", pg_job_format(job, "%llu", (unsigned long long)c->variables.diverged_max),
        "--lsn", source->lsn, "diverged-keep", mode_argument(pg, how->is_urgent),
        how->was_started_by_hand ? "by-hand" : how->is_lossless ? "lossless" : "by-history",
        fork, NULL};
    /* clang-format on */

    lsn_format(how->fork_lsn, fork);
    cases_path(pg, cases);
    make_directory(pg, cases);
    pg_text_add(&text, "%s", history);
    TRY(pg_file_put(pg, file, &text, &job->err));
    TRY(pg_job_run(job, &(struct pg_program){.argv = argv, .on_line = on_line, .data = said}));
    struct pg_diverged_facts facts = pg->facts.diverged;

    json_decref(list_cases(pg, &facts));
    TRY(pg_job_on_loop(job, report_cases, &facts));
    if (job->status != 0) {
        return err_set(&job->err, HA_EREFUSED, "%s", said);
    }
    pg_log(pg, LOG_LEVEL_INFO, "diverged", "%s", said);
    return HA_OK;
}

static int
begin_keeping(struct pg_job *job, void *data)
{
    struct pg_diverged *how = data;

    *how = *job->pg->diverged;
    pg_slots_before_replacing(job->pg);
    return HA_OK;
}

int
pg_diverged_keep(struct pg_job *job, struct pg_source *source)
{
    const struct postgres *pg = job->pg;
    const char *history = "";
    struct pg_diverged how;
    uint64_t seen_lsn;

    TRY(pg_job_on_loop(job, begin_keeping, &how));
    if (pg_side_is_empty(pg->config.pgdata)) {
        source->is_diverged_kept = true;
        return HA_OK;
    }
    TRY(pg_diverged_check(pg, &job->err));
    if (source->timeline != 1) {
        TRY(pg_source_ask(job, pg_job_format(job, "TIMELINE_HISTORY %u", source->timeline)));
        history = pg_job_format(job, "%s", pg_answer_get(&job->answer, 0, 1));
    }
    TRY(pg_shared_find_fork(job, source, history, &seen_lsn));
    how.is_lossless &= pg->config.variables.diverged == PG_DIVERGED_ACKNOWLEDGED &&
                       how.fork_lsn == 0 && !source->has_other_wal;
    how.fork_lsn = how.fork_lsn != 0 && how.fork_lsn < seen_lsn ? how.fork_lsn : seen_lsn;
    if (pg->config.variables.diverged != PG_DIVERGED_OFF) {
        TRY(run_habackup(job, source, &how, history));
    }
    source->is_diverged_kept = true;
    return HA_OK;
}

void
pg_diverged_set_started_by_hand(struct postgres *pg, bool was_started_by_hand)
{
    pg->diverged->was_started_by_hand = was_started_by_hand;
}

void
pg_diverged_set_fork(struct postgres *pg, uint64_t lsn)
{
    pg->diverged->fork_lsn = lsn;
}

void
pg_diverged_set_urgent(struct postgres *pg, bool is_urgent)
{
    pg->diverged->is_urgent = is_urgent;
}

void
pg_diverged_set_lossless(struct postgres *pg, bool is_lossless)
{
    pg->diverged->is_lossless = is_lossless;
}

int
pg_diverged_check(const struct postgres *pg, struct err *err)
{
    if (pg->config.backup_program[0] != '\0' || pg->config.variables.diverged == PG_DIVERGED_OFF ||
        pg_side_is_empty(pg->config.pgdata)) {
        return HA_OK;
    }
    return err_set(err,
                   HA_EREFUSED,
                   "cannot save diverged commits, because habackup is not installed. Install it, "
                   "then restart the agent");
}

void
pg_diverged_init(struct postgres *pg)
{
    pg->diverged = pg_parts_new_state(pg, sizeof *pg->diverged);
}
