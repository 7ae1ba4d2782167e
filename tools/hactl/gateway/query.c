#include "tools/hactl/gateway/query.h"

#include <libpq-fe.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/system/address.h"
#include "base/system/clear_password.h"
#include "base/system/tcp_watch.h"
#include "tools/hactl/common/editor.h"
#include "tools/hactl/common/environment.h"
#include "tools/hactl/common/printable.h"
#include "tools/hactl/common/selection.h"
#include "tools/hactl/membership/ca.h"
#include "tools/hactl/output/rows.h"
#include "tools/hactl/verbs.h"
#include "trust/secrets/secrets.h"

#define KEYWORDS_MAX 24
#define LOGIN_STEP_MS 4000

/* For --pinned. The options of a login outrank what a database's owner has set, and also serve
 * VACUUM and ROLLBACK PREPARED, which cannot follow a SET in one query string. */
#define PINS                                                                                       \
    "-c role=none -c search_path=pg_catalog -c default_transaction_read_only=off "                 \
    "-c statement_timeout=0 -c lock_timeout=0"
#define SOCKET_PORT 5432 /* only a part of the name of a temporary server's socket */
#define TRANSACTION_TIMEOUT_SINCE 170000 /* an earlier server refuses a login with that name */

/* Of pg_type; they are the same in every version. */
enum { OID_BOOL = 16, OID_INT8 = 20, OID_INT2 = 21, OID_INT4 = 23 };

/* The first line of a server's or libpq's message. */
static int
fail(struct err *err, int code, const char *message)
{
    (void)err_set(err, code, "%.*s", (int)strcspn(message, "\n"), message);
    json_t *text = json_string(err->text);
    json_t *clean = printable_copy(text);

    (void)err_set(err, code, "%s", clean != NULL ? json_string_value(clean) : "the request failed");
    json_decref(clean);
    json_decref(text);
    return code;
}

int
query_open_ca_file(struct context *c, struct err *err)
{
    struct trust_material all = {0};
    struct answers answers;
    int fd = -1;

    client_ask_all(&c->agents, "/hawser/ca", &answers);
    if (ca_collect(&answers, &all) && all.cas != NULL) {
        char *pem = trust_material_pem(&all, TRUST_PEM_CAS);

        fd = memfd_create("ca.crt", MFD_CLOEXEC);
        REQUIRE(pem != NULL && fd >= 0 && write(fd, pem, strlen(pem)) == (ssize_t)strlen(pem),
                "there is memory");
        trust_text_free(pem);
    } else {
        (void)err_set(err,
                      HA_EUNREACHABLE,
                      "hactl cannot verify the agents' certificates, so it does not send a "
                      "password to the server. Set HA_TLS_CA_FILE or HA_OBSERVER_SECRET_FILE");
    }
    trust_material_free(&all);
    answers_free(&answers);
    return fd;
}

/* Once, also with --watch. Without one, libpq looks at PGPASSWORD and ~/.pgpass. */
static const char *
password_for(struct context *c, const char *user, struct secret_text *buffer)
{
    if (c->options.query.asks_password && c->password == NULL) {
        c->password = getpass("Password: ");
    }
    if (c->password != NULL) {
        return c->password;
    }
    return environment_password(user, buffer) ? buffer->bytes : NULL;
}

/* In steps, so that each request of the server is seen before libpq answers it. */
static int
log_in_without_tls(PGconn *conn, struct err *err)
{
    PostgresPollingStatusType step = PGRES_POLLING_WRITING;

    while (step != PGRES_POLLING_OK) {
        struct pollfd wanted = {.fd = PQsocket(conn),
                                .events = step == PGRES_POLLING_READING ? POLLIN : POLLOUT};

        if (step == PGRES_POLLING_FAILED || PQstatus(conn) == CONNECTION_BAD) {
            return fail(err, HA_EUNREACHABLE, PQerrorMessage(conn));
        }
        if (poll(&wanted, 1, LOGIN_STEP_MS) != 1) {
            return err_set(err,
                           HA_EUNREACHABLE,
                           "timeout expired while logging in to PostgreSQL. To check that the "
                           "server is running, run: hactl status");
        }
        if (clear_password_is_asked(wanted.fd)) {
            return err_set(err, HA_EAUTH, CLEAR_PASSWORD_REFUSAL);
        }
        step = PQconnectPoll(conn);
    }
    return HA_OK;
}

int
query_log_in(const char *const pairs[][2], size_t n, PGconn **conn, struct err *err)
{
    const char *keys[KEYWORDS_MAX + 2] = {0};
    const char *values[KEYWORDS_MAX + 2] = {0};
    bool is_plain = false;

    REQUIRE(n <= KEYWORDS_MAX, "all keywords fit");
    for (size_t i = 0; i < n; i++) {
        keys[i] = pairs[i][0];
        values[i] = pairs[i][1];
        is_plain |= strcmp(keys[i], "sslmode") == 0 && strcmp(values[i], "disable") == 0;
    }
    if (is_plain) {
        keys[n] = CLEAR_PASSWORD_KEY(PQlibVersion());
        values[n] = CLEAR_PASSWORD_VALUE;
        *conn = PQconnectStartParams(keys, values, 0);
        return log_in_without_tls(*conn, err);
    }
    *conn = PQconnectdbParams(keys, values, 0);
    return PQstatus(*conn) == CONNECTION_OK ? HA_OK
                                            : fail(err, HA_EUNREACHABLE, PQerrorMessage(*conn));
}

bool
query_used_password(const PGconn *conn)
{
    return PQconnectionUsedPassword(conn) != 0;
}

char *
query_verifier(const char *user, const char *password)
{
    /* With the algorithm named, libpq asks no server. It wants a connection object, and one with
     * an unknown keyword goes nowhere. */
    PGconn *conn = PQconnectStart("nowhere=1");
    char *verifier = PQencryptPasswordConn(conn, password, user, "scram-sha-256");

    PQfinish(conn);
    return verifier;
}

static int
log_in(
    struct context *c, const char *address, int64_t port, int ca_fd, PGconn **conn, struct err *err)
{
    struct uri_options login = c->options.uri;
    struct secret_text password = {0};
    char port_text[24];
    char ca_path[40];
    char pins[256];
    const bool is_socket = address[0] == '/'; /* libpq ignores the TLS options there */
    const char *more = c->options.query.more_pins != NULL ? c->options.query.more_pins : "";

    (void)snprintf(pins, sizeof pins, PINS " %s", more);
    environment_login(&login);
    (void)snprintf(port_text, sizeof port_text, "%lld", (long long)port);
    (void)snprintf(ca_path, sizeof ca_path, "/proc/self/fd/%d", ca_fd);
    const char *pairs[][2] = {{"options", c->options.query.is_pinned ? pins : NULL},
                              {"host", address},
                              {"hostaddr", is_socket ? NULL : address},
                              {"port", port_text},
                              {"user", login.user},
                              {"dbname", login.database},
                              {"password", password_for(c, login.user, &password)},
                              {"sslmode", "verify-full"},
                              {"sslrootcert", ca_path},
                              {"gssencmode", "disable"},
                              {"connect_timeout", "10"},
                              {"keepalives_idle", "10"},
                              {"keepalives_interval", "5"},
                              {"keepalives_count", "4"},
                              {"client_encoding", "UTF8"},
                              {"fallback_application_name", "hactl"}};
    int rc = query_log_in((const char *const(*)[2])pairs, HA_COUNT_OF(pairs), conn, err);

    if (rc == HA_OK && c->options.query.is_pinned &&
        PQserverVersion(*conn) >= TRANSACTION_TIMEOUT_SINCE) {
        PQfinish(*conn);
        (void)snprintf(pins, sizeof pins, PINS " %s -c transaction_timeout=0", more);
        rc = query_log_in((const char *const(*)[2])pairs, HA_COUNT_OF(pairs), conn, err);
    }
    if (rc == HA_OK && !is_socket) {
        tcp_watch(PQsocket(*conn));
    }
    key_wipe(&password, sizeof password);
    return rc;
}

static json_t *
text_json(const char *text)
{
    json_t *value = json_string(text);

    return value != NULL ? value : json_string("?");
}

static json_t *
value_json(const PGresult *r, int row, int column)
{
    const char *text = PQgetvalue(r, row, column);
    const Oid type = PQftype(r, column);

    if (PQgetisnull(r, row, column) != 0) {
        return json_null();
    }
    if (type == OID_INT2 || type == OID_INT4 || type == OID_INT8) {
        return json_integer(strtoll(text, NULL, 10));
    }
    return type == OID_BOOL ? json_boolean(text[0] == 't') : text_json(text);
}

static json_t *
result_json(PGresult *r)
{
    json_t *columns = json_array();
    json_t *rows = json_array();

    for (int k = 0; k < PQnfields(r); k++) {
        (void)json_array_append_new(columns, text_json(PQfname(r, k)));
    }
    for (int i = 0; i < PQntuples(r); i++) {
        json_t *row = json_array();

        for (int k = 0; k < PQnfields(r); k++) {
            (void)json_array_append_new(row, value_json(r, i, k));
        }
        (void)json_array_append_new(rows, row);
    }
    return json_pack(
        "{s:o, s:o, s:o}", "columns", columns, "rows", rows, "status", text_json(PQcmdStatus(r)));
}

int
query_connect_socket(struct context *c, const char *directory, PGconn **conn, struct err *err)
{
    return log_in(c, directory, SOCKET_PORT, -1, conn, err);
}

int
query_connect(
    struct context *c, const json_t *picture, const json_t *member, PGconn **conn, struct err *err)
{
    char address[64];

    *conn = NULL;
    if (!address_normalise(picture_text(member, "address"), address)) {
        return err_set(err,
                       HA_EUNREACHABLE,
                       "the agents reported a server address that is not a valid IP address. Check "
                       "that --url or HA_URL is the address of a Hawser agent");
    }
    const int ca_fd = query_open_ca_file(c, err);

    if (ca_fd < 0) {
        return HA_EUNREACHABLE;
    }
    const int rc = log_in(c, address, picture_int(picture, "port_database"), ca_fd, conn, err);

    (void)close(ca_fd);
    return rc;
}

int
query_ask(PGconn *conn, const char *sql, json_t **result, struct err *err)
{
    PGresult *r = PQexec(conn, sql);
    const ExecStatusType status = PQresultStatus(r);
    int rc = HA_OK;

    *result = NULL;
    if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK) {
        *result = result_json(r);
    } else {
        rc = fail(err,
                  HA_EFAILED,
                  PQerrorMessage(conn)[0] != 0
                      ? PQerrorMessage(conn)
                      : named_text("the input contains no SQL statement, or a COPY statement, "
                                   "which hactl query does not support. For COPY, use psql"));
    }
    PQclear(r);
    return rc;
}

void
query_close(PGconn *conn)
{
    PQfinish(conn);
}

int
query_run(struct context *c,
          const json_t *picture,
          const json_t *member,
          const char *sql,
          json_t **result,
          struct err *err)
{
    PGconn *conn;
    int rc = query_connect(c, picture, member, &conn, err);

    *result = NULL;
    if (rc == HA_OK) {
        rc = query_ask(conn, sql, result, err);
    }
    PQfinish(conn);
    return rc;
}

static enum exit_status
query_member(struct context *c, const json_t *picture, const char *sql)
{
    struct err err = {0};
    const json_t *member = selection_one(&c->options, picture, &err);
    const enum row_format format = rows_format(&c->options, FORMAT_TSV);
    json_t *result = NULL;

    if (member == NULL || query_run(c, picture, member, sql, &result, &err) != HA_OK) {
        named_fprintf(c->err, "hactl: %s\n", err.text);
        return err.code == HA_EINVAL         ? EXIT_USAGE
               : err.code == HA_EUNREACHABLE ? EXIT_UNREACHABLE
                                             : EXIT_NO;
    }
    const json_t *columns = json_object_get(result, "columns");

    if (json_array_size(columns) == 0 && (format == FORMAT_TSV || format == FORMAT_PRETTY)) {
        (void)fprintf(c->out, "%s\n", picture_text(result, "status"));
    } else {
        rows_print(c, format, NULL, columns, json_object_get(result, "rows"));
    }
    json_decref(result);
    return EXIT_YES;
}

enum exit_status
verb_query(struct context *c)
{
    const struct query_options *o = &c->options.query;
    struct answers answers;
    size_t len = 0;

    if ((o->command == NULL) == (o->file == NULL)) {
        named_fputs("hactl: usage: hactl query --command SQL, or hactl query --file FILE\n",
                    c->err);
        return EXIT_USAGE;
    }
    char *text = o->file != NULL ? editor_read(o->file, &len, c->err) : strdup(o->command);

    if (text == NULL) {
        return EXIT_USAGE;
    }
    const json_t *best = picture_ask(c, &answers);
    const enum exit_status status = best == NULL ? EXIT_UNREACHABLE : query_member(c, best, text);

    answers_free(&answers);
    free(text);
    return status;
}
