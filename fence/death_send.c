#include "fence/death_send.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "fence/death_file.h"
#include "fence/lease_layout.h"

#define PATIENCE_MS 500
#define LOCK_EVERY_MS 5

static int64_t
now_ms(void)
{
    struct timespec ts = {0};

    (void)clock_gettime(CLOCK_MONOTONIC, &ts);
    return (int64_t)ts.tv_sec * 1000 + ts.tv_nsec / 1000000;
}

/* True when no page is live any more. */
static bool
revoke_page(const char *lease_path)
{
    const uint64_t revoked = 0;
    const off_t at = offsetof(struct lease_layout, valid_until_boot_ns);
    const int fd = open(lease_path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    bool is_revoked;

    if (fd < 0) {
        return errno == ENOENT;
    }
    is_revoked = pwrite(fd, &revoked, sizeof revoked, at) == (ssize_t)sizeof revoked;
    (void)close(fd);
    return is_revoked;
}

/* NULL if it is no IP address. */
static struct addrinfo *
parse(const char *address, uint32_t port)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    char service[16];

    (void)snprintf(service, sizeof service, "%u", (unsigned)port);
    return getaddrinfo(address, service, &hints, &found) == 0 ? found : NULL;
}

/* From the member's own address where this host has it, as firewalls expect of the agent. */
static int
dial(const struct death_record *r, const char *address)
{
    struct addrinfo *to = parse(address, r->port);
    struct addrinfo *own;
    int fd;

    if (to == NULL) {
        return -1;
    }
    fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    own = fd < 0 ? NULL : parse(r->self, 0);
    if (own != NULL) {
        (void)!bind(fd, own->ai_addr, own->ai_addrlen);
        freeaddrinfo(own);
    }
    if (fd >= 0 && connect(fd, to->ai_addr, to->ai_addrlen) != 0 && errno != EINPROGRESS) {
        (void)close(fd);
        fd = -1;
    }
    freeaddrinfo(to);
    return fd;
}

/* A member closes the connection when it has read. That is waited for, because the network of a
 * container ends with its last process. True while the call goes on. */
static bool
advance(struct pollfd *call, const uint8_t wire[DEATH_WIRE_BYTES], size_t *n_sent)
{
    if (call->revents == POLLOUT && send(call->fd, wire, DEATH_WIRE_BYTES, MSG_NOSIGNAL) > 0) {
        call->events = POLLIN;
        (*n_sent)++;
    } else if (call->revents != 0) {
        (void)close(call->fd);
        call->fd = -1;
    }
    return call->fd >= 0;
}

static int
show(const struct death_record *r, const char *lease_path, struct err *err)
{
    const int64_t end_ms = now_ms() + PATIENCE_MS;
    struct pollfd calls[DEATH_MEMBERS_MAX];
    uint8_t wire[DEATH_WIRE_BYTES];
    int64_t left_ms = PATIENCE_MS;
    size_t n_open = 0;
    size_t n_sent = 0;

    if (!death_file_is_of_this_host(r)) {
        return err_set(err,
                       HA_EREFUSED,
                       "the agent's notification file was copied from another host, or is from "
                       "before a reboot");
    }
    if (!revoke_page(lease_path)) {
        return err_set(err, HA_EIO, "cannot revoke %s: %s", lease_path, strerror(errno));
    }
    death_encode(r->secret, wire);
    for (size_t i = 0; i < r->n_members; i++) {
        calls[i] = (struct pollfd){.fd = dial(r, r->members[i]), .events = POLLOUT};
        n_open += calls[i].fd >= 0;
    }
    while (n_open > 0 && left_ms > 0 && poll(calls, r->n_members, (int)left_ms) > 0) {
        n_open = 0;
        for (size_t i = 0; i < r->n_members; i++) {
            n_open += advance(&calls[i], wire, &n_sent);
        }
        left_ms = end_ms - now_ms();
    }
    for (size_t i = 0; i < r->n_members; i++) {
        if (calls[i].fd >= 0) {
            (void)close(calls[i].fd);
        }
    }
    if (n_sent < r->n_members) {
        return err_set(
            err, HA_EUNREACHABLE, "%zu of %u members were reached", n_sent, r->n_members);
    }
    return HA_OK;
}

void
death_send(int fd, const char *lease_path)
{
    struct death_record record;

    if (fd >= 0 && death_file_read(fd, &record)) {
        (void)show(&record, lease_path, NULL); /* nobody reads the log any more */
    }
}

/* Processes that were killed a moment ago may still hold it. */
static bool
take_lock(int fd)
{
    const int64_t end_ms = now_ms() + PATIENCE_MS;

    while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        if (now_ms() >= end_ms) {
            return false;
        }
        (void)poll(NULL, 0, LOCK_EVERY_MS);
    }
    return true;
}

static int
show_under_lock(const struct death_record *r, int lock, const char *lease_path, struct err *err)
{
    struct stat st;

    if (fstat(lock, &st) != 0 || st.st_dev != r->lock_device || st.st_ino != r->lock_inode) {
        return err_set(err, HA_EREFUSED, "%s is not the file that the agent locked", r->lock);
    }
    if (!take_lock(lock)) {
        return err_set(err, HA_EBUSY, "an agent or its PostgreSQL server is still running");
    }
    return show(r, lease_path, err);
}

/* The file first, the lock second: the run that wrote the file had the lock by then. */
int
death_send_if_unlocked(const char *lease_path, struct err *err)
{
    struct death_record record;
    const int fd = death_file_open(lease_path);
    bool is_read;
    int lock;
    int rc;

    if (fd < 0) {
        return errno == ENOENT ? HA_OK
                               : err_set(err,
                                         HA_EIO,
                                         "cannot open the agent's notification file: %s",
                                         strerror(errno));
    }
    is_read = death_file_read(fd, &record);
    (void)close(fd);
    if (!is_read) {
        return err_set(err,
                       HA_EVERSION,
                       "the agent's notification file is damaged, or is from another version");
    }
    lock = open(record.lock, O_RDWR | O_CLOEXEC);
    if (lock < 0) {
        return err_set(err, HA_EIO, "cannot open %s: %s", record.lock, strerror(errno));
    }
    rc = show_under_lock(&record, lock, lease_path, err);
    (void)close(lock);
    return rc;
}
