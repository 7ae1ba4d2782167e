#include "agent/postgres/health/pg_unused.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/core/io/outlook.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_sql.h"
#include "base/require.h"
#include "base/text.h"

#define QUESTION_MAX 8192

/* The columns have the types of those in pg_holders.c. N_ALL also counts the rows that are cut. */
enum column { KIND, BYTES, OID, N_ALL, APPLICATION, NAME, IS_KEPT };

/* clang-format off */
#define TEXT "::pg_catalog.text"
#define MARK(setting) \
    "(SELECT pg_catalog.substring(c, '^hawser[.]" setting "=(.*)')" \
    " FROM pg_catalog.pg_db_role_setting, pg_catalog.unnest(setconfig) c" \
    " WHERE (setdatabase" SQL_EQ "d.oid) AND (setrole" SQL_EQ "'0')" \
    " AND (c" SQL_MATCHES "'^hawser[.]" setting "='))"

/* Release 0.5.0 set no mark, but derived the name from the application's. */
#define APPLICATION_BY_HASH \
    "(SELECT n FROM (SELECT datname" TEXT " FROM pg_catalog.pg_database UNION ALL" \
    "  SELECT rolname" TEXT " FROM pg_catalog.pg_roles) a (n)" \
    " WHERE pg_catalog.left(pg_catalog.encode(pg_catalog.sha256(pg_catalog.convert_to(n, 'UTF8'))," \
    "  'hex'), 12)" SQL_EQ "pg_catalog.right(d.datname, 12) LIMIT 1)"

/* The lock of a running command (tools/hactl/app/verb.c). */
#define IS_LOCKED \
    "EXISTS (SELECT FROM pg_catalog.pg_locks WHERE (locktype" SQL_EQ "'advisory')" \
    " AND (classid" SQL_EQ "pg_catalog.hashtext('hactl app')::pg_catalog.oid)" \
    " AND coalesce(objid" SQL_EQ "pg_catalog.hashtext(app)::pg_catalog.oid, true))"

/* The arguments are the question before it, and the OIDs whose sizes are known. */
#define QUESTION \
    "%s UNION ALL (SELECT CASE WHEN is_loading THEN 'loading' ELSE 'unused' END," \
    " CASE WHEN NOT is_loading AND (oid" SQL_NE "ALL ('{%s}'))" \
    "  THEN pg_catalog.pg_database_size(oid) END, oid" TEXT ", n_all, app, datname" TEXT ", is_kept" \
    " FROM (SELECT *, pg_catalog.count(*) FILTER (WHERE NOT is_loading) OVER () AS n_all" \
    "  FROM (SELECT *, NOT is_kept AND " IS_LOCKED " AS is_loading" \
    "   FROM (SELECT d.oid, datname, is_kept, CASE WHEN is_kept THEN " MARK("former_name") \
    "     ELSE coalesce(" MARK("loading_for") ", " APPLICATION_BY_HASH ") END AS app" \
    "    FROM pg_catalog.pg_database d, LATERAL (VALUES (datname" SQL_MATCHES \
    "     '_(before|undone)_[0-9]{8}_[0-9]{6}$')) v (is_kept)" \
    "    WHERE is_kept OR (datname" SQL_MATCHES "'^hawser_loading_[0-9a-f]{12}(_|$)') OFFSET 0) named" \
    "   WHERE app IS NOT NULL OR NOT is_kept) marked" \
    "  ORDER BY is_loading DESC, is_kept, oid LIMIT %d) oldest)"
/* clang-format on */

const char *
pg_unused_extend(const char *question, const struct outlook_server *known)
{
    static char extended[QUESTION_MAX];
    char oids[OUTLOOK_UNUSED_MAX * sizeof ",4294967295"] = "";

    for (size_t i = 0; known != NULL && i < known->n_unused; i++) {
        const size_t len = strlen(oids);

        (void)snprintf(
            oids + len, sizeof oids - len, "%s%u", i > 0 ? "," : "", known->unused[i].oid);
    }
    const int len =
        snprintf(extended, sizeof extended, QUESTION, question, oids, OUTLOOK_UNUSED_MAX);

    ENSURE(len < QUESTION_MAX, "the question is complete");
    return extended;
}

/* An operator pastes the name into a shell. */
static void
copy_if_plain(char out[OUTLOOK_NAME_MAX], const char *name)
{
    const size_t len =
        strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.");

    (void)text_copy(out, OUTLOOK_NAME_MAX, name[len] == '\0' && name[0] != '-' ? name : "");
}

static void
read_row(const struct pg_answer *answer,
         int row,
         const struct outlook_server *known,
         struct outlook_unused *out)
{
    out->oid = (uint32_t)strtoul(pg_answer_get(answer, row, OID), NULL, 10);
    out->bytes = strtoull(pg_answer_get(answer, row, BYTES), NULL, 10);
    out->is_kept = pg_answer_get(answer, row, IS_KEPT)[0] == 't';
    copy_if_plain(out->name, pg_answer_get(answer, row, NAME));
    copy_if_plain(out->application, pg_answer_get(answer, row, APPLICATION));
    for (size_t i = 0; i < known->n_unused && out->bytes == 0; i++) {
        out->bytes = known->unused[i].oid == out->oid ? known->unused[i].bytes : 0;
    }
}

void
pg_unused_read(const struct pg_answer *answer,
               const struct outlook_server *known,
               struct outlook_server *out)
{
    for (int row = 0; row < answer->n_rows; row++) {
        const char *kind = pg_answer_get(answer, row, KIND);

        out->is_loading |= strcmp(kind, "loading") == 0;
        if (strcmp(kind, "unused") == 0 && out->n_unused < OUTLOOK_UNUSED_MAX) {
            read_row(answer, row, known, &out->unused[out->n_unused++]);
            out->n_more_unused =
                strtoull(pg_answer_get(answer, row, N_ALL), NULL, 10) - out->n_unused;
        }
    }
}
