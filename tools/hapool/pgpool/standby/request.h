/*
 * request.h - the first packet of a connection, as pgpool_tls.so and the relay exchange it.
 *
 * A gateway's copy of a cancel request follows a GSS_REQUEST in the same write. No client sends
 * that, because a client waits for the answer in between. So a copy is never passed on again, and
 * the Pgpool of any release understands it.
 */
#ifndef HA_HAPOOL_PGPOOL_REQUEST_H
#define HA_HAPOOL_PGPOOL_REQUEST_H

#include <stdint.h>

#define CANCEL_REQUEST 80877102
#define SSL_REQUEST 80877103
#define GSS_REQUEST 80877104
#define TLS_HANDSHAKE 0x16 /* the first byte of a client that sends no request for TLS */
/* To the relay only: a cancel request that came to the usual port. The relay answers with one byte
 * if this gateway's Pgpool must look at the request too. */
#define USUAL_CANCEL_REQUEST 1

/* In network byte order. */
struct request {
    uint32_t length;
    uint32_t code;
    uint8_t key[4 + 256]; /* of a cancel request: a process id and a secret */
};

struct cancel_copy {
    uint32_t length;
    uint32_t code;
    struct request request;
};

#endif
