#include "tools/hactl/app/foreign_load.h"

#include <stdlib.h>
#include <string.h>

#include "base/quote.h"
#include "tools/hactl/app/access.h"
#include "tools/hactl/app/extension.h"
#include "tools/hactl/app/extension_rights.h"
#include "tools/hactl/app/look_ahead.h"
#include "tools/hactl/app/properties.h"

#define DUPLICATE_SCHEMA "42P06"
#define MISSING_OBJECT RUNNER_UNKNOWN_NAME " 3F000"
/* A setting of another version, or one that only a superuser or the server can change. */
#define NOT_FOR_ROWS RUNNER_NO_PRIVILEGE " 0A000 55P02"
#define REPLICATION_ROLE "session_replication_role"

/* clang-format off */
static const char *const OF_TRANSACTION[] = {
    "INSERT", "UPDATE", "DELETE", "COPY", "SELECT", "WITH", "SET CONSTRAINTS", "SET LOCAL",
    "SAVEPOINT", "RELEASE", "COMMIT", "END", "ROLLBACK", "ABORT", NULL};
static const char *const OF_ROUTINE[] = {
    "CREATE FUNCTION", "CREATE PROCEDURE", "CREATE OR REPLACE FUNCTION",
    "CREATE OR REPLACE PROCEDURE", NULL};
static const char *const HARMLESS_IF_SHORTER[] = {
    "SET LOCAL client_min_messages", "SET LOCAL lock_timeout", "SET LOCAL statement_timeout",
    "SET LOCAL maintenance_work_mem", "SET LOCAL work_mem", "SET LOCAL synchronous_commit", NULL};

static const char ALLOW_REPLICATION_ROLE_SQL[] =
    "SELECT format('GRANT SET ON PARAMETER " REPLICATION_ROLE " TO %I', $1::text)"
    " WHERE current_setting('server_version_num')::int >= 150000";
static const char SET_IF_OTHER_SQL[] =
    "SELECT pg_catalog.set_config($1, $2, false)"
    " WHERE pg_catalog.current_setting($1) OPERATOR(pg_catalog.<>) $2";
/* clang-format on */

struct load {
    struct runner runner;
    struct foreign dump;
    struct access access;
    struct properties properties;
    struct look_ahead ahead;
    bool has_live_extensions;
    bool has_local_setting; /* in the open transaction */
};

/* Each definition is committed separately, so that its failure does not undo the others, and so
 * that the superuser's session does not wait for its locks. Rows keep their transactions. */
static void
end_transaction_before_definition(struct load *l)
{
    struct runner *r = &l->runner;
    const struct sql *loader = &r->staging->loader;
    const bool is_open = PQtransactionStatus(loader->conn) != PQTRANS_IDLE;
    const bool is_local_role = statement_begins(&r->script, "SET LOCAL") &&
                               foreign_find_actor(&r->script) != STATEMENT_NOWHERE;

    l->has_local_setting &= is_open;
    if (is_open && !statement_is_one_of(&r->script, OF_TRANSACTION)) {
        sql_run(loader, SQL("COMMIT"));
    } else if (!is_open && statement_begins(&r->script, "ROLLBACK")) {
        report_add(&r->staging->report,
                   REPORT_OBJECT,
                   "%s: app load has already committed the preceding statements",
                   r->title);
    }
    if (is_local_role ||
        (l->has_local_setting && PQtransactionStatus(loader->conn) == PQTRANS_IDLE)) {
        report_add(&r->staging->report,
                   REPORT_OBJECT,
                   "%s: SET LOCAL cannot cover this statement, because app load commits each "
                   "definition separately. Use SET and RESET instead",
                   r->title);
    }
    l->has_local_setting |= statement_begins(&r->script, "SET LOCAL") &&
                            !statement_is_one_of(&r->script, HARMLESS_IF_SHORTER);
}

/* A dump of one schema uses extensions, but does not create them. */
static void
add_live_extensions(struct load *l)
{
    struct staging *s = l->runner.staging;

    if (!l->has_live_extensions) {
        l->has_live_extensions = true;
        extension_copy_all(s);
        extension_rights_lend(s);
        extension_load_libraries(&s->loader);
        runner_read_path(&l->runner, &s->superuser);
    }
}

/* A leakproof function may see rows that a view or a policy hides, also in the system catalogs. */
static void
remove_leakproof(struct runner *r)
{
    const size_t at = statement_find(&r->script, 0, "LEAKPROOF");

    if (at != STATEMENT_NOWHERE && !statement_has_at(&r->script, at - 1, "NOT")) {
        script_replace_token(&r->script, at, "NOT LEAKPROOF");
        report_add(&r->staging->report,
                   REPORT_DIFFERENCE,
                   "The function is not LEAKPROOF, because only a superuser may declare that: %s",
                   r->title);
    }
}

/* These two forms contain no expression, and affect only the new database. */
static void
try_harmless_statement_as_superuser(struct runner *r)
{
    const struct sql *superuser = &r->staging->superuser;
    const int encoding = PQclientEncoding(r->staging->loader.conn);

    (void)PQsetClientEncoding(superuser->conn, pg_encoding_to_char(encoding));
    if (statement_begins(&r->script, "CREATE PUBLICATION * FOR ALL TABLES")) {
        (void)runner_try_as_superuser(r, r->staging->owner);
    } else if (statement_begins(&r->script, "COMMENT ON EXTENSION * IS") ||
               statement_begins(&r->script, "COMMENT ON SCHEMA * IS")) {
        (void)runner_try(r, superuser);
    }
    (void)PQsetClientEncoding(superuser->conn, "UTF8");
}

static void
run_as_application(struct load *l)
{
    struct runner *r = &l->runner;
    struct staging *s = r->staging;
    const bool is_routine = statement_is_one_of(&r->script, OF_ROUTINE);
    const bool is_schema = statement_begins(&r->script, "CREATE SCHEMA");
    const bool is_optional = statement_begins(&r->script, "COMMENT ON EXTENSION") ||
                             statement_begins(&r->script, "COMMENT ON SCHEMA");

    if (is_routine) {
        remove_leakproof(r);
    }
    if (access_act_as_chosen(&l->access)) {
        (void)runner_try(r, &s->loader);
        runner_report_failure(r);
        return;
    }
    staging_become(s, s->owner);
    (void)runner_try_with_path(r, &s->loader);
    if (runner_failed_with(r, MISSING_OBJECT) && !l->has_live_extensions) {
        add_live_extensions(l);
        (void)runner_try_with_path(r, &s->loader);
    }
    if (runner_failed_with(r, RUNNER_NO_PRIVILEGE) && is_routine) {
        properties_allow_custom_settings(r);
    }
    if (runner_failed_with(r, RUNNER_NO_PRIVILEGE)) {
        (void)runner_try_as_loader(r, s->owner);
    }
    if (runner_failed_with(r, RUNNER_NO_PRIVILEGE)) {
        try_harmless_statement_as_superuser(r);
    }
    if (is_schema) {
        runner_read_path(r, &s->superuser);
    }
    /* The schema public exists already, and a missing extension has been reported. */
    if (!(is_schema && runner_failed_with(r, DUPLICATE_SCHEMA)) &&
        !(is_optional && r->state[0] != '\0')) {
        runner_report_failure(r);
    }
}

/* A setting that this server does not know belongs to a newer or an older version. The replication
 * role turns off triggers and foreign keys, which affects only the new database. */
static void
set_for_session(struct load *l)
{
    struct runner *r = &l->runner;
    struct staging *s = r->staging;
    const bool is_replication_role = strcasestr(r->script.text, REPLICATION_ROLE) != NULL;

    if (is_replication_role) {
        sql_run_each(&s->superuser, &s->superuser, SQL(ALLOW_REPLICATION_ROLE_SQL, s->name));
        staging_become(s, s->name);
    }
    if (runner_try(r, &s->loader)) {
        access_keep(&l->access);
    } else if (runner_failed_with(r, NOT_FOR_ROWS) && !is_replication_role) {
        report_add(&s->report, REPORT_DIFFERENCE, "Left out: %s: %s", r->title, r->message);
    } else if (!runner_failed_with(r, RUNNER_UNKNOWN_OBJECT)) {
        runner_report_failure(r);
    }
}

static void
clean(struct runner *r)
{
    staging_become(r->staging, r->staging->owner);
    if (!runner_try(r, &r->staging->loader) && !runner_failed_with(r, MISSING_OBJECT)) {
        runner_report_failure(r);
    }
}

/* The dump's own grants come after those of the live database, so that they prevail. */
static void
settle_owners(struct load *l)
{
    struct staging *s = l->runner.staging;
    char *path = sql_text(&s->loader, SQL("SHOW search_path"));
    char *replication_role = sql_text(&s->loader, SQL("SHOW " REPLICATION_ROLE));

    if (!l->ahead.has_extension) {
        add_live_extensions(l);
    }
    extension_rights_copy(s);
    staging_copy_grants(s);
    access_apply(&l->access);
    staging_become(s, s->name);
    sql_run(&s->loader, SQL(SET_IF_OTHER_SQL, "search_path", path));
    sql_run(&s->loader, SQL(SET_IF_OTHER_SQL, REPLICATION_ROLE, replication_role));
    free(path);
    free(replication_role);
}

static void
create_extension(struct runner *r)
{
    extension_create_as_dumped(r->staging, &r->script, r->staging->owner);
    extension_rights_lend(r->staging);
    extension_load_libraries(&r->staging->loader);
    runner_read_path(r, &r->staging->superuser);
}

static void
run_item(struct load *l, enum foreign_verdict verdict)
{
    struct runner *r = &l->runner;
    struct report *report = &r->staging->report;

    switch (verdict) {
    case FOREIGN_LEAVE_OUT:
        runner_skip_rows(r);
        break;
    case FOREIGN_NEEDED:
        report_add(report,
                   REPORT_OBJECT,
                   "%.120s: it needs a superuser or reaches beyond this database. Without it, the "
                   "rows or the access to them could differ",
                   r->script.n_tokens > 0 ? r->title : "\\connect");
        break;
    case FOREIGN_CLEAN:
        clean(r);
        break;
    case FOREIGN_NAME:
        report_add(report,
                   REPORT_DIFFERENCE,
                   "Left out, because it needs a superuser or affects the whole cluster: %s",
                   r->title);
        break;
    case FOREIGN_ROLE:
        report_add(report,
                   REPORT_OBJECT,
                   "%s: a dump cannot create roles. Create the role with hactl query, and remove "
                   "this statement",
                   r->title);
        break;
    case FOREIGN_RUN:
        run_as_application(l);
        break;
    case FOREIGN_SESSION:
        set_for_session(l);
        break;
    case FOREIGN_EXTENSION:
        create_extension(r);
        break;
    case FOREIGN_LOCALE:
        properties_take_locale(&l->properties, r);
        break;
    case FOREIGN_DATABASE:
        if (!properties_try(&l->properties, r)) {
            access_keep_or_run(&l->access); /* an extension may define that setting later */
        }
        break;
    case FOREIGN_CONNECT:
        staging_reconnect(r->staging);
        runner_read_path(r, &r->staging->superuser);
        break;
    case FOREIGN_ACCESS:
        access_keep_or_run(&l->access);
        break;
    }
}

static void
read_dump(struct load *l)
{
    struct runner *r = &l->runner;
    struct staging *s = r->staging;

    for (enum script_item item; (item = look_ahead_next(&l->ahead, r)) != SCRIPT_END;) {
        const unsigned n_of_text = l->dump.n_of_text;
        const enum foreign_verdict verdict =
            foreign_judge(&l->dump, item, &r->script, s->superuser.err);

        if (l->dump.n_of_text > n_of_text && l->dump.n_of_text <= 5) {
            report_add(&s->report,
                       REPORT_DIFFERENCE,
                       "Left out, because it is not SQL: %.120s",
                       r->script.text);
        } else if (item == SCRIPT_COMMENT) {
            access_note_comment(&l->access, r->script.text);
        } else if (item == SCRIPT_STATEMENT && verdict != FOREIGN_LEAVE_OUT) {
            end_transaction_before_definition(l);
        }
        if (l->access.waiting != NULL && foreign_needs_owners(verdict, &r->script) &&
            PQtransactionStatus(s->loader.conn) == PQTRANS_IDLE) {
            look_ahead_read(&l->ahead, r, &l->dump, &l->access);
            settle_owners(l);
        } else {
            run_item(l, verdict);
        }
    }
}

static void
check_cluster_dump(const struct cluster_dump *dump, struct staging *s)
{
    if (!dump->is_found && sql_is_well(&s->loader)) {
        (void)err_set(s->loader.err,
                      HA_EINVAL,
                      "this output of pg_dumpall has no database named %s. It has: %s. Choose one "
                      "with --database NAME",
                      dump->wanted,
                      dump->others[0] != '\0' ? dump->others : "none");
    }
    report_add(&s->report,
               REPORT_DIFFERENCE,
               "The file is the output of pg_dumpall, of which only the database %s is loaded. The "
               "roles, their settings and the other databases are left out",
               dump->wanted);
}

static void
check_whole_dump(struct load *l)
{
    struct runner *r = &l->runner;
    struct staging *s = r->staging;

    if (l->dump.is_of_cluster) {
        check_cluster_dump(&l->dump.cluster, s);
    }
    if (l->dump.awaits_end || PQtransactionStatus(s->loader.conn) != PQTRANS_IDLE) {
        runner_refuse_truncated(r);
    }
    if (!l->dump.has_entry && sql_is_well(&s->loader)) {
        (void)err_set(s->loader.err,
                      HA_EINVAL,
                      "%s. To run other SQL, such as a dump made with --data-only, in the existing "
                      "database, use: hactl app psql %s -- -f FILE",
                      l->dump.has_statement
                          ? "the dump contains no tables or other objects. Check that you dumped "
                            "the right database"
                          : "this file is not a PostgreSQL dump, and contains no SQL statement",
                      quote_shell(s->app->name).text);
    }
}

void
foreign_load(struct staging *staging, FILE *dump)
{
    struct load l = {.runner = {.staging = staging, .script = {.file = dump, .allows_text = true}}};
    const char *chosen = staging->app->change.context->options.app.dumped_database;

    l.dump.cluster.wanted = chosen != NULL ? chosen : staging->app->name;
    access_begin(&l.access, &l.runner, &l.properties);
    runner_read_path(&l.runner, &staging->superuser);
    read_dump(&l);
    check_whole_dump(&l);
    if (l.access.waiting != NULL) {
        settle_owners(&l);
    }
    add_live_extensions(&l);
    access_end(&l.access);
    staging_dismiss_loader(staging);
    extension_rights_check(staging);
    properties_report(&l.properties, staging);
    runner_end(&l.runner);
}
