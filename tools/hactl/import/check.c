#include "tools/hactl/import/check.h"

#include <gnu/libc-version.h>
#include <locale.h>
#include <stdarg.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/command_name.h"
#include "base/path.h"
#include "tools/hactl/common/environment.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/gateway/query.h"
#include "tools/hactl/import/check_sql.h"

#define MAJOR_MIN 13
#define MAJOR_MAX 19
#define PATH_BYTES 1024

struct checker {
    struct check *out;
    struct source *source;
    const json_t *picture;
    const json_t *leader; /* the member that copies the source, or NULL */
    unsigned major;       /* of the members; 0 = they do not say */
    char lib_dir[PATH_BYTES];
    struct uri_options login; /* POSTGRES_USER and POSTGRES_DB */
    bool has_database;        /* the source has that one */
};

static void find(struct checker *k, const char *level, const char *fmt, ...) HA_PRINTF(3, 4);

/* What several servers or databases have in common is said once. */
static void
find(struct checker *k, const char *level, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    json_t *text = json_vsprintf(named_format(fmt), args);

    va_end(args);
    json_t *finding = json_pack(
        "{s:s, s:o}", "level", level, "text", text != NULL ? text : json_string("(not UTF-8)"));

    for (size_t i = 0; i < json_array_size(k->out->findings); i++) {
        if (json_equal(finding, json_array_get(k->out->findings, i))) {
            json_decref(finding);
            return;
        }
    }
    (void)json_array_append_new(k->out->findings, finding);
    k->out->n_obstacles += strcmp(level, "note") != 0;
    k->out->needs_dump |= strcmp(level, "dump") == 0;
}

/* A question without an answer is an obstacle: nothing passes unseen. */
static void
for_each_row(struct checker *k,
             struct pg_conn *conn,
             const char *sql,
             void (*take)(struct checker *k, const json_t *row))
{
    struct err err = {0};
    json_t *rows = source_ask(conn, sql, &err);

    if (rows == NULL) {
        find(k,
             "change",
             "a query of this check failed, so the source could not be checked in full: %s. If a "
             "permission is missing, run the check as a superuser of the source, with --user",
             err.text);
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        take(k, json_array_get(rows, i));
    }
    json_decref(rows);
}

static void
take_finding(struct checker *k, const json_t *row)
{
    find(k, source_text(row, 0), "%s", source_text(row, 1));
}

/* ---- the way in ---- */

static void
find_login(struct checker *k, const struct source_server *v, const struct err *problem)
{
    const char *const advices[][2] = {
        {"does not support SSL", "set ssl = on on that server, or set HA_SOURCE_SSLMODE=disable"},
        {"pg_hba.conf",
         named_text(
             "add the lines that `hactl import sql` prints to its pg_hba.conf, and reload it")},
        {"password authentication",
         named_text("set the role's password there, as `hactl import sql` shows")},
        {"channel binding", "its pg_hba.conf must use the method scram-sha-256 for this role"},
        {"walsender", "give the role the attribute REPLICATION"},
        {"WAL sender", "give the role the attribute REPLICATION"},
        {"max_wal_senders", "increase max_wal_senders on that server, and restart it"},
        {"database \"postgres\"",
         "it needs a database named postgres that the role is allowed to connect to"},
    };
    const char *advice = "start that server. If it is running, check STANDBY_OF, HA_SOURCE_PORT "
                         "and the server's listen_addresses";
    const char *said = problem->text;
    bool has_answered = strstr(said, "FATAL") != NULL;

    if (problem->code == HA_EAUTH) {
        find(k, "change", "%s: %s", v->address, said);
        return;
    }
    if (!has_answered && strcmp(k->source->sslmode, "verify-full") == 0 &&
        strstr(said, "certificate") != NULL) {
        find(k,
             "change",
             "the certificate of %s cannot be verified: put its CA into HA_TLS_CA_FILE, or set "
             "HA_SOURCE_SSLMODE=require (%s)",
             v->address,
             said);
        return;
    }
    for (size_t i = HA_COUNT_OF(advices); i > 0; i--) {
        if (strstr(said, advices[i - 1][0]) != NULL) {
            advice = advices[i - 1][1];
            has_answered = true;
        }
    }
    find(k,
         "change",
         "%s %s: %s (%s)",
         v->address,
         has_answered ? "refuses the login" : "cannot be reached",
         advice,
         said);
}

static void
check_replication(struct checker *k, const struct source_server *v)
{
    struct pg_conn *conn = NULL;
    struct err err = {0};

    if (source_connect(k->source, v, NULL, &conn, &err) != HA_OK) {
        find_login(k, v, &err);
    } else if (!query_used_password(conn)) {
        find(k,
             "change",
             "%s lets the role %s log in without a password, which is not safe. Put the lines that "
             "`hactl import sql` prints at the top of its pg_hba.conf",
             v->address,
             k->source->role);
    }
    query_close(conn);
}

/* ---- can the files be used here? ---- */

static void
check_major(struct checker *k, const struct source_server *v)
{
    if (v->major < MAJOR_MIN || v->major > MAJOR_MAX) {
        find(k,
             "dump",
             "%s runs PostgreSQL %u, but Hawser supports only versions %d to %d. Move the data "
             "with a dump instead",
             v->address,
             v->major,
             MAJOR_MIN,
             MAJOR_MAX);
    } else if (k->major == 0) {
        find(k,
             "change",
             "no database member of this cluster reports its PostgreSQL version. To see why, run: "
             "hactl status");
    } else if (v->major != k->major) {
        find(k,
             v->major > k->major ? "dump" : "change",
             "%s runs PostgreSQL %u, so this cluster, which runs version %u, cannot replicate from "
             "it. Deploy this cluster with version %u (its image, or its packages and "
             "HA_PG_MAJOR)%s",
             v->address,
             v->major,
             k->major,
             v->major,
             v->major > k->major ? ", or move the data with a dump"
                                 : named_text(", and run hactl upgrade after the import"));
    }
}

static void
check_identity(struct checker *k, const struct source_server *v, const struct source_server *head)
{
    const char *own = picture_text(k->picture, "sysid");
    const bool has_own = own[0] != 0 && strcmp(own, "0") != 0;

    if (strcmp(v->sysid, has_own ? own : head->sysid) != 0) {
        find(k,
             "change",
             "%s has the system identifier %s, but %s has %s, so they are not copies of the same "
             "database. Correct STANDBY_OF%s",
             v->address,
             v->sysid,
             has_own ? "this cluster" : head->address,
             has_own ? own : head->sysid,
             has_own ? ", or deploy again with empty volumes" : "");
    }
}

/* "x86_64-pc-linux-gnu" */
static void
take_platform(struct checker *k, const json_t *row)
{
    const char *platform = source_text(row, 0);
    struct utsname own = {0};

    (void)uname(&own);
    const char *machine = strcmp(own.machine, "ppc64le") == 0 ? "powerpc64le" : own.machine;

    if (strstr(platform, "linux-gnu") == NULL) {
        find(k,
             "dump",
             "the source (%s) does not use the C library glibc, so it sorts text differently, and "
             "its indexes would be invalid in this cluster. Move the data with a dump instead",
             platform);
    } else if (strncmp(platform, machine, strlen(machine)) != 0) {
        find(k,
             "dump",
             "the source (%s) has a different processor architecture than this machine (%s), so "
             "its data files cannot be used here. Move the data with a dump instead",
             platform,
             machine);
    }
}

static void
take_locale(struct checker *k, const json_t *row)
{
    locale_t locale = newlocale(LC_CTYPE_MASK | LC_COLLATE_MASK, source_text(row, 0), (locale_t)0);

    if (locale == (locale_t)0) {
        find(k,
             "change",
             "the source uses a locale that is missing here, so the imported data could not be "
             "used: install the locale %s on every member. With Docker, add it to LOCALES when you "
             "build the image (docs/install/images.md)",
             source_text(row, 0));
    } else {
        freelocale(locale);
    }
}

static void
take_glibc(struct checker *k, const json_t *row)
{
    if (strcmp(source_text(row, 0), gnu_get_libc_version()) != 0) {
        k->out->needs_reindex = true;
        find(k,
             "note",
             "the source sorts text with glibc %s, but this cluster has glibc %s. Run `hactl "
             "reindex` after the cutover, before applications write",
             source_text(row, 0),
             gnu_get_libc_version());
    }
}

static void
take_library(struct checker *k, const json_t *row)
{
    const char *name = source_text(row, 0);
    char path[2 * PATH_BYTES];
    const char *dir = name[0] == '/' ? "" : k->lib_dir;

    (void)PATH_FORMAT(path, "%s/%.900s", dir, name);
    if (access(path, R_OK) == 0) {
        return;
    }
    (void)PATH_FORMAT(path, "%s/%.900s.so", dir, name);
    if (access(path, R_OK) != 0) {
        find(k,
             "change",
             "the source uses an extension or library that is missing here: install the library %s "
             "on every member (no file %s)",
             name,
             path);
    }
}

static void
take_path(struct checker *k, const json_t *row)
{
    if (access(source_text(row, 1), F_OK) != 0) {
        find(k,
             "change",
             "the setting %s refers to %s, which replication does not copy. Copy that path to "
             "every member",
             source_text(row, 0),
             source_text(row, 1));
    }
}

static void
take_unlogged(struct checker *k, const json_t *row)
{
    k->out->n_unlogged++;
    find(k,
         "note",
         "the unlogged table %s will be empty after the cutover, also on the source. To keep its "
         "rows, first run: ALTER TABLE ... SET LOGGED",
         source_text(row, 0));
}

static void
take_database(struct checker *k, const json_t *row)
{
    struct pg_conn *conn = NULL;
    struct err err = {0};

    k->has_database |= strcmp(source_text(row, 0), k->login.database) == 0;
    if (source_connect(k->source, source_head(k->source), source_text(row, 0), &conn, &err) !=
        HA_OK) {
        find(k,
             "change",
             "the database %s cannot be checked: let %s connect to it (%s)",
             source_text(row, 0),
             k->source->user,
             err.text);
    } else {
        for_each_row(k, conn, CHECK_LOCALES, take_locale);
        for_each_row(k, conn, CHECK_GLIBC, take_glibc);
        for_each_row(k, conn, CHECK_FUNCTIONS, take_library);
        for_each_row(k, conn, CHECK_UNLOGGED, take_unlogged);
        for_each_row(k, conn, named_sql(CHECK_ICU), take_finding);
    }
    query_close(conn);
}

/* ---- its roles and settings ---- */

static void
take_superusers(struct checker *k, const json_t *row)
{
    bool is_among = false;
    json_t *names = json_loads(source_text(row, 0), 0, NULL);

    for (size_t i = 0; i < json_array_size(names); i++) {
        is_among = is_among || strcmp(source_text(names, i), k->login.user) == 0;
    }
    if (!is_among) {
        find(k,
             "change",
             "the source has no superuser %s that may log in, so Hawser could not manage the "
             "imported data. In this cluster's environment, set POSTGRES_USER=%s",
             k->login.user,
             source_text(names, 0));
    }
    json_decref(names);
}

static void
check_head(struct checker *k, const struct source_server *head)
{
    for_each_row(k, head->conn, CHECK_PLATFORM, take_platform);
    if (k->out->needs_dump) {
        return;
    }
    if (!head->is_primary && head->has_upstream) {
        find(k,
             "change",
             "%s is a standby, and the import needs the source's primary: add its primary to "
             "STANDBY_OF",
             head->address);
    }
    if (!picture_bool(k->leader, "is_streaming")) {
        for_each_row(k, head->conn, CHECK_ROOM, take_finding);
    }
    for_each_row(k, head->conn, CHECK_SUPERUSERS, take_superusers);
    for_each_row(k, head->conn, named_sql(CHECK_SETTINGS), take_finding);
    for_each_row(k, head->conn, CHECK_PRELOADED, take_library);
    for_each_row(k, head->conn, CHECK_PATHS, take_path);
    for_each_row(k, head->conn, CHECK_DATABASES, take_database);
    if (!k->has_database) {
        find(k,
             "change",
             "the source has no database %s, which this cluster is configured to use. In this "
             "cluster's environment, set POSTGRES_DB=postgres",
             k->login.database);
    }
    if (head->has_patroni) {
        find(k,
             "note",
             "the source is managed by Patroni, which removes replication slots that it does not "
             "know. The import needs the slot other_site, so add it to Patroni's setting `slots`. "
             "Stop Patroni before you switch your applications to this cluster");
    }
}

static void
learn_members(struct checker *k)
{
    const json_t *members = json_object_get(k->picture, "members");
    const char *bin_dir = environment_or("HA_PG_BIN", NULL);

    k->leader = picture_member(k->picture, picture_text(k->picture, "reign.holder"));
    k->major = (unsigned)picture_int(k->leader, "postgres");
    for (size_t i = 0; i < json_array_size(members) && k->major == 0; i++) {
        k->major = (unsigned)picture_int(json_array_get(members, i), "postgres");
    }
    if (bin_dir != NULL) {
        (void)snprintf(k->lib_dir, sizeof k->lib_dir, "%.900s/../lib", bin_dir);
    } else {
        (void)snprintf(k->lib_dir, sizeof k->lib_dir, "/usr/lib/postgresql/%u/lib", k->major);
    }
}

void
check_run(struct source *source, const json_t *picture, struct check *out)
{
    struct checker k = {.out = out, .source = source, .picture = picture};

    *out = (struct check){.findings = json_array()};
    environment_login(&k.login);
    learn_members(&k);
    source_look(source);
    const struct source_server *head = source_head(source);

    for (const struct source_server *v = source->servers; v < source->servers + source->n; v++) {
        if (!v->has_answered) {
            find_login(&k, v, &v->problem);
            continue;
        }
        check_major(&k, v);
        check_identity(&k, v, head);
        /* A stream is proof enough, and may have taken the last WAL sender. */
        if (strcmp(picture_text(k.leader, "upstream"), v->address) != 0 ||
            !picture_bool(k.leader, "is_streaming")) {
            check_replication(&k, v);
        }
    }
    if (head != NULL) {
        check_head(&k, head);
    } else {
        find(&k,
             "note",
             "the other checks were skipped, because hactl could not log in. To run them, specify "
             "a role that can already log in with --user");
    }
}

void
check_print(const struct check *check, const struct source *source, FILE *to)
{
    static const char *const LEVELS[] = {"dump", "change", "note"};
    const struct source_server *head = source_head(source);

    for (size_t level = 0; level < HA_COUNT_OF(LEVELS); level++) {
        for (size_t i = 0; i < json_array_size(check->findings); i++) {
            const json_t *finding = json_array_get(check->findings, i);

            if (strcmp(picture_text(finding, "level"), LEVELS[level]) == 0) {
                (void)fprintf(to, "%-7s %s\n", LEVELS[level], picture_text(finding, "text"));
            }
        }
    }
    if (check->needs_dump && head != NULL) {
        named_fprintf(
            to,
            "This database cannot be imported through replication. Move it with a dump instead:\n"
            "  1. Deploy this cluster again, with empty volumes and without STANDBY_OF.\n"
            "  2. Stop all clients that write to the source.\n"
            "  3. Run: pg_dumpall -h %s -p %s -U SUPERUSER -f all.sql\n"
            "  4. Remove the line ALTER ROLE SUPERUSER from all.sql, because it sets a password.\n"
            "  5. Run: psql \"$(hactl dsn) dbname=postgres\" -U SUPERUSER -f all.sql\n"
            "  6. Read the errors. Only those about roles or databases that already exist are "
            "harmless.\n",
            head->address,
            source->port);
    }
}
