/*
 * client - writers and readers that remember every attempt, answered or not.
 *
 * For each host one prober asks whether it takes writes; while it does, W threads
 * write one row at a time there and R threads read how far a writer has come. S threads
 * read the same there while it is a standby. Every attempt becomes a line (times are
 * CLOCK_BOOTTIME, ns):
 *
 *   W sent received outcome host reign timeline lsn writer seq sqlstate
 *   R sent received host reign timeline writer seq
 *   S sent received host writer seq
 *
 * outcome: ok; no (refused by an error, so it must not be there); open (no answer, or a
 * session that broke: it may be there or not). What was not told is a dash. An attempt is
 * waited for long after its host has stopped taking writes: an answer that comes too
 * late is what the checker looks for.
 *
 * usage: client --hosts A,B,C [--port P] [--user U] [--db D] [--writers W] [--readers R]
 *               [--standby-readers S] [--pause-us N] --seconds S --out FILE
 * The password comes from PGPASSFILE. Ends after S seconds or on SIGTERM.
 */
#include <stdio.h>
#include <string.h>

#include "tests/lib/pg_crew.h"

#define PROBE_EVERY_US 20000
#define LOOK_EVERY_US 5000
#define PROBE_MS 1000   /* a server that is silent this long takes no writes */
#define ANSWER_MS 30000 /* so long an attempt is waited for */
#define CONNECT_MS 1500

/* What every answer says of the server that gives it. */
#define SAYS                                                                                       \
    "coalesce(substring(current_setting('ha_fence.status', true) from 'reign ([0-9]+)'), '-'), "   \
    "left(pg_walfile_name(pg_current_wal_insert_lsn()), 8), pg_current_wal_insert_lsn()"

static unsigned n_numbers; /* of writers: all hosts' together */
static atomic_uint last_writer;

static const char *
column(const PGresult *r, int n)
{
    return pg_ask_is_row(r) && n < PQnfields(r) && !PQgetisnull(r, 0, n) ? PQgetvalue(r, 0, n)
                                                                         : "-";
}

/* An error is a refusal only on a session that goes on: one that breaks may have committed. */
static const char *
outcome_of(const PGconn *conn, const PGresult *r)
{
    if (pg_ask_is_row(r)) {
        return "ok";
    }
    if (r != NULL && PQresultStatus(r) == PGRES_FATAL_ERROR && PQstatus(conn) == CONNECTION_OK &&
        PQtransactionStatus(conn) == PQTRANS_IDLE) {
        return "no";
    }
    return "open";
}

static const char *
state_of(const PGresult *r)
{
    const char *state = r == NULL ? NULL : PQresultErrorField(r, PG_DIAG_SQLSTATE);

    return state == NULL ? "-" : state;
}

/* False when the session is of no more use. */
static bool
write_row(const struct pg_crew_worker *w, PGconn *conn, uint64_t seq)
{
    char sql[512];
    uint64_t sent;
    uint64_t received;
    const char *outcome;
    PGresult *r;

    (void)snprintf(sql,
                   sizeof sql,
                   "INSERT INTO hawser_chaos VALUES (%u, %llu, '%s') RETURNING " SAYS,
                   w->number,
                   (unsigned long long)seq,
                   w->host);
    sent = pg_ask_now_ns();
    r = pg_ask(conn, sql, ANSWER_MS);
    received = pg_ask_now_ns();
    outcome = outcome_of(conn, r);
    last_writer = w->number;
    pg_crew_note("W %llu %llu %s %s %s %s %s %u %llu %s",
                 (unsigned long long)sent,
                 (unsigned long long)received,
                 outcome,
                 w->host,
                 column(r, 0),
                 column(r, 1),
                 column(r, 2),
                 w->number,
                 (unsigned long long)seq,
                 state_of(r));
    PQclear(r);
    return strcmp(outcome, "ok") == 0;
}

/* Each time of another writer. */
static bool
read_row(const struct pg_crew_worker *w, PGconn *conn, uint64_t n)
{
    const unsigned writer = (unsigned)((w->number + n) % n_numbers);
    char sql[640];
    uint64_t sent;
    PGresult *r;
    bool is_good;

    /* A standby's answer is of no interest, and it cannot name its WAL file. */
    (void)snprintf(sql,
                   sizeof sql,
                   "SELECT " SAYS ", coalesce((SELECT max(seq) FROM hawser_chaos WHERE writer = "
                   "%u), 0) WHERE NOT pg_is_in_recovery()",
                   writer);
    sent = pg_ask_now_ns();
    r = pg_ask(conn, sql, ANSWER_MS);
    is_good = pg_ask_is_row(r);
    if (is_good) {
        pg_crew_note("R %llu %llu %s %s %s %u %s",
                     (unsigned long long)sent,
                     (unsigned long long)pg_ask_now_ns(),
                     w->host,
                     column(r, 0),
                     column(r, 1),
                     writer,
                     column(r, 3));
    }
    PQclear(r);
    return is_good;
}

/* Mostly of the writer that was answered last, whose row is most likely to be missing. */
static bool
read_on_standby(const struct pg_crew_worker *w, PGconn *conn, uint64_t n)
{
    const unsigned writer = n % 4 == 0 ? (unsigned)(n / 4 % n_numbers) : last_writer;
    const uint64_t sent = pg_ask_now_ns();
    char sql[160];
    PGresult *r;
    bool is_answered;

    (void)snprintf(sql,
                   sizeof sql,
                   "SELECT coalesce(max(seq), 0), pg_is_in_recovery() FROM hawser_chaos WHERE "
                   "writer = %u",
                   writer);
    r = pg_ask(conn, sql, ANSWER_MS);
    is_answered = r != NULL && PQstatus(conn) == CONNECTION_OK;
    if (strcmp(column(r, 1), "t") == 0) {
        pg_crew_note("S %llu %llu %s %u %s",
                     (unsigned long long)sent,
                     (unsigned long long)pg_ask_now_ns(),
                     w->host,
                     writer,
                     column(r, 0));
    } else {
        pg_ask_pause_us(PROBE_EVERY_US);
    }
    PQclear(r);
    return is_answered;
}

int
main(int argc, char **argv)
{
    struct pg_crew crew = {.server = {NULL, "5432", "postgres", "postgres"},
                           .pause_us = 25000,
                           .look_us = LOOK_EVERY_US,
                           .probe_us = PROBE_EVERY_US,
                           .probe_ms = PROBE_MS,
                           .connect_ms = CONNECT_MS};
    unsigned n_writers = 8;
    unsigned n_readers = 2;
    unsigned n_standby_readers = 1;
    const struct pg_crew_option more[] = {{"writers", &n_writers},
                                          {"readers", &n_readers},
                                          {"standby-readers", &n_standby_readers},
                                          {NULL, NULL}};

    if (!pg_crew_parse(&crew, argc, argv, more) || n_writers == 0) {
        return 2;
    }
    n_numbers = crew.n_hosts * n_writers;
    for (unsigned h = 0; h < crew.n_hosts; h++) {
        pg_crew_add(&crew, h, n_writers, h * n_writers, write_row);
        pg_crew_add(&crew, h, n_readers, h * n_readers, read_row);
        pg_crew_add_steady(&crew, h, n_standby_readers, read_on_standby);
    }
    return pg_crew_run(&crew);
}
