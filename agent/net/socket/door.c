#include "agent/net/socket/door.h"

#include <stddef.h>

#include "base/require.h"

#define LET_IN_MAX 8 /* in one turn of the loop */
/* Beyond it the kernel drops a connection request, and its client waits for a second. */
#define BACKLOG 1024

static void
after_turn(uv_timer_t *timer)
{
    struct door *door = (void *)((char *)timer - offsetof(struct door, next_turn));

    door->n_let_in = 0;
    if (door->is_waiting) {
        door->is_waiting = false;
        door->on_knock((uv_stream_t *)&door->tcp, 0); /* to accept it opens the door again */
    }
}

static void
after_knock(uv_stream_t *stream, int status)
{
    struct door *door = (void *)((char *)stream - offsetof(struct door, tcp));

    if (status < 0) {
        door->on_knock(stream, status);
        return;
    }
    if (door->n_let_in == 0) {
        (void)uv_timer_start(&door->next_turn, after_turn, 0, 0);
    }
    if (door->n_let_in == LET_IN_MAX) {
        door->is_waiting = true; /* libuv looks at nobody else before this one is accepted */
        return;
    }
    door->n_let_in++;
    door->on_knock(stream, 0);
}

void
door_open(struct door *door,
          uv_loop_t *loop,
          int fd,
          void (*on_knock)(uv_stream_t *listening, int status),
          void *data)
{
    door->on_knock = on_knock;
    int rc = uv_tcp_init(loop, &door->tcp);
    ENSURE(rc == 0, "a handle without a socket cannot fail");
    rc = uv_timer_init(loop, &door->next_turn);
    ENSURE(rc == 0, "a timer cannot fail");
    door->tcp.data = data;
    door->next_turn.data = data;
    rc = uv_tcp_open(&door->tcp, fd);
    ENSURE(rc == 0, "the socket is ours and listens");
    rc = uv_listen((uv_stream_t *)&door->tcp, BACKLOG, after_knock);
    ENSURE(rc == 0, "the socket is ours and listens");
}

void
door_close(struct door *door, uv_close_cb closed)
{
    uv_close((uv_handle_t *)&door->tcp, closed);
    uv_close((uv_handle_t *)&door->next_turn, closed);
}
