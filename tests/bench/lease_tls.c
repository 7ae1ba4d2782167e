/*
 * Measures what TLS costs the lease traffic: a request and its grant over the agents' own link,
 * against the same bytes over plain TCP.
 *
 * usage: lease_tls [ROUNDS]
 *
 * Both ends run in this process, on loopback addresses, so the time and the CPU of a round are
 * those of both. The two kinds take turns, with a pause before each round as real renewals have
 * one. All figures are of this machine and this run.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <uv.h>

#include "agent/core/io/message.h"
#include "agent/net/peer/peer.h"
#include "base/require.h"

#define HOLDER "127.0.0.21"
#define GRANTOR "127.0.0.22"
#define SECRET "the secret of a cluster that measures"
#define ROUNDS 2000
#define ROUNDS_MAX 100000
#define PAUSE_MS 2
#define DEADLINE_MS 10000
#define RENEWALS_PER_S (4 * 1000.0 / HA_LEASE_MS_DEFAULT)
#define OTHER_MEMBERS 2

enum kind { PLAIN = 0, TLS, KINDS };

struct bytes {
    char at[MESSAGE_BYTES_MAX];
    size_t len;
};

static uv_loop_t loop;
static uv_timer_t timer;
static bool is_time_over;
static bool is_granted;
static int n_connected;
static struct bytes request;
static struct bytes grant;

static struct peer_link *holder_link;
static struct peer_link *grantor_link;
static uv_tcp_t listener;
static uv_tcp_t holder_tcp;
static uv_tcp_t grantor_tcp;

/* --- the agents' link --- */

static void
on_message(void *data, const struct peer_sender *from, uint8_t type, const void *body, size_t len)
{
    (void)data;
    (void)body;
    (void)len;
    if (type == PEER_LEASE_REQUEST) {
        (void)peer_send(grantor_link, from->address, PEER_LEASE_GRANT, grant.at, grant.len);
    }
    is_granted |= type == PEER_LEASE_GRANT;
}

static void
on_connected(void *data, const char *to, bool is_connected)
{
    (void)data;
    (void)to;
    n_connected += is_connected ? 1 : -1;
}

static void
on_log(void *data, int level, const char *event, const char *text)
{
    (void)data;
    if (level == 0) {
        (void)fprintf(stderr, "%s: %s\n", event, text);
    }
}

static struct peer_link *
open_link(const char *self, uint16_t port)
{
    const struct peer_config config = {
        .loop = &loop,
        .self = self,
        .listen_host = self,
        .port = port,
        .secret = (const uint8_t *)SECRET,
        .secret_len = strlen(SECRET),
        .callbacks = {NULL, on_message, NULL, NULL, on_connected, on_log}};
    struct peer_link *link = NULL;
    struct err err = {0};

    if (peer_open(&config, &link, &err) != HA_OK) {
        (void)fprintf(stderr, "lease_tls: %s\n", err.text);
        exit(1);
    }
    return link;
}

/* --- plain TCP --- */

static void
send_plain(uv_tcp_t *from, struct bytes *bytes)
{
    const uv_buf_t buf = uv_buf_init(bytes->at, (unsigned)bytes->len);
    const int n = uv_try_write((uv_stream_t *)from, &buf, 1);

    ENSURE(n == (int)bytes->len, "an idle connection takes one message");
}

static void
on_alloc(uv_handle_t *handle, size_t size, uv_buf_t *buf)
{
    static char room[MESSAGE_BYTES_MAX];

    (void)handle;
    (void)size;
    *buf = uv_buf_init(room, sizeof room);
}

static void
on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    (void)buf;
    if (n > 0 && stream == (uv_stream_t *)&grantor_tcp) {
        send_plain(&grantor_tcp, &grant);
    } else if (n > 0) {
        is_granted = true;
    }
}

static void
begin_reading(uv_tcp_t *tcp, int status)
{
    ENSURE(status == 0, "a connection over loopback succeeds");
    (void)uv_tcp_nodelay(tcp, 1);
    n_connected += uv_read_start((uv_stream_t *)tcp, on_alloc, on_read) == 0;
}

static void
on_call(uv_stream_t *server, int status)
{
    begin_reading(&grantor_tcp,
                  status == 0 ? uv_accept(server, (uv_stream_t *)&grantor_tcp) : status);
}

static void
on_answered(uv_connect_t *connect, int status)
{
    (void)connect;
    begin_reading(&holder_tcp, status);
}

/* Returns the port that the kernel has chosen. */
static uint16_t
open_plain(void)
{
    static uv_connect_t connect;
    struct sockaddr_in at;
    int len = sizeof at;
    int rc = uv_ip4_addr("127.0.0.1", 0, &at);

    rc |= uv_tcp_init(&loop, &listener);
    rc |= uv_tcp_init(&loop, &holder_tcp);
    rc |= uv_tcp_init(&loop, &grantor_tcp);
    rc |= uv_tcp_bind(&listener, (struct sockaddr *)&at, 0);
    rc |= uv_listen((uv_stream_t *)&listener, 1, on_call);
    rc |= uv_tcp_getsockname(&listener, (struct sockaddr *)&at, &len);
    rc |= uv_tcp_connect(&connect, &holder_tcp, (struct sockaddr *)&at, on_answered);
    ENSURE(rc == 0, "loopback has a free port");
    return ntohs(at.sin_port);
}

/* --- measuring --- */

static void
on_timer(uv_timer_t *handle)
{
    (void)handle;
    is_time_over = true;
}

static void
set_timer(uint64_t ms)
{
    is_time_over = false;
    uv_update_time(&loop);
    (void)uv_timer_start(&timer, on_timer, ms, 0);
}

static void
turn_before_deadline(void)
{
    if (is_time_over) {
        (void)fprintf(stderr, "lease_tls: no answer in %d ms\n", DEADLINE_MS);
        exit(1);
    }
    (void)uv_run(&loop, UV_RUN_ONCE);
}

static double
now_us(clockid_t clock)
{
    struct timespec ts = {0};

    (void)clock_gettime(clock, &ts);
    return (double)ts.tv_sec * 1e6 + (double)ts.tv_nsec / 1e3;
}

/* Returns how long it took, and adds its CPU time. */
static double
round_us(enum kind kind, double *cpu_us)
{
    double begun;
    double cpu_before;
    double took;

    for (set_timer(PAUSE_MS); !is_time_over;) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    set_timer(DEADLINE_MS);
    is_granted = false;
    cpu_before = now_us(CLOCK_PROCESS_CPUTIME_ID);
    begun = now_us(CLOCK_MONOTONIC);
    if (kind == TLS) {
        (void)peer_send(holder_link, GRANTOR, PEER_LEASE_REQUEST, request.at, request.len);
    } else {
        send_plain(&holder_tcp, &request);
    }
    while (!is_granted) {
        turn_before_deadline();
    }
    took = now_us(CLOCK_MONOTONIC) - begun;
    *cpu_us += now_us(CLOCK_PROCESS_CPUTIME_ID) - cpu_before;
    return took;
}

static int
compare(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

static void
measure(size_t rounds)
{
    static const char *const NAMES[KINDS] = {"plain TCP", "the agents' TLS"};
    static double took[KINDS][ROUNDS_MAX];
    double cpu[KINDS] = {0};

    for (size_t i = 0; i < rounds; i++) {
        took[PLAIN][i] = round_us(PLAIN, &cpu[PLAIN]);
        took[TLS][i] = round_us(TLS, &cpu[TLS]);
    }
    (void)printf("%zu requests of %zu bytes, each with its grant; in microseconds\n"
                 "%-16s %8s %8s %8s\n",
                 rounds,
                 request.len,
                 "",
                 "median",
                 "99 %",
                 "CPU");
    for (size_t k = 0; k < KINDS; k++) {
        qsort(took[k], rounds, sizeof took[k][0], compare);
        cpu[k] /= (double)rounds;
        (void)printf("%-16s %8.0f %8.0f %8.0f\n",
                     NAMES[k],
                     took[k][rounds / 2],
                     took[k][rounds * 99 / 100],
                     cpu[k]);
    }
    (void)printf("TLS adds %.4f %% of the default lease to a renewal, and %.1f ms of CPU a minute "
                 "to a cluster of three\n",
                 (took[TLS][rounds / 2] - took[PLAIN][rounds / 2]) / 10 / HA_LEASE_MS_DEFAULT,
                 (cpu[TLS] - cpu[PLAIN]) * OTHER_MEMBERS * RENEWALS_PER_S * 60 / 1000);
}

int
main(int argc, char **argv)
{
    const char *const members[] = {HOLDER, GRANTOR};
    const struct message asked = {.type = MESSAGE_LEASE_REQUEST};
    const struct message granted = {.type = MESSAGE_LEASE_GRANT};
    char *end = NULL;
    const unsigned long rounds = argc > 1 ? strtoul(argv[1], &end, 10) : ROUNDS;
    uint16_t port;

    if (argc > 2 || rounds < 1 || rounds > ROUNDS_MAX || (end != NULL && *end != '\0')) {
        (void)fprintf(stderr, "usage: lease_tls [ROUNDS]; allowed: 1 to %d\n", ROUNDS_MAX);
        return 2;
    }
    request.len = agent_message_encode(&asked, request.at, sizeof request.at);
    grant.len = agent_message_encode(&granted, grant.at, sizeof grant.at);
    (void)uv_loop_init(&loop);
    (void)uv_timer_init(&loop, &timer);
    port = open_plain();
    holder_link = open_link(HOLDER, port);
    grantor_link = open_link(GRANTOR, port);
    peer_set_members(holder_link, members, HA_COUNT_OF(members));
    peer_set_members(grantor_link, members, HA_COUNT_OF(members));
    for (set_timer(DEADLINE_MS); n_connected < 2 * KINDS;) {
        turn_before_deadline();
    }
    measure(rounds);
    return 0;
}
