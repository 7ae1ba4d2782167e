/*
 * The queue of a full gateway. By itself Pgpool either refuses a client too many at once, or lets
 * it wait without end, and the health check with it.
 *
 * Pgpool has two children more than sessions. One of the two accepts the first client too many, and
 * waits for a session to end; later clients wait behind it, in the kernel's backlog. The other
 * child stays free for the health check, which comes by the Unix socket. Both limits are System V
 * semaphores, because the kernel gives back the share of a child that dies.
 */
#include "tools/hapool/pgpool/preload.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sem.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "tools/hapool/pgpool/standby/request.h"

#define PATIENCE_S 3
#define TICK_MS 50
#define FIRST_BYTES_MS 1000

enum limit { LIMIT_SESSIONS = 0, LIMIT_TCP_CLIENTS, LIMIT_COUNT };

static struct {
    unsigned port;
    unsigned n_sessions; /* 0 = Pgpool is left to itself */
    unsigned wait_ms;
    int semaphores;
    pid_t creator; /* 0 = there are none */
    bool is_held[LIMIT_COUNT];
    enum listener kind; /* of this process's client */
    int64_t came_at;
    int64_t until;  /* that client waits for a session so long */
    bool has_login; /* that client has sent a startup packet, and has a session */
} queue;

/* At the first fork, and not at the start: a script that becomes Pgpool would leave a set
 * behind. */
static void
create_semaphores(void)
{
    unsigned short values[] = {(unsigned short)queue.n_sessions,
                               (unsigned short)(queue.n_sessions + 1)};

    if (queue.creator != 0) {
        return;
    }
    queue.semaphores = semget(IPC_PRIVATE, LIMIT_COUNT, 0600);
    if (queue.semaphores < 0 || semctl(queue.semaphores, 0, SETALL, values) != 0) {
        perror("hapool: queue: the gateway cannot start. Check the limit kernel.sem, because it "
               "cannot create semaphores");
        _exit(EXIT_FAILURE);
    }
    queue.creator = getpid();
}

__attribute__((constructor)) static void
begin(void)
{
    const char *text = getenv(QUEUE_VARIABLE);

    if (text != NULL &&
        sscanf(text, QUEUE_FORMAT, &queue.port, &queue.n_sessions, &queue.wait_ms) == 3 &&
        queue.n_sessions > 0) {
        (void)pthread_atfork(create_semaphores, NULL, NULL);
    }
}

__attribute__((destructor)) static void
end(void)
{
    if (queue.creator == getpid()) {
        (void)semctl(queue.semaphores, 0, IPC_RMID);
    }
}

/* Waits for one tick at most. Semaphores that somebody has removed keep no client out. */
static bool
take(enum limit limit, bool may_wait)
{
    struct sembuf down = {.sem_num = (unsigned short)limit, .sem_op = -1, .sem_flg = SEM_UNDO};
    const struct timespec tick = {.tv_nsec = may_wait ? TICK_MS * 1000000L : 0};

    if (queue.creator == 0 || queue.is_held[limit]) {
        return true;
    }
    queue.is_held[limit] = semtimedop(queue.semaphores, &down, 1, &tick) == 0;
    return queue.is_held[limit] || (errno != EAGAIN && errno != EINTR);
}

void
full_leave(void)
{
    for (unsigned limit = 0; limit < LIMIT_COUNT; limit++) {
        struct sembuf up = {.sem_num = (unsigned short)limit, .sem_op = 1, .sem_flg = SEM_UNDO};

        if (queue.is_held[limit]) {
            (void)semop(queue.semaphores, &up, 1);
            queue.is_held[limit] = false;
        }
    }
}

enum listener
full_listener_kind(int fd)
{
    union {
        struct sockaddr_storage room;
        struct sockaddr any;
        struct sockaddr_in inet; /* IPv6 has its port in the same place */
        struct sockaddr_un local;
    } own = {.room = {0}};
    socklen_t len = sizeof own;

    (void)getsockname(fd, &own.any, &len);
    if (own.any.sa_family == AF_UNIX) {
        const char *dot = strrchr(own.local.sun_path, '.'); /* .s.PGSQL.9999 */

        return dot != NULL && strtoul(dot + 1, NULL, 10) == queue.port ? LISTENER_LOCAL
                                                                       : LISTENER_OTHER;
    }
    return ntohs(own.inet.sin_port) == queue.port ? LISTENER_TCP : LISTENER_OTHER;
}

bool
full_may_accept(enum listener kind)
{
    return kind != LISTENER_TCP || take(LIMIT_TCP_CLIENTS, true);
}

/* The protocol's version, or the code of a request. */
static uint32_t
read_packet(void)
{
    uint32_t words[2500];

    return frontend_read(words, sizeof words) >= 8 ? ntohl(words[1]) : 0;
}

/* libpq and others do not show an error that comes in the place of the answer to their request for
 * TLS, so the error is held back until the client has sent its startup packet. */
static bool
await_startup_packet(void)
{
    const bool is_direct = tls_is_direct();
    uint32_t request = is_direct ? SSL_REQUEST : read_packet();

    if (request == GSS_REQUEST) {
        frontend_write("N", 1);
        request = read_packet();
    }
    if (request != SSL_REQUEST) {
        return true;
    }
    if (!is_direct) {
        frontend_write("S", 1);
    }
    SSL *ssl = SSL_new(SSL_CTX_new(TLS_server_method()));

    if (ssl == NULL || SSL_set_fd(ssl, frontend.fd) != 1 || !tls_accept(ssl, is_direct)) {
        return false;
    }
    (void)read_packet();
    return true;
}

static void
give_up(int number)
{
    (void)number;
    _exit(EXIT_AND_RESTART);
}

static _Noreturn void
refuse_and_exit(const char *sqlstate, const char *message)
{
    (void)signal(SIGALRM, give_up);
    (void)alarm(PATIENCE_S);
    if (frontend.ssl != NULL || await_startup_packet()) {
        frontend_fail(sqlstate, message);
    }
    exit(EXIT_AND_RESTART);
}

/* Nothing was sent on the socket yet, so the kernel counts from the handshake. */
static unsigned
waited_ms(int fd)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof info;

    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 ? info.tcpi_last_data_sent : 0;
}

/* For a client that has no session yet. False if the port was open. */
static bool
await_closed_port(void)
{
    if (queue.kind != LISTENER_TCP || !admission_page()->is_closed) {
        return false;
    }
    const char *refusal = admission_await(frontend.fd, queue.came_at);

    admission_leave();
    if (refusal != NULL) {
        refuse_and_exit("57P03", refusal);
    }
    return true;
}

/* Waits for one tick. An overdue client gets none, or a long queue would add them up. */
static bool
take_session(void)
{
    if (take(LIMIT_SESSIONS, preload_now_ms() < queue.until + TICK_MS)) {
        return true;
    }
    /* Without a primary, waiting logins fill the gateway. A client must learn the cause. */
    if (preload_now_ms() >= queue.until && !await_closed_port()) {
        refuse_and_exit("53300", PGPOOL_FULL);
    }
    return false;
}

bool
full_admit(int fd, enum listener kind)
{
    struct pollfd readable = {.fd = fd, .events = POLLIN};

    queue.kind = kind;
    queue.has_login = false;
    queue.came_at = preload_now_ms() - waited_ms(fd);
    queue.until = queue.came_at + (kind == LISTENER_TCP ? queue.wait_ms : 0);
    (void)poll(&readable, 1, FIRST_BYTES_MS);
    for (;;) {
        const enum opening opening = cancel_peek(fd);

        if (opening == OPENING_CANCEL || opening == OPENING_DONE) {
            return opening == OPENING_CANCEL;
        }
        /* With no server in its own table, Pgpool would drop the client without a reason. */
        if (admission_page()->uses_backlog) {
            (void)await_closed_port();
        }
        if (opening == OPENING_TLS) {
            (void)take(LIMIT_SESSIONS, false); /* a later client must not overtake this one */
            return true;
        }
        if (take_session()) {
            return true;
        }
        cache_close_if_expired();
    }
}

bool
full_has_login(void)
{
    return queue.has_login;
}

int64_t
full_await_port(void)
{
    if (queue.kind != LISTENER_TCP) {
        return queue.came_at;
    }
    const char *refusal = admission_await(frontend.fd, queue.came_at);

    if (refusal != NULL) {
        frontend_fail("57P03", refusal);
    }
    return admission_wait_ends(queue.came_at);
}

void
full_admit_login(void)
{
    const unsigned login_s = alarm(0); /* the wait is no part of authentication_timeout */

    while (frontend.ssl != NULL && !take_session()) {
        cache_close_if_expired();
    }
    (void)full_await_port();
    (void)alarm(login_s);
    queue.has_login = true;
    cache_expire_lost();
    cache_close_if_expired();
}
