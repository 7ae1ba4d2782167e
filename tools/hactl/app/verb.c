/*
 * hactl app: finds the primary, locks the application, and reports the outcome.
 */
#include <string.h>

#include "base/names.h"
#include "base/text.h"
#include "tools/hactl/app/app.h"
#include "tools/hactl/app/tls.h"
#include "tools/hactl/verbs.h"

static const char LOCK_SQL[] =
    UNNAMED("SELECT format('another hactl app command is already working on %s', $1::text)"
            " WHERE NOT pg_try_advisory_lock(hashtext('hactl app'), hashtext($1))");

typedef void action_fn(struct app *app);

static bool
alters_database(const struct options *o)
{
    return o->app.locale != NULL || o->app.n_extensions > 0;
}

/* The role need not be an application's. */
static void
alter_role(struct app *app)
{
    const struct options *o = &app->change.context->options;

    tls_check(app);
    if (!o->is_dry_run) {
        tls_apply(app);
    }
    (void)snprintf(app->done,
                   sizeof app->done,
                   o->is_dry_run ? "the exemption of %s from TLS can be changed"
                   : o->app.forgoes_tls
                       ? "%s can connect without TLS, so its data may cross the network unencrypted"
                       : "new connections of %s must use TLS",
                   app->name);
}

/* NULL if the words and the options fit no action. */
static action_fn *
choose(const struct options *o)
{
    const char *word = o->words[0];
    const int n_of_restore = (o->open.time != NULL) + o->upgrade.is_undo + o->upgrade.is_finish;
    const bool fills = o->open.time != NULL || o->app.locale != NULL || strcmp(word, "load") == 0;
    const bool alters = alters_database(o) ||
                        (o->app.forgoes_tls != o->app.demands_tls && strcmp(word, "add") != 0);
    const bool is_url = strcmp(word, "url") == 0;

    if (n_of_restore != (strcmp(word, "restore") == 0) || alters != (strcmp(word, "alter") == 0) ||
        (o->is_dry_run && !alters) || (o->app.drops_data && strcmp(word, "remove") != 0) ||
        (o->app.allows_errors && !fills) ||
        ((o->app.owner != NULL || o->app.dumped_database != NULL) && strcmp(word, "load") != 0) ||
        (o->app.demands_tls && (o->app.forgoes_tls || !alters)) || o->is_read_only != is_url ||
        (o->app.renews_password && !is_url) ||
        (o->app.connection_limit != NULL && strcmp(word, "add") != 0 && !is_url)) {
        return NULL;
    }
    return strcmp(word, "psql") == 0     ? app_psql
           : strcmp(word, "load") == 0   ? (o->n_words == 3 ? app_load : NULL)
           : strcmp(word, "add") == 0    ? (o->n_words == 3 ? app_add : NULL)
           : o->n_words != 2             ? NULL
           : strcmp(word, "list") == 0   ? app_list
           : strcmp(word, "state") == 0  ? app_state
           : strcmp(word, "dump") == 0   ? app_dump
           : strcmp(word, "remove") == 0 ? app_remove
           : is_url                      ? app_url
           : alters                      ? (alters_database(o) ? app_alter : alter_role)
           : o->upgrade.is_undo          ? app_undo
           : o->upgrade.is_finish        ? app_finish
           : o->open.time != NULL        ? app_restore
                                         : NULL;
}

static void
begin(struct app *app, const json_t *picture, action_fn action)
{
    /* The argument of `list` is a file. */
    const char *name = action == app_list ? "-" : app->name;
    const bool takes_any_name =
        action == app_psql || action == app_list || action == app_state || action == alter_role;

    app->primary = (struct sql_server){app->change.context,
                                       picture,
                                       picture_member(picture, picture_leader(picture)),
                                       &app->err,
                                       NULL};
    if (*name == '\0' || strlen(name) >= SQL_NAME_MAX || text_has_control(name) ||
        (!takes_any_name && strchr(name, '=') == NULL &&
         names_contain("postgres template0 template1 hawser_loading_*", name))) {
        (void)err_set(&app->err,
                      HA_EINVAL,
                      "specify the name of an application's database. This command does not work "
                      "on system databases such as postgres");
    } else if (app->primary.member == NULL) {
        (void)err_set(&app->err,
                      HA_EINVAL,
                      "there is no primary that accepts writes. To see why, run: hactl status");
    }
    if (action != app_psql) {
        app->control = sql_open(&app->primary, "postgres");
    }
    if (!takes_any_name && action != app_dump) {
        sql_refuse(&app->control, SQL(LOCK_SQL, name));
    }
}

static enum exit_status
report(struct app *app)
{
    const int code = app->err.code != HA_OK && app->has_changed ? HA_EUNKNOWN : app->err.code;

    if (code == HA_OK && app->done[0] == '\0') {
        return EXIT_YES;
    }
    app->change.has_ended = true;
    change_note(&app->change,
                "%s. %s",
                app->err.text,
                code == HA_EINVAL     ? "Nothing was changed"
                : code == HA_EUNKNOWN ? "You can run the command again"
                : code == HA_EREFUSED
                    ? "The live database is unchanged"
                    : "The live database is unchanged. When the cause is fixed, run the command "
                      "again");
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
    action_fn *action = choose(o);

    if (action == NULL) {
        named_fputs("hactl: usage: hactl app restore NAME --time TIME | --undo | --finish\n"
                    "    or: load NAME FILE; dump NAME; psql NAME [-- OPTION...];\n"
                    "    alter NAME --locale NAME | --extension NAME | --no-tls | --tls;\n"
                    "    remove NAME [--drop-data];\n"
                    "    url NAME --read-only [--new] [--connection-limit N];\n"
                    "    add NAME FILE [--connection-limit N] [--no-tls]; state NAME; list FILE\n",
                    c->err);
        return EXIT_USAGE;
    }
    enum exit_status status = change_init(&app.change, c);

    if (status != EXIT_YES) {
        return status;
    }
    const json_t *picture = picture_ask(c, &answers);

    if (picture != NULL) {
        begin(&app, picture, action);
    }
    if (picture != NULL && app.err.code == HA_OK) {
        action(&app);
    }
    sql_close(&app.control);
    status = picture == NULL ? EXIT_UNREACHABLE : report(&app);
    answers_free(&answers);
    return status;
}
