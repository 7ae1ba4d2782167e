#include "tools/hactl/app/foreign.h"

#include <string.h>

#include "base/names.h"
#include "base/text.h"

#define HEADING "-- PostgreSQL database dump"
#define CLUSTER_HEADING "-- PostgreSQL database cluster dump"
#define TEXT_LINES_MAX 100
/* These commands of psql change nothing in the database. */
#define HARMLESS_COMMANDS "restrict unrestrict encoding echo qecho warn timing pset"

/* clang-format off */
static const char *const OF_THAT_SERVER[] = {
    "SET row_security", "DROP DATABASE", "ALTER EVENT TRIGGER",
    "COMMENT ON EVENT TRIGGER", "COMMENT ON SUBSCRIPTION", "ALTER SUBSCRIPTION",
    "SET default_tablespace = ''",
    /* ANALYZE collects new statistics after the load. */
    "SELECT * FROM pg_catalog . pg_restore_relation_stats",
    "SELECT * FROM pg_catalog . pg_restore_attribute_stats",
    "SELECT * FROM pg_catalog . pg_restore_extended_stats", NULL};
static const char *const OF_ACCESS[] = {
    "ALTER DEFAULT PRIVILEGES", "CREATE POLICY", "ALTER POLICY", "COMMENT ON POLICY",
    "REFRESH MATERIALIZED VIEW", NULL};
/* These come before the rows, and no later statement depends on them. */
static const char *const OF_EARLY_ACCESS[] = {
    "SET SESSION AUTHORIZATION", "RESET SESSION AUTHORIZATION", "CREATE USER MAPPING",
    "ALTER ROLE * IN DATABASE", "ALTER DATABASE * CONNECTION", NULL};
static const char *const BEFORE_ACTOR[] = {
    "SET ROLE TO", "SET ROLE =", "SET ROLE", "SET SESSION ROLE", "SET LOCAL ROLE", "RESET ROLE",
    "SET SESSION AUTHORIZATION", "SET LOCAL SESSION AUTHORIZATION", "RESET SESSION AUTHORIZATION",
    NULL};
static const char *const OF_DATABASE[] = {"ALTER DATABASE * SET", "COMMENT ON DATABASE", NULL};
static const char *const OF_CLUSTER[] = {
    "CREATE EVENT TRIGGER", "CREATE SUBSCRIPTION", "SET default_tablespace", "ALTER DATABASE",
    "ALTER ROLE * SET", "ALTER ROLE * RESET", "ALTER USER * SET", "ALTER USER * RESET", "GRANT",
    NULL};
static const char *const OF_ROLES_RIGHTS[] = {
    "ALTER ROLE", "ALTER USER", "ALTER GROUP", "DROP ROLE", "DROP USER", "DROP GROUP", "REVOKE",
    "DROP OWNED", "REASSIGN OWNED", NULL};
static const char *const OF_ROLE[] = {"CREATE ROLE", "CREATE USER", "CREATE GROUP", NULL};
static const char *const OF_CLEAN[] = {
    "DROP", "ALTER", "CREATE OR REPLACE VIEW", "SELECT pg_catalog . lo_unlink", NULL};
static const char *const OF_SESSION[] = {"SET", "RESET", "SELECT pg_catalog . set_config", NULL};
/* clang-format on */

size_t
foreign_find_owner(const struct script *s)
{
    const size_t n = s->n_tokens;

    return statement_begins(s, "ALTER") && n > 4 && statement_has_at(s, n - 3, "OWNER TO")
               ? n - 1
               : STATEMENT_NOWHERE;
}

size_t
foreign_find_actor(const struct script *s)
{
    for (const char *const *words = BEFORE_ACTOR; *words != NULL; words++) {
        size_t at = 1;

        for (const char *c = *words; *c != '\0'; c++) {
            at += *c == ' ';
        }
        if (statement_begins(s, *words) && !statement_has_at(s, at, ".")) {
            return statement_has(s, "AUTHORIZATION") && statement_is_string_at(s, at)
                       ? STATEMENT_NOWHERE
                       : at;
        }
    }
    return STATEMENT_NOWHERE;
}

static bool
is_grant_on_object(const struct script *s)
{
    return (statement_begins(s, "GRANT") || statement_begins(s, "REVOKE")) &&
           statement_has(s, "ON");
}

/* After a drop or a renaming, an owner that still waits would go to the wrong object. */
bool
foreign_needs_owners(enum foreign_verdict verdict, const struct script *s)
{
    const size_t actor = foreign_find_actor(s);

    if (verdict == FOREIGN_RUN) {
        return statement_begins(s, "DROP") ||
               (statement_begins(s, "ALTER") &&
                (statement_has(s, "RENAME TO") || statement_has(s, "SET SCHEMA")));
    }
    return verdict == FOREIGN_ACCESS &&
           (statement_is_one_of(s, OF_ACCESS) ||
            (is_grant_on_object(s) && !statement_has(s, "ON DATABASE")) ||
            (actor < s->n_tokens && !statement_has_at(s, actor, "DEFAULT")));
}

/* An editor may have added blanks at the end of the line. */
static bool
is_comment(const char *text, const char *wanted)
{
    return text_begins(text, wanted) &&
           text[strlen(wanted) + strspn(text + strlen(wanted), " \t")] == '\0';
}

static void
read_comment(struct foreign *dump, const char *text, struct err *err)
{
    if (is_comment(text, CLUSTER_HEADING)) {
        dump->is_of_cluster = true;
    } else if (!dump->has_statement &&
               (text_begins(text, "-- MySQL dump") || text_begins(text, "-- MariaDB dump"))) {
        (void)err_set(err,
                      HA_EINVAL,
                      "this file is a dump of MySQL or MariaDB, not a PostgreSQL dump. Convert "
                      "that database first, for example with pgloader");
    }
    dump->awaits_end |= is_comment(text, HEADING) || text_begins(text, "-- Name: ") ||
                        text_begins(text, "-- Data for Name: ");
    if (is_comment(text, FOREIGN_LAST_COMMENT)) {
        dump->cluster.is_inside = false;
        dump->awaits_end = false;
        dump->has_ended = true;
    }
}

static enum foreign_verdict
judge_command(const struct foreign *dump, const char *text, struct err *err)
{
    char name[16];

    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(text + 1, " \t"), text + 1);
    if (names_contain("c connect", name)) {
        return dump->has_entry ? FOREIGN_NEEDED : FOREIGN_CONNECT;
    }
    if (!names_contain(HARMLESS_COMMANDS, name) && !text_begins(text, "\\set ON_ERROR_")) {
        text_make_printable(name);
        (void)err_set(err,
                      HA_EINVAL,
                      "the dump contains the psql command \\%s, which app load does not run. "
                      "Remove that line, or, if you trust the file, run it with: hactl app psql "
                      "NAME -- -f FILE",
                      name);
    }
    return FOREIGN_LEAVE_OUT;
}

static enum foreign_verdict
judge_statement(const struct foreign *dump, const struct script *s)
{
    const bool is_mapping = statement_has_at(s, 1, "USER MAPPING");
    const bool is_in_header = dump->awaits_end && !dump->has_entry; /* of pg_dump's output */

    if (statement_is_one_of(s, OF_THAT_SERVER) ||
        (is_in_header && statement_begins(s, "SET ROLE"))) {
        return FOREIGN_LEAVE_OUT;
    }
    if (statement_is_one_of(s, OF_ACCESS) || statement_is_one_of(s, OF_EARLY_ACCESS) ||
        foreign_find_owner(s) != STATEMENT_NOWHERE || foreign_find_actor(s) != STATEMENT_NOWHERE ||
        is_grant_on_object(s)) {
        return FOREIGN_ACCESS;
    }
    /* pg_dump writes event triggers last, and subscriptions that copy nothing. */
    if (!dump->awaits_end && (statement_begins(s, "CREATE EVENT TRIGGER") ||
                              statement_begins(s, "CREATE SUBSCRIPTION"))) {
        return FOREIGN_NEEDED;
    }
    if (statement_is_one_of(s, OF_DATABASE) && !statement_has_at(s, 3, "SET TABLESPACE")) {
        return FOREIGN_DATABASE;
    }
    return statement_is_one_of(s, OF_CLUSTER) && !is_mapping        ? FOREIGN_NAME
           : statement_is_one_of(s, OF_ROLES_RIGHTS) && !is_mapping ? FOREIGN_NEEDED
           : statement_is_one_of(s, OF_ROLE)                        ? FOREIGN_ROLE
           : is_in_header && statement_is_one_of(s, OF_CLEAN)       ? FOREIGN_LEAVE_OUT
           : !dump->has_entry && statement_is_one_of(s, OF_CLEAN) && !statement_begins(s, "CREATE")
               ? FOREIGN_CLEAN
           : statement_begins(s, "CREATE DATABASE")  ? FOREIGN_LOCALE
           : statement_begins(s, "CREATE EXTENSION") ? FOREIGN_EXTENSION
           : statement_is_one_of(s, OF_SESSION)      ? FOREIGN_SESSION
                                                     : FOREIGN_RUN;
}

enum foreign_verdict
foreign_judge(struct foreign *dump, enum script_item item, struct script *s, struct err *err)
{
    enum foreign_verdict verdict = FOREIGN_LEAVE_OUT;

    if (dump->is_of_cluster) {
        cluster_dump_follow(&dump->cluster, item, s);
        dump->awaits_end = dump->cluster.is_inside;
    }
    if (dump->is_of_cluster && !dump->cluster.is_inside) {
        s->allows_text = true;
        return FOREIGN_LEAVE_OUT;
    }
    if (item == SCRIPT_COMMENT) {
        read_comment(dump, s->text, err);
    } else if (item == SCRIPT_COMMAND) {
        verdict = judge_command(dump, s->text, err);
    } else if (item == SCRIPT_STATEMENT) {
        verdict = judge_statement(dump, s);
        dump->has_statement = true;
        dump->has_ended = false;
    } else if (++dump->n_of_text > TEXT_LINES_MAX && !dump->has_statement &&
               !text_begins(s->text, "pg_dump: ")) {
        (void)err_set(err,
                      HA_EINVAL,
                      "this file is not a PostgreSQL dump, because its first %d lines contain no "
                      "SQL statement. To import a CSV file, use COPY in hactl app psql",
                      TEXT_LINES_MAX);
    }
    if (verdict == FOREIGN_LOCALE && dump->has_entry) {
        (void)err_set(err,
                      HA_EINVAL,
                      "this file contains more than one database. Use pg_dump to dump a single "
                      "database instead");
        verdict = FOREIGN_LEAVE_OUT;
    }
    dump->has_entry |=
        verdict == FOREIGN_EXTENSION || (verdict == FOREIGN_RUN && statement_begins(s, "CREATE"));
    s->allows_text = !dump->has_statement || dump->has_ended;
    return verdict;
}
