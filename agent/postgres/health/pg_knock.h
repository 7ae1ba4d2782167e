/*
 * pg_knock.h - does the postmaster still accept a connection, and fork for it?
 *
 * An SSLRequest on its socket, which the new process answers with one byte. No session begins: it
 * reads no catalog, takes none of max_connections, and logs no error.
 */
#ifndef HA_POSTGRES_PG_KNOCK_H
#define HA_POSTGRES_PG_KNOCK_H

#include <stdbool.h>
#include <uv.h>

struct pg_knock;

/* NULL when the socket does not take it. `done` never runs inside this call, and must end it. */
struct pg_knock *pg_knock_begin(uv_loop_t *loop,
                                const char *path,
                                void (*done)(void *data, bool is_answered),
                                void *data);

/* Answered or not; *knock may be NULL, and is so afterwards. */
void pg_knock_end(struct pg_knock **knock);

#endif
