#include "agent/postgres/common/pg_log.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/log/pg_reader.h"
#include "base/command_name.h"
#include "base/guardian_marks.h"
#include "store/document/document_mask.h"

#define PASSWORD_PART 6 /* so many bytes in a row of a password are not shown */

void
pg_log(struct postgres *pg, int level, const char *event, const char *fmt, ...)
{
    char text[PG_TEXT_MAX];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, named_format(fmt), args);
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
                                        (GUARDIAN_PREFIX GUARDIAN_CANNOT),
                                        (GUARDIAN_PREFIX GUARDIAN_ENDS),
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
    pg->lines.severity = PG_SEVERITY_NONE;
}

/* Init scripts have two passwords. `set -x` or a failed statement would show them in the log.
 * Parts are hidden too: messages cut and quote a text. */
static const char *
without_passwords(const struct postgres *pg, const char *text, char out[PG_LINE_MAX])
{
    const char *const passwords[] = {pg->config.superuser_password,
                                     pg->config.replication_password};
    const size_t len = strnlen(text, PG_LINE_MAX - 1);

    memcpy(out, text, len);
    out[len] = '\0';
    for (size_t p = 0; p < HA_COUNT_OF(passwords); p++) {
        const size_t whole = strlen(passwords[p]);
        const size_t part = whole < PASSWORD_PART ? whole : PASSWORD_PART;

        for (size_t at = 0; at + part <= len; at++) {
            if (memmem(passwords[p], whole, text + at, part) != NULL) {
                memset(out + at, '*', part);
            }
        }
    }
    return out;
}

/* Connections that are rejected during startup would push a failure's reason out of the tail. */
static void
keep_for_tail(struct pg_lines *lines, const char *line)
{
    if (strstr(line, "FATAL:  the database system is ") != NULL ||
        strstr(line, "DETAIL:  Consistent recovery state has not been yet reached") != NULL) {
        return;
    }
    char *kept = lines->tail[lines->n++ % PG_TAIL_LINES];
    const size_t len = strnlen(line, PG_TAIL_LINE_MAX - 1);

    memcpy(kept, line, len);
    kept[len] = '\0';
}

static void
forward(struct postgres *pg, const char *record, const char *line)
{
    static char hidden[2][PG_LINE_MAX];
    static const int LEVELS[] = {[PG_SEVERITY_NONE] = LOG_LEVEL_INFO,
                                 [PG_SEVERITY_DEBUG] = LOG_LEVEL_DEBUG,
                                 [PG_SEVERITY_LOG] = LOG_LEVEL_INFO,
                                 [PG_SEVERITY_WARNING] = LOG_LEVEL_WARN,
                                 [PG_SEVERITY_ERROR] = LOG_LEVEL_ERROR,
                                 [PG_SEVERITY_FATAL] = LOG_LEVEL_ERROR};
    const enum pg_severity severity =
        pg_record_severity(line, line == record && pg->hooks.has_setting(pg, "log_line_prefix"));
    struct pg_lines *l = &pg->lines;

    if (pg->op.type == PG_OP_INITDB) {
        record = without_passwords(pg, record, hidden[0]);
        line = without_passwords(pg, line, hidden[1]);
    }
    keep_for_tail(l, line);
    if (severity != PG_SEVERITY_CONTINUED) {
        l->severity = severity;
    }
    pg->config.callbacks.on_log(pg->config.callbacks.data,
                                LEVELS[l->severity],
                                l->severity == PG_SEVERITY_FATAL ? "postgres_fatal"
                                                                 : "postgres_log",
                                record);
}

/* The message must begin so: a client cannot hide a statement by quoting these words. */
static bool
is_about_a_parameter(const char *line)
{
    const char *message = strstr(line, ":  ");

    /* log_error_verbosity = verbose puts the SQLSTATE first. */
    return message != NULL && (strncmp(message + 3, "parameter \"", 11) == 0 ||
                               strncmp(message + 3, "00000: parameter \"", 18) == 0);
}

/* PostgreSQL quotes new values at a reload, and its line of pg_hba.conf after a failed login. */
void
pg_log_forward_record(struct postgres *pg, const char *record, const char *line)
{
    static char masked[PG_LINE_MAX];

    if (is_about_a_parameter(line) && document_mask_reload(record, masked, sizeof masked)) {
        forward(pg, masked, line == record ? masked : "LOG:  a parameter was changed");
        return;
    }
    if (strstr(record, "ldapbindpasswd=") == NULL && strstr(record, "radiussecrets=") == NULL) {
        forward(pg, record, line);
        return;
    }
    document_mask_text(record, masked, sizeof masked);
    forward(pg, masked, line == record ? masked : line);
}

void
pg_log_forward(struct postgres *pg, const char *line)
{
    pg_log_forward_record(pg, line, line);
}

bool
pg_log_has_room(void *postgres)
{
    const struct postgres *pg = postgres;

    return pg->config.callbacks.has_log_room == NULL || pg->config.callbacks.has_log_room();
}
