#include "agent/postgres/access/pg_access.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/access/access_bypass.h"
#include "agent/postgres/access/access_judge.h"
#include "agent/postgres/access/pg_hba.h"
#include "agent/postgres/common/pg_close.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/common/pg_task.h"
#include "agent/postgres/datadir/pg_dirs.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/sql/pg_text.h"
#include "store/document/document.h"

#define RETRY_FIRST_MS 1000
#define RETRY_MAX_MS 60000

/* In the order in which they are written. The first two are indexed by their kind. */
static const struct source {
    enum access_kind kind;
    bool is_file;
    const char *name; /* in messages */
    const char *copy; /* in the state directory */
} SOURCES[] = {
    {ACCESS_HBA, false, "the configured pg_hba rules", "accepted.declared.hba"},
    {ACCESS_IDENT, false, "the configured pg_ident maps", "accepted.declared.ident"},
    {ACCESS_HBA, true, "HA_HBA_FILE", "accepted.file.hba"},
    {ACCESS_IDENT, true, "HA_IDENT_FILE", "accepted.file.ident"},
};

#define HBA_FILE ACCESS_KIND_COUNT /* its index */

/* What became of one source. */
struct outcome {
    bool is_known;           /* it was looked at since the agent started */
    struct pg_text accepted; /* as the operator wrote it */
    struct pg_text lines;    /* the same as the server gets it */
    struct err err;          /* why the newest text is not that one */
    bool is_passing;         /* that is no fault of the text */
};

struct pg_access {
    struct pg_text declared[ACCESS_KIND_COUNT];
    struct pg_text candidate[ACCESS_KIND_COUNT];
    struct pg_text rules;         /* see pg_access_rules() */
    pg_access_verdict_fn verdict; /* NULL = no candidate waits */
    void (*on_problem)(const char *text);
    bool is_due;
    bool is_judging;         /* the task is for the candidate */
    bool is_closed;          /* to clients, because no declared line of pg_hba is in force yet */
    bool has_declared_rules; /* none of them was refused */
    uv_timer_t retry;
    uint64_t retry_ms; /* the last pause; 0 = nothing has failed */
    char problem[2 * HA_ERR_TEXT_MAX];
    char dir[PG_PATH_MAX];

    /* While the task runs, these belong to the other thread. */
    struct pg_task task;
    struct pg_text texts[ACCESS_KIND_COUNT];
    struct outcome outcomes[HA_COUNT_OF(SOURCES)];
    struct err err; /* of the candidate */
};

static const char *
text_of(const struct pg_text *text)
{
    return text->data != NULL ? text->data : "";
}

static void
replace(struct pg_text *text, const char *with)
{
    pg_text_free(text);
    pg_text_add(text, "%s", with);
}

/* --- what blocks --- */

/* `*out` is malloc'ed, or NULL where the variable is not set. */
static int
read_file(const struct postgres *pg, enum access_kind kind, char **out, struct err *err)
{
    const char *path = kind == ACCESS_HBA ? pg->config.hba_file : pg->config.ident_file;

    *out = NULL;
    return path[0] == '\0' ? HA_OK : pg_file_read_users(path, out, err);
}

static void
path_of_copy(const struct postgres *pg, const struct source *source, char path[PG_PATH_MAX])
{
    (void)snprintf(path, PG_PATH_MAX, "%s/%s", pg->config.state_dir, source->copy);
}

static int
keep_copy(const struct postgres *pg, const struct source *source, const char *text, struct err *err)
{
    char path[PG_PATH_MAX];
    struct pg_text copy = {0};

    path_of_copy(pg, source, path);
    if (text[0] == '\0') {
        return unlink(path) == 0 || errno == ENOENT ? HA_OK : pg_file_fail(err, path);
    }
    pg_text_add(&copy, "%s", text);
    return pg_file_write(pg, path, &copy, err);
}

/* The copy is judged again, because this may be another PostgreSQL than the one that accepted it.
 * Where none can be asked, the earlier verdict holds. */
static void
fall_back(const struct postgres *pg, const struct source *source, struct outcome *o)
{
    char path[PG_PATH_MAX];
    struct err err = {0};
    char *copy;

    path_of_copy(pg, source, path);
    if (pg_file_read_users(path, &copy, &err) != HA_OK) {
        return;
    }
    const int rc = access_judge(pg, pg->access->dir, source->kind, copy, &o->lines, &err);

    if (rc == HA_OK || rc == HA_EBUSY) {
        replace(&o->accepted, copy);
    } else {
        pg_text_free(&o->lines);
    }
    free(copy);
}

static void
take(const struct postgres *pg, const struct source *source, const char *text, struct outcome *o)
{
    struct pg_text lines = {0};

    if (o->is_known && strcmp(text, text_of(&o->accepted)) == 0) {
        return;
    }
    if (access_judge(pg, pg->access->dir, source->kind, text, &lines, &o->err) == HA_OK &&
        keep_copy(pg, source, text, &o->err) == HA_OK) {
        replace(&o->accepted, text);
        replace(&o->lines, text_of(&lines));
    }
    o->is_passing = o->err.code != HA_OK && o->err.code != HA_EINVAL;
    pg_text_free(&lines);
}

static void
take_source(const struct postgres *pg, size_t i)
{
    const struct source *source = &SOURCES[i];
    struct outcome *o = &pg->access->outcomes[i];
    char *file = NULL;

    o->err = (struct err){0};
    o->is_passing = false;
    if (!source->is_file) {
        take(pg, source, text_of(&pg->access->texts[source->kind]), o);
    } else if (read_file(pg, source->kind, &file, &o->err) == HA_OK) {
        take(pg, source, file != NULL ? file : "", o);
    }
    free(file);
    if (o->err.code != HA_OK && !o->is_known) {
        fall_back(pg, source, o);
    }
    o->is_known = true;
}

static void
take_all(struct postgres *pg)
{
    for (size_t i = 0; i < HA_COUNT_OF(SOURCES); i++) {
        take_source(pg, i);
    }
}

int
pg_access_read_hba_file(struct postgres *pg, struct err *err)
{
    const struct outcome *o = &pg->access->outcomes[HBA_FILE];

    if (pg->config.hba_file[0] == '\0') {
        return HA_OK;
    }
    if (pg_dirs_prepare(pg, err) != HA_OK) {
        return err->code;
    }
    take_source(pg, HBA_FILE);
    uv_update_time(pg->config.loop);
    if (o->err.code == HA_OK || o->accepted.len > 0) {
        return HA_OK;
    }
    return err_set(err,
                   o->err.code,
                   "HA_HBA_FILE: %.250s. This node cannot start, because it has no earlier valid "
                   "version of the file. To start it, %s and deploy again, or unset HA_HBA_FILE",
                   o->err.text,
                   o->is_passing ? "fix that error" : "correct the file");
}

static void
judge_candidate(struct postgres *pg)
{
    struct pg_access *a = pg->access;

    a->err = (struct err){0};
    for (size_t i = 0; i < ACCESS_KIND_COUNT && a->err.code == HA_OK; i++) {
        const char *text = text_of(&a->texts[i]);
        struct pg_text lines = {0};

        if (strcmp(text, text_of(&a->outcomes[i].accepted)) != 0 &&
            access_judge(pg, a->dir, SOURCES[i].kind, text, &lines, &a->err) != HA_OK) {
            (void)err_prefix(&a->err, "%s", i == ACCESS_HBA ? "pg_hba" : "pg_ident");
        }
        pg_text_free(&lines);
    }
}

int
pg_access_check(const struct postgres *pg, struct err *err)
{
    char dir[] = "/tmp/hawser-check-XXXXXX";
    int rc = HA_OK;

    if (pg->config.hba_file[0] == '\0' && pg->config.ident_file[0] == '\0') {
        return HA_OK;
    }
    if (mkdtemp(dir) == NULL) {
        return pg_file_fail(err, "a directory in /tmp, to check HA_HBA_FILE and HA_IDENT_FILE");
    }
    for (size_t i = ACCESS_KIND_COUNT; rc == HA_OK && i < HA_COUNT_OF(SOURCES); i++) {
        struct pg_text lines = {0};
        char *file;

        rc = read_file(pg, SOURCES[i].kind, &file, err);
        if (rc == HA_OK && file != NULL) {
            rc = access_judge(pg, dir, SOURCES[i].kind, file, &lines, err);
        }
        rc = rc == HA_OK ? rc : err_prefix(err, "%s", SOURCES[i].name);
        pg_text_free(&lines);
        free(file);
    }
    pg_file_remove_tree(dir);
    return rc;
}

/* --- on the loop --- */

static const char *
consequence(const struct pg_access *a, size_t i)
{
    if (i == ACCESS_HBA && a->is_closed) {
        return "until this is fixed, this node rejects all clients";
    }
    return a->outcomes[i].lines.len > 0 ? "the previous lines stay in effect"
                                        : "none of these lines is in effect";
}

/* A server that runs keeps the lines that it has, even if those are none. One that has yet to start
 * must not admit clients whom the other members reject. */
static bool
must_close(const struct postgres *pg)
{
    const struct pg_access *a = pg->access;

    return a->declared[ACCESS_HBA].len > 0 && a->outcomes[ACCESS_HBA].accepted.len == 0 &&
           (a->is_closed || !pg_postmaster_is_real(pg));
}

void
pg_access_report_closed(struct postgres *pg)
{
    const bool is_closed = pg->access->is_closed || pg_hba_is_superuser_only(pg);
    struct pg_facts facts;

    if (pg->facts.rejects_clients != is_closed) {
        memcpy(&facts, &pg->facts, sizeof facts);
        facts.rejects_clients = is_closed;
        pg_report_take(pg, &facts);
        pg_report_tell(pg);
    }
}

/* Not while the task runs. */
static void
put_in_force(struct postgres *pg)
{
    struct pg_access *a = pg->access;
    struct pg_text own[ACCESS_KIND_COUNT] = {{0}};
    struct pg_text problem = {0};

    a->is_closed = must_close(pg);
    pg_access_report_closed(pg);
    a->has_declared_rules = a->outcomes[ACCESS_HBA].err.code == HA_OK;
    replace(&a->rules, text_of(&a->outcomes[ACCESS_HBA].accepted));
    pg_text_add(&a->rules, "%s", text_of(&a->outcomes[HBA_FILE].accepted));
    if (a->is_closed) {
        pg_text_add(&own[ACCESS_HBA],
                    "# The declared lines are not accepted yet:\n" PG_HBA_REJECT_ALL);
    }
    for (size_t i = 0; i < HA_COUNT_OF(SOURCES); i++) {
        const struct outcome *o = &a->outcomes[i];

        if (o->lines.len > 0) {
            pg_text_add(&own[SOURCES[i].kind], "# From %s:\n%s", SOURCES[i].name, o->lines.data);
        }
        if (o->err.code != HA_OK) {
            pg_text_add(&problem,
                        "%s%s: %s; %s",
                        problem.len > 0 ? "; " : "",
                        SOURCES[i].name,
                        o->err.text,
                        consequence(a, i));
        }
    }
    if (pg_hba_set_own(pg, &own[ACCESS_HBA], &own[ACCESS_IDENT])) {
        pg_log(
            pg, LOG_LEVEL_INFO, "own_lines", "applied the new pg_hba.conf and pg_ident.conf lines");
    }
    if (strncmp(a->problem, text_of(&problem), sizeof a->problem - 1) != 0) {
        (void)snprintf(a->problem, sizeof a->problem, "%s", text_of(&problem));
        if (problem.len > 0) {
            a->on_problem(a->problem);
        }
    }
    pg_text_free(&problem);
}

static void
hand_over(struct pg_access *a, const struct pg_text texts[ACCESS_KIND_COUNT])
{
    for (size_t i = 0; i < ACCESS_KIND_COUNT; i++) {
        replace(&a->texts[i], text_of(&texts[i]));
    }
}

static void go_on(struct postgres *pg);

static void
on_retry(uv_timer_t *timer)
{
    pg_access_reload(timer->data);
}

/* With growing pauses, because each attempt may run initdb. */
static void
plan_retry(struct pg_access *a)
{
    bool is_needed = false;

    for (size_t i = 0; i < HA_COUNT_OF(SOURCES); i++) {
        is_needed |= a->outcomes[i].is_passing;
    }
    if (!is_needed) {
        a->retry_ms = 0;
        (void)uv_timer_stop(&a->retry);
        return;
    }
    a->retry_ms = a->retry_ms == 0 ? RETRY_FIRST_MS : 2 * a->retry_ms;
    a->retry_ms = a->retry_ms < RETRY_MAX_MS ? a->retry_ms : RETRY_MAX_MS;
    (void)uv_timer_start(&a->retry, on_retry, a->retry_ms, 0);
}

static void
on_done(struct postgres *pg)
{
    struct pg_access *a = pg->access;
    const pg_access_verdict_fn verdict = a->verdict;

    if (a->is_judging) {
        a->verdict = NULL;
        verdict(pg->config.callbacks.data, &a->err);
    } else {
        put_in_force(pg);
        plan_retry(a);
    }
    go_on(pg);
}

static void
go_on(struct postgres *pg)
{
    struct pg_access *a = pg->access;

    if (pg_task_is_running(&a->task) || pg->closing.is_begun ||
        (!a->is_due && a->verdict == NULL)) {
        return;
    }
    a->is_judging = !a->is_due;
    a->is_due = false;
    hand_over(a, a->is_judging ? a->candidate : a->declared);
    a->task.run = a->is_judging ? judge_candidate : take_all;
    pg_task_start(pg, &a->task);
}

static void
copy_lines(const struct document *doc, struct pg_text out[ACCESS_KIND_COUNT])
{
    struct document_entry e;

    replace(&out[ACCESS_HBA], "");
    replace(&out[ACCESS_IDENT], "");
    for (size_t at = 0; document_next(doc, &at, &e);) {
        if (e.section == DOCUMENT_HBA || e.section == DOCUMENT_IDENT) {
            /* The blank keeps a backslash from continuing a line: each entry is one. */
            pg_text_add(
                &out[e.section == DOCUMENT_HBA ? ACCESS_HBA : ACCESS_IDENT], "%s \n", e.value);
        }
    }
}

void
pg_access_follow(struct postgres *pg,
                 const struct document *doc,
                 void (*on_problem)(const char *text))
{
    struct pg_access *a = pg->access;
    const bool is_first = a->on_problem == NULL;
    struct pg_text lines[ACCESS_KIND_COUNT] = {{0}};

    a->on_problem = on_problem;
    copy_lines(doc, lines);
    for (size_t i = 0; i < ACCESS_KIND_COUNT; i++) {
        a->is_due |= strcmp(lines[i].data, text_of(&a->declared[i])) != 0;
        pg_text_free(&a->declared[i]);
        a->declared[i] = lines[i];
    }
    if (is_first) {
        REQUIRE(!pg_task_is_running(&a->task), "nothing is judged before the first document");
        a->is_due = false;
        hand_over(a, a->declared);
        take_all(pg);
        uv_update_time(pg->config.loop);
        put_in_force(pg);
        plan_retry(a);
    } else if (!pg_task_is_running(&a->task)) {
        put_in_force(pg); /* the server of a new member may start before the verdict */
    }
    go_on(pg);
}

void
pg_access_reload(struct postgres *pg)
{
    pg->access->is_due = pg->access->on_problem != NULL;
    go_on(pg);
}

void
pg_access_judge(struct postgres *pg, const struct document *doc, pg_access_verdict_fn verdict)
{
    struct pg_access *a = pg->access;

    if (a->verdict != NULL) {
        verdict(
            pg->config.callbacks.data,
            &(struct err){.code = HA_EBUSY, .text = "an earlier change is still being checked"});
        return;
    }
    copy_lines(doc, a->candidate);
    a->verdict = verdict;
    go_on(pg);
}

int
pg_access_judge_addresses(const struct document *before,
                          const struct document *candidate,
                          const char *gateways,
                          struct err *err)
{
    struct pg_text had[ACCESS_KIND_COUNT] = {{0}};
    struct pg_text has[ACCESS_KIND_COUNT] = {{0}};

    copy_lines(before, had);
    copy_lines(candidate, has);
    const int rc = access_bypass_judge(had[ACCESS_HBA].data, has[ACCESS_HBA].data, gateways, err);

    for (size_t i = 0; i < ACCESS_KIND_COUNT; i++) {
        pg_text_free(&had[i]);
        pg_text_free(&has[i]);
    }
    return rc == HA_OK ? rc : err_prefix(err, "pg_hba");
}

const char *
pg_access_rules(const struct postgres *pg)
{
    return text_of(&pg->access->rules);
}

bool
pg_access_has_declared_rules(const struct postgres *pg)
{
    return pg_access_is_settled(pg) && pg->access->has_declared_rules;
}

const char *
pg_access_problem(const struct postgres *pg)
{
    return pg->access->problem[0] != '\0' ? pg->access->problem : NULL;
}

bool
pg_access_is_settled(const struct postgres *pg)
{
    return !pg->access->is_due &&
           (!pg_task_is_running(&pg->access->task) || pg->access->is_judging);
}

void
pg_access_open(struct postgres *pg)
{
    pg->access = pg_parts_new_state(pg, sizeof *pg->access);
    pg->access->task = (struct pg_task){.done = on_done, .may_hang = true};
    (void)uv_timer_init(pg->config.loop, &pg->access->retry);
    pg->access->retry.data = pg;
    (void)snprintf(pg->access->dir, PG_PATH_MAX, "%s/access-check", pg->config.state_dir);
}

void
pg_access_close(struct postgres *pg)
{
    pg_close_handle(pg, (uv_handle_t *)&pg->access->retry);
}

void
pg_access_free(struct postgres *pg)
{
    struct pg_access *a = pg->access;

    if (a != NULL) {
        pg_text_free(&a->rules);
    }
    for (size_t i = 0; a != NULL && i < ACCESS_KIND_COUNT; i++) {
        pg_text_free(&a->declared[i]);
        pg_text_free(&a->candidate[i]);
        pg_text_free(&a->texts[i]);
    }
    for (size_t i = 0; a != NULL && i < HA_COUNT_OF(SOURCES); i++) {
        pg_text_free(&a->outcomes[i].accepted);
        pg_text_free(&a->outcomes[i].lines);
    }
}
