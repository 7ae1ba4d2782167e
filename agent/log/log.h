/*
 * log.h - what the agent says, without ever waiting for whoever reads it.
 *
 * A stalled reader of standard output froze a loop that wrote by itself for as long as it
 * stalled, and a freeze costs the lease. So lines go into a ring of LOG_SLOTS, and a thread of
 * its own writes them. A full ring loses the newest line, counts it, and says so later.
 *
 * The audit, PostgreSQL's FATAL lines and its other lines each have a share of their own on top of
 * that, so a flood of one kind loses none of another. No log level hides the first two.
 *
 * PostgreSQL's lines are not lost to a reader that is only slow: whoever forwards them asks
 * log_has_room(), and lets PostgreSQL wait. A reader that takes nothing for LOG_STALL_MS is not
 * waited for, or it would stop the database.
 *
 * One line each, whatever the text holds: control characters are escaped.
 *
 * Clock:   the wall clock, for people.
 * Threads: any may write. Secrets are the callers' affair: none is ever handed in.
 */
#ifndef HA_SHELL_LOG_H
#define HA_SHELL_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/log/log_format.h"
#include "base/require.h"

#define LOG_SLOTS 256
#define LOG_EVENT_AUDIT "audit"
#define LOG_FLUSH_MS 1000
#define LOG_STALL_MS 2000
#define LOG_WHOLE_MAX 65536 /* of a text of log_write_whole(), with its NUL */

struct log_figures {
    uint64_t n_queued; /* lines that wait in the ring now */
    uint64_t n_lost;   /* since the start */
};

/*
 * Starts the writer on standard output. `format` is enum log_format of config.h, `name` the
 * node's. Before it, and after log_stop(), lines go straight to standard error.
 */
void log_start(uint8_t level, uint8_t format, const char *name);

/* The same on another descriptor, which stays the caller's. */
void log_start_on(int fd, uint8_t level, uint8_t format, const char *name);

/* Lines above this level are left out from now on. */
void log_write_up_to(uint8_t level);

/* The reign that lines have from now on. */
void log_set_reign(uint64_t reign);

/* One line. `event` is a constant snake_case word. Never blocks. */
void log_write(uint8_t level, const char *event, const char *fmt, ...) HA_PRINTF(3, 4);

/* The same for a decision of the core, with the number of its rule. */
void log_write_rule(uint8_t level, uint16_t rule, const char *event, const char *fmt, ...)
    HA_PRINTF(4, 5);

/*
 * One line whose text is not cut at LOG_LINE_TEXT_MAX. With `is_verbatim`, a line of PostgreSQL
 * (postgres_log, postgres_fatal) is written as it is, whatever the level. Never blocks.
 */
void log_write_whole(uint8_t level, const char *event, const char *text, bool is_verbatim);

/* False while many lines of PostgreSQL wait for a reader that still reads. More do fit. */
bool log_has_room(void);

/*
 * Of lines that somebody else can cause as often as he likes: true for the first LOG_LIMIT_LINES of
 * a minute. How many were left out is told with the first one after it.
 */
#define LOG_LIMIT_LINES 20
struct log_limit {
    uint64_t since_ms; /* any steady clock's */
    unsigned n;
};
bool log_limit_passes(struct log_limit *limit, uint64_t now_ms);

void log_get_figures(struct log_figures *out);

/* Writes what is queued, for LOG_FLUSH_MS at most, and ends the writer. */
void log_stop(void);

#endif
