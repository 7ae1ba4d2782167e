#include "tools/hactl/app/loader.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "tools/hactl/app/extension.h"
#include "tools/hactl/app/foreign.h"
#include "tools/hactl/app/runner.h"

#define INVALID_FUNCTION "42P13" /* also for an aggregate that only a superuser may create */

/* clang-format off */
static const char *const OF_SESSION[] = {"SET", "SELECT pg_catalog . set_config", NULL};
static const char *const OF_IDENTITY[] = {
    "SET SESSION AUTHORIZATION", "RESET SESSION AUTHORIZATION", NULL};
/* These evaluate no expression, and the owner may lack a right that they need. */
static const char *const WITHOUT_CODE[] = {
    "GRANT", "REVOKE", "COMMENT", "SECURITY LABEL", "ALTER SCHEMA", "ALTER DEFAULT PRIVILEGES",
    "CREATE USER MAPPING", "ALTER OPERATOR FAMILY", "ALTER PUBLICATION", NULL};
/* If the owner may not run one of these, a superuser has made the object and given it away. */
static const char *const GIVEN_AWAY[] = {
    "CREATE SERVER", "CREATE PUBLICATION", "CREATE OPERATOR CLASS", "CREATE OPERATOR FAMILY",
    "CREATE FUNCTION", "CREATE PROCEDURE", "CREATE AGGREGATE", "CREATE TYPE", "CREATE FOREIGN TABLE",
    "CREATE TRUSTED PROCEDURAL LANGUAGE", "CREATE PROCEDURAL LANGUAGE", NULL};

/* A dump has the grants last, and may have none for an owner whose rights were taken since. */
static const char LEND_SQL[] =
    "SELECT format('GRANT ALL ON SCHEMA %I TO %I', nspname, $1::name) FROM pg_namespace"
    " WHERE nspname !~ '^(pg_|information_schema$)' AND NOT has_schema_privilege($1, oid, 'CREATE')"
    " UNION ALL SELECT format('GRANT REFERENCES ON %s TO %I', oid::regclass, $1) FROM pg_class"
    " WHERE oid >= 16384 AND relkind IN ('r', 'p') AND relhasindex"
    "  AND NOT has_table_privilege($1, oid, 'REFERENCES')"
    " UNION ALL SELECT format('GRANT USAGE ON FOREIGN SERVER %I TO %I', srvname, $1)"
    " FROM pg_foreign_server WHERE NOT has_server_privilege($1, oid, 'USAGE')";

/* No dump names an extension's owner, who alone can update or drop it. */
static const char OWNER_OF_EXTENSION_SQL[] =
    "SELECT rolname FROM pg_extension JOIN pg_roles r ON r.oid = extowner WHERE NOT rolsuper"
    " AND starts_with($1, format('CREATE EXTENSION IF NOT EXISTS %I ', extname))";
/* clang-format on */

struct loader {
    struct runner runner;
    struct staging *staging;
    char owner[SQL_NAME_MAX]; /* of the next objects; "" = the superuser's session makes them */
    bool is_grantor;          /* the owner is named for a GRANT that it has passed on */
};

/* The server runs a domain's CHECK when it reads a literal of a type that contains the domain, and
 * it simplifies the expression of a generated column or of a partition's bound. pg_dump writes the
 * schema before every type that is not built in. */
static bool
can_run_code(const struct script *s)
{
    for (size_t i = 0; i < s->n_tokens; i++) {
        if (statement_is_string_at(s, i) && statement_has_at(s, i + 1, ": : * .")) {
            return true;
        }
    }
    return s->n_tokens == SCRIPT_TOKENS_MAX || statement_has(s, "GENERATED ALWAYS") ||
           statement_has(s, "PARTITION OF") || statement_has(s, "INITCOND") ||
           statement_has(s, "MINITCOND");
}

static void
run_as_owner(struct loader *l)
{
    struct runner *r = &l->runner;
    struct staging *s = l->staging;

    staging_become(s, l->owner);
    (void)runner_try_with_path(r, &s->loader);
    if (runner_failed_with(r, RUNNER_NO_PRIVILEGE)) {
        sql_run_each(&s->superuser, &s->superuser, SQL(LEND_SQL, s->name));
        (void)runner_try_as_loader(r, l->owner);
    }
    if (runner_failed_with(r, RUNNER_NO_PRIVILEGE " " INVALID_FUNCTION) &&
        statement_is_one_of(&r->script, GIVEN_AWAY) && !can_run_code(&r->script)) {
        (void)runner_try_as_superuser(r, l->owner);
    }
}

/* The server reads the name. The session stays with a superuser, who then owns what it makes. */
static void
change_owner(struct loader *l)
{
    const struct sql *superuser = &l->staging->superuser;

    sql_run(superuser, SQL(l->runner.script.text));
    char *owner =
        sql_text(superuser,
                 SQL("SELECT rolname FROM pg_roles WHERE rolname = session_user AND NOT rolsuper"));

    (void)text_copy(l->owner, sizeof l->owner, owner);
    l->is_grantor = !statement_is_string_at(&l->runner.script, 3);
    if (*owner != '\0') {
        sql_run(superuser, SQL("RESET SESSION AUTHORIZATION"));
    }
    free(owner);
}

static void
create_extension(struct loader *l)
{
    struct runner *r = &l->runner;
    char *owner = sql_text(l->staging->model, SQL(OWNER_OF_EXTENSION_SQL, r->script.text));

    if (*owner != '\0') {
        staging_become(l->staging, owner);
    }
    if (*owner == '\0' || !runner_try(r, &l->staging->loader)) {
        r->state[0] = '\0';
        extension_create_as_dumped(l->staging, &r->script, PQuser(l->staging->superuser.conn));
    }
    extension_load_libraries(&l->staging->loader);
    free(owner);
}

/* The triggers of an extension's tables must fire, although event triggers must not. */
static void
run_as_superuser(struct loader *l)
{
    const struct sql *superuser = &l->staging->superuser;
    const bool is_copy = l->runner.is_copy;

    if (is_copy) {
        sql_run(superuser, SQL("SET session_replication_role = origin"));
    }
    (void)runner_try_with_path(&l->runner, superuser);
    if (is_copy) {
        sql_run(superuser, SQL("SET session_replication_role = replica"));
    }
}

static void
run_statement(struct loader *l)
{
    struct runner *r = &l->runner;

    if (statement_is_one_of(&r->script, OF_IDENTITY)) {
        change_owner(l);
    } else if (statement_is_one_of(&r->script, OF_SESSION)) {
        (void)(runner_try(r, &l->staging->superuser) && runner_try(r, &l->staging->loader));
    } else if (statement_begins(&r->script, "CREATE EXTENSION")) {
        create_extension(l);
    } else if (l->owner[0] == '\0') {
        run_as_superuser(l);
    } else if (statement_is_one_of(&r->script, WITHOUT_CODE) && !l->is_grantor) {
        (void)runner_try(r, &l->staging->superuser);
    } else {
        run_as_owner(l);
    }
    runner_report_failure(r);
}

/* A materialized view is filled as its owner sees the rows, which row_security=off would refuse. */
void
loader_run(struct staging *staging, FILE *dump, int64_t total_bytes)
{
    struct loader l = {
        .runner = {.staging = staging, .script = {.file = dump}, .total_bytes = total_bytes},
        .staging = staging};
    const struct script *script = &l.runner.script;
    bool is_whole = false;

    runner_read_path(&l.runner, staging->model);
    for (enum script_item item; (item = runner_next(&l.runner)) != SCRIPT_END;) {
        is_whole |= item == SCRIPT_COMMENT && strcmp(script->text, FOREIGN_LAST_COMMENT) == 0;
        if (item == SCRIPT_STATEMENT && !statement_begins(script, "SET row_security")) {
            run_statement(&l);
        }
    }
    if (!is_whole) {
        runner_refuse_truncated(&l.runner);
    }
    runner_end(&l.runner);
}
