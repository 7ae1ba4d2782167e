#include "tests/lib/pg_crew.h"

#include <getopt.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define WORKERS_MAX 200
#define OPTIONS_MAX 12

static struct pg_crew *the_crew;
static struct pg_crew_worker workers[WORKERS_MAX];
static unsigned n_workers;
static atomic_bool is_writable[PG_CREW_HOSTS_MAX];
static FILE *out;
static pthread_mutex_t out_lock = PTHREAD_MUTEX_INITIALIZER;

static struct pg_ask_server
server_at(const char *host)
{
    struct pg_ask_server server = the_crew->server;

    server.host = host;
    return server;
}

static void *
probe(void *data)
{
    const unsigned h = (unsigned)(uintptr_t)data;
    const struct pg_ask_server server = server_at(the_crew->hosts[h]);

    pg_ask_watch(&server, the_crew->probe_ms, the_crew->probe_us, &is_writable[h]);
    return NULL;
}

static void *
work(void *data)
{
    const struct pg_crew_worker *w = data;
    const struct pg_ask_server server = server_at(w->host);
    PGconn *conn = NULL;
    uint64_t n = 0;

    while (!pg_ask_is_over) {
        if (!*w->is_writable) {
            PQfinish(conn);
            conn = NULL;
            pg_ask_pause_us(the_crew->look_us);
            continue;
        }
        if (conn == NULL) {
            conn = pg_ask_connect(&server, the_crew->connect_ms);
        }
        if (conn != NULL && !w->step(w, conn, ++n)) {
            PQfinish(conn);
            conn = NULL;
        }
        pg_ask_pause_us(the_crew->pause_us);
    }
    PQfinish(conn);
    return NULL;
}

void
pg_crew_note(const char *fmt, ...)
{
    va_list args;

    (void)pthread_mutex_lock(&out_lock);
    va_start(args, fmt);
    (void)vfprintf(out, fmt, args);
    va_end(args);
    (void)fputc('\n', out);
    (void)fflush(out);
    (void)pthread_mutex_unlock(&out_lock);
}

void
pg_crew_add(struct pg_crew *crew, unsigned host, unsigned n, unsigned first, pg_crew_step step)
{
    for (unsigned i = 0; i < n; i++) {
        if (n_workers == WORKERS_MAX) {
            fprintf(stderr, "too many workers: at most %d\n", WORKERS_MAX);
            exit(2);
        }
        workers[n_workers++] =
            (struct pg_crew_worker){crew->hosts[host], &is_writable[host], first + i, step};
    }
}

void
pg_crew_add_steady(struct pg_crew *crew, unsigned host, unsigned n, pg_crew_step step)
{
    static const atomic_bool ALWAYS = true;

    pg_crew_add(crew, host, n, 0, step);
    for (unsigned i = n_workers - n; i < n_workers; i++) {
        workers[i].is_writable = &ALWAYS;
    }
}

static void
take_option(struct pg_crew *crew, char option, char *value)
{
    switch (option) {
    case 'h':
        crew->n_hosts = pg_ask_split(value, crew->hosts, PG_CREW_HOSTS_MAX);
        break;
    case 'p':
        crew->server.port = value;
        break;
    case 'u':
        crew->server.user = value;
        break;
    case 'd':
        crew->server.db = value;
        break;
    case 'z':
        crew->pause_us = (unsigned)strtoul(value, NULL, 10);
        break;
    case 's':
        crew->seconds = strtol(value, NULL, 10);
        break;
    default:
        out = fopen(value, "w");
        break;
    }
}

bool
pg_crew_parse(struct pg_crew *crew, int argc, char **argv, const struct pg_crew_option *more)
{
    struct option options[OPTIONS_MAX] = {{"hosts", required_argument, NULL, 'h'},
                                          {"port", required_argument, NULL, 'p'},
                                          {"user", required_argument, NULL, 'u'},
                                          {"db", required_argument, NULL, 'd'},
                                          {"pause-us", required_argument, NULL, 'z'},
                                          {"seconds", required_argument, NULL, 's'},
                                          {"out", required_argument, NULL, 'o'}};
    const int n_common = 7;
    int index = 0;
    int c;

    for (int i = 0; more[i].name != NULL && n_common + i < OPTIONS_MAX - 1; i++) {
        options[n_common + i] = (struct option){more[i].name, required_argument, NULL, 1};
    }
    while ((c = getopt_long(argc, argv, "", options, &index)) != -1) {
        if (c == '?') {
            return false;
        }
        if (c == 1) {
            *more[index - n_common].value = (unsigned)strtoul(optarg, NULL, 10);
        } else {
            take_option(crew, (char)c, optarg);
        }
    }
    if (crew->n_hosts == 0 || crew->seconds <= 0 || out == NULL) {
        fprintf(stderr, "%s: --hosts, --seconds and --out are needed\n", argv[0]);
        return false;
    }
    return true;
}

static void
begin(pthread_t *thread, void *(*function)(void *), void *data)
{
    if (pthread_create(thread, NULL, function, data) != 0) {
        abort();
    }
}

int
pg_crew_run(struct pg_crew *crew)
{
    static pthread_t threads[PG_CREW_HOSTS_MAX + WORKERS_MAX];
    unsigned n = 0;

    the_crew = crew;
    pg_ask_end_on_signals();
    for (unsigned h = 0; h < crew->n_hosts; h++) {
        begin(&threads[n++], probe, (void *)(uintptr_t)h);
    }
    for (unsigned i = 0; i < n_workers; i++) {
        begin(&threads[n++], work, &workers[i]);
    }
    pg_ask_until(crew->seconds);
    for (unsigned i = 0; i < n; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    return fclose(out) == 0 ? 0 : 1;
}
