#include "agent/postgres/replication/pg_unlogged_job.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/replication/pg_unlogged_sql.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "base/memory.h"
#include "base/names.h"
#include "base/text.h"

#define QUESTION_MS 60000
#define REVERT_MS 600000
#define LOCK_MS 1000
#define REVERT_LOCK_MS 200 /* writers queue behind each attempt, and there can be many */

/* The columns of SQL_UNLOGGED_TABLES and SQL_MARKED_TABLES. */
enum { COL_OID, COL_NAME, COL_BYTES, COL_HAS_ROWS, COL_IS_BARRED, COL_AFTER };

enum table_state { TABLE_WAITS = 0, TABLE_DONE, TABLE_LEFT };

struct table {
    unsigned long oid;
    enum table_state state;
};

/* The tables of one database. */
struct walk {
    struct pg_job *job;
    struct unlogged_round *round;
    struct pg_answer rows;
    struct table *tables; /* one for each row */
};

static bool
is_true(const struct pg_answer *answer, int row, int column)
{
    return strcmp(pg_answer_get(answer, row, column), "t") == 0;
}

/* Names can have any bytes, in any encoding. */
static void
list_name(char list[UNLOGGED_NAMES_MAX], const char *name)
{
    pg_user_conf_list_name(list, UNLOGGED_NAMES_MAX, name);
    text_make_printable(list);
}

static int
connect_database(struct pg_job *job, void *name)
{
    pg_job_use_session(job, pg_postmaster_session(job->pg, job->pg->config.run_dir, name));
    return HA_OK;
}

static int
ask(struct pg_job *job, const struct unlogged_round *round, const char *sql, unsigned timeout_ms)
{
    return round->is_overtaken ? HA_ECANCELED : pg_job_ask(job, sql, timeout_ms);
}

static unsigned
time_left_ms(const struct unlogged_round *round)
{
    const uint64_t now_ms = uv_hrtime() / 1000000;

    if (round->kind != UNLOGGED_CONVERT) {
        return REVERT_MS;
    }
    return round->until_ms > now_ms ? (unsigned)(round->until_ms - now_ms) : 0;
}

/* A foreign key of a logged table, or a publication, now needs this table to be logged. */
static bool
must_stay_logged(const struct walk *w)
{
    return w->round->kind == UNLOGGED_REVERT && w->job->answer.rc == HA_EREFUSED &&
           names_contain("42P16 55000", w->job->answer.sqlstate);
}

static void
log_failure(const struct walk *w, int row)
{
    char text[sizeof w->job->answer.text + UNLOGGED_NAMES_MAX];

    (void)snprintf(
        text, sizeof text, "%s: %s", pg_answer_get(&w->rows, row, COL_NAME), w->job->answer.text);
    text_make_printable(text);
    pg_log(w->job->pg,
           LOG_LEVEL_WARN,
           "unlogged",
           "%s: %s",
           w->round->kind == UNLOGGED_CONVERT
               ? "could not make a table logged, so the switchover will lose its rows"
           : must_stay_logged(w)
               ? "a table stays logged after the switchover, because it can no longer be unlogged"
               : "could not make a table unlogged again after the switchover. It keeps its rows, "
                 "and Hawser retries automatically",
           text);
}

/* The server's timeout comes first, so that no statement outlives its round. */
static int
alter(struct walk *w, int row, unsigned most_ms)
{
    const bool is_revert = w->round->kind == UNLOGGED_REVERT;
    struct table *table = &w->tables[row];
    char sql[sizeof SQL_SET_PERSISTENCE + 64];

    (void)snprintf(sql,
                   sizeof sql,
                   SQL_SET_PERSISTENCE,
                   is_revert ? REVERT_LOCK_MS : LOCK_MS,
                   most_ms,
                   table->oid,
                   is_revert ? "UNLOGGED" : "LOGGED");
    TRY(ask(w->job, w->round, sql, most_ms + QUESTION_MS));
    if (w->job->answer.rc != HA_OK) {
        log_failure(w, row);
    }
    if (must_stay_logged(w)) {
        (void)snprintf(sql, sizeof sql, SQL_DROP_MARKS, table->oid);
        TRY(ask(w->job, w->round, sql, QUESTION_MS));
    }
    table->state = w->job->answer.rc == HA_OK ? TABLE_DONE : TABLE_LEFT;
    return HA_OK;
}

static int
take_table(struct walk *w, int row)
{
    struct unlogged_round *round = w->round;
    const uint64_t bytes = strtoull(pg_answer_get(&w->rows, row, COL_BYTES), NULL, 10);
    const unsigned most_ms = time_left_ms(round);

    if (is_true(&w->rows, row, COL_IS_BARRED) || bytes > round->most_bytes - round->bytes ||
        most_ms == 0) {
        w->tables[row].state = TABLE_LEFT;
    } else if (round->kind == UNLOGGED_SURVEY) {
        w->tables[row].state = TABLE_DONE;
    } else {
        TRY(alter(w, row, most_ms));
    }
    round->bytes += w->tables[row].state == TABLE_DONE ? bytes : 0;
    return HA_OK;
}

static bool
is_done(const struct walk *w, unsigned long oid)
{
    for (int row = 0; row < w->rows.n_rows; row++) {
        if (w->tables[row].oid == oid) {
            return w->tables[row].state == TABLE_DONE;
        }
    }
    return false;
}

/* A logged table must not refer to an unlogged one, so foreign keys decide the order. */
static bool
is_next(const struct walk *w, int row)
{
    const char *after = pg_answer_get(&w->rows, row, COL_AFTER);
    bool is_free = w->tables[row].state == TABLE_WAITS;

    for (char *end = NULL; is_free && *after != '\0'; after = end) {
        is_free = is_done(w, strtoul(after, &end, 10));
    }
    return is_free;
}

/* Tables whose foreign keys form a cycle are never next, and neither are those that refer to a
 * table that is left. */
static int
take_tables(struct walk *w)
{
    for (int row = 0; row < w->rows.n_rows; row++) {
        w->tables[row].oid = strtoul(pg_answer_get(&w->rows, row, COL_OID), NULL, 10);
        list_name(w->round->found, pg_answer_get(&w->rows, row, COL_NAME));
    }
    for (bool has_moved = true; has_moved;) {
        has_moved = false;
        for (int row = 0; row < w->rows.n_rows; row++) {
            if (is_next(w, row)) {
                TRY(take_table(w, row));
                has_moved = true;
            }
        }
    }
    for (int row = 0; row < w->rows.n_rows; row++) {
        if (w->tables[row].state != TABLE_DONE && is_true(&w->rows, row, COL_HAS_ROWS)) {
            list_name(w->round->stranded, pg_answer_get(&w->rows, row, COL_NAME));
        }
    }
    return HA_OK;
}

/* All tables of a database that cannot be asked count as left. */
static void
leave_database(struct pg_job *job, struct unlogged_round *round, const char *name)
{
    const char *all = pg_job_format(job, "%s.*", name);

    list_name(round->found, all);
    list_name(round->stranded, all);
}

static int
take_database(struct pg_job *job, struct unlogged_round *round, const char *name)
{
    const char *sql = round->kind == UNLOGGED_REVERT ? SQL_MARKED_TABLES : SQL_UNLOGGED_TABLES;
    struct walk w = {.job = job, .round = round};

    TRY(pg_job_on_loop(job, connect_database, pg_job_format(job, "%s", name)));
    TRY(ask(job, round, sql, QUESTION_MS));
    if (job->answer.rc != HA_OK) {
        leave_database(job, round, name);
        return HA_OK;
    }
    pg_answer_copy(&w.rows, &job->answer);
    w.tables = MUST(calloc((size_t)w.rows.n_rows + 1, sizeof *w.tables));
    const int rc = take_tables(&w);

    free(w.tables);
    pg_answer_free(&w.rows);
    return rc;
}

int
pg_unlogged_job_run(struct pg_job *job, struct unlogged_round *round)
{
    const char *sql = round->kind == UNLOGGED_REVERT
                          ? SQL_MARKED_DATABASES
                          : pg_job_format(job, SQL_UNLOGGED_DATABASES, round->databases.data);
    struct pg_answer databases = {0};
    int rc = HA_OK;

    TRY(pg_job_on_loop(job, connect_database, pg_job_format(job, "%s", PG_ANY_DATABASE)));
    TRY(ask(job, round, sql, QUESTION_MS));
    if (job->answer.rc != HA_OK) {
        list_name(round->stranded, "*");
        list_name(round->found, round->kind == UNLOGGED_REVERT ? "" : "*");
        return HA_OK;
    }
    pg_answer_copy(&databases, &job->answer);
    for (int row = 0; row < databases.n_rows && rc == HA_OK; row++) {
        if (is_true(&databases, row, 1) && time_left_ms(round) != 0) {
            rc = take_database(job, round, pg_answer_get(&databases, row, 0));
        } else {
            leave_database(job, round, pg_answer_get(&databases, row, 0));
        }
    }
    pg_answer_free(&databases);
    return rc;
}
