#include "tools/hactl/app/owners.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "tools/hactl/app/swap.h"
#include "trust/secrets/without_tls.h"

/* clang-format off */
/* $1 is the application's database, $2 its owner, and $3 the role. The role may also have every
 * right that the application has anyway. */
static const char OBJECTION_SQL[] =
    "WITH ours AS (SELECT d.oid" SWAP_KEPT " UNION SELECT oid FROM pg_database"
    "  WHERE datname IN ($1, current_database())),"
    " acts AS (SELECT m.* FROM pg_roles r, pg_roles m WHERE r.rolname = $3::name"
    "  AND m.rolname <> '" WITHOUT_TLS_GROUP "'"
    "  AND pg_has_role(r.oid, m.oid, 'MEMBER') AND NOT pg_has_role($2::name, m.oid, 'MEMBER'))"
    " SELECT CASE WHEN $3 NOT IN (SELECT rolname FROM pg_roles)"
    "  THEN 'that role does not exist in this cluster'"
    " WHEN EXISTS (SELECT FROM acts a WHERE rolsuper OR rolcreaterole OR rolreplication"
    "  OR rolname ~ '^(pg|hawser)_'"
    "  OR EXISTS (SELECT FROM pg_auth_members WHERE member = a.oid AND admin_option))"
    "  THEN 'that role is a superuser, or has other rights over the whole cluster'"
    " WHEN EXISTS (SELECT FROM acts a, pg_shdepend WHERE refobjid = a.oid"
    "  AND refclassid = 'pg_authid'::regclass AND dbid NOT IN (TABLE ours)"
    "  AND NOT (classid = 'pg_database'::regclass AND objid IN (TABLE ours)))"
    "  OR EXISTS (SELECT FROM acts a, pg_database d JOIN pg_roles o ON o.oid = datdba"
    "   WHERE d.oid NOT IN (TABLE ours) AND NOT o.rolsuper AND pg_has_role(o.oid, a.oid, 'MEMBER'))"
    "  THEN 'another database also uses that role' END";

static const char IS_SUPERUSER_SQL[] = "SELECT FROM pg_roles WHERE rolname = $1::name AND rolsuper";
static const char IS_MEMBER_SQL[] =
    "SELECT FROM pg_roles WHERE rolname = $2::name AND pg_has_role($1::name, oid, 'MEMBER')";
static const char HAS_ROW_SECURITY_SQL[] =
    "SELECT FROM pg_class c WHERE relrowsecurity AND NOT EXISTS (SELECT FROM pg_depend"
    " WHERE (classid, objid) = (c.tableoid, c.oid) AND deptype = 'e') LIMIT 1";

/* An older dump does not write the schema before a table's name. */
static const char EXPOSED_SQL[] =
    "WITH own AS (SELECT parse_ident(line) AS name FROM unnest(string_to_array($2, chr(1))) line"
    "  WHERE line <> '')"
    " SELECT array_to_string((array_agg(c.oid::regclass::text ORDER BY c.oid))[:3], ', ') ||"
    " CASE WHEN count(*) > 3 THEN format(' and %s more', count(*) - 3) ELSE '' END"
    " FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
    " WHERE relrowsecurity AND pg_get_userbyid(relowner) = $1"
    " AND ARRAY[nspname, relname]::text[] NOT IN (TABLE own)"
    " AND ARRAY[relname]::text[] NOT IN (TABLE own)";
/* clang-format on */

char *
owners_objection(const struct staging *s, const char *role)
{
    return sql_text(&s->superuser, SQL(OBJECTION_SQL, s->app->name, s->owner, role));
}

static void
find_main_owner(struct owners *o, const struct staging *s)
{
    size_t n_ordinary = 0;
    const json_t *unused;
    const char *name;

    json_object_foreach(o->successors, name, unused)
    {
        const bool is_ordinary = !sql_has_row(&s->superuser, SQL(IS_SUPERUSER_SQL, name));

        if (is_ordinary || o->main[0] == '\0') {
            (void)text_copy(o->main, sizeof o->main, name);
        }
        n_ordinary += is_ordinary;
    }
    if (n_ordinary > 1) {
        o->main[0] = '\0';
    }
}

/* If the dump gives the application no rights, it is the dump of an application that had another
 * name and owned everything. With row-level security, a second role may have been that one. */
static bool
is_renamed_application(struct owners *o, const struct staging *s)
{
    bool is_user = false;
    const json_t *has_table;
    const char *name;

    o->has_other_users = json_object_size(o->successors) > 1;
    json_object_foreach(o->users, name, has_table)
    {
        const bool is_main = strcmp(name, o->main) == 0;

        o->has_other_users |= json_is_true(has_table) && !is_main;
        is_user |= !is_main && sql_has_row(&s->superuser, SQL(IS_MEMBER_SQL, s->owner, name));
    }
    return !is_user && !sql_has_row(&s->superuser, SQL(IS_MEMBER_SQL, s->owner, o->main)) &&
           !(o->has_other_users && sql_has_row(&s->superuser, SQL(HAS_ROW_SECURITY_SQL)));
}

void
owners_decide(struct owners *o, struct staging *s)
{
    const char *chosen = s->app->change.context->options.app.owner;
    const char *successor = chosen != NULL && !o->has_unnamed_objects ? chosen : s->owner;
    const json_t *decided;
    const char *name;

    find_main_owner(o, s);
    const bool is_renamed = is_renamed_application(o, s);

    json_object_foreach(o->successors, name, decided)
    {
        if (json_is_string(decided)) {
            continue;
        }
        char *objection = owners_objection(s, name);
        const char *why = strcmp(name, successor) == 0 ? ""
                          : o->has_unnamed_objects
                              ? "the dump was made with --use-set-session-authorization"
                          : is_renamed && strcmp(name, o->main) == 0 && *objection == '\0'
                              ? "that role is the only owner in the dump"
                              : objection;

        if (*why != '\0') {
            report_add(&s->report,
                       REPORT_DIFFERENCE,
                       "The objects of the role %s now belong to %s, because %s",
                       name,
                       successor,
                       why);
        }
        (void)json_object_set_new_nocheck(
            o->successors, name, json_string_nocheck(*why != '\0' ? successor : name));
        free(objection);
    }
}

/* With several owners, the successor must not collect the rights of them all. */
const char *
owners_translate(const struct owners *o, const char *role)
{
    return o->main[0] != '\0' && strcmp(role, o->main) == 0
               ? json_string_value(json_object_get(o->successors, role))
               : role;
}

void
owners_check_row_security(const struct owners *o, struct staging *s, const char *own_tables)
{
    const char *chosen = s->app->change.context->options.app.owner;
    const bool is_accepted = chosen != NULL && strcmp(chosen, s->owner) == 0;
    const bool has_row_security = sql_has_row(&s->superuser, SQL(HAS_ROW_SECURITY_SQL));
    const bool has_same_owner =
        json_object_size(o->successors) == 1 && strcmp(o->main, s->owner) == 0;

    if (!has_row_security || has_same_owner) {
        return;
    }
    char *tables = sql_text(&s->superuser, SQL(EXPOSED_SQL, s->owner, own_tables));

    if (*tables != '\0' && o->has_other_users && !is_accepted) {
        text_make_printable(tables);
        (void)err_set(s->superuser.err,
                      HA_EINVAL,
                      "row-level security would no longer protect %.120s, because %s would become "
                      "the owner, and policies do not apply to an owner. To keep the protection, "
                      "create a role for this application's tables (hactl query -c 'CREATE ROLE "
                      "NAME'), and load a dump that has owners with --owner NAME. If the "
                      "application may own the tables, add --owner %s",
                      tables,
                      s->owner,
                      s->owner);
    } else if (*tables != '\0') {
        report_add(&s->report,
                   REPORT_DIFFERENCE,
                   "Row-level security does not restrict %s in %s, because it is now the owner, "
                   "unless the table has FORCE ROW LEVEL SECURITY",
                   s->owner,
                   tables);
    }
    free(tables);
}
