/*
 * pg_close.h - the end of a struct postgres: everything that runs first, then the handles, then the
 * memory.
 */
#ifndef HA_POSTGRES_PG_CLOSE_H
#define HA_POSTGRES_PG_CLOSE_H

#include <stdbool.h>
#include <uv.h>

struct postgres;

struct pg_closing {
    bool is_begun;
    unsigned n_held; /* handles that are closing, work in other threads, and the close itself */
    void (*closed)(void *data);
    void *data;
};

void pg_close_begin(struct postgres *pg, void (*closed)(void *data), void *data);
/* Something that ran is gone: goes on when it was the last. */
void pg_close_step(struct postgres *pg);

void pg_close_handle(struct postgres *pg, uv_handle_t *handle);
/* Something must end before the memory may go. */
void pg_close_hold(struct postgres *pg);
void pg_close_release(struct postgres *pg);

void pg_close_free(struct postgres *pg);

#endif
