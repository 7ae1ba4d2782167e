/*
 * span.h - the longest piece of work that this thread has done, so that a stall can name it.
 *
 * Whatever may take long on the event loop stands between span_begin() and span_end(). Spans may be
 * nested: the inner one is named if it took half of the outer one's time.
 *
 * Threads: each has its own record.
 */
#ifndef HA_STORE_SPAN_H
#define HA_STORE_SPAN_H

#include <stdint.h>

#include "base/err.h"

struct span {
    int64_t ms; /* 0 = none was worth noting */
    char what[160];
};

int64_t span_begin(void);
void span_end(int64_t begun, const char *fmt, ...) HA_PRINTF(2, 3);

/* The longest since the last call. */
void span_take(struct span *out);

#endif
