/*
 * hactl app load and alter: a database gets another server's data, another locale, or extensions.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/memory.h"
#include "tools/hactl/app/client.h"
#include "tools/hactl/app/extension.h"
#include "tools/hactl/app/foreign_load.h"
#include "tools/hactl/app/loader.h"
#include "tools/hactl/app/room.h"
#include "tools/hactl/app/swap.h"
#include "tools/hactl/app/tls.h"
#include "tools/hactl/app/unpack.h"
#include "tools/hactl/common/caller_file.h"
#include "tools/hactl/common/environment.h"

/* clang-format off */
static const char OF_SUPERUSER_SQL[] =
    "SELECT format('the database %s belongs to a superuser, so the dump would run with superuser"
    " rights. Use a database that belongs to an ordinary role', datname)"
    " FROM pg_database, pg_roles r"
    " WHERE datname = $1 AND rolsuper AND pg_has_role(datdba, r.oid, 'MEMBER')";

/* What users have made depends on a schema or on its owner. */
static const char CONTENT_SQL[] =
    "SELECT classid, objid FROM pg_depend WHERE refclassid = 'pg_namespace'::regclass"
    "  AND objid >= 16384 AND classid <> 'pg_extension'::regclass"
    " UNION SELECT classid, objid FROM pg_shdepend JOIN pg_database d ON d.oid = dbid"
    "  WHERE datname = current_database() AND deptype = 'o'"
    "  AND refobjid = (SELECT datdba FROM pg_database WHERE datname = $1)"
    "  AND classid NOT IN ('pg_extension'::regclass, 'pg_default_acl'::regclass)"
    " UNION SELECT tableoid, oid FROM pg_largeobject_metadata"
    " EXCEPT SELECT classid, objid FROM pg_depend WHERE deptype = 'e'"
    " UNION SELECT 0, unnest(extconfig) FROM pg_extension LIMIT 1";

/* en_US.UTF-8 and en_US.utf8 are the same. */
#define PLAIN(of) "translate(lower(" of "), '-', '')"
static const char HAS_LOCALE_SQL[] =
    "SELECT FROM pg_database d, to_jsonb(d) j WHERE datname = $1 AND " PLAIN("$2") " = "
    PLAIN("coalesce(j->>'datlocale', j->>'daticulocale', datcollate)");
static const char UNKNOWN_LOCALE_SQL[] =
    "SELECT format('the server has no locale %s; allowed: %s, or from PostgreSQL 15 on a language"
    " such as de-DE', $1::text, string_agg(DISTINCT collcollate, ', ')) FROM pg_collation"
    " WHERE collprovider = 'c' HAVING NOT bool_or(" PLAIN("collcollate") " = " PLAIN("$1") ")"
    " AND NOT " STAGING_IS_OF_ICU("$1");
/* clang-format on */

/* A database that cannot be read counts as filled. */
static bool
is_empty(const struct app *app, const char *database)
{
    struct err err = app->err;
    struct sql_server server = app->primary;

    server.err = &err;
    struct sql s = sql_open(&server, database);
    const bool has_content = sql_has_row(&s, SQL(CONTENT_SQL, app->name));

    sql_close(&s);
    return !has_content && err.code == HA_OK;
}

/* Only after the swap can no session fill the former database any more. */
static void
replace_live(struct app *app, struct staging *staging, struct sql *live, const char *state)
{
    staging_end(staging);
    sql_close(live);
    report_confirm(&staging->report, app, staging->name);
    char *former = swap_in(app, staging->name, "before");

    if (is_empty(app, former) && staging_give_up(app, former)) {
        former[0] = '\0';
    }
    swap_tell(app, state, former);
    staging_remove(app);
}

/* At a terminal, `hawser` sends the dump through a named pipe, so that questions can be asked. */
static int
open_dump(const char *path, struct err *err)
{
    const char *pipe = environment_or("HACTL_DUMP", NULL);
    const int fd = pipe == NULL && (strcmp(path, "-") == 0 || caller_file_is_copied())
                       ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3)
                       : open(pipe != NULL ? pipe : path, O_RDONLY | O_CLOEXEC);
    struct stat file;

    if (fd < 0 || fstat(fd, &file) != 0) {
        return err_set(err, HA_EINVAL, "%s: %s", path, strerror(errno));
    }
    if (S_ISDIR(file.st_mode) || isatty(fd) == 1) {
        (void)close(fd);
        return err_set(err,
                       HA_EINVAL,
                       "%s: expected a file or a pipe. To convert a directory-format dump into a "
                       "file, use pg_restore --file",
                       path);
    }
    return fd;
}

void
app_load(struct app *app)
{
    const struct context *c = app->change.context;
    char pg_restore[PATH_MAX];
    struct staging staging;
    struct unpack dump;

    app_demand_database(app);
    sql_refuse(&app->control, SQL(OF_SUPERUSER_SQL, app->name));
    swap_check(app);
    const int fd = app->err.code == HA_OK ? open_dump(c->options.words[2], &app->err) : -1;

    if (fd < 0) {
        return;
    }
    client_find(app, "pg_restore", pg_restore);
    unpack_begin(&dump, fd, pg_restore, &app->err);
    struct sql live = sql_open(&app->primary, app->name);

    staging_begin(&staging, app, &live);
    foreign_load(&staging, dump.sql);
    unpack_end(&dump, &app->err);
    swap_report_sequences(&live, &staging);
    replace_live(app, &staging, &live, "now contains the data from the dump");
}

/* PostgreSQL changes no locale, so the data move to a new database. */
static void
change_locale(struct app *app)
{
    struct sql live = sql_open(&app->primary, app->name);
    const int64_t bytes = sql_number(&live, SQL("SELECT pg_database_size(current_database())"));
    const struct context *c = app->change.context;
    struct staging staging;
    int ends[2];

    swap_check(app);
    staging_remove(app);
    room_check_members(app, bytes, 0);
    if (!c->options.is_forced && !is_empty(app, app->name) && app->err.code == HA_OK) {
        (void)err_set(&app->err,
                      HA_EINVAL,
                      "changing the locale copies the database %s, and commits made during the "
                      "copy would be lost. Stop the application, and then add --force",
                      app->name);
    }
    staging_begin(&staging, app, &live);
    if (app->err.code == HA_OK) {
        REQUIRE(pipe2(ends, O_CLOEXEC) == 0, "there are descriptors");
        const pid_t pid = client_start_dump(app, "--use-set-session-authorization", ends[1]);
        FILE *dump = MUST(fdopen(ends[0], "r"));

        (void)close(ends[1]);
        loader_run(&staging, dump, bytes);
        (void)fclose(dump);
        client_end_dump(app, pid);
    }
    replace_live(app, &staging, &live, "now has the requested locale");
}

void
app_alter(struct app *app)
{
    const struct options *o = &app->change.context->options;

    tls_check(app);
    for (int i = 0; i < o->app.n_extensions; i++) {
        extension_check(&app->control, o->app.extensions[i]);
    }
    if (o->app.locale != NULL) {
        /* The image may have got that locale after initdb. */
        sql_run(&app->control, SQL("BEGIN; SELECT pg_import_system_collations('pg_catalog')"));
        sql_refuse(&app->control, SQL(UNKNOWN_LOCALE_SQL, o->app.locale));
        sql_run(&app->control, SQL("ROLLBACK"));
    }
    (void)snprintf(app->done,
                   sizeof app->done,
                   "%s %s the requested locale or extensions",
                   app->name,
                   o->is_dry_run ? "can have" : "has");
    if (o->is_dry_run) {
        return;
    }
    app_demand_database(app);
    if (o->app.locale != NULL &&
        !sql_has_row(&app->control, SQL(HAS_LOCALE_SQL, app->name, o->app.locale))) {
        change_locale(app);
    }
    struct sql live = sql_open(&app->primary, app->name);

    app->has_changed = app->err.code == HA_OK;
    for (int i = 0; i < o->app.n_extensions; i++) {
        extension_create(app, &live, o->app.extensions[i], "public", "");
    }
    sql_close(&live);
    tls_apply(app);
}
