#include "agent/postgres/pg_log.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "agent/postgres/pg_limits.h"
#include "agent/postgres/pg_state.h"

#define LINES_A_SECOND 100

void
pg_log(struct postgres *pg, int level, const char *event, const char *fmt, ...)
{
    char text[PG_TEXT_MAX];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    pg->config.callbacks.on_log(pg->config.callbacks.data, level, event, text);
}

static bool
tells_much(const char *line)
{
    static const char *const SIGNS[] = {"FATAL:",
                                        "PANIC:",
                                        "ERROR:",
                                        "error:",
                                        "HINT:",
                                        "DETAIL:",
                                        "haagent:",
                                        "haguard: cannot",
                                        "haguard: ends",
                                        "invalid",
                                        "could not",
                                        "unrecognized",
                                        "must "};

    for (size_t i = 0; i < HA_COUNT_OF(SIGNS); i++) {
        if (strstr(line, SIGNS[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* With only the telling lines, or with all of them. Returns how many there were. */
static size_t
tail_join(const struct pg_lines *lines, bool is_choosy, char *out, size_t size)
{
    const size_t first = lines->n > PG_TAIL_LINES ? lines->n - PG_TAIL_LINES : 0;
    size_t len = 0;
    size_t n = 0;

    out[0] = '\0';
    for (size_t i = first; i < lines->n && len + 1 < size; i++) {
        const char *line = lines->tail[i % PG_TAIL_LINES];

        if (!is_choosy || tells_much(line)) {
            const int more = snprintf(out + len, size - len, "%s%s", len > 0 ? "; " : "", line);

            len += more > 0 ? (size_t)more : 0;
            n++;
        }
    }
    return n;
}

void
pg_log_tail(const struct postgres *pg, char *out, size_t size)
{
    if (tail_join(&pg->lines, true, out, size) == 0) {
        (void)tail_join(&pg->lines, false, out, size);
    }
}

void
pg_log_forget_tail(struct postgres *pg)
{
    pg->lines.n = 0;
}

/* The message of a line with that severity, or NULL. Only the first severity in a line counts, and
 * none in a continued line: clients choose what follows. */
static const char *
message_of(const char *line, const char *severity)
{
    const char *end = strstr(line, ":  ");
    const size_t len = strlen(severity);

    if (line[0] == '\t' || end == NULL || (size_t)(end - line) < len ||
        strncmp(end - len, severity, len) != 0) {
        return NULL;
    }
    return end + strlen(":  ");
}

static bool
begins_with(const char *text, const char *start)
{
    return text != NULL && strncmp(text, start, strlen(start)) == 0;
}

static bool
is_unlimited(const struct postgres *pg, const char *line)
{
    static const char *const STARTS[] = {
        "connection ", "disconnection: ", "replication connection ", "AUDIT: "};
    const char *message = message_of(line, "LOG");

    if (begins_with(message, "00000: ")) { /* log_error_verbosity = verbose */
        message += strlen("00000: ");
    }
    for (size_t i = 0; i < HA_COUNT_OF(STARTS); i++) {
        if (begins_with(message, STARTS[i])) {
            return true;
        }
    }
    /* With %u or %d in the prefix, a client can put a false severity before the real one. */
    return begins_with(line, "haguard: ") ||
           (strstr(line, "FATAL:  ") != NULL &&
            pg_user_conf_get(&pg->user_conf, "log_line_prefix") != NULL);
}

void
pg_log_forward(struct postgres *pg, const char *line)
{
    const uint64_t second = uv_now(pg->config.loop) / 1000;
    const bool is_debug = message_of(line, "DEBUG") != NULL;
    struct pg_lines *l = &pg->lines;

    (void)snprintf(l->tail[l->n % PG_TAIL_LINES], PG_TAIL_LINE_MAX, "%s", line);
    l->n++;
    if (l->second != second) {
        if (l->n_dropped > 0) {
            pg_log(pg, LOG_LEVEL_WARN, "postgres_log", "%u lines left out", l->n_dropped);
        }
        l->second = second;
        l->n_second = l->n_dropped = 0;
    }
    l->is_after_fatal = message_of(line, "FATAL") != NULL || message_of(line, "PANIC") != NULL ||
                        (l->is_after_fatal && message_of(line, "DETAIL") != NULL);
    if (l->is_after_fatal || is_unlimited(pg, line)) {
        pg_log(
            pg, LOG_LEVEL_INFO, l->is_after_fatal ? "postgres_fatal" : "postgres_log", "%s", line);
        return;
    }
    if (l->n_second++ >= LINES_A_SECOND) {
        l->n_dropped++;
        return;
    }
    pg_log(pg, is_debug ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO, "postgres_log", "%s", line);
}
