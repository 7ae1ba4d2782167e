#include "agent/postgres/activity/pg_activity.h"

#include <stdio.h>
#include <string.h>

#include "agent/postgres/activity/activity_rows.h"
#include "agent/postgres/activity/activity_sql.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_parts.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/text.h"
#include "trust/secrets/pooler_login.h"

#define ANSWER_MS 5000
#define DATABASES_MS 7000 /* after so long, no further database is visited; hactl waits for 15 s */

/* TOTALS reads the statements without their texts, and runs only if STATEMENTS has failed. */
enum step { SESSIONS, LIMITS, SETTINGS, STATEMENTS, TOTALS, DATABASES, TABLES };

static const struct {
    const char *name;
    const char *keys;
    const char *sql;
} STEPS[] = {
    [SESSIONS] = {"sessions", SESSIONS_KEYS, SESSIONS_SQL(QUERY_BEGINNING)},
    [LIMITS] = {"limits", LIMITS_KEYS, LIMITS_SQL},
    [SETTINGS] = {"settings", SETTINGS_KEYS, SETTINGS_SQL},
    [STATEMENTS] = {"statements", STATEMENTS_KEYS, STATEMENTS_SQL},
    [TOTALS] = {"statements", STATEMENTS_KEYS, TOTALS_SQL},
    [DATABASES] = {"databases", DATABASES_KEYS, DATABASES_SQL},
    [TABLES] = {"tables", TABLES_KEYS, TABLES_SQL},
};

struct measurement {
    struct postgres *pg;
    struct pg_session *session;
    json_t *result; /* NULL = it does not run */
    enum pg_activity_scope scope;
    char name[PG_ACTIVITY_NAME_MAX];
    enum step step;
    bool is_walsender;
    size_t n_visited; /* databases */
    uint64_t began_ms;
    pg_activity_fn done;
    void *data;
};

struct pg_activity {
    struct measurement of[PG_ACTIVITY_SCOPES];
    struct pg_text postponed; /* OIDs of the databases for which there was no time, with commas */
};

/* ---- rows ---- */

static const char *
text_of(const json_t *row, const char *key)
{
    const char *text = json_string_value(json_object_get(row, key));

    return text != NULL ? text : "";
}

static const json_t *
visited_database(const struct measurement *m)
{
    return json_array_get(json_object_get(m->result, "databases"), m->n_visited - 1);
}

static bool
is_hawsers(const struct postgres *pg, const json_t *statement)
{
    const char *role = text_of(statement, "role");
    const char *query = text_of(statement, "query");

    return text_begins(query, KEPT_MARK) || text_begins(query, POOLED_MARK) ||
           text_begins(role, POOLER_GROUP) || strcmp(role, pg->config.replication_user) == 0;
}

static void
add_statements(struct measurement *m, const char *lines)
{
    const char *first_end = strchr(lines, '\n');
    json_t *rows = json_object_get(m->result, "statements");
    char first[64];

    if (first_end == NULL) { /* the statistics are off */
        return;
    }
    (void)snprintf(first, sizeof first, "%.*s\n", (int)(first_end - lines), lines);
    activity_rows_add_lines(json_object_get(m->result, "statistics"), STATISTICS_KEYS, first);
    activity_rows_add_lines(rows, STATEMENTS_KEYS, first_end + 1);
    for (size_t i = json_array_size(rows); i-- > 0;) {
        if (is_hawsers(m->pg, json_array_get(rows, i))) {
            (void)json_array_remove(rows, i);
        }
    }
}

static void
add_rows(struct measurement *m, const struct pg_answer *answer)
{
    json_t *rows = json_object_get(m->result, STEPS[m->step].name);
    const size_t n_before = json_array_size(rows);

    if (m->step == STATEMENTS || m->step == TOTALS) {
        add_statements(m, pg_answer_get(answer, 0, 0));
        return;
    }
    activity_rows_add_answer(rows, STEPS[m->step].keys, answer);
    for (size_t i = n_before; m->step == TABLES && i < json_array_size(rows); i++) {
        (void)json_object_set(
            json_array_get(rows, i), "database", json_object_get(visited_database(m), "name"));
    }
}

/* ---- steps ---- */

static void on_answer(void *data, const struct pg_answer *answer);

static void
connect_to(struct measurement *m, const char *database)
{
    pg_session_close(m->session);
    m->session = pg_postmaster_session(m->pg, m->pg->config.run_dir, database);
    if (m->is_walsender) {
        pg_session_use_walsender(m->session);
    }
}

static void
ask(struct measurement *m)
{
    const char *postponed = m->pg->activity->postponed.data;
    struct pg_text sql = {0};

    if (!pg_session_is_open(m->session)) {
        pg_text_add(&sql, "BEGIN; SET " CHOSEN_NAME " = ");
        pg_text_add_literal(&sql, m->step < TABLES ? m->name : "");
        pg_text_add(&sql, ";" PRELUDE "COMMIT;");
    }
    if (m->step == SESSIONS && m->scope == PG_ACTIVITY_WAITS) {
        pg_text_add(&sql, "%s", SESSIONS_SQL("NULL"));
    } else if (m->step == DATABASES) {
        pg_text_add(&sql, DATABASES_SQL, postponed != NULL ? postponed : "");
    } else {
        pg_text_add(&sql, "%s", STEPS[m->step].sql);
    }
    (void)pg_session_ask(m->session, sql.data, ANSWER_MS, on_answer, m);
    pg_text_free(&sql);
}

static void
forget(struct measurement *m)
{
    pg_session_close(m->session);
    json_decref(m->result);
    *m = (struct measurement){0};
}

/* The callback may begin the next measurement. */
static void
finish(struct measurement *m)
{
    const pg_activity_fn done = m->done;
    void *data = m->data;
    json_t *result = json_incref(m->result);

    forget(m);
    done(data, result);
    json_decref(result);
}

static void
note_unread(struct measurement *m, const char *why)
{
    (void)json_array_append_new(
        json_object_get(m->result, "unread"),
        json_pack("{s:s, s:O?, s:o}",
                  "what",
                  m->step == STATEMENTS ? "texts of the statements" : STEPS[m->step].name,
                  "database",
                  m->step == TABLES ? json_object_get(visited_database(m), "name") : NULL,
                  "why",
                  activity_rows_text(why)));
}

/* The first database is always visited, so a named one is, and every measurement makes progress. */
static void
visit_next_database(struct measurement *m)
{
    struct pg_text *postponed = &m->pg->activity->postponed;
    const bool is_late =
        m->n_visited > 0 && uv_now(m->pg->config.loop) - m->began_ms > DATABASES_MS;

    if (m->n_visited == 0 && m->name[0] == '\0') {
        pg_text_free(postponed);
    }
    for (m->n_visited++; visited_database(m) != NULL; m->n_visited++) {
        const json_t *database = visited_database(m);

        if (json_is_true(json_object_get(database, "is_locked"))) {
            note_unread(m, "the database or one of its system catalogs is locked");
        } else if (is_late) {
            note_unread(m,
                        "there was not enough time for all databases. The next request reads the "
                        "remaining ones first");
            pg_text_add(postponed, "%s%s", postponed->len > 0 ? "," : "", text_of(database, "oid"));
        } else {
            connect_to(m, text_of(database, "raw_name"));
            ask(m);
            return;
        }
    }
    finish(m);
}

static void
on_answer(void *data, const struct pg_answer *answer)
{
    struct measurement *m = data;

    /* Superusers may have taken the reserved connections too. WAL senders have their own. */
    if (answer->rc == HA_EUNREACHABLE && pg_session_was_refused(m->session) && !m->is_walsender &&
        m->step == SESSIONS) {
        m->is_walsender = true;
        connect_to(m, PG_ANY_DATABASE);
        ask(m);
        return;
    }
    if (answer->rc != HA_OK && m->step <= SETTINGS) {
        (void)json_object_clear(m->result);
        (void)json_object_set_new(m->result, "error", activity_rows_text(answer->text));
        finish(m);
        return;
    }
    if (answer->rc != HA_OK) {
        note_unread(m, answer->text);
    } else {
        add_rows(m, answer);
    }
    m->step =
        m->step == STATEMENTS && answer->rc == HA_OK ? DATABASES : m->step + (m->step < TABLES);
    if (m->step == TABLES) {
        visit_next_database(m);
    } else if (m->step > LIMITS && m->scope == PG_ACTIVITY_WAITS) {
        finish(m);
    } else {
        ask(m);
    }
}

/* Behind a lock on logins, each attempt would keep one of max_connections. */
bool
pg_activity_measure(struct postgres *pg,
                    enum pg_activity_scope scope,
                    const char *name,
                    pg_activity_fn done,
                    void *data)
{
    struct measurement *m = &pg->activity->of[scope];

    if (pg->closing.is_begun || pg->facts.run != PG_RUN_UP || pg->look.are_logins_locked) {
        return false;
    }
    if (m->result == NULL) {
        *m = (struct measurement){.pg = pg,
                                  .result = json_pack("{s:[], s:[]}", "unread", "statistics"),
                                  .scope = scope,
                                  .began_ms = uv_now(pg->config.loop),
                                  .done = done,
                                  .data = data};
        (void)text_copy(m->name, sizeof m->name, name);
        for (size_t i = 0; i < HA_COUNT_OF(STEPS); i++) {
            (void)json_object_set_new(m->result, STEPS[i].name, json_array());
        }
        connect_to(m, PG_ANY_DATABASE);
        ask(m);
    }
    return true;
}

void
pg_activity_open(struct postgres *pg)
{
    pg->activity = pg_parts_new_state(pg, sizeof *pg->activity);
}

void
pg_activity_close(struct postgres *pg)
{
    for (size_t i = 0; i < PG_ACTIVITY_SCOPES; i++) {
        forget(&pg->activity->of[i]);
    }
    pg_text_free(&pg->activity->postponed);
}
