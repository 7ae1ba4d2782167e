#include "tools/hactl/backup/dump.h"

#include <errno.h>
#include <fcntl.h>
#include <libpq-fe.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/system/program.h"
#include "base/system/small_file.h"
#include "base/text.h"
#include "base/try.h"
#include "tools/hactl/backup/hypertable.h"
#include "tools/hactl/backup/lock_table.h"
#include "tools/hactl/common/environment.h"
#include "tools/hactl/common/picture.h"

#define PORT "5432" /* only a part of the socket's name */

/* A name with its schema goes before a table whose own name has a dot, and both go before a name
 * with other capitals or with quotes, as SQL allows them. */
static const char FIND_SQL[] =
    "WITH t AS (SELECT c.oid, format('%I.%I', nspname, relname) AS name, CASE"
    "  WHEN $1 IN (nspname || '.' || relname, format('%I.%I', nspname, relname)) THEN 1"
    "  WHEN $1 = relname::text THEN 2"
    "  WHEN replace($1, '\"', '') IN (relname::text, nspname || '.' || relname) THEN 3"
    "  WHEN lower($1) IN (lower(relname), lower(nspname || '.' || relname)) THEN 4 END AS rank"
    " FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
    " WHERE relkind IN ('r', 'p', 'v', 'm', 'S', 'f') AND relpersistence <> 't')"
    " SELECT count(*), min(oid::int8), string_agg(name, ', ' ORDER BY name) FROM t"
    " WHERE rank = (SELECT min(rank) FROM t)";

/* The rows of a table include those of its partitions, and of the tables that inherit from it. */
static const char FAMILY_SQL[] =
    "WITH RECURSIVE t (oid) AS (SELECT unnest($1::oid[] || $2::oid)"
    "  UNION SELECT inhrelid FROM pg_inherits JOIN t ON t.oid = inhparent)"
    " SELECT array_agg(oid) FROM t";

/* Of an extension's tables, pg_dump only writes the rows of those that users are meant to fill. */
static const char OF_EXTENSION_SQL[] =
    "SELECT format('%s belongs to the extension %s, so its dump would be empty. To get it back,"
    " create that extension again', objid::regclass, extname)"
    " FROM pg_depend JOIN pg_extension e ON (refclassid, refobjid) = (e.tableoid, e.oid)"
    " WHERE classid = 'pg_class'::regclass AND deptype = 'e' AND objid = ANY ($1::oid[])"
    " AND objid <> ALL (coalesce(extconfig, '{}'))";

/* In double quotes pg_dump takes nothing for a pattern. The children of $2 are left out. */
static const char OPTIONS_SQL[] =
    "SELECT format('--table=\"%s\".\"%s\"', replace(nspname, '\"', '\"\"'),"
    " replace(relname, '\"', '\"\"')) FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
    " WHERE c.oid = ANY ($1::oid[])"
    " AND c.oid NOT IN (SELECT inhrelid FROM pg_inherits WHERE inhparent = ANY ($2::oid[]))";

/* Texts, with NULL behind the last. */
struct words {
    char **at;
    size_t n;
};

/* What is dumped. The first of the options is the format, or the section of a plain dump. */
struct selection {
    struct words all;
    struct words without_chunks; /* this and the following only if there are hypertables */
    char *conversion;
    PGresult *rules;
};

static void
add(struct words *w, const char *beginning, const char *rest)
{
    w->at = MUST(realloc(w->at, (w->n + 2) * sizeof *w->at));
    REQUIRE(asprintf(&w->at[w->n++], "%s%s", beginning, rest) >= 0, "there is memory");
    w->at[w->n] = NULL;
}

static void
release(struct words *w)
{
    for (size_t i = 0; i < w->n; i++) {
        free(w->at[i]);
    }
    free(w->at);
}

static int
fail(const PGconn *conn, struct err *err)
{
    const char *why = PQerrorMessage(conn);

    return err_set(err, HA_EFAILED, "%.*s", (int)strcspn(why, "\n"), why);
}

/* `tables` is an array of OIDs. */
static int
add_table(PGconn *conn, const char *name, char **tables, struct err *err)
{
    PGresult *found = PQexecParams(conn, FIND_SQL, 1, NULL, &name, NULL, NULL, 0);
    int rc = HA_OK;

    if (PQresultStatus(found) != PGRES_TUPLES_OK) {
        rc = fail(conn, err);
    } else if (strcmp(PQgetvalue(found, 0, 0), "0") == 0) {
        rc = err_set(err,
                     HA_ENOTFOUND,
                     "database %s had no table %s at that time. Check the table's name, or open "
                     "the backups at another time",
                     PQdb(conn),
                     name);
    } else if (strcmp(PQgetvalue(found, 0, 0), "1") != 0) {
        rc = err_set(err,
                     HA_EINVAL,
                     "--table %s matches several tables. Specify one of: %s",
                     name,
                     PQgetvalue(found, 0, 2));
    } else {
        char *more =
            sql_text(&(struct sql){conn, err}, SQL(FAMILY_SQL, *tables, PQgetvalue(found, 0, 1)));

        free(*tables);
        *tables = more;
        rc = err->code;
    }
    PQclear(found);
    return rc;
}

/* No name of a database is taken for a connection string, here or in PGDATABASE. */
PGconn *
dump_log_in(const json_t *copy, const char *database)
{
    static const char *const KEYS[] = {"host", "port", "user", "options", "dbname", NULL};
    const char *const values[] = {picture_text(copy, "socket_dir"),
                                  PORT,
                                  picture_text(copy, "user"),
                                  picture_text(copy, "options"),
                                  database,
                                  NULL};

    return PQconnectdbParams(KEYS, values, 0);
}

static void
add_options(const struct sql *s, const char *tables, const char *parents, struct words *options)
{
    const char *const values[] = {tables, parents};

    if (!sql_is_well(s)) {
        return;
    }
    PGresult *r = PQexecParams(s->conn, OPTIONS_SQL, 2, NULL, values, NULL, NULL, 0);

    for (int i = 0; i < PQntuples(r); i++) {
        add(options, PQgetvalue(r, i, 0), "");
    }
    sql_take(s, r);
}

/* The dump gets the database's encoding, because the texts that are inserted into it have that. */
static void
select_hypertables(const struct sql *s,
                   const char *tables,
                   const char *hypertables,
                   struct selection *out)
{
    const char *encoding = PQparameterStatus(s->conn, "server_encoding");

    add(&out->all, "--encoding=", encoding);
    add(&out->without_chunks, "", "");
    add(&out->without_chunks, "--encoding=", encoding);
    add_options(s, tables, hypertables, &out->without_chunks);
    out->conversion = hypertable_conversion(s, hypertables);
    out->rules = hypertable_rules(s, hypertables);
}

static int
select_tables(const struct options *o, const json_t *copy, struct selection *out, struct err *err)
{
    struct sql s = {dump_log_in(copy, o->uri.database), err};
    int rc = PQsetClientEncoding(s.conn, "UTF8") == 0 ? HA_OK : fail(s.conn, err);
    char *tables = MUST(strdup("{}"));

    for (int i = 0; rc == HA_OK && i < o->open.n_tables; i++) {
        rc = add_table(s.conn, o->open.tables[i], &tables, err);
    }
    sql_refuse(&s, SQL(OF_EXTENSION_SQL, tables));
    char *hypertables = o->open.n_tables > 0 ? hypertable_find(&s, tables) : MUST(strdup("{}"));
    const bool has_hypertables = sql_is_well(&s) && strcmp(hypertables, "{}") != 0;

    if (sql_is_well(&s)) { /* pg_dump reads its arguments in the database's encoding */
        (void)PQsetClientEncoding(s.conn, PQparameterStatus(s.conn, "server_encoding"));
    }
    add_options(&s, tables, "{}", &out->all);
    if (has_hypertables && o->open.is_custom) {
        (void)err_set(err,
                      HA_EINVAL,
                      "a TimescaleDB hypertable cannot be restored from a dump of single tables in "
                      "the custom format. Run the command again without --format");
    } else if (has_hypertables) {
        select_hypertables(&s, tables, hypertables, out);
    }
    free(hypertables);
    free(tables);
    sql_close(&s);
    return err->code;
}

static int
fail_to_write(struct err *err)
{
    return err_set(
        err, HA_EIO, "the dump is incomplete: %s. Do not use this dump", strerror(errno));
}

/* pg_dump does not notice when the end of its standard output is lost. */
static int
pass_on(int from, FILE *to, struct err *err)
{
    static char bytes[1 << 16];
    ssize_t len;

    while ((len = read(from, bytes, sizeof bytes)) > 0 &&
           small_file_write(fileno(to), bytes, (size_t)len)) {
    }
    return len == 0 ? HA_OK : fail_to_write(err);
}

/* As the owner of the copy, because the agent has named the program. */
pid_t
dump_start(const struct context *c,
           const json_t *copy,
           const char *const *options,
           int *out_fd,
           struct err *err)
{
    const char *socket_dir = picture_text(copy, "socket_dir");
    struct words env = {0};
    struct words argv = {0};
    struct stat owner;
    int ends[2];

    if (lstat(socket_dir, &owner) != 0) {
        return err_set(err, HA_EIO, "%s: %s", socket_dir, strerror(errno));
    }
    add(&argv, picture_text(copy, "bin_dir"), "/pg_dump");
    add(&argv, "--no-password", "");
    for (; *options != NULL; options++) {
        add(&argv, *options, "");
    }
    add(&env, "PGHOST=", socket_dir);
    add(&env, "PGPORT=", PORT);
    add(&env, "PGUSER=", picture_text(copy, "user"));
    add(&env, "PGOPTIONS=", picture_text(copy, "options"));
    add(&env, "PGDATABASE=", c->options.uri.database);
    REQUIRE(pipe2(ends, O_CLOEXEC) == 0, "there are descriptors");
    (void)fflush(NULL);
    const pid_t pid = program_start(&(struct program){.argv = (const char *const *)argv.at,
                                                      .env = env.at,
                                                      .input = PROGRAM_NO_INPUT,
                                                      .out = ends[1],
                                                      .errors = lock_table_watch_dump(),
                                                      .uid = owner.st_uid,
                                                      .gid = owner.st_gid,
                                                      .death_signal = SIGTERM});

    release(&env);
    release(&argv);
    (void)close(ends[1]);
    *out_fd = ends[0];
    if (pid < 0) {
        (void)close(ends[0]);
        return err_set(err,
                       HA_EFAILED,
                       "could not start pg_dump, so no dump was written. Run this command on a "
                       "database member, where pg_dump is installed");
    }
    return pid;
}

static int
run(const struct context *c,
    const json_t *copy,
    const struct words *options,
    const PGresult *rules,
    struct err *err)
{
    int status = 0;
    int fd = -1;
    const pid_t pid = dump_start(c, copy, (const char *const *)options->at, &fd, err);

    if (pid < 0) {
        return err->code;
    }
    FILE *from = MUST(fdopen(fd, "r"));
    const int rc =
        rules == NULL                             ? pass_on(fd, c->out, err)
        : hypertable_rewrite(rules, from, c->out) ? HA_OK
        : ferror(c->out) != 0
            ? fail_to_write(err)
            : err_set(
                  err,
                  HA_EFAILED,
                  "the output of pg_dump ended early, so the dump is incomplete. Do not use it");

    (void)fclose(from);
    const bool has_succeeded = waitpid(pid, &status, 0) == pid && status == 0;

    if (lock_table_end_watch(c->err) && !has_succeeded) {
        return err_set(err, HA_EFAILED, "the dump is incomplete, because " LOCK_TABLE_ADVICE);
    }
    return has_succeeded || rc != HA_OK
               ? rc
               : err_set(err,
                         HA_EFAILED,
                         "pg_dump failed, so the dump is incomplete. Do not use it. Fix the error "
                         "that pg_dump printed above, and run the command again");
}

static const struct words *
with_section(struct words *options, const char *option)
{
    free(options->at[0]);
    options->at[0] = MUST(strdup(option));
    return options;
}

/* The copy is read-only, so the three runs of pg_dump see the same data. */
static int
write_selection(const struct context *c, const json_t *copy, struct selection *s, struct err *err)
{
    if (s->rules == NULL) {
        return run(c, copy, &s->all, NULL, err);
    }
    TRY(run(c, copy, with_section(&s->without_chunks, "--section=pre-data"), s->rules, err));
    (void)fputs(s->conversion, c->out);
    TRY(run(c, copy, with_section(&s->all, "--section=data"), s->rules, err));
    return run(c, copy, with_section(&s->without_chunks, "--section=post-data"), s->rules, err);
}

enum exit_status
dump_write(struct context *c, const json_t *copy)
{
    const char *only = picture_text(copy, "database");
    struct selection selection = {0};
    struct err err = {0};

    if (only[0] != '\0' && c->options.uri.database == NULL) {
        c->options.uri.database = only;
    }
    environment_login(&c->options.uri);
    if (only[0] != '\0' && strcmp(only, c->options.uri.database) != 0) {
        named_fputs("hactl: refused: the open backup copy contains only a different database. Run "
                    "hactl backups close, and then open the backups again\n",
                    c->err);
        return EXIT_REFUSED;
    }
    add(&selection.all, "--format=", c->options.open.is_custom ? "custom" : "plain");
    const enum exit_status status =
        select_tables(&c->options, copy, &selection, &err) != HA_OK ? EXIT_REFUSED
        : write_selection(c, copy, &selection, &err) != HA_OK       ? EXIT_NO
                                                                    : EXIT_YES;

    if (status != EXIT_YES) {
        text_make_printable(err.text);
        named_fprintf(
            c->err, "hactl: %s: %s\n", status == EXIT_NO ? "failed" : "refused", err.text);
    }
    release(&selection.all);
    release(&selection.without_chunks);
    free(selection.conversion);
    PQclear(selection.rules);
    return status;
}
