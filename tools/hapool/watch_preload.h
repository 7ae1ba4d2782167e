/*
 * watch_preload.h - follows a client's login from inside a pooler; both libraries have it.
 *
 * A refused login becomes one line on the standard output (pooler_log.h), because the poolers' own
 * lines often lack the role or the address. A client without TLS is marked for the server.
 *
 * A thread calls these for its own descriptors only. A descriptor that is not watched is ignored.
 */
#ifndef HA_HAPOOL_WATCH_PRELOAD_H
#define HA_HAPOOL_WATCH_PRELOAD_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* See fence/gateway_login.h. */
enum watch_mark { WATCH_MARK_PARAMETER, WATCH_MARK_ROLE };

/* After accept(); a Unix socket is not watched. False if the client must be dropped. */
bool watch_begin(int fd, enum watch_mark mark);
void watch_end(int fd);
bool watch_is_logging_in(int fd); /* it has got neither ReadyForQuery nor an error */

/* While the first is true, the pooler must read the socket with the second, as with read(). */
bool watch_is_opening(int fd);
ssize_t watch_read_opening(int fd, void *buf, size_t n);

void watch_on_tls_read(int fd, const void *buf, size_t n);
void watch_on_write(int fd, bool is_tls, const void *buf, size_t n);

/* If the bytes are an error that ends a login without TLS, sends them with a hint about TLS, and
 * returns true. */
bool watch_send_refusal(int fd, const void *buf, size_t n, int flags);

#endif
