/*
 * hactl app list: the state of each application.
 *
 * Only Docker's secrets record the applications, so the caller lists them in a file. Each line has
 * a name, a blank, and the part "iterations:salt" of the password hash that the secret has.
 */
#include <stdlib.h>

#include "tools/hactl/app/swap.h"
#include "tools/hactl/common/editor.h"
#include "tools/hactl/gateway/query.h"
#include "tools/hactl/output/rows.h"

/* clang-format off */
static const char LIST_SQL[] =
    "SELECT coalesce(rolname, app) AS application, pg_size_pretty(pg_database_size(d.oid)) AS size,"
    " coalesce(j->>'datlocale', j->>'daticulocale', datcollate) AS locale,"
    " (SELECT count(*) FROM pg_stat_activity WHERE usename = rolname) AS sessions,"
    " (SELECT coalesce(pg_size_pretty(sum(pg_database_size(oid))), '') FROM pg_database"
    "  JOIN pg_db_role_setting ON setdatabase = oid AND setrole = 0"
    "  WHERE datname ~ '^" LOADER_PREFIX "|" SWAP_SUFFIX "'"
    "  AND setconfig && ARRAY['hawser.former_name=' || rolname, '" STAGING_MARK "=' || rolname])"
    "  AS \"freed by app restore --finish\","
    " CASE WHEN d.oid IS NULL THEN 'incomplete; run app add again, or app remove'"
    "  WHEN " APP_IS_REMOVED " THEN 'removed; its data are kept'"
    "  WHEN NOT a.rolcanlogin THEN 'its role has NOLOGIN'"
    "  WHEN salt = split_part(a.rolpassword, '$', 2) THEN 'ok'"
    "  ELSE 'its password differs from its secrets; to renew both, run app password --new'"
    "  END AS state"
    " FROM (SELECT split_part(line, ' ', 1)::name, split_part(line, ' ', 2)"
    "  FROM unnest(string_to_array(current_setting('hactl.apps'), E'\\n')) line WHERE line <> '')"
    "  known (app, salt)"
    " FULL JOIN (pg_roles JOIN pg_authid a USING (rolname)) ON rolname = app"
    " LEFT JOIN pg_database d ON datname = rolname, to_jsonb(d) j"
    " WHERE app IS NOT NULL OR " APP_IS_REMOVED " ORDER BY 1";
/* clang-format on */

/* An application without a database has no size and no locale. JSON keeps its null. */
static void
show_nulls_as_dashes(json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);

        for (size_t k = 0; k < json_array_size(row); k++) {
            if (json_is_null(json_array_get(row, k))) {
                (void)json_array_set_new(row, k, json_string("-"));
            }
        }
    }
}

void
app_list(struct app *app)
{
    const struct context *c = app->change.context;
    json_t *result = NULL;
    size_t len;
    char *known = editor_read_any(c->options.words[1], &len, c->err);

    if (known == NULL) {
        (void)err_set(&app->err, HA_EINVAL, "the list of applications could not be read");
    }
    /* query_ask() takes no parameters. The server would take longer to compile than to answer. */
    sql_run(
        &app->control,
        SQL("SELECT set_config('hactl.apps', $1, false), set_config('jit', 'off', false)", known));
    if (sql_is_well(&app->control) &&
        query_ask(app->control.conn, LIST_SQL, &result, &app->err) == HA_OK) {
        const enum row_format format = rows_format(&c->options, FORMAT_PRETTY);

        if (format == FORMAT_PRETTY) {
            show_nulls_as_dashes(json_object_get(result, "rows"));
        }
        rows_print(
            c, format, NULL, json_object_get(result, "columns"), json_object_get(result, "rows"));
    }
    json_decref(result);
    free(known);
}
