#include "agent/shell/membership/self.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/core/core.h"
#include "agent/net/socket/listen.h"
#include "agent/shell/membership/self_request.h"
#include "base/system/address.h"
#include "base/system/clock.h"

#define ASK_MS 2000
#define GUESTS_MAX 64
#define DOORS 2
#define WORD_BYTES (SELF_WORD_CHARS / 2)

/* One way out: to an address, with a word of its own. */
struct way {
    int fd;
    bool is_said;
    bool leads_here;
    bool is_relayed; /* its word came back from a listed machine */
    char word[SELF_WORD_CHARS + 1];
};

/* Who came to one of the ports; -1 = free. */
struct guest {
    int fd;
    size_t door;
};

struct asking {
    const struct self_question *q;
    int doors[DOORS]; /* listens at the port that is asked about; at port_http, or -1: the same */
    struct way ways[HA_MEMBERS_MAX];
    struct guest guests[GUESTS_MAX];
    size_t n_greeted;
};

static void
make_word(char out[SELF_WORD_CHARS + 1])
{
    uint8_t random[WORD_BYTES];

    REQUIRE(getrandom(random, sizeof random, 0) == (ssize_t)sizeof random,
            "the kernel has random numbers");
    for (size_t i = 0; i < sizeof random; i++) {
        (void)snprintf(out + 2 * i, 3, "%02x", random[i]);
    }
}

/* A connection under way, or -1. */
static int
begin_connect(const char *host, uint16_t port)
{
    struct sockaddr_storage at;
    union {
        struct sockaddr_storage *storage;
        struct sockaddr *any;
    } to = {.storage = &at};
    int fd;

    if (!listen_parse(host, port, &at)) {
        return -1;
    }
    fd = socket(at.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return -1;
    }
    if (connect(fd,
                to.any,
                at.ss_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                         : sizeof(struct sockaddr_in)) != 0 &&
        errno != EINPROGRESS) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static void
close_way(struct way *way)
{
    if (way->fd >= 0) {
        (void)close(way->fd);
        way->fd = -1;
    }
}

static void
say_word(struct way *way)
{
    char text[128];
    const int len = snprintf(text, sizeof text, SELF_WORD_PREFIX "%s HTTP/1.0\r\n\r\n", way->word);

    if (send(way->fd, text, (size_t)len, MSG_NOSIGNAL) != len) {
        close_way(way); /* refused, or not listening */
        return;
    }
    way->is_said = true;
}

static void
greet(struct asking *a, size_t door)
{
    const int fd = accept4(a->doors[door], NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    if (fd < 0) {
        return;
    }
    /* The oldest gives way: else silent guests could keep the own word out. */
    struct guest *guest = &a->guests[a->n_greeted++ % GUESTS_MAX];

    if (guest->fd >= 0) {
        (void)close(guest->fd);
    }
    *guest = (struct guest){.fd = fd, .door = door};
}

/* What is told to those who want the agent itself. */
static void
answer_guest(const struct asking *a, int fd, bool is_liveness)
{
    char text[HA_ERR_TEXT_MAX + 256];

    (void)snprintf(text,
                   sizeof text,
                   is_liveness ? "HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n"
                               : "HTTP/1.0 503 Service Unavailable\r\n"
                                 "Content-Type: application/json\r\n\r\n"
                                 "{\"code\":%d,\"text\":\"%s\"}\n",
                   HA_ENOTFOUND,
                   a->q->why);
    (void)send(fd, text, strlen(text), MSG_NOSIGNAL);
}

static bool
is_listed(const struct self_question *q, const char *address)
{
    for (size_t i = 0; i < q->n; i++) {
        if (strcmp(q->addresses[i], address) == 0) {
            return true;
        }
    }
    return false;
}

/* What is published on the own node comes back from the container's gateway. */
static bool
is_from_listed(const struct asking *a, int fd)
{
    static const char MAPPED[] = "::ffff:";
    union {
        struct sockaddr_storage storage;
        struct sockaddr any;
    } from = {0};
    socklen_t len = sizeof from;
    char text[NI_MAXHOST] = "";
    char address[HA_ADDRESS_MAX] = "";

    if (getpeername(fd, &from.any, &len) != 0 ||
        getnameinfo(&from.any, len, text, sizeof text, NULL, 0, NI_NUMERICHOST) != 0) {
        return true; /* it has hung up, which the own way does not */
    }
    const size_t skip = strncmp(text, MAPPED, sizeof MAPPED - 1) == 0 ? sizeof MAPPED - 1 : 0;

    return address_normalise(text + skip, address) && is_listed(a->q, address);
}

/* A word counts at the port that it was said to. */
static void
hear(struct asking *a, struct guest *guest)
{
    char text[512];
    const ssize_t n = recv(guest->fd, text, sizeof text, 0);

    if (n < 0 && errno == EAGAIN) {
        return;
    }
    const struct self_request request = self_request_parse(text, n < 0 ? 0 : (size_t)n);

    for (size_t i = 0; guest->door == 0 && i < a->q->n; i++) {
        if (strcmp(request.word, a->ways[i].word) == 0) {
            a->ways[i].leads_here = true;
            a->ways[i].is_relayed = is_from_listed(a, guest->fd);
        }
    }
    if (n > 0) {
        answer_guest(a, guest->fd, request.is_liveness);
    }
    (void)close(guest->fd);
    guest->fd = -1;
}

/* Waits for something to happen and deals with it. */
static void
turn(struct asking *a, int wait_ms)
{
    struct pollfd p[DOORS + HA_MEMBERS_MAX + GUESTS_MAX];
    struct pollfd *ways = p + DOORS;
    struct pollfd *guests = ways + HA_MEMBERS_MAX;

    for (size_t i = 0; i < DOORS; i++) {
        p[i] = (struct pollfd){.fd = a->doors[i], .events = POLLIN};
    }
    for (size_t i = 0; i < HA_MEMBERS_MAX; i++) {
        const struct way *way = &a->ways[i];

        ways[i] = (struct pollfd){.fd = i < a->q->n ? way->fd : -1,
                                  .events = way->is_said ? POLLIN : POLLOUT};
    }
    for (size_t i = 0; i < GUESTS_MAX; i++) {
        guests[i] = (struct pollfd){.fd = a->guests[i].fd, .events = POLLIN};
    }
    if (poll(p, HA_COUNT_OF(p), wait_ms) <= 0) {
        return;
    }
    for (size_t i = 0; i < a->q->n; i++) {
        if (ways[i].revents != 0 && a->ways[i].is_said) {
            close_way(&a->ways[i]); /* answered, here or elsewhere */
        } else if (ways[i].revents != 0) {
            say_word(&a->ways[i]);
        }
    }
    for (size_t i = 0; i < GUESTS_MAX; i++) {
        if (guests[i].revents != 0) {
            hear(a, &a->guests[i]);
        }
    }
    for (size_t i = 0; i < DOORS; i++) {
        if (p[i].revents != 0) {
            greet(a, i);
        }
    }
}

static void
close_doors(const struct asking *a)
{
    for (size_t i = 0; i < DOORS; i++) {
        if (a->doors[i] >= 0) {
            (void)close(a->doors[i]);
        }
    }
}

static int
open_doors(struct asking *a, struct err *err)
{
    const uint16_t ports[DOORS] = {a->q->port, a->q->port_http};
    int rc = HA_OK;

    for (size_t i = 0; i < DOORS; i++) {
        a->doors[i] = -1;
    }
    for (size_t i = 0; rc == HA_OK && i < (ports[0] == ports[1] ? 1 : DOORS); i++) {
        rc = listen_tcp(a->q->listen, ports[i], &a->doors[i], err);
    }
    if (rc != HA_OK) {
        close_doors(a);
    }
    return rc;
}

static void
end_asking(struct asking *a)
{
    for (size_t i = 0; i < a->q->n; i++) {
        close_way(&a->ways[i]);
    }
    for (size_t i = 0; i < GUESTS_MAX; i++) {
        if (a->guests[i].fd >= 0) {
            (void)close(a->guests[i].fd);
        }
    }
    close_doors(a);
}

static int
conclude(const struct asking *a, size_t *index, struct err *err)
{
    const struct self_question *q = a->q;
    size_t found = q->n;
    size_t refused = q->n;

    for (size_t i = 0; i < q->n; i++) {
        if (!a->ways[i].leads_here) {
            continue;
        }
        if (q->kept != NULL ? strcmp(q->kept, q->addresses[i]) != 0 : a->ways[i].is_relayed) {
            refused = i;
        } else if (found < q->n) {
            return err_set(
                err,
                HA_EREFUSED,
                "both %s and %s reach this container, so another machine forwards one of them",
                q->addresses[found],
                q->addresses[i]);
        } else {
            found = i;
        }
    }
    if (found < q->n) {
        *index = found;
        return HA_OK;
    }
    if (refused == q->n) {
        return err_set(err, HA_ENOTFOUND, "none of the listed addresses reaches this container");
    }
    if (q->kept != NULL) {
        return err_set(err,
                       HA_EREFUSED,
                       "%s reaches this container, but this member's address was %s before",
                       q->addresses[refused],
                       q->kept);
    }
    return err_set(err,
                   HA_EREFUSED,
                   "%s reaches this container only because another machine forwards it",
                   q->addresses[refused]);
}

/* A relay can be faster than the true way: the first word that is heard decides nothing. */
static bool
is_settled(const struct asking *a)
{
    size_t index;

    for (size_t i = 0; a->q->kept == NULL && i < a->q->n; i++) {
        if (a->ways[i].fd >= 0) {
            return false;
        }
    }
    return conclude(a, &index, NULL) == HA_OK;
}

int
self_ask(const struct self_question *question, size_t *index, struct err *err)
{
    const int64_t until = clock_ms() + ASK_MS;
    struct asking a = {.q = question};
    int rc = open_doors(&a, err);

    if (rc != HA_OK) {
        return rc;
    }
    REQUIRE(question->n <= HA_MEMBERS_MAX, "no more than the members are asked");
    for (size_t i = 0; i < GUESTS_MAX; i++) {
        a.guests[i].fd = -1;
    }
    for (size_t i = 0; i < question->n; i++) {
        make_word(a.ways[i].word);
        a.ways[i].fd = begin_connect(question->addresses[i], question->port);
    }
    for (int64_t left = ASK_MS; !is_settled(&a) && left > 0; left = until - clock_ms()) {
        turn(&a, (int)left);
    }
    end_asking(&a);
    return conclude(&a, index, err);
}
