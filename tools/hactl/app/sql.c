#include "tools/hactl/app/sql.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "tools/hactl/backup/lock_table.h"
#include "tools/hactl/gateway/query.h"

static void
ignore_notice(void *data, const char *message)
{
    (void)data;
    (void)message;
}

static int
connect_to(const struct sql_server *server, struct context *login, struct sql *s)
{
    return server->socket_dir != NULL
               ? query_connect_socket(login, server->socket_dir, &s->conn, s->err)
               : query_connect(login, server->picture, server->member, &s->conn, s->err);
}

struct sql
sql_log_in(const struct sql_server *server,
           const char *database,
           const char *role,
           const char *password)
{
    struct context login = *server->context;
    struct sql s = {.err = server->err};

    login.options.uri = (struct uri_options){.database = database, .user = role};
    login.options.query.is_pinned = true;
    login.password = password;
    if (sql_is_well(&s) && connect_to(server, &login, &s) == HA_OK) {
        (void)PQsetNoticeProcessor(s.conn, ignore_notice, NULL);
    }
    return s;
}

struct sql
sql_open_as(const struct sql_server *server,
            const char *database,
            const char *role,
            const char *password)
{
    const struct sql s = sql_log_in(server, database, role, password);

    sql_run(&s,
            SQL(QUERY_UNTRACKED
                "SET search_path = pg_catalog; SELECT set_config(name, '0', false) FROM "
                "pg_settings WHERE name LIKE "
                "'idle%session_timeout'"));
    return s;
}

struct sql
sql_open(const struct sql_server *server, const char *database)
{
    return sql_open_as(server, database, NULL, NULL);
}

void
sql_close(struct sql *s)
{
    PQfinish(s->conn);
    s->conn = NULL;
}

bool
sql_is_well(const struct sql *s)
{
    return s->err->code == HA_OK;
}

/* An application chooses its names, and a terminal obeys control characters. */
static char *
without_controls(char *text)
{
    for (char *at = text; *at != '\0'; at++) {
        *at = (char)(iscntrl((unsigned char)*at) ? ' ' : *at);
    }
    return text;
}

static bool
check(const struct sql *s, const PGresult *r)
{
    const char *message = PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY);

    if (sql_is_well(s) && lock_table_is_blamed(PQresultErrorField(r, PG_DIAG_MESSAGE_HINT))) {
        (void)err_set(s->err, HA_EFAILED, LOCK_TABLE_ADVICE);
    } else if (sql_is_well(s) && PQresultStatus(r) == PGRES_FATAL_ERROR) {
        message = message != NULL ? message : PQerrorMessage(s->conn);
        (void)err_set(s->err,
                      HA_EFAILED,
                      "%s%.*s",
                      PQstatus(s->conn) == CONNECTION_BAD ? "lost the connection to the server: "
                                                          : "",
                      (int)strcspn(message, "\n"),
                      message);
        (void)without_controls(s->err->text);
    }
    return sql_is_well(s);
}

void
sql_take(const struct sql *s, PGresult *take_result)
{
    (void)check(s, take_result);
    PQclear(take_result);
}

/* libpq counts no rows in NULL. */
static PGresult *
ask(const struct sql *s, const char *const *statement)
{
    int n = 0;

    if (!sql_is_well(s)) {
        return NULL;
    }
    while (statement[n + 1] != NULL) {
        n++;
    }
    PGresult *r = n == 0
                      ? PQexec(s->conn, statement[0])
                      : PQexecParams(s->conn, statement[0], n, NULL, statement + 1, NULL, NULL, 0);

    (void)check(s, r);
    return r;
}

void
sql_run(const struct sql *s, const char *const *statement)
{
    PQclear(ask(s, statement));
}

char *
sql_text(const struct sql *s, const char *const *statement)
{
    PGresult *r = ask(s, statement);
    char *text = MUST(strdup(PQntuples(r) > 0 ? PQgetvalue(r, 0, 0) : ""));

    PQclear(r);
    return text;
}

int64_t
sql_number(const struct sql *s, const char *const *statement)
{
    char *text = sql_text(s, statement);
    const int64_t number = strtoll(text, NULL, 10);

    free(text);
    return number;
}

bool
sql_has_row(const struct sql *s, const char *const *statement)
{
    PGresult *r = ask(s, statement);
    const bool has_row = PQntuples(r) > 0;

    PQclear(r);
    return has_row;
}

void
sql_run_each(const struct sql *from, const struct sql *to, const char *const *statement)
{
    PGresult *r = ask(from, statement);

    for (int i = 0; i < PQntuples(r); i++) {
        for (int k = 0; k < PQnfields(r); k++) {
            sql_run(to, SQL(PQgetvalue(r, i, k)));
        }
    }
    PQclear(r);
}

void
sql_refuse(const struct sql *s, const char *const *statement)
{
    char *why = sql_text(s, statement);

    if (*why != '\0') {
        (void)err_set(s->err, HA_EINVAL, "%s", without_controls(why));
    }
    free(why);
}

void
sql_print(const struct sql *s, FILE *to, const char *const *statement)
{
    PGresult *r = ask(s, statement);

    for (int i = 0; i < PQntuples(r); i++) {
        if (PQgetisnull(r, i, 0) == 0) {
            (void)fprintf(to, "%s\n", without_controls(PQgetvalue(r, i, 0)));
        }
    }
    PQclear(r);
}
