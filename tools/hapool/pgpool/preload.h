/*
 * preload.h - what the parts of pgpool_tls.so share (docs/internals/decisions/0023).
 *
 * The library runs in each of Pgpool's processes, which have one thread and one client at a time.
 */
#ifndef HA_HAPOOL_PGPOOL_PRELOAD_H
#define HA_HAPOOL_PGPOOL_PRELOAD_H

#include <openssl/ssl.h>
#include <stddef.h>

#define EXPORTED __attribute__((visibility("default")))

#define EXIT_AND_RESTART 1 /* Pgpool starts another child in the place of this one */
#define PGPOOL_FULL "Sorry, too many clients already" /* PostgreSQL's begins in lower case */

/* tls_preload.c: stores in `*call`, once, the function of that name that the library hides. */
void preload_find(const char *name, void *call);

/* cache_preload.c: the connections of this process to servers. Between two clients they are its
 * cache, which no further client gets once it has expired. */
void cache_add(SSL *ssl);
void cache_forget(const SSL *ssl);
void cache_expire(void);
void cache_on_write(const char *bytes, size_t n); /* to a server */
void cache_on_read(const char *bytes, size_t n);

/* login_preload.c: a client has finished its handshake. */
void login_begin(SSL *ssl);

/* full_preload.c: before each write(); it does not return from the refusal of a client too many. */
void full_on_write(int fd, const void *buf, size_t n);

#endif
