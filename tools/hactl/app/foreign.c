#include "tools/hactl/app/foreign.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"

#define HEADING "-- PostgreSQL database dump"
#define CLUSTER_HEADING "-- PostgreSQL database cluster dump"
#define VERSION "-- Dumped from database version "
#define OWNER_TO " OWNER TO "

/* clang-format off */
static const char *const OF_THAT_SERVER[] = {
    "GRANT ", "REVOKE ", "ALTER DEFAULT PRIVILEGES ", "SET SESSION AUTHORIZATION ",
    "RESET SESSION AUTHORIZATION", "SET ROLE ", "SET default_tablespace ",
    "CREATE DATABASE ", "DROP DATABASE ", "ALTER DATABASE ", "COMMENT ON DATABASE ", "ALTER ROLE ",
    "ALTER EVENT TRIGGER ", "COMMENT ON EVENT TRIGGER ", "COMMENT ON SUBSCRIPTION ", NULL};
static const char *const OF_SUPERUSER[] = {"CREATE EVENT TRIGGER ", "CREATE SUBSCRIPTION ", NULL};
static const char *const OF_CLEAN[] = {
    "DROP ", "ALTER ", "CREATE OR REPLACE VIEW ", "SELECT pg_catalog.lo_unlink", NULL};
static const char *const OPTIONAL[] = {
    "SET ", "COMMENT ON EXTENSION ", "COMMENT ON SCHEMA ", "CREATE SCHEMA ", NULL};
static const char *const OF_PG_DUMP[] = {
    "\\restrict ", "\\unrestrict ", "\\connect ", "\\encoding ", NULL};
/* clang-format on */

/* The role is the last word, and may have any character inside its quotes. */
static bool
changes_owner(const char *text)
{
    size_t n = strlen(text);

    if (!text_begins(text, "ALTER ")) {
        return false;
    }
    for (bool is_quoted = false; n > 0 && (is_quoted || strchr(" '", text[n - 1]) == NULL); n--) {
        is_quoted ^= text[n - 1] == '"';
    }
    return n > strlen(OWNER_TO) && text_begins(text + n - strlen(OWNER_TO), OWNER_TO);
}

static void
read_comment(struct foreign *dump, const char *text, struct err *err)
{
    const long major = text_begins(text, VERSION) ? strtol(text + strlen(VERSION), NULL, 10) : 0;

    if (strcmp(text, CLUSTER_HEADING) == 0) {
        (void)err_set(err,
                      HA_EINVAL,
                      "this file is the output of pg_dumpall, with all roles and databases. Use "
                      "pg_dump to dump a single database instead");
    } else if (major > dump->own_major) {
        (void)err_set(err,
                      HA_EINVAL,
                      "the dump comes from PostgreSQL %ld, but this cluster runs the older version "
                      "%d. Upgrade the cluster first",
                      major,
                      dump->own_major);
    }
    dump->has_heading |= strcmp(text, HEADING) == 0;
    dump->has_entry |= text_begins(text, "-- Name: ") || text_begins(text, "-- Data for Name: ");
}

static enum foreign_verdict
judge_statement(const struct foreign *dump, const char *text)
{
    if (script_is_one_of(text, OF_THAT_SERVER) || changes_owner(text) ||
        (!dump->has_entry && script_is_one_of(text, OF_CLEAN))) {
        return FOREIGN_LEAVE_OUT;
    }
    return text_begins(text, "CREATE EXTENSION ") ? FOREIGN_EXTENSION
           : script_is_one_of(text, OF_SUPERUSER) ? FOREIGN_NAME
           : script_is_one_of(text, OPTIONAL)     ? FOREIGN_TRY
                                                  : FOREIGN_RUN;
}

enum foreign_verdict
foreign_judge(struct foreign *dump, enum script_item item, const char *text, struct err *err)
{
    if (item == SCRIPT_COMMENT) {
        read_comment(dump, text, err);
    } else if (!dump->has_heading) {
        (void)err_set(
            err,
            HA_EINVAL,
            "this file is not a PostgreSQL dump, because it does not begin with \"" HEADING
            "\". Use the unmodified output of pg_dump");
    } else if (item == SCRIPT_COMMAND && !script_is_one_of(text, OF_PG_DUMP)) {
        (void)err_set(err,
                      HA_EINVAL,
                      "the dump contains the psql command %.*s, which pg_dump does not write and "
                      "which Hawser does not run. Use the unmodified output of pg_dump",
                      (int)strcspn(text, " \t"),
                      text);
        text_make_printable(err->text);
    } else if (item == SCRIPT_STATEMENT) {
        return judge_statement(dump, text);
    }
    return FOREIGN_LEAVE_OUT;
}
