/*
 * log_format.h - one line of the log, and its two forms: plain and JSON. docs/guide/monitoring.md
 */
#ifndef HA_SHELL_LOG_FORMAT_H
#define HA_SHELL_LOG_FORMAT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#define LOG_EVENT_MAX 32
#define LOG_NAME_MAX 64
#define LOG_LINE_TEXT_MAX 512
#define LOG_LINE_MAX 4096 /* of a line in its worst escaping */

struct log_line {
    struct timespec at; /* wall clock */
    uint8_t level;      /* enum log_level */
    uint16_t rule;      /* 0 = none */
    uint64_t reign;     /* the newest that the agent knew; 0 = none */
    char event[LOG_EVENT_MAX];
    char text[LOG_LINE_TEXT_MAX];
    char *long_text;  /* on the heap, instead of `text`; NULL = none */
    bool is_verbatim; /* nothing before the text, and nothing escaped */
};

/* A line as it is written, with its '\n'; returns its length. Pure. */
size_t log_format_line(
    const struct log_line *line, uint8_t format, const char *name, char *out, size_t size);

#endif
