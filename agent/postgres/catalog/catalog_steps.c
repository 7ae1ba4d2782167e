#include "agent/postgres/catalog/catalog_steps.h"

#include <string.h>

#include "agent/postgres/sql/pg_extension_sql.h"

/* clang-format off */

/*
 * Begins every look, and so holds for the correction that follows in its session. No standby is
 * waited for: the next primary makes what it lacks. A statement with a verifier must not reach the
 * log or a statistics view, even when it fails.
 */
static const char SESSION[] =
    "SET synchronous_commit = local; SET statement_timeout = '590s';" SQL_SHORT_LOCK_WAITS
    "SET log_min_error_statement = panic; SET log_transaction_sample_rate = 0;"
    "SET debug_print_parse = off; SET debug_print_rewritten = off; SET debug_print_plan = off;"
    "SET track_activities = off;";

/* An extension that is not trusted gets a safe schema. Follows `given`: the extension, and the
 * schema or NULL. */
static const char EXTENSION[] =
    " safe AS " SQL_SAFE_SCHEMAS ","
    " available AS (SELECT trusted, requires, coalesce(v.schema, given.schema,"
    "   CASE WHEN trusted OR 'public'" SQL_EQ "ANY (TABLE safe) THEN 'public'"
    "   ELSE 'extensions' END) AS target"
    "  FROM given, pg_catalog.pg_available_extensions e,"
    "   pg_catalog.pg_available_extension_versions v"
    "  WHERE e.name" SQL_EQ "extension AND v.name" SQL_EQ "extension"
    "  AND version" SQL_EQ "default_version)"
    " SELECT (SELECT target FROM available),"
    "  (SELECT nspname FROM available, pg_catalog.pg_namespace WHERE NOT trusted"
    "   AND nspname" SQL_NE "ALL (TABLE safe) AND nspname" SQL_EQ "target),"
    "  (SELECT needed FROM available, pg_catalog.unnest(requires) needed"
    "   WHERE needed" SQL_NE "ALL (SELECT extname FROM pg_catalog.pg_extension) LIMIT 1)"
    " FROM given WHERE extension" SQL_NE "ALL (SELECT extname FROM pg_catalog.pg_extension)";

/* PostGIS 3.3 takes our session's pinned path for the database's, and stores it. */
static const char MEND_SEARCH_PATH[] =
    "UPDATE pg_db_role_setting SET setconfig = array_replace(setconfig, wrong,"
    " 'search_path=\"$user\", public, topology')"
    " FROM concat('search_path=pg_catalog, topology') wrong WHERE wrong = ANY (setconfig)";

/* clang-format on */

enum extension_column { COL_TARGET = 0, COL_UNSAFE, COL_NEEDED };

static bool
is_true(const struct pg_answer *seen, int column)
{
    return pg_answer_get(seen, 0, column)[0] == 't';
}

static void
add_name(struct pg_text *sql, const char *before, const char *name)
{
    if (name != NULL) {
        pg_text_add(sql, "%s", before);
        pg_text_add_name(sql, name);
    }
}

/* Nothing for an option that is not given, here and above. */
static void
add_literal(struct pg_text *sql, const char *before, const char *value)
{
    if (value != NULL) {
        pg_text_add(sql, "%s", before);
        pg_text_add_literal(sql, value);
    }
}

static void
add_limit(struct pg_text *sql, const struct catalog_entry *entry)
{
    const char *limit = catalog_entry_get(entry, CATALOG_CONNECTION_LIMIT, 0);

    if (limit != NULL) {
        pg_text_add(sql, " CONNECTION LIMIT %s", limit);
    }
}

/* --- roles --- */

static void
look_at_role(struct pg_text *sql, const struct catalog_entry *entry, const char *value)
{
    static const char *const COLUMNS[CATALOG_ATTRIBUTE_COUNT] = {
        [CATALOG_LOGIN] = "rolcanlogin",
        [CATALOG_SUPERUSER] = "rolsuper",
        [CATALOG_CREATEDB] = "rolcreatedb",
        [CATALOG_CREATEROLE] = "rolcreaterole",
        [CATALOG_REPLICATION] = "rolreplication",
        [CATALOG_BYPASSRLS] = "rolbypassrls",
        [CATALOG_INHERIT] = "rolinherit",
    };

    (void)value;
    pg_text_add(sql, "%sSELECT true", SESSION);
    for (unsigned key = 0; key < CATALOG_ATTRIBUTE_COUNT; key++) {
        const char *option = catalog_entry_get(entry, (enum catalog_key)key, 0);

        if (option != NULL) {
            pg_text_add(
                sql, " AND %s%s", strncmp(option, "no", 2) == 0 ? "NOT " : "", COLUMNS[key]);
        }
    }
    add_literal(
        sql, " AND rolconnlimit" SQL_EQ, catalog_entry_get(entry, CATALOG_CONNECTION_LIMIT, 0));
    add_literal(sql, " FROM pg_catalog.pg_authid WHERE rolname" SQL_EQ, entry->name);
}

static int
correct_role(struct pg_text *sql,
             const struct catalog_entry *entry,
             const char *value,
             const struct pg_answer *seen,
             struct err *err)
{
    (void)value;
    (void)err;
    if (is_true(seen, 0)) {
        return HA_OK;
    }
    add_name(sql, seen->n_rows == 0 ? "CREATE ROLE " : "ALTER ROLE ", entry->name);
    for (unsigned key = 0; key < CATALOG_ATTRIBUTE_COUNT; key++) {
        const char *option = catalog_entry_get(entry, (enum catalog_key)key, 0);

        if (option != NULL) {
            pg_text_add(sql, " %s", option);
        }
    }
    add_limit(sql, entry);
    return HA_OK;
}

static void
look_at_verifier(struct pg_text *sql, const struct catalog_entry *entry, const char *value)
{
    (void)value;
    pg_text_add(sql, "%s", SESSION);
    add_literal(
        sql, "SELECT rolpassword FROM pg_catalog.pg_authid WHERE rolname" SQL_EQ, entry->name);
}

/* The settings again: a session that avoids the database `postgres` lasts for one question. */
void
catalog_steps_set_verifier(struct pg_text *sql, const char *role, const char *verifier)
{
    pg_text_add(sql, "%s", SESSION);
    add_name(sql, "ALTER ROLE ", role);
    add_literal(sql, " PASSWORD ", verifier);
}

static int
correct_verifier(struct pg_text *sql,
                 const struct catalog_entry *entry,
                 const char *value,
                 const struct pg_answer *seen,
                 struct err *err)
{
    (void)err;
    if (strcmp(pg_answer_get(seen, 0, 0), value) != 0) {
        catalog_steps_set_verifier(sql, entry->name, value);
    }
    return HA_OK;
}

static void
look_at_membership(struct pg_text *sql, const struct catalog_entry *entry, const char *value)
{
    pg_text_add(sql,
                "%sSELECT FROM pg_catalog.pg_auth_members, pg_catalog.pg_authid r,"
                " pg_catalog.pg_authid m WHERE r.oid" SQL_EQ "roleid AND m.oid" SQL_EQ "member",
                SESSION);
    add_literal(sql, " AND r.rolname" SQL_EQ, value);
    add_literal(sql, " AND m.rolname" SQL_EQ, entry->name);
}

static int
correct_membership(struct pg_text *sql,
                   const struct catalog_entry *entry,
                   const char *value,
                   const struct pg_answer *seen,
                   struct err *err)
{
    (void)err;
    if (seen->n_rows == 0) {
        add_name(sql, "GRANT ", value);
        add_name(sql, " TO ", entry->name);
    }
    return HA_OK;
}

/* --- databases --- */

/* The limit -2 marks a database whose DROP was interrupted. */
static void
look_at_database(struct pg_text *sql, const struct catalog_entry *entry, const char *value)
{
    (void)value;
    pg_text_add(sql, "%sSELECT datconnlimit" SQL_EQ "'-2', true", SESSION);
    add_literal(sql,
                " AND pg_catalog.pg_get_userbyid(datdba)" SQL_EQ,
                catalog_entry_get(entry, CATALOG_OWNER, 0));
    add_literal(
        sql, " AND datconnlimit" SQL_EQ, catalog_entry_get(entry, CATALOG_CONNECTION_LIMIT, 0));
    add_literal(sql, " FROM pg_catalog.pg_database WHERE datname" SQL_EQ, entry->name);
}

static int
correct_database(struct pg_text *sql,
                 const struct catalog_entry *entry,
                 const char *value,
                 const struct pg_answer *seen,
                 struct err *err)
{
    const char *owner = catalog_entry_get(entry, CATALOG_OWNER, 0);
    const char *encoding = catalog_entry_get(entry, CATALOG_ENCODING, 0);
    const char *locale = catalog_entry_get(entry, CATALOG_LOCALE, 0);

    (void)value;
    if (is_true(seen, 0)) {
        return err_set(err, HA_EREFUSED, "DROP DATABASE was interrupted; run it again");
    }
    if (seen->n_rows == 0) {
        add_name(sql, "CREATE DATABASE ", entry->name);
        add_name(sql, " OWNER ", owner);
        add_name(sql, " TEMPLATE ", encoding != NULL || locale != NULL ? "template0" : NULL);
        add_literal(sql, " ENCODING ", encoding);
        add_literal(sql, " LOCALE ", locale);
        add_limit(sql, entry);
    } else if (!is_true(seen, 1)) {
        add_name(sql, "ALTER DATABASE ", entry->name);
        add_limit(sql, entry);
        add_name(sql, ";ALTER DATABASE ", owner != NULL ? entry->name : NULL);
        add_name(sql, " OWNER TO ", owner);
    }
    return HA_OK;
}

/* Only a database on which nobody has granted or revoked anything is without a list of rights. */
static void
look_at_privacy(struct pg_text *sql, const struct catalog_entry *entry, const char *value)
{
    (void)value;
    pg_text_add(
        sql,
        "%sSELECT datacl IS NULL, NOT pg_catalog.has_database_privilege('public', oid, 'CONNECT')",
        SESSION);
    add_literal(sql, " FROM pg_catalog.pg_database WHERE datname" SQL_EQ, entry->name);
}

void
catalog_steps_keep_private(struct pg_text *sql,
                           const char *database,
                           const struct pg_answer *seen,
                           struct document *closed)
{
    const struct document_entry known = {DOCUMENT_DATABASE, DOCUMENT_SCOPE_ALL, database, ""};
    struct err full = {0};

    if (is_true(seen, 1)) {
        full.code = document_set(closed, &known, &full);
    } else if (is_true(seen, 0) && document_has(closed, &known)) {
        add_name(sql, "REVOKE ALL ON DATABASE ", database);
        pg_text_add(sql, " FROM PUBLIC");
    } else if (seen->n_rows > 0) {
        (void)document_unset(closed, &known);
    }
}

static void
look_at_encoding(struct pg_text *sql, const struct catalog_entry *entry, const char *value)
{
    pg_text_add(sql, "%sSELECT pg_catalog.pg_encoding_to_char(encoding)", SESSION);
    add_literal(sql, " FROM pg_catalog.pg_database WHERE datname" SQL_EQ, entry->name);
    add_literal(sql, " AND encoding" SQL_NE "pg_catalog.pg_char_to_encoding(", value);
    pg_text_add(sql, ")");
}

/* en_US.UTF-8 and en_US.utf8 are the same, as are C and POSIX. */
#define PLAIN_LOCALE(of)                                                                           \
    "pg_catalog.replace(pg_catalog.replace(pg_catalog.lower(" of "), '-', ''), 'posix', 'c')"

static void
look_at_locale(struct pg_text *sql, const struct catalog_entry *entry, const char *value)
{
    pg_text_add(sql, "%sSELECT has FROM pg_catalog.pg_database,", SESSION);
    add_literal(sql, " pg_catalog.unnest(ARRAY[datcollate, datctype]) has, (SELECT ", value);
    add_literal(sql, "::pg_catalog.text) given(wanted) WHERE datname" SQL_EQ, entry->name);
    pg_text_add(sql, " AND " PLAIN_LOCALE("has") SQL_NE PLAIN_LOCALE("wanted"));
}

static int
refuse_to_convert(struct pg_text *sql,
                  const struct catalog_entry *entry,
                  const char *value,
                  const struct pg_answer *seen,
                  struct err *err)
{
    (void)sql;
    (void)entry;
    (void)value;
    return seen->n_rows == 0 ? HA_OK
                             : err_set(err,
                                       HA_EREFUSED,
                                       "the database already exists with %s, and PostgreSQL cannot "
                                       "change that; configure the existing value instead",
                                       pg_answer_get(seen, 0, 0));
}

static void
look_at_extension(struct pg_text *sql, const struct catalog_entry *entry, const char *value)
{
    const char *schema = catalog_entry_get(entry, CATALOG_EXTENSION_SCHEMA, 0);

    pg_text_add(sql, "%sWITH given(extension, schema) AS (SELECT ", SESSION);
    pg_text_add_literal(sql, value);
    pg_text_add(sql, "::pg_catalog.name, %s", schema == NULL ? "NULL" : "");
    add_literal(sql, "", schema);
    pg_text_add(sql, "::pg_catalog.name),%s", EXTENSION);
}

static int
correct_extension(struct pg_text *sql,
                  const struct catalog_entry *entry,
                  const char *value,
                  const struct pg_answer *seen,
                  struct err *err)
{
    const char *target = pg_answer_get(seen, 0, COL_TARGET);
    const char *unsafe = pg_answer_get(seen, 0, COL_UNSAFE);
    const char *needed = pg_answer_get(seen, 0, COL_NEEDED);

    (void)entry;
    if (seen->n_rows == 0) {
        return HA_OK;
    }
    if (target[0] == '\0') {
        return err_set(
            err, HA_EREFUSED, "this extension is not installed; add its package to the image");
    }
    if (needed[0] != '\0') {
        return err_set(
            err, HA_EREFUSED, "it requires the extension %s, so add that extension first", needed);
    }
    if (unsafe[0] != '\0') {
        return err_set(err,
                       HA_EREFUSED,
                       "it is not a trusted extension, so it would run as a superuser in schema "
                       "%s, where other roles can have objects. Choose another extension_schema, "
                       "or create the extension manually",
                       unsafe);
    }
    add_literal(sql, "SET LOCAL hawser.owner = 'none'; SET LOCAL hawser.extension = ", value);
    add_literal(sql, "; SET LOCAL hawser.schema = ", target);
    pg_text_add(sql,
                ";" SQL_TRIGGERS_OFF "%s;%s" SQL_TRIGGERS_BACK,
                SQL_CREATE_EXTENSION,
                MEND_SEARCH_PATH);
    return HA_OK;
}

static const struct catalog_step STEPS[] = {
    /* clang-format off */
    {"definition",    DOCUMENT_ROLE,     CATALOG_KEY_COUNT,     false, look_at_role,       correct_role},
    {"verifier",      DOCUMENT_ROLE,     CATALOG_VERIFIER,      false, look_at_verifier,   correct_verifier},
    {"password_file", DOCUMENT_ROLE,     CATALOG_PASSWORD_FILE, false, look_at_verifier,   NULL},
    {"member_of",     DOCUMENT_ROLE,     CATALOG_MEMBER_OF,     false, look_at_membership, correct_membership},
    {"definition",    DOCUMENT_DATABASE, CATALOG_KEY_COUNT,     false, look_at_database,   correct_database},
    {"privacy",       DOCUMENT_DATABASE, CATALOG_KEY_COUNT,     false, look_at_privacy,    NULL},
    {"encoding",      DOCUMENT_DATABASE, CATALOG_ENCODING,      false, look_at_encoding,   refuse_to_convert},
    {"locale",        DOCUMENT_DATABASE, CATALOG_LOCALE,        false, look_at_locale,     refuse_to_convert},
    {"extension",     DOCUMENT_DATABASE, CATALOG_EXTENSION,     true,  look_at_extension,  correct_extension},
    /* clang-format on */
};

const struct catalog_step *
catalog_steps_at(size_t i)
{
    return i < HA_COUNT_OF(STEPS) ? &STEPS[i] : NULL;
}
