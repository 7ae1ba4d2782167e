/*
 * A round takes each step of catalog_steps.c with each declared entry that it applies to: it looks,
 * and corrects what differs. A failure is noted, and the round goes on with the next.
 */
#include "agent/postgres/catalog/pg_catalog.h"

#include <stdio.h>
#include <string.h>

#include "agent/postgres/catalog/catalog_password.h"
#include "agent/postgres/catalog/catalog_steps.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_rounds.h"
#include "agent/postgres/common/pg_task.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/text.h"
#include "store/document/document_history.h"

#define PROBLEM_MAX 320

struct pg_catalog {
    void (*on_problem)(const struct document_entry *problem);
    struct pg_rounds rounds;
    bool has_entries;
    bool is_running; /* a round */
    bool is_settled;

    /* Where the round is. */
    size_t step;
    size_t at;  /* in `declared`, behind `entry` */
    size_t nth; /* the next value of the step's key */
    struct catalog_entry entry;
    const char *value;
    struct pg_session *session; /* NULL = none is open */
    bool is_inside;             /* it is one with the entry's database */
    bool is_found_full;         /* not all failures are in `found` */

    /* While the task runs, the others here belong to the thread pool. */
    struct pg_task task;
    char path[PG_PATH_MAX];
    char verifier[CATALOG_VERIFIER_MAX];
    struct err err;

    struct document declared;
    struct document closed;   /* the databases that were last seen closed to PUBLIC */
    struct document found;    /* the failures of this round */
    struct document problems; /* those that are shown */
};

static const struct document_place EVERYWHERE = {.address = ""};

static void go_on(struct postgres *pg);

static bool
is_ours(const struct document_entry *entry)
{
    return entry->section == DOCUMENT_ROLE || entry->section == DOCUMENT_DATABASE;
}

static int
read_entry(const struct postgres *pg,
           const struct document_entry *from,
           struct catalog_entry *out,
           struct err *err)
{
    const struct catalog_own_roles own = {pg->config.superuser, pg->config.replication_user};

    return catalog_entry_read(from, own, out, err);
}

static void
leave(struct pg_catalog *c)
{
    pg_session_close(c->session);
    c->session = NULL;
}

/* --- problems --- */

/* An entry shows its first failure: the later ones usually follow from it. */
static void
note(struct pg_catalog *c, const char *name, const char *why)
{
    char text[PROBLEM_MAX];
    const struct document_entry problem = {c->entry.section, DOCUMENT_SCOPE_ALL, name, text};
    struct err err = {0};

    c->rounds.has_failed = true;
    (void)snprintf(text, sizeof text, "%s", why);
    if (!document_text_is_printable(text)) {
        text_make_printable(text);
    }
    if (document_value(&c->found, problem.section, EVERYWHERE, name) == NULL) {
        c->is_found_full |= document_set(&c->found, &problem, &err) != HA_OK;
    }
}

/* "extension postgis", "verifier", "definition". */
static void
describe_step(const struct pg_catalog *c, char *out, size_t size)
{
    const struct catalog_step *step = catalog_steps_at(c->step);
    const bool has_value = step->key != CATALOG_KEY_COUNT && step->key != CATALOG_VERIFIER;

    (void)snprintf(
        out, size, "%s%s%s", step->what, has_value ? " " : "", has_value ? c->value : "");
}

static void
note_step(struct pg_catalog *c, const char *why)
{
    static const char SEVERITY[] = "ERROR:  ";
    struct err err = {0};
    char step[2 * CATALOG_NAME_MAX];

    why += strncmp(why, SEVERITY, strlen(SEVERITY)) == 0 ? strlen(SEVERITY) : 0;
    (void)err_set(&err, HA_EFAILED, "%s", why);
    if (catalog_steps_at(c->step)->key != CATALOG_KEY_COUNT) {
        describe_step(c, step, sizeof step);
        (void)err_prefix(&err, "%s", step);
    }
    note(c, c->entry.name, err.text);
}

static void
show_problems(struct pg_catalog *c)
{
    struct document_diff diff;
    struct document_edit edit;

    for (document_diff_open(&diff, &c->problems, &c->found); document_diff_next(&diff, &edit);) {
        if (edit.is_added) {
            c->on_problem(&edit.entry);
        }
    }
    document_copy(&c->problems, &c->found);
    c->is_settled = !c->is_found_full;
}

/* A first failure is not shown: it may have met somebody else's change of the same row. */
static void
end_round(struct postgres *pg)
{
    struct pg_catalog *c = pg->catalog;

    leave(c);
    c->is_running = false;
    if (c->rounds.is_current && (!c->rounds.has_failed || c->rounds.n_failures > 0)) {
        show_problems(c);
    }
    c->rounds.has_failed &= c->rounds.is_current;
    pg_rounds_end(&c->rounds, pg);
}

/* --- one step --- */

/* Frees `sql`. False, with a failure noted, if it could not be sent. */
static bool
ask(struct postgres *pg, struct pg_text *sql, pg_answer_fn done)
{
    struct pg_catalog *c = pg->catalog;
    const char *database = c->is_inside ? c->entry.name : PG_ANY_DATABASE;

    if (c->session == NULL) {
        c->session = pg_postmaster_session(pg, pg->config.run_dir, database);
    }
    const bool is_sent =
        pg_session_ask(c->session, sql->data, CATALOG_TIMEOUT_MS, done, pg) == HA_OK;

    if (!is_sent) {
        note_step(c, err_code_text(HA_EBUSY));
    }
    pg_text_free(sql);
    return is_sent;
}

static void
on_corrected(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct pg_catalog *c = pg->catalog;
    char step[2 * CATALOG_NAME_MAX];

    if (answer->rc == HA_OK) {
        describe_step(c, step, sizeof step);
        pg_log(pg,
               LOG_LEVEL_INFO,
               "catalog",
               "%s \"%s\": applied the configured %s",
               document_section_name(c->entry.section),
               c->entry.name,
               step);
    } else {
        note_step(c, answer->text);
    }
    go_on(pg);
}

/* Frees `sql`, which is empty where nothing differs. */
static void
correct(struct postgres *pg, struct pg_text *sql, const struct err *err)
{
    struct pg_catalog *c = pg->catalog;

    if (err->code != HA_OK) {
        note_step(c, err->text);
    } else if (c->rounds.is_current && sql->len > 0 && ask(pg, sql, on_corrected)) {
        return;
    }
    pg_text_free(sql);
    go_on(pg);
}

static void
compare_password(struct postgres *pg)
{
    struct pg_catalog *c = pg->catalog;

    c->err = (struct err){0};
    c->err.code = catalog_password_compare(c->path, c->verifier, &c->err);
}

static void
on_compared(struct postgres *pg)
{
    struct pg_catalog *c = pg->catalog;
    struct pg_text sql = {0};

    if (c->is_running) {
        if (c->verifier[0] != '\0') {
            catalog_steps_set_verifier(&sql, c->entry.name, c->verifier);
        }
        correct(pg, &sql, &c->err);
    }
}

static void
on_seen(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct pg_catalog *c = pg->catalog;
    const struct catalog_step *step = catalog_steps_at(c->step);
    struct pg_text sql = {0};
    struct err err = {0};

    if (answer->rc != HA_OK) {
        (void)err_set(&err, answer->rc, "%s", answer->text);
    } else if (step->correct != NULL) {
        err.code = step->correct(&sql, &c->entry, c->value, answer, &err);
    } else if (step->section == DOCUMENT_DATABASE) {
        catalog_steps_keep_private(&sql, c->entry.name, answer, &c->closed);
    } else {
        (void)snprintf(
            c->path, sizeof c->path, "%s/%s", pg->config.variables.role_secrets_dir, c->value);
        (void)snprintf(c->verifier, sizeof c->verifier, "%s", pg_answer_get(answer, 0, 0));
        pg_task_start(pg, &c->task);
        return;
    }
    correct(pg, &sql, &err);
}

/* --- rounds --- */

/* Moves to the next entry of the step's section. Another node's environment may have allowed one
 * that this node's does not. */
static bool
next_entry(struct postgres *pg, const struct catalog_step *step)
{
    struct pg_catalog *c = pg->catalog;
    struct document_entry e;
    struct err err = {0};

    if (c->is_inside) {
        leave(c);
    }
    while (document_next_at(&c->declared, step->section, EVERYWHERE, &c->at, &e)) {
        if (read_entry(pg, &e, &c->entry, &err) == HA_OK) {
            c->nth = 0;
            return true;
        }
        note(c, e.name, err.text);
    }
    return false;
}

/* Moves to the next value that a step is to be taken with. False at the end of the round. */
static bool
advance(struct postgres *pg)
{
    struct pg_catalog *c = pg->catalog;
    const struct catalog_step *step;

    while ((step = catalog_steps_at(c->step)) != NULL) {
        if (c->at == 0) {
            c->value = NULL;
        } else if (step->key == CATALOG_KEY_COUNT) {
            c->value = c->nth++ == 0 ? "" : NULL;
        } else {
            c->value = catalog_entry_get(&c->entry, (enum catalog_key)step->key, c->nth++);
        }
        if (c->value != NULL) {
            return true;
        }
        if (!next_entry(pg, step)) {
            c->step++;
            c->at = 0;
        }
    }
    return false;
}

static void
go_on(struct postgres *pg)
{
    struct pg_catalog *c = pg->catalog;

    while (c->rounds.is_current && advance(pg)) {
        const struct catalog_step *step = catalog_steps_at(c->step);
        struct pg_text sql = {0};

        if (step->is_inside != c->is_inside) {
            leave(c);
            c->is_inside = step->is_inside;
        }
        step->look(&sql, &c->entry, c->value);
        if (ask(pg, &sql, on_seen)) {
            return;
        }
    }
    end_round(pg);
}

void
pg_catalog_on_look(struct postgres *pg)
{
    struct pg_catalog *c = pg->catalog;

    pg_rounds_on_look(&c->rounds, pg);
    if (c->is_running || pg_task_is_running(&c->task) || (!c->has_entries && c->is_settled) ||
        !pg_rounds_is_due(&c->rounds, pg)) {
        return;
    }
    pg_rounds_begin(&c->rounds, pg);
    c->is_running = true;
    c->step = 0;
    c->at = 0;
    c->found.len = 0;
    c->is_found_full = false;
    go_on(pg);
}

void
pg_catalog_reload(struct postgres *pg)
{
    pg->catalog->rounds.is_current = false;
    pg->catalog->rounds.n_failures = 0;
    pg->catalog->is_settled = false;
}

void
pg_catalog_follow(struct postgres *pg,
                  const struct document *doc,
                  void (*on_problem)(const struct document_entry *problem))
{
    struct pg_catalog *c = pg->catalog;
    struct document_entry e;

    c->on_problem = on_problem;
    document_copy(&c->declared, doc);
    c->has_entries = false;
    for (size_t at = 0; document_next(doc, &at, &e);) {
        c->has_entries |= is_ours(&e);
    }
    pg_catalog_reload(pg);
}

int
pg_catalog_judge(const struct postgres *pg, const struct document_entry *entry, struct err *err)
{
    struct catalog_entry read;

    return read_entry(pg, entry, &read, err);
}

const struct document *
pg_catalog_problems(const struct postgres *pg)
{
    return &pg->catalog->problems;
}

bool
pg_catalog_is_settled(const struct postgres *pg)
{
    return pg->catalog->is_settled;
}

/* --- life --- */

void
pg_catalog_stop(struct postgres *pg)
{
    leave(pg->catalog);
    pg->catalog->is_running = false;
    pg->catalog->problems.len = 0;
    pg_catalog_reload(pg);
}

void
pg_catalog_open(struct postgres *pg)
{
    pg->catalog = pg_parts_new_state(pg, sizeof *pg->catalog);
    pg->catalog->task = (struct pg_task){.run = compare_password, .done = on_compared};
}
