/*
 * hactl reindex: builds the indexes again that another library has sorted.
 */
#include "agent/postgres/catalog/pg_collation_sql.h"
#include "base/require.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/common/printable.h"
#include "tools/hactl/gateway/query.h"
#include "tools/hactl/verbs.h"

/* It runs as a superuser in databases whose owners may create objects, and set a role. */
#define SAFE                                                                                       \
    "SET LOCAL search_path = pg_catalog, pg_temp; SET statement_timeout = 0;"                      \
    " SET role = none; SET lock_timeout = 0; SET client_min_messages = error;"

/*
 * The statements that repair a database, in their order: a version is recorded only after all that
 * it stands for is built. An expression or a predicate may compare text, whatever the index's own
 * columns are. So may jsonb, and a user's range or composite type, for which an index records no
 * collation. The catalogs' indexes have the collation C, and 100 is the default collation.
 */
/* clang-format off */
#define PLAN(stale)                                                                                \
    SAFE "WITH stale (oid, is_default) AS (" stale "),"                                            \
    " affected AS (SELECT oid FROM stale WHERE oid <> 0"                                           \
    "  UNION SELECT 100 FROM stale WHERE is_default)"                                              \
    " SELECT format('REINDEX INDEX %s', c.oid::regclass), 1 FROM pg_index i"                       \
    "  JOIN pg_class c ON c.oid = indexrelid"                                                      \
    "  WHERE relkind = 'i' AND relpersistence <> 't' AND indisvalid AND c.oid >= 16384"            \
    "  AND EXISTS (SELECT FROM affected a WHERE a.oid = ANY (indcollation)"                        \
    "   OR indexprs IS NOT NULL OR indpred IS NOT NULL"                                            \
    "   OR EXISTS (SELECT FROM pg_attribute WHERE attrelid = indrelid AND attnum = ANY (indkey)"   \
    "    AND (atttypid IN ('jsonb'::regtype, 'jsonb[]'::regtype) OR atttypid >= 16384)))"          \
    " UNION ALL SELECT format('ALTER COLLATION %s.%I REFRESH VERSION',"                            \
    "  collnamespace::regnamespace, collname), 2 FROM pg_collation JOIN stale USING (oid)"         \
    " UNION ALL SELECT format('ALTER DATABASE %I REFRESH COLLATION VERSION', current_database()),"  \
    "  3 FROM stale WHERE oid = 0 ORDER BY 2, 1"
/* clang-format on */

struct target {
    struct context *context;
    const json_t *picture;
    const json_t *primary;
    unsigned n_statements;
};

/* The server has quoted the names in `statement`. The functions of an index keep the search_path
 * that they usually have. */
static int
execute(struct pg_conn *conn, const char *statement, struct err *err)
{
    json_t *sql = json_sprintf("SET TRANSACTION READ WRITE; %s", statement);
    json_t *result = NULL;

    REQUIRE(sql != NULL, "there is memory");
    const int rc = query_ask(conn, json_string_value(sql), &result, err);

    json_decref(result);
    json_decref(sql);
    return rc;
}

static const char *
first_text(const json_t *row)
{
    const char *text = json_string_value(json_array_get(row, 0));

    return text != NULL ? text : "";
}

/* `database` is a row of SQL_OPEN_DATABASES. It stops at the first statement that fails. */
static bool
repair(struct target *t, json_t *database)
{
    struct context *c = t->context;
    const bool is_recorded =
        json_integer_value(json_array_get(database, 1)) >= SQL_COLLATIONS_SINCE;
    json_t *name = printable_copy(database);
    struct err err = {0};
    json_t *plan = NULL;
    struct pg_conn *conn;

    c->options.uri.database = first_text(database);
    int rc = query_connect(c, t->picture, t->primary, &conn, &err);

    if (rc == HA_OK) {
        rc = query_ask(conn,
                       is_recorded ? PLAN(SQL_STALE_COLLATIONS) : PLAN(SQL_STALE_COLLATIONS_BEFORE),
                       &plan,
                       &err);
    }
    json_t *rows = json_object_get(plan, "rows");

    for (size_t i = 0; rc == HA_OK && i < json_array_size(rows); i++) {
        json_t *shown = printable_copy(json_array_get(rows, i));

        (void)fprintf(c->out, "%s: %s\n", first_text(name), first_text(shown));
        (void)fflush(c->out);
        json_decref(shown);
        t->n_statements++;
        if (!c->options.is_dry_run) {
            rc = execute(conn, first_text(json_array_get(rows, i)), &err);
        }
    }
    if (rc != HA_OK) {
        named_fprintf(c->err,
                      "hactl: %s: %s. Fix the cause, and then run hactl reindex again\n",
                      first_text(name),
                      err.text);
    }
    c->options.uri.database = NULL;
    query_close(conn);
    json_decref(plan);
    json_decref(name);
    return rc == HA_OK;
}

static enum exit_status
repair_all(struct context *c, const json_t *picture)
{
    const char *leader = picture_leader(picture);
    struct target t = {c, picture, picture_member(picture, leader), 0};
    struct err err = {.text = "there is no primary"};
    json_t *list = NULL;
    bool is_done = true;

    if (leader[0] == 0 ||
        query_run(c, picture, t.primary, SAFE SQL_OPEN_DATABASES, &list, &err) != HA_OK) {
        named_fprintf(c->err, "hactl: %s\n", err.text);
        return err.code == HA_EUNREACHABLE ? EXIT_UNREACHABLE : EXIT_NO;
    }
    json_t *rows = json_object_get(list, "rows");

    for (size_t i = 0; i < json_array_size(rows); i++) {
        is_done = repair(&t, json_array_get(rows, i)) && is_done;
    }
    json_decref(list);
    if (is_done && t.n_statements == 0) {
        (void)fputs("nothing to do: no collation version has changed on the primary, so text is "
                    "sorted as before and no index needs to be rebuilt\n",
                    c->out);
    }
    return is_done ? EXIT_YES : EXIT_NO;
}

enum exit_status
verb_reindex(struct context *c)
{
    struct answers answers;

    const json_t *best = picture_ask(c, &answers);
    const enum exit_status status = best == NULL ? EXIT_UNREACHABLE : repair_all(c, best);

    answers_free(&answers);
    return status;
}
