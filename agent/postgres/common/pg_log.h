/*
 * pg_log.h - the log of this folder, and the last lines that PostgreSQL wrote, for error texts.
 */
#ifndef HA_POSTGRES_PG_LOG_H
#define HA_POSTGRES_PG_LOG_H

#include <stdbool.h>
#include <stddef.h>

#include "agent/postgres/log/pg_record.h"
#include "base/err.h"
#include "base/log_level.h"

#define PG_TAIL_LINES 20
#define PG_TAIL_LINE_MAX 256

struct postgres;

/* What children of ours wrote. */
struct pg_lines {
    char tail[PG_TAIL_LINES][PG_TAIL_LINE_MAX];
    size_t n;                  /* ever written */
    enum pg_severity severity; /* of the message that further lines continue */
};

void pg_log(struct postgres *pg, int level, const char *event, const char *fmt, ...)
    HA_PRINTF(4, 5);

/* A child's line: kept for error texts, and forwarded whole, at the level of its severity. */
void pg_log_forward(struct postgres *pg, const char *line);

/* The same for a record of any form; `line` says what it would be in the plain one. */
void pg_log_forward_record(struct postgres *pg, const char *record, const char *line);

/* Whether more lines should be read now. Takes a struct postgres, as a child's callback. */
bool pg_log_has_room(void *postgres);

/* The lines that tell most, newest last, as one text. */
void pg_log_tail(const struct postgres *pg, char *out, size_t size);

/* Another child begins. */
void pg_log_forget_tail(struct postgres *pg);

#endif
