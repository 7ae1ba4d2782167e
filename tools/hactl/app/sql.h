/*
 * sql.h - a session for work that takes many statements.
 *
 * Errors: the first one stays in `err`, which sessions may share. From then on each call does
 *         nothing and returns nothing, so a caller looks only where it has to decide.
 * Names:  they travel as parameters, and the server's format() quotes them.
 */
#ifndef HA_HACTL_APP_SQL_H
#define HA_HACTL_APP_SQL_H

#include <libpq-fe.h>

#include "tools/hactl/common/hactl.h"

#define SQL_NAME_MAX 64
#define SQL(...) ((const char *const[]){__VA_ARGS__, NULL}) /* a statement, and its parameters */

struct sql {
    PGconn *conn;
    struct err *err;
};

struct sql_server {
    const struct context *context;
    const json_t *picture;
    const json_t *member;
    struct err *err;
    const char *socket_dir; /* of a test restore's server, in place of the member; else NULL */
};

/* As the superuser, with settings that no owner of a database can change. */
struct sql sql_open(const struct sql_server *server, const char *database);
struct sql sql_open_as(const struct sql_server *server,
                       const char *database,
                       const char *role,
                       const char *password);
/* Runs no statement, so it only shows whether the role can log in. */
struct sql sql_log_in(const struct sql_server *server,
                      const char *database,
                      const char *role,
                      const char *password);
void sql_close(struct sql *s);

bool sql_is_well(const struct sql *s);
/* Keeps the error of that result, if it is one, and releases the result. */
void sql_take(const struct sql *s, PGresult *take_result);

void sql_run(const struct sql *s, const char *const *statement);
/* The first value of the first row, or ""; to be freed. */
char *sql_text(const struct sql *s, const char *const *statement);
int64_t sql_number(const struct sql *s, const char *const *statement);
bool sql_has_row(const struct sql *s, const char *const *statement);

/* Each value that `from` answers is a statement for `to`, as with psql's \gexec. */
void sql_run_each(const struct sql *from, const struct sql *to, const char *const *statement);
/* A row in the answer is a refusal, and its value the message. */
void sql_refuse(const struct sql *s, const char *const *statement);
/* Prints each value as a line. */
void sql_print(const struct sql *s, FILE *to, const char *const *statement);

#endif
