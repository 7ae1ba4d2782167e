/*
 * A round takes each of PASSES through all databases, with one statement for each table. A second
 * session ends the first one when another process waits for it, as PostgreSQL does for autovacuum.
 * Databases with skipped tables get another round. Between rounds there is no session.
 */
#include "agent/postgres/catalog/pg_statistics.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "agent/postgres/catalog/pg_statistics_sql.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/replication/pg_lean.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/names.h"

#define FIRST_DELAY_MS 10000 /* while clients reconnect and standbys attach */
#define RETRY_MS 5000
#define DOUBLINGS_MAX 6
#define GUARD_MS 250
#define REST_FACTOR 2 /* the pause after a statement, as a multiple of its duration */
#define REST_MAX_MS 1000
#define LIST_ROWS 500
#define QUESTION_MS 60000
#define TABLE_MS (24 * 3600 * 1000)

/* The planner suffers most from tables that have grown, and VACUUM takes longest. */
static const struct {
    const char *command;
    const char *condition;
} PASSES[] = {
    {"ANALYZE", SQL_HAS_GROWN},
    {"ANALYZE", SQL_LACKS_ANALYZE},
    {"VACUUM", SQL_LACKS_VACUUM},
};

struct pg_statistics {
    bool lacks_counters; /* after a crash or an upgrade, until a round is complete */
    bool is_done;
    uint64_t round_at_ms; /* 0 = this server has not been seen as a primary yet */
    unsigned n_retries;
    struct pg_text unfinished; /* the OIDs of the databases for the next round, as "1,2," */

    struct pg_session *worker; /* NULL = no round is under way */
    int worker_pid;
    struct pg_session *guard;
    uint64_t guard_at_ms;

    size_t pass;
    struct pg_answer databases;
    int database; /* a row of those */
    bool has_skipped;
    struct pg_answer tables;
    int table; /* the next row of those */
    uint64_t began_ms;
    unsigned n_statements;
};

static void enter_database(struct postgres *pg);
static void rest(struct postgres *pg, uint64_t ms);

static void
ask(struct postgres *pg, struct pg_text *take_sql, pg_answer_fn done)
{
    (void)pg_session_ask(pg->statistics->worker, take_sql->data, QUESTION_MS, done, pg);
    pg_text_free(take_sql);
}

static void
open_worker(struct postgres *pg, const char *database)
{
    pg_session_close(pg->statistics->worker);
    pg->statistics->worker = pg_postmaster_session(pg, pg->config.run_dir, database);
}

static void
close_round(struct pg_statistics *s)
{
    pg_session_close(s->worker);
    pg_session_close(s->guard);
    s->worker = s->guard = NULL;
    s->worker_pid = 0;
    pg_answer_free(&s->databases);
    pg_answer_free(&s->tables);
}

static void
end_round(struct postgres *pg, bool is_complete)
{
    struct pg_statistics *s = pg->statistics;

    close_round(s);
    s->is_done = is_complete;
    s->lacks_counters &= !is_complete;
    s->round_at_ms = uv_now(pg->config.loop) + ((uint64_t)RETRY_MS << s->n_retries);
    s->n_retries += s->n_retries < DOUBLINGS_MAX;
    if (is_complete) {
        pg_log(pg,
               LOG_LEVEL_INFO,
               "statistics",
               "a new or restarted primary lacks the statistics that autovacuum needs. Hawser has "
               "rebuilt them with %u ANALYZE and VACUUM commands, so you need to do nothing",
               s->n_statements);
    }
}

static void
leave_database(struct postgres *pg)
{
    struct pg_statistics *s = pg->statistics;

    if (s->has_skipped) {
        pg_text_add(&s->unfinished, "%s,", pg_answer_get(&s->databases, s->database, 0));
    }
    if (++s->database == s->databases.n_rows) {
        s->database = 0;
        s->pass++;
    }
    if (s->pass == HA_COUNT_OF(PASSES)) {
        end_round(pg, s->unfinished.len == 0);
    } else {
        enter_database(pg);
    }
}

/* A lock, a cancellation or a lack of resources passes. An error in a table's data does not. */
static bool
is_worth_retrying(const struct pg_answer *answer)
{
    const char class[] = {answer->sqlstate[0], answer->sqlstate[1], '\0'};

    return answer->rc != HA_EREFUSED || names_contain("25 40 53 55 57", class);
}

static void
on_table(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct pg_statistics *s = pg->statistics;

    s->n_statements += answer->rc == HA_OK;
    s->has_skipped |= answer->rc != HA_OK && is_worth_retrying(answer);
    rest(pg, (uv_now(pg->config.loop) - s->began_ms) * REST_FACTOR);
}

static void
on_tables(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct pg_statistics *s = pg->statistics;

    s->has_skipped |= answer->rc != HA_OK;
    if (answer->n_rows == 0) {
        leave_database(pg);
        return;
    }
    pg_answer_copy(&s->tables, answer);
    s->table = 0;
    rest(pg, 0);
}

static void
list_tables(struct postgres *pg)
{
    const struct pg_statistics *s = pg->statistics;
    const char *last = s->table == 0 ? "0" : pg_answer_get(&s->tables, s->table - 1, 0);
    struct pg_text sql = {0};

    pg_text_add(&sql,
                SQL_STATISTICS_TABLES,
                PASSES[s->pass].command,
                strtoul(last, NULL, 10),
                PASSES[s->pass].condition,
                LIST_ROWS);
    ask(pg, &sql, on_tables);
}

static void
on_rested(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct pg_statistics *s = pg->statistics;

    if (answer->rc != HA_OK || pg_lean_is_short(pg)) {
        s->has_skipped = true;
        leave_database(pg);
        return;
    }
    s->worker_pid = (int)strtol(pg_answer_get(answer, 0, 0), NULL, 10);
    s->began_ms = uv_now(pg->config.loop);
    if (s->table < s->tables.n_rows) {
        (void)pg_session_ask(
            s->worker, pg_answer_get(&s->tables, s->table++, 1), TABLE_MS, on_table, pg);
    } else if (s->table == 0 || s->table == LIST_ROWS) {
        list_tables(pg);
    } else {
        leave_database(pg);
    }
}

/* Autovacuum's cost limit throttles large tables, and this pause throttles many small ones. */
static void
rest(struct postgres *pg, uint64_t ms)
{
    struct pg_text sql = {0};

    pg_text_add(&sql, SQL_STATISTICS_PAUSE, (unsigned)MIN(ms, REST_MAX_MS));
    ask(pg, &sql, on_rested);
}

static void
enter_database(struct postgres *pg)
{
    struct pg_statistics *s = pg->statistics;

    s->has_skipped = false;
    s->table = s->tables.n_rows = 0;
    open_worker(pg, pg_answer_get(&s->databases, s->database, 1));
    rest(pg, 0);
}

/* There are no rows while autovacuum is off. */
static void
on_databases(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct pg_statistics *s = pg->statistics;

    if (answer->n_rows == 0) {
        end_round(pg, answer->rc == HA_OK);
        return;
    }
    pg_answer_copy(&s->databases, answer);
    pg_text_free(&s->unfinished);
    s->pass = 0;
    s->database = 0;
    enter_database(pg);
}

static void
on_given_way(void *data, const struct pg_answer *answer)
{
    (void)data;
    (void)answer; /* the worker's own question fails if it was ended */
}

static void
give_way(struct postgres *pg, uint64_t now)
{
    struct pg_statistics *s = pg->statistics;
    struct pg_text sql = {0};

    if (s->worker_pid == 0 || now < s->guard_at_ms) {
        return;
    }
    if (s->guard == NULL) {
        s->guard = pg_postmaster_session(pg, pg->config.run_dir, PG_ANY_DATABASE);
    }
    s->guard_at_ms = now + GUARD_MS;
    pg_text_add(&sql, SQL_STATISTICS_GIVE_WAY, s->worker_pid);
    (void)pg_session_ask(s->guard, sql.data, QUESTION_MS, on_given_way, pg);
    pg_text_free(&sql);
}

void
pg_statistics_on_look(struct postgres *pg)
{
    struct pg_statistics *s = pg->statistics;
    const uint64_t now = uv_now(pg->config.loop);
    struct pg_text sql = {0};

    if (s->worker != NULL) {
        give_way(pg, now);
        return;
    }
    /* A server on the first timeline has never been promoted. */
    if (s->is_done || pg->facts.run != PG_RUN_UP || pg->facts.is_in_recovery ||
        pg->look.is_refused || (pg->facts.timeline <= 1 && !s->lacks_counters)) {
        return;
    }
    if (s->round_at_ms == 0) {
        s->round_at_ms = now + FIRST_DELAY_MS;
    } else if (now >= s->round_at_ms) {
        open_worker(pg, PG_ANY_DATABASE);
        pg_text_add(
            &sql, SQL_STATISTICS_DATABASES, s->unfinished.len == 0 ? "" : s->unfinished.data);
        ask(pg, &sql, on_databases);
    }
}

void
pg_statistics_start(struct postgres *pg)
{
    struct pg_statistics *s = pg->statistics;

    pg_statistics_stop(pg);
    *s = (struct pg_statistics){.lacks_counters = s->lacks_counters || !pg->facts.is_shut_down};
}

void
pg_statistics_on_upgraded(struct postgres *pg)
{
    pg_statistics_stop(pg);
    *pg->statistics = (struct pg_statistics){.lacks_counters = true};
}

void
pg_statistics_stop(struct postgres *pg)
{
    close_round(pg->statistics);
    pg_text_free(&pg->statistics->unfinished);
}

void
pg_statistics_init(struct postgres *pg)
{
    pg->statistics = pg_parts_new_state(pg, sizeof *pg->statistics);
}
