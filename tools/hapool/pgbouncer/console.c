/*
 * PgBouncer's admin console. It speaks only the simple query protocol.
 */
#include "tools/hapool/pgbouncer/console.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/system/clock.h"

#define ANSWER_MS 2000

void
console_close(struct console *console)
{
    PQfinish(console->conn);
    console->conn = NULL;
}

static int
fail(int code, const char *text, struct err *err)
{
    return err_set(err, code, "%.*s", (int)strcspn(text, "\n"), text);
}

static int
lose(struct console *console, struct err *err)
{
    const int rc = fail(HA_EUNREACHABLE, PQerrorMessage(console->conn), err);

    console_close(console);
    return rc;
}

/* The user that runs PgBouncer needs no password there. */
static int
open_console(struct console *console, struct err *err)
{
    static const char *const keys[] = {"host", "port", "user", "dbname", "connect_timeout", NULL};
    char port[8];
    const char *const values[] = {console->dir, port, "pgbouncer", "pgbouncer", "3", NULL};

    (void)snprintf(port, sizeof port, "%u", console->port);
    console->conn = PQconnectdbParams(keys, values, 0);
    return PQstatus(console->conn) == CONNECTION_OK ? HA_OK : lose(console, err);
}

static int
wait_result(struct console *console, int ms, struct err *err)
{
    const int64_t end = clock_ms() + ms;

    while (PQisBusy(console->conn)) {
        struct pollfd p = {.fd = PQsocket(console->conn), .events = POLLIN};
        const int64_t left = end - clock_ms();

        if (poll(&p, 1, left > 0 ? (int)left : 0) == 0) {
            return err_set(err, HA_ETIMEOUT, "PgBouncer's admin console does not respond");
        }
        if (!PQconsumeInput(console->conn)) {
            return lose(console, err);
        }
    }
    return HA_OK;
}

/* Reads what is left of the last answer. */
static int
finish(struct console *console, struct err *err)
{
    for (;;) {
        const int rc = wait_result(console, ANSWER_MS, err);
        PGresult *result = rc == HA_OK ? PQgetResult(console->conn) : NULL;

        if (result == NULL) {
            return rc;
        }
        PQclear(result);
    }
}

int
console_send(struct console *console, const char *command, struct err *err)
{
    const int rc = console->conn == NULL ? open_console(console, err) : finish(console, err);

    if (rc != HA_OK) {
        return rc;
    }
    return PQsendQuery(console->conn, command) ? HA_OK : lose(console, err);
}

int
console_wait(struct console *console, int ms, PGresult **rows, struct err *err)
{
    int rc = wait_result(console, ms, err);
    PGresult *result;

    if (rc != HA_OK) {
        return rc;
    }
    result = PQgetResult(console->conn);
    if (PQresultStatus(result) != PGRES_COMMAND_OK && PQresultStatus(result) != PGRES_TUPLES_OK) {
        rc = fail(HA_EREFUSED, PQresultErrorMessage(result), err);
    }
    if (rc == HA_OK && rows != NULL) {
        *rows = result;
    } else {
        PQclear(result);
    }
    return rc;
}

int
console_run(struct console *console, const char *command, PGresult **rows, struct err *err)
{
    if (console_send(console, command, err) != HA_OK ||
        console_wait(console, ANSWER_MS, rows, err) != HA_OK) {
        return err_prefix(err, "%s", command);
    }
    return HA_OK;
}

const char *
console_field(const PGresult *rows, int row, const char *column)
{
    const int number = PQfnumber(rows, column);

    return number < 0 ? "" : PQgetvalue(rows, row, number);
}

int
console_count(struct console *console, const char *column, struct err *err)
{
    PGresult *rows = NULL;
    int sum = 0;

    if (console_run(console, "SHOW POOLS", &rows, err) != HA_OK) {
        return err->code;
    }
    for (int i = 0; i < PQntuples(rows); i++) {
        if (strcmp(console_field(rows, i, "database"), "pgbouncer") != 0) {
            sum += (int)strtol(console_field(rows, i, column), NULL, 10);
        }
    }
    PQclear(rows);
    return sum;
}
