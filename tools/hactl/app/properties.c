#include "tools/hactl/app/properties.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/quote.h"

/* clang-format off */
/* The options of CREATE DATABASE, and the columns of pg_database that they set. */
static const char *const COLUMNS[][2] = {
    {"ENCODING =", "encoding_name"}, {"LOCALE =", "datcollate"}, {"LOCALE =", "datctype"},
    {"LC_COLLATE =", "datcollate"}, {"LC_CTYPE =", "datctype"}, {"ICU_LOCALE =", "datlocale"},
    {"BUILTIN_LOCALE =", "datlocale"}, {"ICU_RULES =", "daticurules"}};

/* en_US.UTF-8 and en_US.utf8 are the same, so both are written in one way. */
static const char DESCRIBE_SQL[] =
    "SELECT regexp_replace(concat('the encoding ', coalesce(j->>'encoding_name',"
    "  pg_encoding_to_char((j->>'encoding')::int)), ' and the locale ',"
    " coalesce(j->>'datlocale', j->>'daticulocale', j->>'datcollate'),"
    " CASE j->>'datlocprovider' WHEN 'i' THEN ' (ICU)' WHEN 'b' THEN ' (builtin)' END,"
    " ', with LC_CTYPE ' || nullif(j->>'datctype', j->>'datcollate'),"
    " ', with the rules ' || (j->>'daticurules')), '[.]utf-?8', '.UTF-8', 'gi')"
    " FROM coalesce(nullif($2, '')::jsonb, (SELECT to_jsonb(d) FROM pg_database d"
    "  WHERE datname = $1)) j";

/* A library could define a name for superusers only, and would then trust the stored value. */
static const char ALLOW_SQL[] =
    "SELECT format('GRANT SET ON PARAMETER %I TO %I', $1::text, $2::text)"
    " FROM split_part(lower($1), '.', 1) prefix WHERE $1 ~ '^[A-Za-z_]\\w*([.][A-Za-z_]\\w*)+$'"
    " AND current_setting('server_version_num')::int >= 150000"
    " AND prefix NOT IN ('hawser', 'hactl', 'ha_fence', 'auto_explain', 'cron', 'pg_partman_bgw')"
    " AND prefix NOT IN (SELECT name FROM pg_available_extensions)"
    " AND prefix NOT IN (SELECT split_part(name, '.', 1) FROM pg_settings)";

#define DATABASE_SETTINGS \
    " FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting" \
    " WHERE datname = current_database()"
static const char HAS_SETTING_SQL[] =
    "SELECT" DATABASE_SETTINGS " AND setrole = 0 AND setting = concat($1::text, '=', $2::text)";
static const char OTHER_SETTINGS_SQL[] =
    "SELECT 'These settings of the live database stay in effect, although the dump lacks them: '"
    " || string_agg(DISTINCT name, ', ') FROM (SELECT split_part(setting, '=', 1)"
    DATABASE_SETTINGS ") s (name) WHERE NOT lower($1)::jsonb ? lower(name)";
/* clang-format on */

/* Returns "" if the statement names no locale. To be freed. */
static char *
read_locale(const struct script *s)
{
    const size_t provider = statement_find(s, 3, "LOCALE_PROVIDER =");
    json_t *row = json_pack("{s:s}",
                            "datlocprovider",
                            statement_has_at(s, provider, "* * icu")       ? "i"
                            : statement_has_at(s, provider, "* * builtin") ? "b"
                                                                           : "c");
    char value[STATEMENT_VALUE_MAX];

    for (size_t i = 0; i < HA_COUNT_OF(COLUMNS); i++) {
        if (*statement_value(s, statement_find(s, 3, COLUMNS[i][0]) + 2, value) != '\0') {
            (void)json_object_set_new(row, COLUMNS[i][1], json_string(value));
        }
    }
    const bool is_complete = json_object_get(row, "encoding_name") != NULL &&
                             json_object_get(row, "datcollate") != NULL &&
                             json_object_get(row, "datctype") != NULL;
    char *text = MUST(is_complete ? json_dumps(row, 0) : strdup(""));

    json_decref(row);
    return text;
}

/* The live database differs from template1 only if its owner has chosen a locale for it. */
void
properties_take_locale(struct properties *p, struct runner *r)
{
    struct staging *s = r->staging;
    const struct sql *control = &s->app->control;
    char *locale = read_locale(&r->script);
    char *of_dump = sql_text(control, SQL(DESCRIBE_SQL, "", locale));
    char *of_live = sql_text(control, SQL(DESCRIBE_SQL, s->app->name, ""));
    char *usual = sql_text(control, SQL(DESCRIBE_SQL, "template1", ""));
    const bool is_chosen = strcmp(of_live, usual) != 0;

    p->is_recorded = true;
    if (*locale != '\0' && strcmp(of_dump, of_live) != 0) {
        if (!is_chosen && staging_change_locale(s, locale)) {
            (void)fprintf(s->app->change.context->err,
                          "The new database gets %s from the dump. The live one has %s.\n",
                          of_dump,
                          of_live);
        } else {
            report_add(&s->report,
                       REPORT_DIFFERENCE,
                       "The dump has %s, but the database keeps %s, because %s. Text may be sorted "
                       "differently. To change the locale, run: hactl app alter %s --locale NAME",
                       of_dump,
                       of_live,
                       is_chosen ? "that was chosen for it" : "this server lacks the dump's locale",
                       quote_shell(s->app->name).text);
        }
    }
    free(locale);
    free(of_dump);
    free(of_live);
    free(usual);
}

/* pg_dump quotes a name that contains a dot, but a person does not. Returns the next position. */
static size_t
read_setting_name(const struct script *s, size_t at, char out[STATEMENT_VALUE_MAX])
{
    char part[STATEMENT_VALUE_MAX];

    (void)statement_value(s, at++, out);
    for (; statement_has_at(s, at, ". *"); at += 2) {
        const size_t len = strlen(out);

        (void)snprintf(
            out + len, STATEMENT_VALUE_MAX - len, ".%.63s", statement_value(s, at + 1, part));
    }
    return at;
}

void
properties_allow_custom_settings(const struct runner *r)
{
    struct err ignored = *r->staging->superuser.err;
    const struct sql superuser = {r->staging->superuser.conn, &ignored};
    char name[STATEMENT_VALUE_MAX];

    for (size_t at = 0; (at = statement_find(&r->script, at, "SET")) != STATEMENT_NOWHERE;) {
        at = read_setting_name(&r->script, at + 1, name);
        sql_run_each(&superuser, &superuser, SQL(ALLOW_SQL, name, r->staging->name));
    }
}

void
properties_note_setting(struct properties *p, const struct script *statement)
{
    char name[STATEMENT_VALUE_MAX];

    (void)read_setting_name(statement, statement_find(statement, 3, "SET") + 1, name);
    if (p->settings == NULL) {
        p->settings = json_array();
    }
    if (*name != '\0') {
        (void)json_array_append_new(p->settings, json_string(name));
    }
}

bool
properties_try(struct properties *p, struct runner *r)
{
    struct staging *s = r->staging;
    struct err ignored = *s->superuser.err;
    const struct sql superuser = {s->superuser.conn, &ignored};
    const size_t set = statement_find(&r->script, 3, "SET");
    char name[STATEMENT_VALUE_MAX];
    char value[STATEMENT_VALUE_MAX];

    statement_set_name(&r->script, statement_find(&r->script, 0, "DATABASE") + 1, s->name);
    (void)statement_value(&r->script, read_setting_name(&r->script, set + 1, name) + 1, value);
    properties_note_setting(p, &r->script);
    staging_become(s, s->owner);
    staging_become(s, s->name);
    if (!runner_try(r, &s->loader) && runner_failed_with(r, RUNNER_NO_PRIVILEGE)) {
        properties_allow_custom_settings(r);
        (void)runner_try(r, &s->loader);
    }
    return r->state[0] == '\0' || sql_has_row(&superuser, SQL(HAS_SETTING_SQL, name, value));
}

void
properties_report(struct properties *p, struct staging *staging)
{
    char *names = p->settings != NULL ? json_dumps(p->settings, 0) : NULL;

    if (p->is_recorded) {
        report_add_answer(&staging->report,
                          staging->model,
                          SQL(OTHER_SETTINGS_SQL, names != NULL ? names : "[]"));
    } else {
        report_add(&staging->report,
                   REPORT_DIFFERENCE,
                   "The database keeps its encoding, locale and settings, because the dump records "
                   "none. To record them, use pg_dump --create or --format=custom");
    }
    free(names);
    json_decref(p->settings);
}
