/*
 * pg_crew.h - threads that work on each server of a list while it takes writes.
 *
 * What the clients that record every answer have in common: a prober for each host, so
 * many workers for each host with a session of their own, and a file of lines.
 *
 * Clock:  CLOCK_BOOTTIME.
 * Memory: one crew a program; its hosts and workers are static.
 */
#ifndef HA_TESTS_LIB_PG_CREW_H
#define HA_TESTS_LIB_PG_CREW_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "tests/lib/pg_ask.h"

#define PG_CREW_HOSTS_MAX 9

struct pg_crew_worker;

/* The n-th piece of work. False when the session is of no more use. */
typedef bool (*pg_crew_step)(const struct pg_crew_worker *worker, PGconn *conn, uint64_t n);

struct pg_crew_worker {
    const char *host;
    const atomic_bool *is_writable;
    unsigned number;
    pg_crew_step step;
};

struct pg_crew {
    struct pg_ask_server server; /* its host is each of the list */
    const char *hosts[PG_CREW_HOSTS_MAX];
    unsigned n_hosts;
    unsigned pause_us; /* after each piece of work */
    unsigned look_us;  /* how often a worker looks whether its host takes writes */
    unsigned probe_us; /* how often a host is asked */
    unsigned probe_ms; /* a host that is silent for so long takes no writes */
    unsigned connect_ms;
    long seconds;
};

/* An option with a number, beside those that all have. */
struct pg_crew_option {
    const char *name;
    unsigned *value;
};

/* Reads --hosts --port --user --db --pause-us --seconds --out and `more`, which ends with a NULL.
 * False, and a message, when something is wrong or missing. */
bool pg_crew_parse(struct pg_crew *crew, int argc, char **argv, const struct pg_crew_option *more);

/* `n` more workers for the host; their numbers begin with `first`. */
void
pg_crew_add(struct pg_crew *crew, unsigned host, unsigned n, unsigned first, pg_crew_step step);

/* The same, but they work whether the host takes writes or not. */
void pg_crew_add_steady(struct pg_crew *crew, unsigned host, unsigned n, pg_crew_step step);

/* A line into the file of --out. */
void pg_crew_note(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/* Everybody works for the time of --seconds, or until a signal. The exit status. */
int pg_crew_run(struct pg_crew *crew);

#endif
