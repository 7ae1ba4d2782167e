#include "agent/postgres/bootstrap/pg_diverged.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/backup/pg_source.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_operation.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/datadir/pg_side.h"
#include "agent/postgres/process/pg_tool.h"
#include "agent/postgres/replication/pg_slots.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"

#define WAITING_DIR "diverged-waiting" /* tools/habackup/cases.h */
#define SAYS "habackup: "
#define PATH_MAX_HERE (PG_PATH_MAX + 32)

struct pg_diverged {
    char timeline[12]; /* the source's */
    char sysid[24];
    char lsn[24];
    bool was_started_by_hand;
    bool is_urgent;
    char said[HA_ERR_TEXT_MAX];
    void (*done)(struct postgres *pg);
    uint64_t kept_for_ms; /* when the operation began that has kept all there was to keep */
};

static void
cases_path(const struct postgres *pg, char out[PATH_MAX_HERE])
{
    (void)snprintf(out, PATH_MAX_HERE, "%s/" PG_DIVERGED_DIR, pg->config.state_dir);
}

static json_t *
read_summary(const char *cases, const char *id)
{
    char path[2 * PATH_MAX_HERE];
    char *text = NULL;

    (void)snprintf(path, sizeof path, "%s/%s/summary", cases, id);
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

json_t *
pg_diverged_list(struct postgres *pg)
{
    struct pg_diverged_facts facts = pg->facts.diverged;
    char cases[PATH_MAX_HERE];
    json_t *by_id = json_object();
    json_t *list = json_array();

    (void)snprintf(cases, sizeof cases, "%s/" WAITING_DIR, pg->config.run_dir);
    read_cases(cases, by_id);
    cases_path(pg, cases);
    read_cases(cases, by_id);
    facts.n_cases = facts.n_unsaved = 0;
    facts.n_commits = 0;
    for (void *i = json_object_iter(by_id); i != NULL; i = json_object_iter_next(by_id, i)) {
        json_t *summary = json_object_iter_value(i);

        facts.n_cases++;
        facts.n_unsaved += !json_is_true(json_object_get(summary, "is_saved"));
        facts.n_commits += commits_of(summary);
        (void)json_array_append(list, summary);
    }
    json_decref(by_id);
    report(pg, &facts);
    return list;
}

static void
on_line(struct postgres *pg, const char *line)
{
    json_t *summary = line[0] == '{' ? json_loads(line, 0, NULL) : NULL;
    const char *id = json_string_value(json_object_get(summary, "id"));

    if (id != NULL) {
        struct pg_diverged_facts facts = pg->facts.diverged;

        (void)snprintf(facts.newest, sizeof facts.newest, "%s", id);
        facts.newest_commits = commits_of(summary);
        report(pg, &facts);
    } else if (strncmp(line, SAYS, strlen(SAYS)) == 0) {
        (void)snprintf(pg->diverged->said, sizeof pg->diverged->said, "%s", line + strlen(SAYS));
    } else {
        pg_log_forward(pg, line);
    }
    json_decref(summary);
}

static void
on_kept(struct postgres *pg, int status)
{
    json_decref(pg_diverged_list(pg));
    if (status != 0) {
        pg_op_finish(pg, HA_EREFUSED, "%s", pg->diverged->said);
        return;
    }
    pg_log(pg, LOG_LEVEL_INFO, "diverged", "%s", pg->diverged->said);
    pg->diverged->kept_for_ms = pg->op.began_ms;
    pg->diverged->done(pg);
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
mode_argument(const struct postgres *pg)
{
    if (pg->config.diverged == PG_DIVERGED_AUTO) {
        return pg->diverged->is_urgent ? "urgent" : "auto";
    }
    return pg->config.diverged == PG_DIVERGED_DATA ? "data" : "wal";
}

static int
run(struct postgres *pg, const char *history, struct err *err)
{
    const struct postgres_config *c = &pg->config;
    struct pg_diverged *d = pg->diverged;
    struct pg_text text = {0};
    char cases[PATH_MAX_HERE];
    char file[PATH_MAX_HERE];
    char limit[24];
    /* clang-format off */
    const char *const argv[] = {
        c->backup_program, "--run-dir", c->run_dir, "--bin-dir", pg->paths.bin_dir,
        "--pgdata", c->pgdata, "--cases", cases, "--sysid", d->sysid, "--timeline", d->timeline,
        "--history", file, "--limit", limit, "--lsn", d->lsn, "diverged-keep", mode_argument(pg),
        d->was_started_by_hand ? "by-hand" : "by-history", NULL};
    /* clang-format on */

    cases_path(pg, cases);
    make_directory(pg, cases);
    (void)snprintf(file, sizeof file, "%s/source.history", c->run_dir);
    (void)snprintf(limit, sizeof limit, "%llu", (unsigned long long)c->diverged_max);
    (void)snprintf(d->said, sizeof d->said, "habackup was killed while it kept diverged commits");
    pg_text_add(&text, "%s", history);
    if (pg_file_put(pg, file, &text, err) != HA_OK ||
        pg_tool_run(pg, argv, NULL, on_kept, err) != HA_OK) {
        return err->code;
    }
    pg_tool_listen(pg, on_line);
    return HA_OK;
}

static void
on_history(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct err err = {0};

    if (answer->rc != HA_OK) {
        pg_op_finish(pg, answer->rc, "%s: %s", pg->op.from, answer->text);
    } else if (run(pg, pg_answer_get(answer, 0, 1), &err) != HA_OK) {
        pg_op_finish_err(pg, &err);
    }
}

void
pg_diverged_set_started_by_hand(struct postgres *pg, bool was_started_by_hand)
{
    pg->diverged->was_started_by_hand = was_started_by_hand;
}

void
pg_diverged_set_urgent(struct postgres *pg, bool is_urgent)
{
    pg->diverged->is_urgent = is_urgent;
}

int
pg_diverged_check(const struct postgres *pg, struct err *err)
{
    if (pg->config.backup_program[0] != '\0' || pg->config.diverged == PG_DIVERGED_OFF ||
        pg_side_is_empty(pg->config.pgdata)) {
        return HA_OK;
    }
    return err_set(err, HA_EREFUSED, "install habackup, and restart the agent");
}

void
pg_diverged_keep(struct postgres *pg,
                 const struct pg_answer *identity,
                 void (*done)(struct postgres *pg))
{
    struct pg_diverged *d = pg->diverged;
    struct err err = {0};
    char sql[48];

    pg_slots_before_replacing(pg);
    if (pg->config.diverged == PG_DIVERGED_OFF || pg_side_is_empty(pg->config.pgdata)) {
        d->kept_for_ms = pg->op.began_ms;
        pg_op_step_after(pg, 0, done);
        return;
    }
    if (pg_diverged_check(pg, &err) != HA_OK) {
        pg_op_finish_err(pg, &err);
        return;
    }
    const unsigned timeline = (unsigned)strtoul(pg_answer_get(identity, 0, 1), NULL, 10);

    d->done = done;
    (void)snprintf(d->sysid, sizeof d->sysid, "%s", pg_answer_get(identity, 0, 0));
    (void)snprintf(d->lsn, sizeof d->lsn, "%s", pg_answer_get(identity, 0, 2));
    (void)snprintf(d->timeline, sizeof d->timeline, "%u", timeline);
    (void)snprintf(sql, sizeof sql, "TIMELINE_HISTORY %u", timeline);
    if ((timeline == 1 ? run(pg, "", &err) : pg_source_ask(pg, true, sql, on_history, &err)) !=
        HA_OK) {
        pg_op_finish_err(pg, &err);
    }
}

bool
pg_diverged_is_kept(const struct postgres *pg)
{
    return pg->diverged->kept_for_ms == pg->op.began_ms;
}

void
pg_diverged_init(struct postgres *pg)
{
    pg->diverged = pg_parts_new_state(pg, sizeof *pg->diverged);
}
