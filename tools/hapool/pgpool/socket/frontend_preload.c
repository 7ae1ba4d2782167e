/*
 * The connection to this process's client. All bytes of a login cross here, so that
 * watch_preload.c sees each of them once, with or without TLS.
 */
#include "tools/hapool/pgpool/preload.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "tools/hapool/watch_preload.h"

#define ERROR_MAX 512

struct side frontend;
static unsigned answer_s; /* 0 = no limit */

/* Not an initializer, which would put the buffer into the library's file. */
__attribute__((constructor)) static void
begin(void)
{
    const char *text = getenv(ANSWER_VARIABLE);

    frontend.fd = -1;
    answer_s = text == NULL ? 0 : (unsigned)strtoul(text, NULL, 10);
}

/* Whoever waits for the client, Pgpool or OpenSSL or this library, then sees the client leave. */
static void
cut_client(int number)
{
    const int why = errno;

    (void)number;
    (void)shutdown(frontend.fd, SHUT_RDWR);
    errno = why;
}

/* Pgpool's authentication_timeout ends with the startup packet. Its connection_life_time needs the
 * alarm back. */
void
frontend_limit_wait(bool is_limited)
{
    static struct sigaction their_action;
    static unsigned their_s;
    static bool was_limited;

    if (is_limited && !was_limited) {
        their_s = alarm(answer_s);
        (void)sigaction(SIGALRM, &(struct sigaction){.sa_handler = cut_client}, &their_action);
    } else if (!is_limited && was_limited) {
        (void)alarm(their_s);
        (void)sigaction(SIGALRM, &their_action, NULL);
    }
    was_limited = is_limited;
}

bool
frontend_open(int fd)
{
    side_open(&frontend, fd, NULL);
    return watch_begin(fd, WATCH_MARK_PARAMETER);
}

void
frontend_close(void)
{
    frontend_limit_wait(false);
    watch_end(frontend.fd);
    side_open(&frontend, -1, NULL);
}

bool
frontend_is_plain(int fd)
{
    return fd >= 0 && fd == frontend.fd && frontend.ssl == NULL;
}

size_t
frontend_read(void *buf, size_t n)
{
    size_t got = MIN(n, frontend.n);

    if (frontend.ssl == NULL && !frontend.has_ended && watch_is_opening(frontend.fd)) {
        const ssize_t opening = TEMP_FAILURE_RETRY(watch_read_opening(frontend.fd, buf, n));

        return opening > 0 ? (size_t)opening : 0;
    }
    memcpy(buf, side_bytes(&frontend), got);
    side_consume(&frontend, got);
    while (got == 0 && !frontend.has_ended) {
        got = side_receive(&frontend, buf, n);
    }
    if (frontend.ssl != NULL) {
        watch_on_tls_read(frontend.fd, buf, got);
    }
    return got;
}

void
frontend_write(const void *bytes, size_t n)
{
    watch_on_write(frontend.fd, frontend.ssl != NULL, bytes, n);
    for (size_t done = 0; done < n && !frontend.is_deaf;) {
        done += side_send(&frontend, (const uint8_t *)bytes + done, n - done);
    }
}

_Noreturn void
frontend_fail(const char *sqlstate, const char *message)
{
    char error[ERROR_MAX];
    const int len = snprintf(
        error, sizeof error, "E....SFATAL%cVFATAL%cC%s%cM%.400s%c", 0, 0, sqlstate, 0, message, 0);

    /* The length is without the type, but with the last NUL. */
    preload_put_number((uint8_t *)error + 1, (size_t)len);
    frontend_write(error, (size_t)len + 1);
    if (frontend.ssl != NULL && !frontend.is_deaf) {
        (void)SSL_shutdown(frontend.ssl);
    }
    exit(EXIT_AND_RESTART);
}
