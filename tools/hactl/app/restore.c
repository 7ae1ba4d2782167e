/*
 * hactl app restore: sets one database back, while the others run on.
 */
#include "tools/hactl/app/restore.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "base/memory.h"
#include "tools/hactl/app/client.h"
#include "tools/hactl/app/loader.h"
#include "tools/hactl/app/room.h"
#include "tools/hactl/app/swap.h"
#include "tools/hactl/backup/dump.h"
#include "tools/hactl/backup/open.h"

/* clang-format off */
static const char ROLES_SQL[] =
    "SELECT coalesce(json_object_agg(rolname, r.oid), '{}') FROM pg_roles r, pg_database d"
    " WHERE datname = current_database() AND EXISTS (SELECT FROM pg_shdepend"
    "  WHERE (refclassid, refobjid) = ('pg_authid'::regclass::oid, r.oid)"
    "  AND (dbid = d.oid OR (classid, objid) = (d.tableoid, d.oid)))";
#define MISSING_ROLES " FROM json_each_text($1) WHERE key NOT IN (SELECT rolname FROM pg_roles)"
static const char RENAMED_SQL[] =
    "SELECT format('the role %I was named %I at that time. Rename it back before the restore',"
    " rolname, key) FROM json_each_text($1) JOIN pg_roles ON oid = value::oid WHERE rolname <> key";

static const char LOSSES_SQL[] =
    "SELECT '- ' || what || ': ' || array_to_string((array_agg(name ORDER BY name))[:10], ', ') ||"
    " CASE WHEN count(*) > 10 THEN format(' and %s more', count(*) - 10) ELSE '' END FROM ("
    " SELECT CASE relkind WHEN 'm' THEN 'These materialized views will be recomputed'"
    "   ELSE 'These unlogged tables will be empty' END, oid::regclass::text FROM pg_class"
    "  WHERE relkind = 'm' OR (relkind = 'r' AND relpersistence = 'u')"
    " UNION ALL SELECT 'These subscriptions will be missing', subname FROM pg_subscription"
    "  JOIN pg_database d ON d.oid = subdbid WHERE datname = current_database()"
    ") found (what, name) GROUP BY what ORDER BY what";
/* clang-format on */

/* Roles belong to the whole cluster, so none is changed. One that is gone still owns objects. */
static void
prepare(struct app *app, const struct sql *copy)
{
    FILE *to = app->change.context->err;
    char *roles = sql_text(copy, SQL(ROLES_SQL));

    sql_refuse(&app->control, SQL(RENAMED_SQL, roles));
    if (app->err.code == HA_OK) {
        (void)fputs("- The restored database will lack everything committed after that time, "
                    "including commits made during this restore.\n"
                    "- Connections to the database are closed when the restored copy replaces it. "
                    "Sequences keep their current values.\n",
                    to);
    }
    sql_print(copy, to, SQL(LOSSES_SQL));
    sql_print(&app->control,
              to,
              SQL("SELECT '- These dropped roles are created again, without login: ' || "
                  "string_agg(key, ', ')" MISSING_ROLES,
                  roles));
    app_confirm(app, "Restore the database, and keep the current one under another name?");
    sql_run_each(&app->control,
                 &app->control,
                 SQL("SELECT format('CREATE ROLE %I', key)" MISSING_ROLES, roles));
    free(roles);
}

/* If the disk has too little space for the copy and the new database together, a private copy
 * shrinks while it is read. Returns the plan for that, or NULL. */
static struct shrink *
plan_space(struct app *app, const struct sql *copy, enum open_use use, int64_t bytes)
{
    char *directory = sql_text(copy, SQL("SHOW data_directory"));
    const bool is_short = app->err.code == HA_OK && room_is_short(app, directory, bytes);
    struct shrink *shrink = is_short && use == OPEN_PRIVATE
                                ? shrink_plan(copy, directory, room_pause_bytes(app))
                                : NULL;

    room_check_members(app, bytes, shrink != NULL ? shrink_bytes(shrink) : 0);
    if (is_short && use == OPEN_SHARED && app->err.code == HA_EINVAL) {
        const struct err why = app->err;

        (void)err_set(&app->err,
                      why.code,
                      "%s. The restore needs less space if you first close the copy of the backups "
                      "that is open here, with: hactl backups close",
                      why.text);
    }
    free(directory);
    return shrink;
}

/* pg_dump's own error does not say why its server has gone. */
static void
explain_closed_copy(struct app *app, const struct sql *copy)
{
    if (app->err.code == HA_OK) {
        return;
    }
    PQclear(PQexec(copy->conn, "SELECT"));
    if (PQstatus(copy->conn) == CONNECTION_BAD) {
        (void)err_set(
            &app->err,
            HA_EFAILED,
            "the temporary copy of the backup was closed during the restore, which "
            "Hawser does when the disk is almost full. To see the reason, run: hactl log");
    }
}

void
restore_load(struct app *app, struct staging *staging, const struct restore_source *source)
{
    char encoding[SQL_NAME_MAX];
    const char *rows = source->is_schema_only ? "--schema-only" : NULL;
    int fd = -1;

    (void)snprintf(encoding,
                   sizeof encoding,
                   "--encoding=%s",
                   PQparameterStatus(staging->model->conn, "server_encoding"));
    const pid_t pid = dump_start(app->change.context,
                                 source->page,
                                 (const char *const[]){"--use-set-session-authorization",
                                                       "--no-subscriptions",
                                                       "--no-unlogged-table-data",
                                                       encoding,
                                                       rows,
                                                       NULL},
                                 &fd,
                                 &app->err);

    if (pid < 0) {
        return;
    }
    if (source->shrink != NULL) {
        fd = shrink_start(source->shrink, &app->primary, fd);
    }
    FILE *dump = MUST(fdopen(fd, "r"));

    loader_run(staging, dump, source->bytes);
    (void)fclose(dump);
    client_end_dump(app, pid);
}

/* pg_dump stops at a damaged page, so one such page would make the rest of the database
 * unrestorable. The two settings only affect the temporary copy, which then reads a page with a
 * wrong checksum as it is, and an unreadable page as empty. */
static void
read_past_damage(const struct app *app, json_t *page)
{
    const char *damage = picture_text(page, "damage");

    if (*damage == '\0') {
        return;
    }
    named_fprintf(app->change.context->err,
                  "hactl: warning: the backup has damaged pages: %s. Rows on these pages may be "
                  "wrong or missing in the restored database, so check them afterwards.\n",
                  damage);
    (void)json_object_set_new(
        page,
        "options",
        json_sprintf("%s -c ignore_checksum_failure=on -c zero_damaged_pages=on",
                     picture_text(page, "options")));
}

static void
restore_from(struct app *app, const json_t *page, enum open_use use)
{
    const struct context *c = app->change.context;
    struct sql copy = {dump_log_in(page, app->name), &app->err};
    struct staging staging;
    char state[160];

    if (PQsetClientEncoding(copy.conn, "UTF8") != 0) {
        sql_take(&copy, NULL);
    }
    const int64_t bytes = sql_number(&copy, SQL("SELECT pg_database_size(current_database())"));
    struct shrink *shrink = plan_space(app, &copy, use, bytes);

    prepare(app, &copy);
    staging_begin(&staging, app, &copy);
    if (app->err.code == HA_OK) {
        (void)fprintf(
            c->err,
            "Loading %lld MB into a new database, while the live database keeps running\n",
            (long long)(bytes >> 20));
        restore_load(app,
                     &staging,
                     &(struct restore_source){.page = page, .bytes = bytes, .shrink = shrink});
        explain_closed_copy(app, &copy);
    }
    shrink_free(shrink);
    staging_end(&staging);
    sql_close(&copy);
    report_confirm(&staging.report, app, staging.name);
    (void)snprintf(state, sizeof state, "was restored to %s", c->options.typed_time.spoken);
    swap_tell(app, state, swap_in(app, staging.name, "before"));
}

void
app_restore(struct app *app)
{
    struct context *c = app->change.context;
    const struct typed_time *moment = &c->options.typed_time;
    json_t *page = NULL;

    swap_check(app);
    if (app->err.code != HA_OK) {
        return;
    }
    staging_remove(app);
    c->options.uri.database = app->name;
    (void)fprintf(c->err,
                  "Reading %s from the backups, as it was at %s%s%s\n",
                  app->name,
                  moment->spoken,
                  moment->distance[0] == '\0' ? "" : ", ",
                  moment->distance);
    const enum open_use use = open_prepare(c, &app->err);
    const int64_t room_bytes = room_for_database(app);

    if (app->err.code == HA_OK && open_copy(c, use, room_bytes, &page, &app->err) == HA_OK) {
        read_past_damage(app, page);
        restore_from(app, page, use);
        staging_remove(app);
        if (use != OPEN_SHARED) {
            open_remove_copy(c);
        }
    } else if (picture_int(page, "database_bytes") != 0) {
        const struct err of_agent = app->err;

        app->err = (struct err){0};
        room_check_members(app, picture_int(page, "database_bytes"), 0); /* names the member */
        app->err = app->err.code != HA_OK ? app->err : of_agent;
    }
    json_decref(page);
}

/* The name of a kept database ends with the time of the swap in UTC, as YYYYMMDD_HHMMSS. */
static void
show_time_of_swap(const struct app *app, const char *kept)
{
    const char *stamp = kept + strlen(kept) - MIN(strlen(kept), strlen("YYYYMMDD_HHMMSS"));
    const int64_t now_s = (int64_t)time(NULL);
    struct tm utc = {0};
    struct typed_time moment;
    char ago[32];

    if (strptime(stamp, "%Y%m%d_%H%M%S", &utc) == NULL) {
        return;
    }
    (void)snprintf(ago, sizeof ago, "%llds ago", (long long)MAX(now_s - timegm(&utc), 1));
    if (typed_time_read(ago, TYPED_PAST, now_s, &moment, NULL) == HA_OK) {
        (void)fprintf(app->change.context->err,
                      "The database %s contains the data from %s, %s\n",
                      kept,
                      moment.spoken,
                      moment.distance);
    }
}

void
app_undo(struct app *app)
{
    char *kept = sql_text(&app->control,
                          SQL("SELECT datname" SWAP_KEPT
                              " AND datname ~ '_before_.{15}$' ORDER BY right(datname, 15) DESC",
                              app->name));
    char text[4 * SQL_NAME_MAX];

    if (*kept == '\0' && app->err.code == HA_OK) {
        (void)err_set(
            &app->err,
            HA_EINVAL,
            "there is nothing to undo, because no replaced database of %s was kept. Hawser keeps "
            "one only after hactl app restore or load, until you run --finish",
            app->name);
    }
    show_time_of_swap(app, kept);
    (void)snprintf(
        text,
        sizeof text,
        "Switch back to %s? That database lacks the changes made since the restore or load. "
        "Hawser keeps the current database under another name.",
        kept);
    app_confirm(app, text);
    (void)snprintf(
        text, sizeof text, "was switched back to the database that was kept as %s", kept);
    swap_tell(app, text, swap_in(app, kept, "undone"));
    free(kept);
}

void
app_finish(struct app *app)
{
    char *kept =
        sql_text(&app->control,
                 SQL("SELECT string_agg(datname, ', ' ORDER BY datname)" SWAP_KEPT, app->name));

    staging_remove(app);
    (void)snprintf(app->done, sizeof app->done, "Permanently drop %s?", kept);
    if (*kept != '\0') {
        app_confirm(app, app->done);
    }
    staging_discard_each(app, SQL("SELECT datname" SWAP_KEPT, app->name));
    (void)snprintf(app->done,
                   sizeof app->done,
                   "Dropped: %s",
                   *kept != '\0' ? kept : "nothing, because no replaced database was kept");
    free(kept);
}
