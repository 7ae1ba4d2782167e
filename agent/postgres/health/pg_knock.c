#include "agent/postgres/health/pg_knock.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* Its length, and the numbers 1234 and 5679. */
static const unsigned char SSL_REQUEST[] = {0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f};

struct pg_knock {
    uv_poll_t poll;
    int fd;
    void (*done)(void *data, bool is_answered);
    void *data;
};

static void
on_readable(uv_poll_t *poll, int status, int events)
{
    const struct pg_knock *k = poll->data;
    char byte;

    (void)status;
    (void)events;
    k->done(k->data, read(k->fd, &byte, 1) == 1);
}

/* A local socket connects at once or not at all. */
static bool
send_request(int fd, const char *path)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};

    if (strlen(path) >= sizeof to.sun_path) {
        return false;
    }
    memcpy(to.sun_path, path, strlen(path) + 1);
    return connect(fd, (const struct sockaddr *)&to, sizeof to) == 0 &&
           send(fd, SSL_REQUEST, sizeof SSL_REQUEST, MSG_NOSIGNAL) == (ssize_t)sizeof SSL_REQUEST;
}

struct pg_knock *
pg_knock_begin(uv_loop_t *loop,
               const char *path,
               void (*done)(void *data, bool is_answered),
               void *data)
{
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct pg_knock *k;

    if (fd < 0) {
        return NULL;
    }
    k = calloc(1, sizeof *k);
    if (k == NULL || !send_request(fd, path) || uv_poll_init(loop, &k->poll, fd) != 0) {
        (void)close(fd);
        free(k);
        return NULL;
    }
    k->fd = fd;
    k->done = done;
    k->data = data;
    k->poll.data = k;
    (void)uv_poll_start(&k->poll, UV_READABLE, on_readable);
    return k;
}

static void
on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void
pg_knock_end(struct pg_knock **knock)
{
    if (*knock != NULL) {
        uv_close((uv_handle_t *)&(*knock)->poll, on_closed);
        (void)close((*knock)->fd);
        *knock = NULL;
    }
}
