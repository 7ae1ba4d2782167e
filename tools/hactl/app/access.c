#include "tools/hactl/app/access.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/names.h"
#include "base/text.h"
#include "tools/hactl/app/extension_rights.h"
#include "tools/hactl/app/foreign.h"

#define OWNER_IN_COMMENT "; Owner: "
#define NOT_SUPPORTED "0A000"
#define MISSING_OBJECT "42P01 42883 3F000"
/* GRANT and REVOKE only warn if the role has no right to change the privileges. */
#define NOTHING_CHANGED "01006 01007"

/* clang-format off */
static const char *const OF_IDENTITY[] = {
    "SET SESSION AUTHORIZATION", "RESET SESSION AUTHORIZATION", NULL};
static const char *const OF_SESSION[] = {"SET", "RESET", "SELECT", NULL};
static const char *const OF_DATABASE[] = {"ALTER DATABASE", "COMMENT ON DATABASE", NULL};
static const char *const OF_PRIVILEGES[] = {
    "GRANT", "REVOKE", "ALTER DEFAULT PRIVILEGES", "ALTER ROLE", NULL};

static const char CAN_LOSE_SQL[] =
    "SELECT WHERE $1::name IN (SELECT rolname FROM pg_roles WHERE NOT rolsuper) OR $1 = 'public'";
/* clang-format on */

/* The position of the next role in a grant, a policy or a user mapping, or STATEMENT_NOWHERE. */
static size_t
find_role(const struct script *s, size_t from)
{
    const bool is_policy = statement_has_at(s, 1, "POLICY");
    bool is_in_list = false;

    if (statement_begins(s, "ALTER ROLE")) {
        return from <= 2 ? 2 : STATEMENT_NOWHERE;
    }
    for (size_t i = 1; i + 1 < s->n_tokens && !(is_policy && statement_has_at(s, i, "(")); i++) {
        if (statement_has_at(s, i, "TO") || statement_has_at(s, i, "FROM") ||
            statement_has_at(s, i - 1, "FOR ROLE") || statement_has_at(s, i - 1, "MAPPING FOR") ||
            (is_in_list && statement_has_at(s, i, ","))) {
            is_in_list = true;
            if (++i >= from) {
                return i;
            }
        } else {
            is_in_list = false;
        }
    }
    return STATEMENT_NOWHERE;
}

static bool
is_about_public_schema(const struct script *s)
{
    char name[STATEMENT_VALUE_MAX];

    return statement_begins(s, "ALTER SCHEMA") &&
           strcmp(statement_value(s, 2, name), "public") == 0;
}

/* ---- while the dump is read ---- */

void
access_begin(struct access *a, struct runner *r, struct properties *properties)
{
    const struct staging *staging = r->staging;
    const char *chosen = staging->app->change.context->options.app.owner;
    char *objection = chosen != NULL ? owners_objection(staging, chosen) : NULL;

    *a = (struct access){.waiting = tmpfile(),
                         .owners = {.successors = json_object(), .users = json_object()},
                         .runner = r,
                         .properties = properties,
                         .err = staging->superuser.err};
    a->own_tables = MUST(open_memstream(&a->own_tables_text, &a->own_tables_len));
    if (a->waiting == NULL && a->err->code == HA_OK) {
        (void)err_set(a->err, HA_EFAILED, "cannot create a file in /tmp: %s", strerror(errno));
    } else if (objection != NULL && *objection != '\0') {
        (void)err_set(a->err, HA_EINVAL, "--owner cannot be used, because %s", objection);
    }
    free(objection);
}

static void
note_owner(struct owners *o, const char *role)
{
    if (json_object_get(o->successors, role) == NULL) {
        (void)json_object_set_new_nocheck(o->successors, role, json_null());
    }
}

void
access_note_roles(struct access *a, const struct script *s)
{
    struct owners *o = &a->owners;
    const bool is_on_table = statement_begins(s, "GRANT") && !statement_has(s, "ON SCHEMA") &&
                             !statement_has(s, "ON DATABASE") && !statement_has(s, "ON FUNCTION");
    char role[STATEMENT_VALUE_MAX];

    if (*statement_value(s, foreign_find_owner(s), role) != '\0') {
        const bool is_incidental =
            statement_begins(s, "ALTER DATABASE") || is_about_public_schema(s);

        if (!is_incidental) {
            note_owner(o, role);
        }
    } else if (statement_is_one_of(s, OF_IDENTITY) && statement_is_string_at(s, 3)) {
        note_owner(o, statement_value(s, 3, role));
        o->has_unnamed_objects = true;
    } else if (statement_begins(s, "GRANT")) {
        for (size_t at = 0; (at = find_role(s, at + 1)) != STATEMENT_NOWHERE;) {
            const bool had_table =
                json_is_true(json_object_get(o->users, statement_value(s, at, role)));

            (void)json_object_set_new_nocheck(
                o->users, role, json_boolean(had_table || is_on_table));
        }
    }
}

void
access_keep(struct access *a)
{
    if (a->err->code == HA_OK && a->waiting != NULL) {
        (void)fprintf(a->waiting, "%s\n", a->runner->script.text);
    }
}

/* Only pg_dump's comment before the grants of an object says who owns that object. */
void
access_note_comment(struct access *a, const char *text)
{
    const char *owner = strstr(text, OWNER_IN_COMMENT);

    if (text_begins(text, "-- Name: ") && strstr(text, "; Type: ACL; ") != NULL) {
        (void)text_copy(
            a->owner, sizeof a->owner, owner != NULL ? owner + strlen(OWNER_IN_COMMENT) : "");
    }
}

/* ---- the owners ---- */

static void
begin_pass(const struct access *a, struct runner *r)
{
    if (fflush(a->waiting) != 0 || ferror(a->waiting) != 0) {
        (void)err_set(a->err, HA_EFAILED, "cannot write a file in /tmp: %s", strerror(errno));
    }
    rewind(a->waiting);
    r->script.file = a->waiting;
    r->script.allows_text = false;
    staging_reset_session(r->staging);
    staging_become(r->staging, r->staging->owner);
    staging_become(r->staging, r->staging->name);
}

/* Repeats the session's settings, and returns the next other item. */
static enum script_item
next_waiting(struct runner *r)
{
    enum script_item item;

    while ((item = runner_next(r)) == SCRIPT_STATEMENT &&
           statement_is_one_of(&r->script, OF_SESSION) &&
           !statement_is_one_of(&r->script, OF_IDENTITY) &&
           foreign_find_actor(&r->script) == STATEMENT_NOWHERE) {
        (void)runner_try(r, &r->staging->loader);
    }
    return item;
}

/* The server checks that the loader may give the object away before it goes to the loader's role.
 * From there, a superuser passes it on, without reading a statement of the dump. */
static void
take_object(struct runner *r)
{
    statement_set_name(&r->script, foreign_find_owner(&r->script), r->staging->name);
    (void)runner_try(r, &r->staging->loader);
    /* The sequence of a serial column follows its table. */
    if (!runner_failed_with(r, NOT_SUPPORTED)) {
        runner_report_failure(r);
    }
}

static void
give_objects(const struct access *a, struct runner *r, const char *owner, const char *successor)
{
    struct script *s = &r->script;
    char role[STATEMENT_VALUE_MAX];

    begin_pass(a, r);
    while (next_waiting(r) != SCRIPT_END) {
        if (strcmp(statement_value(s, foreign_find_owner(s), role), owner) == 0 &&
            !statement_begins(s, "ALTER DATABASE")) {
            take_object(r);
        }
    }
    staging_give_to(r->staging, successor);
    staging_become(r->staging, successor);
}

/* Also lists the tables that the dump gives to the application. */
static void
give_public_schema(const struct access *a)
{
    struct staging *staging = a->runner->staging;
    const struct script *s = &a->runner->script;
    const size_t at = foreign_find_owner(s);
    char role[STATEMENT_VALUE_MAX];

    (void)statement_value(s, at, role);
    if (is_about_public_schema(s) && *role != '\0' && strcmp(role, "pg_database_owner") != 0) {
        sql_run_each(&staging->superuser,
                     &staging->superuser,
                     SQL("SELECT format('ALTER SCHEMA public OWNER TO %I', $1::text) FROM "
                         "pg_namespace WHERE nspname = 'public'",
                         staging->owner));
        if (strcmp(role, staging->owner) != 0 &&
            json_object_get(a->owners.successors, role) == NULL) {
            report_add(&staging->report,
                       REPORT_DIFFERENCE,
                       "The schema public belongs to %s instead of %s",
                       staging->owner,
                       role);
        }
    }
    if (statement_begins(s, "ALTER TABLE") && strcmp(role, staging->owner) == 0 &&
        (at == 5 || (at == 7 && statement_has_at(s, 3, ".")))) {
        const uint32_t end = s->tokens[at - 3].at + s->tokens[at - 3].len;

        (void)fprintf(
            a->own_tables, "%.*s\1", (int)(end - s->tokens[2].at), s->text + s->tokens[2].at);
    }
}

static bool
has_other_owners(const struct access *a)
{
    const json_t *successor;
    const char *owner;
    bool has = a->has_chosen_role;

    json_object_foreach(a->owners.successors, owner, successor)
    {
        has |= strcmp(json_string_value(successor), a->runner->staging->owner) != 0;
    }
    return has;
}

static void
change_owner(struct access *a)
{
    struct runner *r = a->runner;
    struct staging *s = r->staging;
    char role[STATEMENT_VALUE_MAX];

    (void)statement_value(&r->script, foreign_find_owner(&r->script), role);
    const char *successor = json_string_value(json_object_get(a->owners.successors, role));

    give_public_schema(a);
    if (successor != NULL && !statement_begins(&r->script, "ALTER DATABASE") &&
        has_other_owners(a)) {
        staging_become(s, successor);
        staging_become(s, s->name);
        take_object(r);
        staging_give_to(s, successor);
    }
}

/* ---- the statements that name roles ---- */

static void
note_warning(void *data, const PGresult *notice)
{
    const char *state = PQresultErrorField(notice, PG_DIAG_SQLSTATE);

    ((struct access *)data)->has_warned |= state != NULL && names_contain(NOTHING_CHANGED, state);
}

static void
ignore_warning(void *data, const PGresult *notice)
{
    (void)data;
    (void)notice;
}

/* False if the dump may not act as that role. */
static bool
act_as(const struct access *a, const char *role)
{
    struct staging *s = a->runner->staging;
    char *objection = owners_objection(s, role);
    const bool is_allowed = *objection == '\0';

    staging_become(s, is_allowed ? role : s->name);
    free(objection);
    return is_allowed;
}

/* The loader's own role has the rights of all owners, but the server would record the first role
 * with a grant option as the grantor. */
static void
choose_role(const struct access *a)
{
    struct runner *r = a->runner;
    struct staging *s = r->staging;
    const json_t *successor = json_object_get(a->owners.successors, a->owner);
    const bool is_grant =
        statement_begins(&r->script, "GRANT") || statement_begins(&r->script, "REVOKE");
    char role[STATEMENT_VALUE_MAX];

    if (statement_begins(&r->script, "ALTER ROLE")) {
        (void)act_as(a, statement_value(&r->script, 2, role));
    } else if (statement_begins(&r->script, "ALTER DEFAULT PRIVILEGES")) {
        (void)act_as(a,
                     statement_has_at(&r->script, 3, "FOR ROLE")
                         ? statement_value(&r->script, 5, role)
                     : a->grantor[0] != '\0' ? a->grantor
                                             : s->owner);
    } else if (is_grant && a->grantor[0] != '\0') {
        if (!act_as(a, a->grantor)) {
            report_add(&s->report,
                       REPORT_DIFFERENCE,
                       "The owner of an object grants what the role %s had granted",
                       a->grantor);
        }
    } else {
        staging_become(s, is_grant && successor != NULL ? json_string_value(successor) : s->name);
    }
}

/* False if the statement is not to be run. */
static bool
translate_names(const struct access *a)
{
    struct runner *r = a->runner;
    struct script *s = &r->script;
    const size_t on = statement_find(s, 0, "ON DATABASE");
    const size_t database = on != STATEMENT_NOWHERE ? on : statement_find(s, 0, "IN DATABASE");
    char role[STATEMENT_VALUE_MAX];

    if (on != STATEMENT_NOWHERE && statement_begins(s, "GRANT") && statement_has(s, "TO PUBLIC")) {
        report_add(&r->staging->report,
                   REPORT_DIFFERENCE,
                   "Left out, because it would let other applications connect: %s",
                   r->title);
        return false;
    }
    if (database != STATEMENT_NOWHERE && statement_is_one_of(s, OF_PRIVILEGES)) {
        statement_set_name(s, database + 2, r->staging->name);
    }
    for (size_t at = 0; (at = find_role(s, at + 1)) != STATEMENT_NOWHERE;) {
        const char *successor = owners_translate(&a->owners, statement_value(s, at, role));

        if (strcmp(successor, role) != 0) {
            statement_set_name(s, at, successor);
        }
    }
    return true;
}

/* A role that is missing or a superuser loses nothing by it. */
static bool
takes_rights_away(const struct runner *r)
{
    const struct script *s = &r->script;
    const size_t from = statement_find(s, statement_find(s, 0, "REVOKE"), "FROM");
    char role[STATEMENT_VALUE_MAX];
    bool takes = false;

    for (size_t at = from; !takes && (at = find_role(s, at + 1)) != STATEMENT_NOWHERE;) {
        takes =
            sql_has_row(&r->staging->superuser, SQL(CAN_LOSE_SQL, statement_value(s, at, role)));
    }
    return takes;
}

static void
run_with_roles(struct access *a)
{
    struct runner *r = a->runner;
    struct staging *s = r->staging;
    const bool restricts = takes_rights_away(r);

    if (!translate_names(a)) {
        return;
    }
    choose_role(a);
    a->has_warned = false;
    (void)runner_try_with_path(r, &s->loader);
    if (!statement_is_one_of(&r->script, OF_PRIVILEGES)) {
        runner_report_failure(r);
        return;
    }
    /* An owner may lack the right to use the schema of its object. */
    if (runner_failed_with(r, RUNNER_NO_PRIVILEGE) && statement_has(&r->script, "ON") &&
        !statement_begins(&r->script, "ALTER")) {
        (void)runner_try_as_loader(r, s->owner);
    }
    properties_note_setting(a->properties, &r->script);
    const bool is_forbidden =
        r->state[0] == '\0' ? a->has_warned : runner_failed_with(r, RUNNER_NO_PRIVILEGE);
    const enum report_kind kind =
        restricts && !runner_failed_with(r, MISSING_OBJECT) ? REPORT_OBJECT : REPORT_DIFFERENCE;

    if (runner_failed_with(r, RUNNER_UNKNOWN_OBJECT) && kind == REPORT_DIFFERENCE) {
        report_add(&s->report, kind, "Privileges are left out: %s", r->message);
    } else if (r->state[0] != '\0' && !is_forbidden) {
        report_add(&s->report, kind, "Left out: %s: %s", r->title, r->message);
    } else if (is_forbidden && !extension_rights_try(r)) {
        report_add(&s->report,
                   kind,
                   "Left out, because the application is not allowed to run it: %s",
                   r->title);
    }
}

/* The names in the dump have its encoding, and the superuser's session gets some of them. */
static void
set_superusers_encoding(const struct staging *s, int encoding)
{
    if (PQclientEncoding(s->superuser.conn) != encoding) {
        (void)PQsetClientEncoding(s->superuser.conn, pg_encoding_to_char(encoding));
    }
}

static void
choose_grantor(struct access *a)
{
    const struct script *s = &a->runner->script;
    const size_t at = foreign_find_actor(s);
    char role[STATEMENT_VALUE_MAX];

    (void)statement_value(s, at, role);
    const bool is_chosen = !statement_has_at(s, at, "DEFAULT") && strcmp(role, "none") != 0;

    (void)text_copy(a->grantor,
                    sizeof a->grantor,
                    is_chosen && *role != '\0' ? owners_translate(&a->owners, role) : "");
    a->has_chosen_role |= a->grantor[0] != '\0';
}

/* Anything but a change of an owner. */
static void
run_statement(struct access *a)
{
    struct runner *r = a->runner;
    const struct script *s = &r->script;

    if (statement_is_one_of(s, OF_IDENTITY) || foreign_find_actor(s) != STATEMENT_NOWHERE) {
        choose_grantor(a);
    } else if (!statement_is_one_of(s, OF_DATABASE)) {
        (void)PQsetNoticeReceiver(r->staging->loader.conn, note_warning, a);
        run_with_roles(a);
        (void)PQsetNoticeReceiver(r->staging->loader.conn, ignore_warning, NULL);
    } else if (!properties_try(a->properties, r)) {
        report_add(&r->staging->report,
                   REPORT_DIFFERENCE,
                   "A setting of the database is left out: %s",
                   r->message);
    }
}

void
access_keep_or_run(struct access *a)
{
    const struct script *script = &a->runner->script;
    struct staging *s = a->runner->staging;
    const size_t n_owners = json_object_size(a->owners.successors);

    access_note_roles(a, script);
    if (a->waiting != NULL || a->err->code != HA_OK) {
        access_keep(a);
        return;
    }
    set_superusers_encoding(s, PQclientEncoding(s->loader.conn));
    if (json_object_size(a->owners.successors) > n_owners) {
        owners_decide(&a->owners, s);
    }
    if (foreign_find_owner(script) != STATEMENT_NOWHERE) {
        change_owner(a);
    } else {
        run_statement(a);
    }
    set_superusers_encoding(s, pg_char_to_encoding("UTF8"));
}

void
access_apply(struct access *a)
{
    struct runner *r = a->runner;
    struct staging *s = r->staging;
    FILE *dump = r->script.file;
    const json_t *successor;
    const char *owner;

    if (a->err->code == HA_OK) {
        set_superusers_encoding(s, PQclientEncoding(s->loader.conn));
        owners_decide(&a->owners, s);
        for (begin_pass(a, r); next_waiting(r) != SCRIPT_END;) {
            give_public_schema(a);
        }
        json_object_foreach(a->owners.successors, owner, successor)
        {
            if (strcmp(json_string_value(successor), s->owner) != 0) {
                give_objects(a, r, owner, json_string_value(successor));
            }
        }
        for (begin_pass(a, r); next_waiting(r) != SCRIPT_END;) {
            if (foreign_find_owner(&r->script) == STATEMENT_NOWHERE) {
                run_statement(a);
            }
        }
        set_superusers_encoding(s, pg_char_to_encoding("UTF8"));
    }
    if (a->waiting != NULL) {
        (void)fclose(a->waiting);
    }
    a->waiting = NULL;
    r->script.file = dump;
}

/* The application stands in for a superuser, as it does in the rest of the dump. */
bool
access_act_as_chosen(const struct access *a)
{
    struct staging *s = a->runner->staging;

    if (a->grantor[0] == '\0' || strcmp(a->grantor, s->owner) == 0 ||
        sql_has_row(
            &s->superuser,
            SQL("SELECT FROM pg_roles WHERE rolname = $1::name AND rolsuper", a->grantor))) {
        return false;
    }
    if (act_as(a, a->grantor)) {
        return true;
    }
    char *objection = owners_objection(s, a->grantor);

    report_add(&s->report,
               REPORT_OBJECT,
               "SET ROLE %s: %s ran the following statements instead, because %s",
               a->grantor,
               s->owner,
               objection);
    free(objection);
    return false;
}

void
access_end(struct access *a)
{
    struct staging *s = a->runner->staging;

    (void)fclose(a->own_tables);
    if (a->err->code == HA_OK) {
        set_superusers_encoding(s, PQclientEncoding(s->loader.conn));
        owners_decide(&a->owners, s);
        owners_check_row_security(&a->owners, s, a->own_tables_text);
        set_superusers_encoding(s, pg_char_to_encoding("UTF8"));
    }
    if (a->err->code == HA_OK && json_object_size(a->owners.successors) == 0 &&
        !a->has_chosen_role) {
        report_add(&s->report,
                   REPORT_DIFFERENCE,
                   "All objects belong to %s, because the dump names no owners",
                   s->owner);
    }
    free(a->own_tables_text);
    json_decref(a->owners.successors);
    json_decref(a->owners.users);
}
