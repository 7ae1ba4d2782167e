/*
 * door.h - a listening socket that lets a few in at a time.
 *
 * libuv accepts until nobody waits any more. Whoever comes back as fast as it is sent away would
 * keep the loop at the door, and everything else that the loop does waits: the lease as well.
 *
 * Threads: the loop's only.
 * Memory:  part of its owner's. Two handles: the owner counts them.
 */
#ifndef HA_NET_DOOR_H
#define HA_NET_DOOR_H

#include <stdbool.h>
#include <uv.h>

#define DOOR_HANDLES 2

struct door {
    uv_tcp_t tcp;
    uv_timer_t next_turn;
    /* Somebody knocks: uv_accept() is due, unless status < 0. `listening->data` is the owner's. */
    void (*on_knock)(uv_stream_t *listening, int status);
    unsigned n_let_in; /* in this turn of the loop */
    bool is_waiting;   /* one is accepted by libuv, and comes in with the next turn */
};

/* `fd` listens already (listen.h). */
void door_open(struct door *door,
               uv_loop_t *loop,
               int fd,
               void (*on_knock)(uv_stream_t *listening, int status),
               void *data);

/* `closed` runs for each of the handles; handle->data is the owner's. */
void door_close(struct door *door, uv_close_cb closed);

#endif
