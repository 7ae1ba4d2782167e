/*
 * Goal:   whoever takes no answers, and has more connections than there are places, keeps neither
 *         the container's health check out nor a gateway.
 * Method: the server on 127.0.0.1 in this process. Strangers at 127.0.0.66 in a forked one, with
 *         small buffers, requests in a row and nothing read; another forked one asks as the health
 *         check does, or from 127.0.0.77, again and again. It counts what failed.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "agent/net/http/http.h"
#include "agent/net/http/http_conn.h"
#include "agent/net/http/liveness.h"
#include "tests/unit/net/http_anywhere.h"

#define SERVER "127.0.0.1"
#define STRANGER "127.0.0.66"
#define GATEWAY "127.0.0.77"
#define TOO_MANY 16
#define ANSWER_LEN (128 * 1024)
#define QUESTIONS 25

static uv_loop_t loop;
static struct http_server *server;
static uint16_t port;
static bool is_closed;
static char *body;
static size_t n_requests;

static void
on_request(void *data, const struct http_request *request, struct http_exchange *exchange)
{
    struct http_answer answer = {.status = 200, .content_type = "text/plain"};
    const bool is_stuck = strcmp(request->path, "/stuck") == 0;
    int room = 2048;

    (void)data;
    n_requests++;
    /* Else the kernel takes megabytes, and the server never has to wait with an answer. */
    if (is_stuck) {
        assert_int_equal(uv_send_buffer_size((uv_handle_t *)&exchange->tcp, &room), 0);
    }
    if (is_stuck || strcmp(request->path, "/hawser/status") == 0) {
        answer.body = body;
        answer.body_len = ANSWER_LEN;
    }
    http_answer(exchange, &answer);
}

static int
connect_from(const char *source)
{
    struct sockaddr_in from = {.sin_family = AF_INET};
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port)};
    const int room = 2048;
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    (void)inet_pton(AF_INET, source, &from.sin_addr);
    (void)inet_pton(AF_INET, SERVER, &to.sin_addr);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &room, sizeof room);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&from, sizeof from) != 0 ||
        connect(fd, (const struct sockaddr *)&to, sizeof to) != 0) {
        _exit(3);
    }
    return fd;
}

static void
ask_much(int fd)
{
    static const char ask[] = "GET /hawser/status HTTP/1.1\r\nHost: x\r\n\r\n";

    for (int i = 0; i < 20; i++) {
        (void)!send(fd, ask, sizeof ask - 1, MSG_NOSIGNAL);
    }
}

/* Holds the crowd until it is killed: who was sent away comes again. */
static void
crowd(const char *source)
{
    const int n_fds =
        TOO_MANY + (strcmp(source, SERVER) == 0 ? HTTP_RESERVED_MAX : HTTP_CONNECTIONS_MAX);
    int fds[HTTP_CONNECTIONS_MAX + TOO_MANY];

    for (int i = 0; i < n_fds; i++) {
        fds[i] = connect_from(source);
        ask_much(fds[i]);
    }
    for (;;) {
        for (int i = 0; i < n_fds; i++) {
            char byte;
            /* Without taking anything: closed by the server, or not. */
            const ssize_t n = recv(fds[i], &byte, 1, MSG_DONTWAIT | MSG_PEEK);
            const bool is_gone = send(fds[i], "G", 1, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 &&
                                 errno != EAGAIN && errno != EWOULDBLOCK;

            if (n == 0 || is_gone) {
                (void)close(fds[i]);
                fds[i] = connect_from(source);
                ask_much(fds[i]);
            }
        }
        (void)usleep(1000);
    }
}

static bool
is_answered(const char *source)
{
    static const char ask[] = "GET /primary HTTP/1.0\r\n\r\n";
    char text[16] = "";
    const int fd = connect_from(source);
    const bool is_well = send(fd, ask, sizeof ask - 1, MSG_NOSIGNAL) > 0 &&
                         recv(fd, text, sizeof text - 1, MSG_WAITALL) > 0 &&
                         strncmp(text, "HTTP/1.1 200", 12) == 0;

    (void)close(fd);
    return is_well;
}

static pid_t
fork_child(void)
{
    const pid_t pid = fork();

    assert_true(pid >= 0);
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    }
    return pid;
}

static bool
is_well(const char *source)
{
    struct err err = {0};

    return source == NULL ? liveness_ask(SERVER, port, "/nowhere", &err) == HA_OK
                          : is_answered(source);
}

/* How many of the questions had no good answer. A machine that stands still for seconds is asked
 * once more; whom a crowd keeps out fails again. */
static int
count_failures(const char *source)
{
    int n = 0;

    for (int i = 0; i < QUESTIONS; i++) {
        n += !is_well(source) && !is_well(source);
        (void)usleep(20000);
    }
    return n;
}

static void
ask_amid(const char *strangers, const char *source)
{
    const pid_t attacker = fork_child();
    int status = 0;
    pid_t asker;

    if (attacker == 0) {
        crowd(strangers);
    }
    const size_t before = n_requests;
    while (n_requests < before + HTTP_CONNECTIONS_MAX) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    asker = fork_child();
    if (asker == 0) {
        _exit(count_failures(source));
    }
    while (waitpid(asker, &status, WNOHANG) == 0) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(kill(attacker, SIGKILL), 0);
    assert_int_equal(waitpid(attacker, NULL, 0), attacker);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

static int
ask_here(const char *ask)
{
    const int fd = connect_from(SERVER);

    assert_int_equal(send(fd, ask, strlen(ask), MSG_NOSIGNAL), strlen(ask));
    return fd;
}

/* No process and no chance here: in every place an answer waits to be taken. */
static void
who_takes_no_answer_gives_way_to_a_newcomer(void **state)
{
    int fds[HTTP_RESERVED_MAX];
    char text[16] = "";
    size_t n_writing = 0;

    (void)state;
    for (size_t i = 0; i < HTTP_RESERVED_MAX; i++) {
        const size_t before = n_requests;

        fds[i] = ask_here("GET /stuck HTTP/1.1\r\nHost: x\r\n\r\n");
        while (n_requests == before) {
            (void)uv_run(&loop, UV_RUN_ONCE);
        }
    }
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    for (const struct http_exchange *e = server->exchanges; e != NULL; e = e->next) {
        n_writing += e->state == EXCHANGE_WRITING;
    }
    assert_int_equal(n_writing, HTTP_RESERVED_MAX);
    const int fd = ask_here("GET /primary HTTP/1.0\r\n\r\n");

    while (recv(fd, text, strlen("HTTP/1.1 200"), MSG_DONTWAIT) < 0 && errno == EAGAIN) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    (void)close(fd);
    for (size_t i = 0; i < HTTP_RESERVED_MAX; i++) {
        (void)close(fds[i]);
    }
    assert_string_equal(text, "HTTP/1.1 200");
}

static void
the_health_check_is_answered_amid_strangers(void **state)
{
    (void)state;
    ask_amid(STRANGER, NULL);
}

static void
a_gateway_is_answered_amid_strangers(void **state)
{
    (void)state;
    ask_amid(STRANGER, GATEWAY);
}

/* Behind a published port all may seem to come from one address. */
static void
who_comes_from_the_same_address_is_answered_too(void **state)
{
    (void)state;
    ask_amid(SERVER, NULL);
}

static void
on_closed(void *data)
{
    (void)data;
    is_closed = true;
}

static int
set_up(void **state)
{
    struct rlimit limit;
    struct http_config config = {.loop = &loop, .host = SERVER, .on_request = on_request};

    (void)state;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max < 4096 ? limit.rlim_max : 4096;
        (void)setrlimit(RLIMIT_NOFILE, &limit);
    }
    body = calloc(1, ANSWER_LEN);
    if (body == NULL || uv_loop_init(&loop) != 0 || http_open_anywhere(&config, &server) != HA_OK) {
        return -1;
    }
    port = config.port;
    return 0;
}

static int
tear_down(void **state)
{
    (void)state;
    http_close(server, on_closed, NULL);
    while (!is_closed) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    free(body);
    return uv_loop_close(&loop);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_takes_no_answer_gives_way_to_a_newcomer), /* while nobody is there */
        cmocka_unit_test(the_health_check_is_answered_amid_strangers),
        cmocka_unit_test(a_gateway_is_answered_amid_strangers),
        cmocka_unit_test(who_comes_from_the_same_address_is_answered_too),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
