/*
 * pg_reader.h - the lines of a pipe, read no faster than they can be passed on.
 *
 * It reads once in each turn of the loop, and only some kilobytes, so a flood delays nothing else.
 * While the owner has no room, it does not read: the pipe fills, and its writers wait.
 *
 * Memory: the owner's, until both handles are closed.
 */
#ifndef HA_POSTGRES_LOG_PG_READER_H
#define HA_POSTGRES_LOG_PG_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <uv.h>

/* The rest of a longer line follows as further lines, each behind a tab, as PostgreSQL continues a
 * message: so no part of a line can pose as the beginning of another. */
#define PG_LINE_MAX 65536
#define PG_READER_HANDLES 2

enum pg_line_end {
    PG_LINE_END_NEWLINE = 0,
    PG_LINE_END_ANY,      /* a carriage return too: tools show their progress so */
    PG_LINE_END_UNQUOTED, /* a newline outside of double quotes: CSV */
};

struct pg_reader_spec {
    enum pg_line_end line_end;
    void *data;
    /* A line that is not empty, without its end; blanks stand for NUL bytes. */
    void (*on_line)(void *data, const char *line);
    /* Asked before each read. NULL = always. */
    bool (*has_room)(void *data);
    /* The last writer has closed the pipe. May be NULL. */
    void (*on_end)(void *data);
};

struct pg_reader {
    struct pg_reader_spec spec;
    int fd;
    uv_poll_t poll;
    uv_timer_t pause;
    bool is_quoted;
    size_t len;
    char line[PG_LINE_MAX];
};

/* Takes `fd` over. Returns 0, or libuv's error: then it has no handle, and `fd` is the caller's. */
int pg_reader_open(struct pg_reader *reader,
                   uv_loop_t *loop,
                   int fd,
                   const struct pg_reader_spec *spec);

/* Hands over a line that was begun: its writer is gone, and another one comes. */
void pg_reader_flush(struct pg_reader *reader);

/* `closed` is called PG_READER_HANDLES times, with handles that have `data`. */
void pg_reader_close(struct pg_reader *reader, uv_close_cb closed, void *data);

#endif
