/*
 * pg_log.h - the log of this folder, and the last lines that PostgreSQL wrote, for error texts.
 */
#ifndef HA_POSTGRES_PG_LOG_H
#define HA_POSTGRES_PG_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/log_level.h"

#define PG_TAIL_LINES 20
#define PG_TAIL_LINE_MAX 256

struct postgres;

/* What children of ours wrote. */
struct pg_lines {
    char tail[PG_TAIL_LINES][PG_TAIL_LINE_MAX];
    size_t n; /* ever written */
    /* Forwarded to the log, so many in a second at most. */
    uint64_t second;
    unsigned n_second;
    unsigned n_dropped;
    bool is_after_fatal;
};

void pg_log(struct postgres *pg, int level, const char *event, const char *fmt, ...)
    HA_PRINTF(4, 5);

/* A line of a child of ours: kept for error texts, forwarded to the log. The limit does not apply
 * to FATAL and PANIC, to lines about connections, and to the guardian's. */
void pg_log_forward(struct postgres *pg, const char *line);

/* The lines that tell most, newest last, as one text. */
void pg_log_tail(const struct postgres *pg, char *out, size_t size);

/* Another child begins. */
void pg_log_forget_tail(struct postgres *pg);

#endif
