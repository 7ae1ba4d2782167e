#include "tools/hapool/watch_preload.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "fence/gateway_login.h"
#include "fence/refusal_log.h"
#include "tools/hapool/pgpool/standby/request.h"
#include "trust/secrets/pooler_login.h"

#define FDS_MAX (1 << 20)
#define LENGTH 4         /* bytes of a length */
#define PACKET_HEAD 8    /* its length, and the protocol's version or a request's code */
#define PACKET_MAX 10004 /* PostgreSQL's limit */
#define MESSAGE_HEAD 5   /* its type and its length */
#define PLAIN_PARAMETER GATEWAY_PLAIN_SETTING "\0on"

struct login {
    enum watch_mark mark;
    bool has_tls;
    bool is_complete; /* `packet` is */
    size_t n_read;
    size_t n_given; /* to the pooler, without TLS */
    char address[INET6_ADDRSTRLEN + 16];
    char role[REFUSAL_NAME_MAX];
    char database[REFUSAL_NAME_MAX];
    char packet[PACKET_MAX + sizeof PLAIN_PARAMETER + 2]; /* zeroes follow what was read */
};

/* By descriptor. Pages that are never written take no memory. */
static struct login *logins[FDS_MAX];

static struct login *
find_login(int fd)
{
    return fd >= 0 && fd < FDS_MAX ? logins[fd] : NULL;
}

bool
watch_is_logging_in(int fd)
{
    return find_login(fd) != NULL;
}

void
watch_end(int fd)
{
    if (find_login(fd) != NULL) {
        free(logins[fd]);
        logins[fd] = NULL;
    }
}

bool
watch_begin(int fd, enum watch_mark mark)
{
    struct sockaddr_storage peer = {0};
    socklen_t len = sizeof peer;

    watch_end(fd);
    (void)getpeername(fd, (struct sockaddr *)&peer, &len);
    if (peer.ss_family == AF_UNIX) {
        return true;
    }
    struct login *login = fd < FDS_MAX ? calloc(1, sizeof *login) : NULL;

    if (login == NULL) {
        return false;
    }
    login->mark = mark;
    (void)getnameinfo((struct sockaddr *)&peer,
                      len,
                      login->address,
                      sizeof login->address,
                      NULL,
                      0,
                      NI_NUMERICHOST);
    logins[fd] = login;
    return true;
}

static size_t
number_at(const char *at)
{
    uint32_t number;

    memcpy(&number, at, sizeof number);
    return ntohl(number);
}

/* Another packet follows such a one. */
static bool
is_negotiation(const struct login *login)
{
    const size_t code = number_at(login->packet + LENGTH);

    return code == SSL_REQUEST || code == GSS_REQUEST;
}

/* Of the packet, or first of its length. 0 if it is complete, or has an impossible length. */
static size_t
bytes_missing(const struct login *login)
{
    const size_t size = number_at(login->packet);

    if (login->n_read < LENGTH) {
        return LENGTH - login->n_read;
    }
    return size >= PACKET_HEAD && size <= PACKET_MAX ? size - login->n_read : 0;
}

/* Where the parameter's value begins; of several the last counts. Else where an empty text is. */
static size_t
find_parameter(const struct login *login, const char *name)
{
    size_t found = login->n_read;

    for (size_t at = PACKET_HEAD; at < login->n_read && login->packet[at] != 0;) {
        const size_t value = at + strlen(login->packet + at) + 1;
        const size_t end = value + strlen(login->packet + value);

        if (end < login->n_read && strcmp(login->packet + at, name) == 0) {
            found = value;
        }
        at = end + 1;
    }
    return found;
}

static void
note_names(struct login *login)
{
    const char *role = login->packet + find_parameter(login, "user");
    const char *database = login->packet + find_parameter(login, "database");

    login->is_complete = true;
    (void)refusal_escape(role, login->role, sizeof login->role);
    (void)refusal_escape(
        database[0] != 0 ? database : role, login->database, sizeof login->database);
}

static void
insert(struct login *login, size_t at, const char *bytes, size_t n)
{
    const uint32_t size = htonl((uint32_t)(login->n_read + n));

    memmove(login->packet + at + n, login->packet + at, login->n_read - at);
    memcpy(login->packet + at, bytes, n);
    memcpy(login->packet, &size, sizeof size);
    login->n_read += n;
}

/* PgBouncer finds the gateway's own role in a file, and does not look it up. */
static void
mark_as_plain(struct login *login)
{
    const bool is_startup = number_at(login->packet + LENGTH) >> 16 == 3;
    const char byte = GATEWAY_PLAIN_BYTE;

    if (!is_startup) {
        return;
    }
    if (login->mark == WATCH_MARK_PARAMETER) {
        insert(login, PACKET_HEAD, PLAIN_PARAMETER, sizeof PLAIN_PARAMETER);
    } else if (login->role[0] != 0 &&
               strncmp(login->role, POOLER_GROUP, strlen(POOLER_GROUP)) != 0) {
        insert(login, find_parameter(login, "user"), &byte, 1);
    }
}

bool
watch_is_opening(int fd)
{
    const struct login *login = find_login(fd);

    return login != NULL && !login->has_tls &&
           (!login->is_complete || login->n_given < login->n_read);
}

/* Like read(), and positive when the packet is complete. Its last byte also stays in the socket, so
 * that a pooler which takes the packet in parts finds the socket readable. */
static ssize_t
collect_packet(int fd, struct login *login)
{
    while (!login->is_complete) {
        const size_t missing = bytes_missing(login);
        const bool has_length = login->n_read >= LENGTH;
        const bool is_last = has_length && missing == 1;

        if (missing == 0) {
            return 0;
        }
        const ssize_t n = recvfrom(fd,
                                   login->packet + login->n_read,
                                   has_length && !is_last ? missing - 1 : missing,
                                   is_last ? MSG_PEEK : 0,
                                   NULL,
                                   NULL);

        if (n <= 0) {
            return n;
        }
        login->n_read += (size_t)n;
        if (is_last) {
            note_names(login);
            mark_as_plain(login);
        }
    }
    return 1;
}

ssize_t
watch_read_opening(int fd, void *buf, size_t n)
{
    struct login *login = logins[fd];
    const ssize_t result = collect_packet(fd, login);
    const size_t code = number_at(login->packet + LENGTH);
    char last;

    if (result <= 0) {
        return result;
    }
    n = MIN(n, login->n_read - login->n_given);
    memcpy(buf, login->packet + login->n_given, n);
    login->n_given += n;
    if (login->n_given < login->n_read) {
        return (ssize_t)n;
    }
    (void)recvfrom(fd, &last, 1, MSG_DONTWAIT, NULL, NULL);
    if (is_negotiation(login)) {
        memset(login->packet, 0, login->n_read);
        login->n_read = login->n_given = 0;
        login->is_complete = false;
        login->has_tls = code == SSL_REQUEST;
    }
    return (ssize_t)n;
}

void
watch_on_tls_read(int fd, const void *buf, size_t n)
{
    struct login *login = find_login(fd);

    for (size_t at = 0; login != NULL && !login->is_complete && at < n;) {
        const size_t taken = MIN(n - at, bytes_missing(login));

        memcpy(login->packet + login->n_read, (const char *)buf + at, taken);
        login->n_read += taken;
        login->has_tls = true;
        at += taken;
        if (bytes_missing(login) > 0) {
            continue;
        }
        if (is_negotiation(login)) { /* Pgpool answers that inside TLS too */
            memset(login->packet, 0, login->n_read);
            login->n_read = 0;
        } else {
            note_names(login);
        }
    }
}

/* `fields` are those of an ErrorResponse. The line is shorter than PIPE_BUF, so it stays whole. */
static void
log_refusal(const struct login *login, const char *fields, size_t n)
{
    char message[256] = "";
    char escaped[2 * sizeof message];

    for (size_t at = 0; at < n; at += strnlen(fields + at, n - at) + 1) {
        if (fields[at] == 'M') {
            (void)snprintf(message, sizeof message, "%.*s", (int)(n - at - 1), fields + at + 1);
        }
    }
    (void)dprintf(1,
                  REFUSAL_FORMAT ", %s TLS: %s\n",
                  login->address,
                  login->role,
                  login->database,
                  login->has_tls ? "with" : "without",
                  refusal_escape(message, escaped, sizeof escaped));
}

/* PgBouncer cannot know why the server withholds a verifier, and reports an unknown role. */
bool
watch_send_refusal(int fd, const void *buf, size_t n, int flags)
{
    static const char HINT[] =
        "HThis client does not use TLS (SSL). Unless the role is exempt, the cluster refuses such "
        "a "
        "login even with the right password. Turn on TLS in the client, for example with the "
        "variable PGSSLMODE=require.\0"; /* a second NUL ends the fields */
    const struct login *login = find_login(fd);
    const char *bytes = buf;
    char message[1024 + sizeof HINT];

    if (login == NULL || !login->is_complete || login->has_tls || n <= MESSAGE_HEAD || n > 1024 ||
        bytes[0] != 'E' || 1 + number_at(bytes + 1) != n) {
        return false;
    }
    const uint32_t size = htonl((uint32_t)(n - 2 + sizeof HINT));

    memcpy(message, bytes, n - 1);
    memcpy(message + n - 1, HINT, sizeof HINT);
    memcpy(message + 1, &size, sizeof size);
    watch_on_write(fd, false, buf, n);
    (void)sendto(fd, message, n - 1 + sizeof HINT, flags, NULL, 0);
    return true;
}

/* During a login both poolers write whole messages. */
void
watch_on_write(int fd, bool is_tls, const void *buf, size_t n)
{
    const struct login *login = find_login(fd);
    const char *bytes = buf;

    if (login == NULL || !login->is_complete || login->has_tls != is_tls) {
        return;
    }
    for (size_t at = 0; at + MESSAGE_HEAD <= n; at += 1 + MIN(number_at(bytes + at + 1), n)) {
        if (bytes[at] == 'E') {
            log_refusal(login, bytes + at + MESSAGE_HEAD, n - at - MESSAGE_HEAD);
        }
        if (bytes[at] == 'E' || bytes[at] == 'Z') {
            watch_end(fd);
            return;
        }
    }
}
