/*
 * hactl app: finds the primary, locks the application, and reports the outcome.
 */
#include <string.h>

#include "base/names.h"
#include "base/text.h"
#include "tools/hactl/app/restore.h"
#include "tools/hactl/verbs.h"

/* The session of a command whose machine is lost gives its lock up within half a minute. */
static const char KEEPALIVES_SQL[] =
    "SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 4";
static const char LOCK_SQL[] =
    "SELECT format('another hactl app works on %s', $1::text)"
    " WHERE NOT pg_try_advisory_lock(hashtext('hactl app'), hashtext($1))";

static void
begin(struct app *app, const json_t *picture)
{
    const char *name = app->name;

    app->primary = (struct sql_server){
        app->change.context, picture, picture_member(picture, picture_leader(picture)), &app->err};
    if (*name == '\0' || strlen(name) >= SQL_NAME_MAX || text_has_control(name) ||
        (strchr(name, '=') == NULL &&
         names_contain("postgres template0 template1 hawser_loading_*", name))) {
        (void)err_set(
            &app->err,
            HA_EINVAL,
            "allowed: the database of an application, and none that the cluster itself needs");
    } else if (app->primary.member == NULL) {
        (void)err_set(&app->err, HA_EINVAL, "no primary takes writes; hactl status says why");
    }
    app->control = sql_open(&app->primary, "postgres");
    sql_run(&app->control, SQL(KEEPALIVES_SQL));
    sql_refuse(&app->control, SQL(LOCK_SQL, name));
}

static enum exit_status
report(struct app *app)
{
    const int code = app->err.code;

    app->change.has_ended = true;
    change_note(&app->change,
                "%.300s. %s",
                app->err.text,
                code == HA_EINVAL ? "Nothing was changed"
                : code == HA_EUNKNOWN
                    ? "The command can be repeated"
                    : "The live database is as it was, and the command can be repeated");
    return change_report(&app->change,
                         code == HA_OK       ? EXIT_YES
                         : code == HA_EINVAL ? EXIT_REFUSED
                                             : EXIT_NO,
                         app->done);
}

enum exit_status
verb_app(struct context *c)
{
    const struct options *o = &c->options;
    struct app app = {.name = o->words[1]};
    struct answers answers;

    if (strcmp(o->words[0], "restore") != 0 ||
        (o->open.time != NULL) + o->upgrade.is_undo + o->upgrade.is_finish != 1) {
        (void)fputs("hactl: usage: hactl app restore NAME --time TIME | --undo | --finish\n",
                    c->err);
        return EXIT_USAGE;
    }
    enum exit_status status = change_init(&app.change, c);

    if (status != EXIT_YES) {
        return status;
    }
    const json_t *picture = picture_ask(c, &answers);

    if (picture != NULL) {
        begin(&app, picture);
    }
    if (picture != NULL && app.err.code == HA_OK) {
        (o->upgrade.is_undo     ? restore_undo
         : o->upgrade.is_finish ? restore_finish
                                : restore_database)(&app);
    }
    sql_close(&app.control);
    status = picture == NULL ? EXIT_UNREACHABLE : report(&app);
    answers_free(&answers);
    return status;
}
