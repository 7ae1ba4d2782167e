/*
 * Decides who handles a session's messages: Pgpool, or the copying loop.
 *
 * Pgpool logs the client in, and reads only one message at a time, so no statement gets into its
 * buffer. Then Pgpool calls select() for the client and the servers, and the copying runs inside
 * that call. Pgpool gets an idle session back for one of its own commands, for the client's
 * Terminate, and once a second for client_idle_limit. Any other end of a session ends the process.
 */
#include "tools/hapool/pgpool/preload.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "tools/hapool/pgpool/sql/copy_preload.h"
#include "tools/hapool/pgpool/sql/intent.h"

/* Pgpool accepts an answer of this size to its challenge, and ends it beyond its buffer. */
#define PGPOOL_ANSWER_SIZE 1024

enum phase {
    PHASE_LOGIN = 0,
    PHASE_PGPOOL,  /* Pgpool interprets the messages, or has yet to give the session up */
    PHASE_ROUTING, /* route_preload.c asks Pgpool for the server */
    PHASE_COPYING, /* a write of Pgpool would land among the client's messages */
    PHASE_LENT,    /* the session is idle, and Pgpool may use its server */
};

static enum passing passing;
static struct side server;

static struct session {
    enum phase phase;
    struct stream given; /* what Pgpool has read of the client, after the startup packet */
    bool is_reporting;   /* Pgpool answers one of its own commands */
    struct copy copy;
} session;

__attribute__((constructor)) static void
begin(void)
{
    const char *text = getenv(PASSING_VARIABLE);

    passing = text == NULL ? PASSING_ALL : (enum passing)strtol(text, NULL, 10);
}

void
session_begin(enum listener kind)
{
    side_open(&server, -1, NULL);
    session = (struct session){
        .copy = {.client = &frontend, .server = &server, .is_local = kind == LISTENER_LOCAL}};
    startup_begin();
    login_begin(kind == LISTENER_LOCAL);
}

/* ---- Pgpool's reads and writes ---- */

static size_t
read_one_message(uint8_t *buf, size_t n)
{
    if (session.phase == PHASE_PGPOOL && frontend.n == 0 && !frontend.has_ended) {
        side_fill(&frontend); /* or each row of a COPY would cost two system calls */
    }
    const size_t got = frontend_read(buf, (size_t)MIN(n, stream_missing(&session.given)));

    (void)stream_take(&session.given, &(const uint8_t *){buf}, &(size_t){got});
    return got;
}

size_t
session_read_client(void *buf, size_t n)
{
    if (!startup_is_over()) {
        return startup_read(buf, n);
    }
    if (login_pending() > 0) {
        return login_read_answer(buf, n);
    }
    if (login_is_pgpools()) {
        if (stream_missing(&session.given) >= PGPOOL_ANSWER_SIZE) {
            talk_fail("54000",
                      "the SCRAM message is too long, so the login failed. Update the client's "
                      "PostgreSQL driver");
        }
        return read_one_message(buf, n);
    }
    if (session.phase == PHASE_ROUTING) {
        return route_read_call(buf, n);
    }
    return passing == PASSING_NONE ? frontend_read(buf, n) : read_one_message(buf, n);
}

ssize_t
session_write_client(const void *bytes, size_t n)
{
    const struct conversation *conversation = session.copy.conversation;

    if (startup_is_made_up() || session.phase == PHASE_ROUTING || session.copy.is_running) {
        return (ssize_t)n;
    }
    const size_t taken = startup_is_over() ? login_take_write(bytes, n) : 0;

    if (taken > 0) {
        return (ssize_t)taken; /* Pgpool goes on after a partial write */
    }
    if (session.is_reporting) {
        report_write(bytes, n, conversation == NULL ? 0 : conversation->status);
    } else {
        frontend_write(bytes, n);
    }
    errno = frontend.is_deaf ? EPIPE : 0;
    return frontend.is_deaf ? -1 : (ssize_t)n;
}

int
session_read_server(SSL *ssl, void *buf, int num)
{
    if (session.phase == PHASE_ROUTING && route_pending(ssl) > 0) {
        return (int)route_read_answer(buf, (size_t)num);
    }
    const int n = greeting_read(ssl, buf, num);

    cache_on_read(ssl, buf, (size_t)MAX(n, 0));
    return n;
}

int
session_write_server(SSL *ssl, const void *bytes, int num)
{
    int n;

    if (session.phase == PHASE_ROUTING && route_takes_write(ssl, bytes, (size_t)num)) {
        return num;
    }
    /* Pgpool's Terminate could complete a cut message, and its reset could commit a batch. */
    if (session.phase == PHASE_COPYING && ssl == server.ssl && !session.copy.is_resting) {
        (void)shutdown(server.fd, SHUT_RDWR);
        return num;
    }
    do {
        errno = 0;
        n = openssl_write(ssl, bytes, num);
    } while (client_should_retry(n));
    cache_on_write(ssl, bytes, (size_t)MAX(n, 0));
    return n;
}

/* Pgpool skips its select() while OpenSSL has bytes of the client, so those stay hidden. */
int
session_pending(const SSL *ssl)
{
    if (ssl == frontend.ssl && (login_pending() > 0 || passing != PASSING_NONE)) {
        return (int)login_pending();
    }
    if (session.phase == PHASE_ROUTING && route_pending(ssl) > 0) {
        return (int)route_pending(ssl);
    }
    return openssl_pending(ssl);
}

/* ---- Pgpool's waits ---- */

/* As a result of select(). After a 1 with empty sets Pgpool restarts its count of idle seconds. */
static int
nothing_ready(const struct wait *w, int result)
{
    for (unsigned i = 0; i < WAIT_SETS; i++) {
        if (w->sets[i] != NULL) {
            FD_ZERO(w->sets[i]);
        }
    }
    return result;
}

static int
client_ready(const struct wait *w)
{
    (void)nothing_ready(w, 0);
    FD_SET(frontend.fd, w->sets[0]);
    return 1;
}

/* Pgpool's reset would fail in a transaction that Pgpool has not seen begin. */
static void
roll_back(void)
{
    static const char ROLLBACK[] = "Q\0\0\0\015ROLLBACK";
    uint8_t answer[256];
    int n = session_write_server(server.ssl, ROLLBACK, sizeof ROLLBACK);

    while (n > 0 && !conversation_is_idle(session.copy.conversation)) {
        n = session_read_server(server.ssl, answer, sizeof answer);
    }
    if (n <= 0) {
        exit(EXIT_AND_RESTART);
    }
}

/* What the client has sent since its last answer has reached no server. Pools take this error for a
 * dead connection more surely than a silent close. */
static _Noreturn void
dismiss(void)
{
    frontend_fail("57P01", "terminating connection due to administrator command");
}

static int
give_next_message(const struct wait *w)
{
    const enum intent intent = intent_of(side_bytes(&frontend), frontend.n);

    admission_note(SESSION_BUSY);
    if (intent == INTENT_TERMINATE && session.phase == PHASE_LENT &&
        session.copy.conversation->status != 'I') {
        roll_back();
    }
    session.is_reporting = intent == INTENT_PGPOOL_COMMAND;
    report_begin();
    return client_ready(w);
}

static int
copy_session(const struct wait *w)
{
    session.phase = PHASE_COPYING;
    const enum copy_result result =
        copy_run(&session.copy, w->timeout == NULL ? -1 : (int)w->timeout->tv_sec * 1000);

    if (result == COPY_ENDED) {
        exit(EXIT_AND_RESTART);
    }
    if (conversation_is_idle(session.copy.conversation)) {
        session.phase = PHASE_LENT;
    }
    if (result == COPY_DISMISSED) {
        dismiss();
    }
    return result == COPY_FOR_PGPOOL ? give_next_message(w)
                                     : nothing_ready(w, session.copy.has_moved);
}

static int
take_over(const struct wait *w, SSL *ssl)
{
    side_open(&server, SSL_get_fd(ssl), ssl);
    session.copy.conversation = cache_conversation(ssl);
    session.copy.is_reusable = !cache_end_other_transactions(ssl);
    counters_choose(server.fd);
    return copy_session(w);
}

/* Pgpool comes back until the client's next message says whether it can be balanced. */
static int
wait_with_several_servers(const struct wait *w)
{
    const enum intent intent =
        passing == PASSING_ALL ? INTENT_OTHER : intent_of(side_bytes(&frontend), frontend.n);

    if (!cache_has_transaction()) {
        admission_note(SESSION_IDLE);
        if (admission_is_due(frontend.n == 0 && !side_has_more(&frontend))) {
            dismiss();
        }
    }
    if (intent == INTENT_OTHER || intent == INTENT_PROBE) {
        admission_note(SESSION_BUSY);
        session.phase = PHASE_ROUTING;
        route_begin();
        return client_ready(w);
    }
    if (intent != INTENT_INCOMPLETE || frontend.has_ended) {
        return give_next_message(w);
    }
    if (!side_has_more(&frontend)) {
        const int n = client_select(w);

        if (n <= 0 || cache_has_any(w->sets[0]) || !FD_ISSET(frontend.fd, w->sets[0])) {
            FD_CLR(frontend.fd, w->sets[0]);
            return n;
        }
    }
    side_fill(&frontend);
    return nothing_ready(w, 1);
}

static int
wait_for_both(const struct wait *w)
{
    if (session.phase == PHASE_LOGIN) {
        cache_begin_session();
        session.phase = PHASE_PGPOOL;
    }
    if (passing == PASSING_NONE) {
        return client_wait_for_both(w);
    }
    const bool is_pgpool_done = session.phase == PHASE_LENT
                                    ? conversation_is_idle(session.copy.conversation)
                                    : session.phase == PHASE_COPYING || cache_are_idle(w->sets[0]);

    if (!is_pgpool_done) {
        FD_CLR(frontend.fd, w->sets[0]);
        return client_wait_for_servers(w);
    }
    session.is_reporting = false;
    if (session.phase == PHASE_ROUTING) {
        return take_over(w, route_end());
    }
    if (session.phase != PHASE_PGPOOL) {
        return copy_session(w);
    }
    SSL *only = cache_only_server();

    return only != NULL ? take_over(w, only) : wait_with_several_servers(w);
}

int
session_wait(const struct wait *w)
{
    const bool has_client = FD_ISSET(frontend.fd, w->sets[0]);

    if (cache_has_any(w->sets[0])) {
        cache_on_select();
        return has_client ? wait_for_both(w) : client_wait_for_servers(w);
    }
    return has_client && (frontend.n > 0 || login_pending() > 0 || side_has_more(&frontend))
               ? client_ready(w)
               : client_select(w);
}
