#include "tools/hactl/app/foreign_load.h"

#include "base/quote.h"
#include "tools/hactl/app/access.h"
#include "tools/hactl/app/extension.h"
#include "tools/hactl/app/extension_rights.h"
#include "tools/hactl/app/foreign.h"
#include "tools/hactl/app/properties.h"

#define DUPLICATE_SCHEMA "42P06"

/* clang-format off */
static const char *const OF_TRANSACTION[] = {
    "INSERT", "UPDATE", "DELETE", "COPY", "SELECT", "WITH", "SET CONSTRAINTS", "SET LOCAL",
    "SAVEPOINT", "RELEASE", "COMMIT", "END", "ROLLBACK", "ABORT", NULL};
static const char *const OF_ROUTINE[] = {
    "CREATE FUNCTION", "CREATE PROCEDURE", "CREATE OR REPLACE FUNCTION",
    "CREATE OR REPLACE PROCEDURE", NULL};
/* clang-format on */

struct load {
    struct runner runner;
    struct foreign dump;
    struct access access;
    struct properties properties;
};

/* Each definition is committed separately, so that its failure does not undo the others, and so
 * that the superuser's session does not wait for its locks. Rows keep their transactions. */
static void
end_transaction_before_definition(struct runner *r)
{
    const struct sql *loader = &r->staging->loader;
    const bool is_open = PQtransactionStatus(loader->conn) != PQTRANS_IDLE;

    if (is_open && !statement_is_one_of(&r->script, OF_TRANSACTION)) {
        sql_run(loader, SQL("COMMIT"));
    } else if (!is_open && statement_begins(&r->script, "ROLLBACK")) {
        report_add(&r->staging->report,
                   REPORT_OBJECT,
                   "%s: app load has already committed the preceding statements",
                   r->title);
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
run_as_application(struct runner *r)
{
    struct staging *s = r->staging;
    const bool is_routine = statement_is_one_of(&r->script, OF_ROUTINE);
    const bool is_schema = statement_begins(&r->script, "CREATE SCHEMA");
    const bool is_optional = statement_begins(&r->script, "COMMENT ON EXTENSION") ||
                             statement_begins(&r->script, "COMMENT ON SCHEMA");

    if (is_routine) {
        remove_leakproof(r);
    }
    staging_become(s, s->owner);
    (void)runner_try_with_path(r, &s->loader);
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

/* A setting that this server does not know belongs to a newer or an older version. */
static void
set_for_session(struct load *l)
{
    struct runner *r = &l->runner;
    const bool is_in_transaction = PQtransactionStatus(r->staging->loader.conn) != PQTRANS_IDLE;

    if (runner_try(r, &r->staging->loader)) {
        access_add(&l->access, &r->script);
    } else if (is_in_transaction) {
        runner_report_failure(r);
    } else if (r->state[0] != '\0' && !runner_failed_with(r, RUNNER_UNKNOWN_OBJECT)) {
        report_add(
            &r->staging->report, REPORT_DIFFERENCE, "Left out: %s: %s", r->title, r->message);
    }
}

static void
create_extension(struct runner *r)
{
    extension_create_as_dumped(r->staging, &r->script);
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
        run_as_application(r);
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
            access_add(&l->access, &r->script); /* an extension may define that setting later */
        }
        break;
    case FOREIGN_CONNECT:
        staging_reconnect(r->staging);
        runner_read_path(r, &r->staging->superuser);
        break;
    case FOREIGN_ACCESS:
        access_add(&l->access, &r->script);
        break;
    }
}

static void
read_dump(struct load *l)
{
    struct runner *r = &l->runner;
    struct staging *s = r->staging;

    for (enum script_item item; (item = runner_next(r)) != SCRIPT_END;) {
        const enum foreign_verdict verdict =
            foreign_judge(&l->dump, item, &r->script, s->superuser.err);

        if (item == SCRIPT_TEXT && l->dump.n_of_text <= 5) {
            report_add(&s->report,
                       REPORT_DIFFERENCE,
                       "Left out, because it is not SQL: %.120s",
                       r->script.text);
        } else if (item == SCRIPT_COMMENT) {
            access_note_comment(&l->access, r->script.text);
        } else if (item == SCRIPT_STATEMENT && verdict != FOREIGN_LEAVE_OUT) {
            end_transaction_before_definition(r);
        }
        run_item(l, verdict);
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

    access_begin(&l.access, staging);
    staging_hand_over(staging);
    runner_read_path(&l.runner, &staging->superuser);
    read_dump(&l);
    extension_copy_all(staging);
    extension_rights_copy(staging);
    staging_copy_grants(staging);
    access_apply(&l.access, &l.runner, &l.properties);
    staging_dismiss_loader(staging);
    extension_rights_check(staging);
    properties_report(&l.properties, staging);
    runner_end(&l.runner);
}
