/*
 * copy_preload.h - copies a session's bytes between the client and its server.
 *
 * Neither direction waits for the other, and each has one buffer, so a side that does not read
 * stops only the bytes that are meant for it.
 */
#ifndef HA_HAPOOL_PGPOOL_COPY_PRELOAD_H
#define HA_HAPOOL_PGPOOL_COPY_PRELOAD_H

#include <signal.h>

#include "tools/hapool/pgpool/socket/side_preload.h"
#include "tools/hapool/pgpool/sql/conversation.h"

struct copy {
    struct side *client;
    struct side *server;
    struct conversation *conversation;
    bool is_local;    /* the client has come by the Unix socket, as the health check does */
    bool is_reusable; /* Pgpool can reset the connections when the client says Terminate */
    /* Pgpool's signal handlers exit, and write on their way. */
    volatile sig_atomic_t is_running;
    volatile sig_atomic_t is_resting; /* no message is under way */
    /* So many bytes of each buffer the conversation has seen, and the other side must get. */
    size_t n_to_server;
    size_t n_to_client;
    bool is_pipeline_held; /* further requests wait, because the session is to end */
    bool has_client_left;
    bool has_moved; /* something has arrived during the last copy_run() */
};

enum copy_result {
    COPY_FOR_PGPOOL, /* the session is idle, and the client's next message is Pgpool's */
    COPY_TIMED_OUT,  /* the server has waited for the client for `idle_ms` */
    COPY_DISMISSED,  /* the session is between two transactions, and hapool wants it to end */
    COPY_ENDED,      /* the process must exit */
};

/* `idle_ms` is negative for no limit. Both sockets block before and after. */
enum copy_result copy_run(struct copy *c, int idle_ms);

#endif
