#include "tools/hapool/pgpool/standby/relay.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/path.h"
#include "base/system/clock.h"
#include "base/system/tcp_watch.h"
#include "tools/hapool/pgpool/standby/request.h"

#define ANSWER_MS 2000       /* then the next server is tried */
#define LAST_ANSWER_MS 10000 /* when there is no next server */
#define CANCEL_MS 1000
#define PGPOOL_CANCEL_MS 1000 /* Pgpool sleeps so long after each server of a session */
#define ACCEPT_PAUSE_MS 100
#define NO_NODE (-1)

struct session {
    LIST_ENTRY(session) link;
    int pgpool;
    pid_t child; /* of Pgpool, at the other end; 0 = not known */
    int server;  /* -1 until a server has answered */
    int node;
};

static struct {
    pthread_mutex_t lock;
    LIST_HEAD(session_list, session) sessions;
    struct relay_routes routes;
    bool is_splitting; /* a session of the usual port has several servers */
    struct hapool_peers peers;
    int last_chosen;
    unsigned n_nodes;
    /* The rest needs no lock. An address is written once, before a route names its node. */
    char nodes[HAPOOL_NODES_MAX][HAPOOL_ADDRESS_MAX];
    char port[8];
    char peer_port[8];
    char dir[HAPOOL_PATH_MAX + 8];
    int listener;
} relay = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* hapool's seteuid() interrupts every thread once a second. */
static bool
is_ready(int fd, short events, int64_t until)
{
    struct pollfd p = {.fd = fd, .events = events};

    for (int64_t left = until - clock_ms(); left > 0; left = until - clock_ms()) {
        if (poll(&p, 1, (int)left) > 0) {
            return true;
        }
    }
    return false;
}

static bool
send_all(int fd, const void *data, size_t len)
{
    for (size_t done = 0; done < len;) {
        const ssize_t n = send(fd, (const char *)data + done, len - done, MSG_NOSIGNAL);

        if (n < 0 && errno != EINTR) {
            return false;
        }
        done += n > 0 ? (size_t)n : 0;
    }
    return true;
}

/* Returns a blocking socket on which the other side has answered or has closed, or -1. */
static int
ask(const char *address, const char *port, const void *request, size_t len, int ms)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    const int64_t until = clock_ms() + ms;
    const int on = 1;
    struct addrinfo *to;
    int fd;

    if (getaddrinfo(address, port, &hints, &to) != 0) {
        return -1;
    }
    fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0) {
        const bool is_connecting =
            connect(fd, to->ai_addr, to->ai_addrlen) == 0 || errno == EINPROGRESS;

        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        tcp_keep_alive(fd);
        tcp_watch(fd);
        if (!is_connecting || !is_ready(fd, POLLOUT, until) || fcntl(fd, F_SETFL, 0) != 0 ||
            !send_all(fd, request, len) || !is_ready(fd, POLLIN, until)) {
            (void)close(fd);
            fd = -1;
        }
    }
    freeaddrinfo(to);
    return fd;
}

/* ---- cancel requests ---- */

struct cancel {
    const struct request *request;
    const char *address;
    unsigned n_nodes;
    bool is_started;
    pthread_t thread;
};

static void *
cancel_at_server(void *data)
{
    const struct cancel *c = data;
    const int fd = ask(c->address, relay.port, c->request, ntohl(c->request->length), CANCEL_MS);

    if (fd >= 0) {
        (void)close(fd);
    }
    return NULL;
}

/* A Pgpool declines GSS at once, and closes when it has dealt with the request. */
static void *
cancel_at_peer(void *data)
{
    const struct cancel *c = data;
    const uint32_t head = offsetof(struct cancel_copy, request);
    const struct cancel_copy packet = {htonl(head), htonl(GSS_REQUEST), *c->request};
    const int fd =
        ask(c->address, relay.peer_port, &packet, head + ntohl(c->request->length), ANSWER_MS);
    const int64_t until = clock_ms() + ANSWER_MS + (int64_t)c->n_nodes * PGPOOL_CANCEL_MS;
    char answer;

    if (fd >= 0) {
        (void)recv(fd, &answer, 1, 0);
        (void)is_ready(fd, POLLIN, until);
        (void)close(fd);
    }
    return NULL;
}

/* The key came inside TLS, so its owner is unknown. All others ignore the request. */
static void
cancel_everywhere(int pgpool, struct request *request)
{
    struct cancel cancels[HAPOOL_NODES_MAX + HAPOOL_PEERS_MAX];

    (void)pthread_mutex_lock(&relay.lock);
    const bool is_for_peers = relay.is_splitting && ntohl(request->code) == USUAL_CANCEL_REQUEST;
    const struct hapool_peers peers = relay.peers;
    const uint32_t gone = is_for_peers ? 0 : relay.routes.gone;
    const unsigned n_nodes = relay.n_nodes;
    (void)pthread_mutex_unlock(&relay.lock);

    const unsigned n = is_for_peers ? peers.n : n_nodes;
    void *(*const deliver)(void *) = is_for_peers ? cancel_at_peer : cancel_at_server;

    request->code = htonl(CANCEL_REQUEST);
    for (unsigned i = 0; i < n; i++) {
        struct cancel *c = &cancels[i];

        *c = (struct cancel){.request = request,
                             .address = is_for_peers ? peers.at[i] : relay.nodes[i],
                             .n_nodes = n_nodes};
        c->is_started = (gone >> i & 1) == 0 && pthread_create(&c->thread, NULL, deliver, c) == 0;
    }
    for (unsigned i = 0; i < n; i++) {
        if (cancels[i].is_started) {
            (void)pthread_join(cancels[i].thread, NULL);
        }
    }
    if (is_for_peers) {
        (void)send_all(pgpool, "", 1);
    }
}

void
relay_route_cancels(const struct hapool_peers *peers)
{
    (void)pthread_mutex_lock(&relay.lock);
    relay.is_splitting = peers != NULL;
    if (peers != NULL) {
        relay.peers = *peers;
    }
    (void)pthread_mutex_unlock(&relay.lock);
}

/* ---- sessions ---- */

/* Under the lock. Servers with equally few sessions take turns. */
static int
least_used(uint32_t nodes)
{
    unsigned n_sessions[HAPOOL_NODES_MAX] = {0};
    const struct session *s;
    int best = NO_NODE;

    for (s = LIST_FIRST(&relay.sessions); s != NULL; s = LIST_NEXT(s, link)) {
        if (s->node != NO_NODE) {
            n_sessions[s->node]++;
        }
    }
    for (int step = 1; step <= HAPOOL_NODES_MAX; step++) {
        const int i = (relay.last_chosen + step) % HAPOOL_NODES_MAX;

        if ((nodes >> i & 1) != 0 && (best == NO_NODE || n_sessions[i] < n_sessions[best])) {
            best = i;
        }
    }
    relay.last_chosen = best;
    return best;
}

/* A server may have stopped before the agents know it, so the others are tried too. */
static int
find_server(struct session *s, const struct request *request)
{
    for (uint32_t tried = 0;; tried |= 1U << s->node) {
        char answer = 0;

        (void)pthread_mutex_lock(&relay.lock);
        const uint32_t preferred = relay.routes.preferred & ~tried;
        const uint32_t left = preferred | (relay.routes.fallback & ~tried);
        s->node = least_used(preferred != 0 ? preferred : left);
        (void)pthread_mutex_unlock(&relay.lock);

        if (s->node == NO_NODE) {
            return -1;
        }
        const int fd = ask(relay.nodes[s->node],
                           relay.port,
                           request,
                           ntohl(request->length),
                           left == 1U << s->node ? LAST_ANSWER_MS : ANSWER_MS);

        if (fd >= 0 && recv(fd, &answer, 1, MSG_PEEK) == 1 && answer == 'S') {
            return fd;
        }
        if (fd >= 0) {
            (void)close(fd);
        }
    }
}

static void
copy(int from, int to)
{
    char bytes[65536];
    ssize_t n;

    do {
        n = recv(from, bytes, sizeof bytes, 0);
    } while (n > 0 ? send_all(to, bytes, (size_t)n) : n < 0 && errno == EINTR);
}

/* The end of this direction leaves the other one open: the server's last error may be under way.
 * But when Pgpool has closed its socket, the server must notice that nobody awaits its answer. */
static void *
copy_to_server(void *data)
{
    const struct session *s = data;

    copy(s->pgpool, s->server);
    (void)shutdown(s->server, SHUT_WR);
    while (poll(&(struct pollfd){.fd = s->pgpool}, 1, -1) < 0 && errno == EINTR) {
        /* Without events, poll() waits for the end of both directions. */
    }
    (void)shutdown(s->server, SHUT_RD);
    return NULL;
}

/* pgpool_tls.so reads this link for the address that the server's certificate must name. */
static bool
name_server(const struct session *s, char *path, size_t size)
{
    if (s->child == 0) {
        return false;
    }
    (void)snprintf(path, size, "%s/server.%d", relay.dir, (int)s->child);
    (void)unlink(path);
    return symlink(relay.nodes[s->node], path) == 0;
}

static void
join(struct session *s, const struct request *request)
{
    const int server = find_server(s, request);
    char path[sizeof relay.dir + 32];
    pthread_t other;
    char answer;

    (void)pthread_mutex_lock(&relay.lock);
    s->server = server;
    (void)pthread_mutex_unlock(&relay.lock);
    if (server < 0 || !name_server(s, path, sizeof path)) {
        return;
    }
    /* The child has read the link when it begins the handshake. */
    const bool has_begun = recv(server, &answer, 1, 0) == 1 && send_all(s->pgpool, &answer, 1) &&
                           is_ready(s->pgpool, POLLIN, clock_ms() + LAST_ANSWER_MS);

    (void)unlink(path);
    if (has_begun && pthread_create(&other, NULL, copy_to_server, s) == 0) {
        copy(server, s->pgpool);
        (void)shutdown(server, SHUT_RDWR);
        (void)shutdown(s->pgpool, SHUT_RDWR);
        (void)pthread_join(other, NULL);
    }
}

static bool
read_request(int fd, struct request *request)
{
    const ssize_t head = offsetof(struct request, key);

    if (recv(fd, request, (size_t)head, MSG_WAITALL) != head) {
        return false;
    }
    const ssize_t rest = (ssize_t)ntohl(request->length) - head;

    return rest == 0 || (rest > 0 && (size_t)rest <= sizeof request->key &&
                         recv(fd, request->key, (size_t)rest, MSG_WAITALL) == rest);
}

static void *
serve(void *data)
{
    struct session *s = data;
    struct request request;
    const uint32_t code = read_request(s->pgpool, &request) ? ntohl(request.code) : 0;

    if (code == CANCEL_REQUEST || code == USUAL_CANCEL_REQUEST) {
        cancel_everywhere(s->pgpool, &request);
    } else if (code == SSL_REQUEST) {
        (void)pthread_mutex_lock(&relay.lock);
        LIST_INSERT_HEAD(&relay.sessions, s, link);
        (void)pthread_mutex_unlock(&relay.lock);
        join(s, &request);
        (void)pthread_mutex_lock(&relay.lock);
        LIST_REMOVE(s, link);
        (void)pthread_mutex_unlock(&relay.lock);
    }
    if (s->server >= 0) {
        (void)close(s->server);
    }
    (void)close(s->pgpool);
    free(s);
    return NULL;
}

static void *
accept_all(void *data)
{
    for (;;) {
        const int fd = accept4(relay.listener, NULL, NULL, SOCK_CLOEXEC);
        pthread_t thread;

        if (fd < 0) {
            (void)poll(NULL, 0, ACCEPT_PAUSE_MS); /* until a descriptor is free */
            continue;
        }
        struct session *s = MUST(malloc(sizeof *s));
        struct ucred child = {0};

        (void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &child, &(socklen_t){sizeof child});
        *s = (struct session){.pgpool = fd, .child = child.pid, .server = -1, .node = NO_NODE};
        if (pthread_create(&thread, NULL, serve, s) == 0) {
            (void)pthread_detach(thread);
        } else {
            (void)close(fd);
            free(s);
        }
    }
    return data;
}

int
relay_start(const struct hapool_config *config, struct err *err)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    const int len = snprintf(at.sun_path, sizeof at.sun_path, "%s/" RELAY_SOCKET, config->run_dir);
    pthread_t thread;

    if (len >= (int)sizeof at.sun_path) {
        return err_set(
            err,
            HA_ETOOBIG,
            "HAPOOL_RUN_DIR: too long for the path of a socket. Choose a shorter directory name");
    }
    (void)snprintf(relay.port, sizeof relay.port, "%u", config->port_database);
    (void)snprintf(relay.peer_port, sizeof relay.peer_port, "%u", config->port);
    (void)PATH_FORMAT(relay.dir, "%s/" RELAY_DIR, config->run_dir);
    (void)mkdir(relay.dir, 0700);
    (void)unlink(at.sun_path);
    relay.listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (relay.listener < 0 || bind(relay.listener, (struct sockaddr *)&at, sizeof at) != 0 ||
        listen(relay.listener, SOMAXCONN) != 0 ||
        (errno = pthread_create(&thread, NULL, accept_all, NULL)) != 0) {
        return err_set(err,
                       HA_EIO,
                       "HAPOOL_RUN_DIR: %s: %s. The gateway must be able to write to that "
                       "directory, so check its permissions and free space",
                       at.sun_path,
                       strerror(errno));
    }
    return HA_OK;
}

void
relay_route(const struct hapool_config *config, struct relay_routes routes)
{
    const struct session *s;

    (void)pthread_mutex_lock(&relay.lock);
    for (; relay.n_nodes < config->n_nodes; relay.n_nodes++) {
        memcpy(relay.nodes[relay.n_nodes], config->nodes[relay.n_nodes], HAPOOL_ADDRESS_MAX);
    }
    relay.routes = routes;
    for (s = LIST_FIRST(&relay.sessions); s != NULL; s = LIST_NEXT(s, link)) {
        if (s->server >= 0 && (routes.gone >> s->node & 1) != 0) {
            (void)shutdown(s->server, SHUT_RDWR);
            (void)shutdown(s->pgpool, SHUT_RDWR);
        }
    }
    (void)pthread_mutex_unlock(&relay.lock);
}

uint32_t
relay_nodes_of(pid_t child)
{
    const struct session *s;
    uint32_t nodes = 0;

    (void)pthread_mutex_lock(&relay.lock);
    for (s = LIST_FIRST(&relay.sessions); s != NULL; s = LIST_NEXT(s, link)) {
        nodes |= s->child == child && s->node != NO_NODE ? 1U << s->node : 0;
    }
    (void)pthread_mutex_unlock(&relay.lock);
    return nodes;
}
