#include "agent/postgres/log/pg_reader.h"

#include <errno.h>
#include <unistd.h>

#define READ_BYTES 8192
#define PAUSE_MS 2

static void
hand_over(struct pg_reader *r)
{
    if (r->len > 0) {
        r->line[r->len] = '\0';
        r->len = 0;
        r->spec.on_line(r->spec.data, r->line);
    }
}

void
pg_reader_flush(struct pg_reader *reader)
{
    hand_over(reader);
    reader->is_quoted = false;
}

static void
split(struct pg_reader *r, const char *bytes, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const char c = bytes[i];

        if ((c == '\n' && !r->is_quoted) || (c == '\r' && r->spec.line_end == PG_LINE_END_ANY)) {
            hand_over(r);
            continue;
        }
        if (r->len == sizeof r->line - 1) {
            hand_over(r);
            r->line[r->len++] = '\t';
        }
        r->is_quoted ^= c == '"' && r->spec.line_end == PG_LINE_END_UNQUOTED;
        r->line[r->len++] = (char)(c == '\0' ? ' ' : c);
    }
}

static void on_readable(uv_poll_t *poll, int status, int events);

static void
on_pause_over(uv_timer_t *timer)
{
    struct pg_reader *r = timer->data;

    (void)uv_poll_start(&r->poll, UV_READABLE, on_readable);
}

static void
on_readable(uv_poll_t *poll, int status, int events)
{
    struct pg_reader *r = poll->data;
    char bytes[READ_BYTES];
    ssize_t n;

    (void)events;
    if (status == 0 && r->spec.has_room != NULL && !r->spec.has_room(r->spec.data)) {
        (void)uv_poll_stop(poll);
        (void)uv_timer_start(&r->pause, on_pause_over, PAUSE_MS, 0);
        return;
    }
    n = status == 0 ? read(r->fd, bytes, sizeof bytes) : 0;
    if (n > 0) {
        split(r, bytes, (size_t)n);
    } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
        (void)uv_poll_stop(poll);
        pg_reader_flush(r);
        if (r->spec.on_end != NULL) {
            r->spec.on_end(r->spec.data);
        }
    }
}

int
pg_reader_open(struct pg_reader *reader, uv_loop_t *loop, int fd, const struct pg_reader_spec *spec)
{
    const int rc = uv_poll_init(loop, &reader->poll, fd);

    if (rc != 0) {
        return rc;
    }
    (void)uv_timer_init(loop, &reader->pause);
    reader->spec = *spec;
    reader->fd = fd;
    reader->is_quoted = false;
    reader->len = 0;
    reader->poll.data = reader->pause.data = reader;
    on_pause_over(&reader->pause);
    return 0;
}

void
pg_reader_close(struct pg_reader *reader, uv_close_cb closed, void *data)
{
    reader->poll.data = reader->pause.data = data;
    uv_close((uv_handle_t *)&reader->poll, closed);
    uv_close((uv_handle_t *)&reader->pause, closed);
    (void)close(reader->fd);
}
