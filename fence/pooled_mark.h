/*
 * pooled_mark.h - how ha_fence knows a server connection that no client of a gateway has.
 */
#ifndef HA_FENCE_POOLED_MARK_H
#define HA_FENCE_POOLED_MARK_H

#include <stdbool.h>
#include <string.h>

/* Each statement that PgBouncer sends for itself begins so. */
#define POOLED_MARK "/* in the pool */ "

/* After a statement that begins so, the server may close a connection of Pgpool-II. The gateway
 * sends a statement without the mark before it gives the connection to a client. */
#define KEPT_MARK "/* kept for reuse */ "

/* `statement` may be NULL. */
static inline bool
pooled_has_mark(const char *statement, const char *mark)
{
    return statement != NULL && strncmp(statement, mark, strlen(mark)) == 0;
}

#endif
