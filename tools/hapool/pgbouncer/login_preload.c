/*
 * Shows PgBouncer's clients to watch_preload.h. connect() and send() are in cancel_preload.c.
 */
#include <dlfcn.h>
#include <errno.h>
#include <openssl/ssl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/system/tcp_watch.h"
#include "tools/hapool/watch_preload.h"

#define EXPORTED __attribute__((visibility("default")))

static int (*next_read)(SSL *, void *, int);
static int (*next_write)(SSL *, const void *, int);

__attribute__((constructor)) static void
find_openssl(void)
{
    const void *found[] = {dlsym(RTLD_NEXT, "SSL_read"), dlsym(RTLD_NEXT, "SSL_write")};

    memcpy(&next_read, &found[0], sizeof next_read);
    memcpy(&next_write, &found[1], sizeof next_write);
}

EXPORTED int
accept(int fd, __SOCKADDR_ARG addr, socklen_t *restrict addr_len)
{
    const int accepted = accept4(fd, addr, addr_len, SOCK_CLOEXEC);

    if (accepted >= 0 && !watch_begin(accepted, WATCH_MARK_ROLE)) {
        (void)close(accepted);
        errno = ECONNABORTED;
        return -1;
    }
    tcp_watch(accepted);
    return accepted;
}

/* Since 1.25 PgBouncer peeks for a client that begins TLS without asking.
 * Exported by default: clang takes no attribute after glibc's fortified definition. */
ssize_t
recv(int fd, void *buf, size_t n, int flags)
{
    return (flags & MSG_PEEK) == 0 && watch_is_opening(fd)
               ? watch_read_opening(fd, buf, n)
               : recvfrom(fd, buf, n, flags, NULL, NULL);
}

EXPORTED int
SSL_read(SSL *ssl, void *buf, int num) /* NOLINT(readability-identifier-naming): OpenSSL's name */
{
    const int n = next_read(ssl, buf, num);

    if (n > 0) {
        watch_on_tls_read(SSL_get_fd(ssl), buf, (size_t)n);
    }
    return n;
}

EXPORTED int
SSL_write(SSL *ssl, const void *buf, int num) /* NOLINT(readability-identifier-naming): OpenSSL's */
{
    watch_on_write(SSL_get_fd(ssl), true, buf, (size_t)num);
    return next_write(ssl, buf, num);
}
