#include "agent/log/log.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/core/io/effect.h"
#include "agent/log/log_recent.h"
#include "base/command_name.h"
#include "base/system/clock.h"
#include "base/system/small_file.h"

#define SHARE_SLOTS 4096
#define CROWDED_SLOTS 2048 /* of a share of PostgreSQL, which has SHARE_SLOTS above them */
#define CROWDED_BYTES ((size_t)4 << 20) /* of long texts */
#define LONG_BYTES_MAX (4 * CROWDED_BYTES)
#define BATCH_BYTES 16384                                 /* of one write */
#define WHOLE_LINE_MAX (LOG_LINE_MAX + 6 * LOG_WHOLE_MAX) /* in its worst escaping */

static const struct share {
    const char *event; /* NULL: all others */
    size_t slots;
    bool ignores_level;
    bool is_postgres;
} SHARES[] = {
    {"postgres_log", CROWDED_SLOTS + SHARE_SLOTS, false, true},
    {"postgres_fatal", CROWDED_SLOTS + SHARE_SLOTS, true, true},
    {LOG_EVENT_AUDIT, SHARE_SLOTS, true, false},
    {NULL, LOG_SLOTS, false, false},
};

#define RING_SLOTS (LOG_SLOTS + SHARE_SLOTS + 2 * (CROWDED_SLOTS + SHARE_SLOTS))

/* One writer and its ring. Whoever leaves last frees it: a writer can be stuck for ever. */
struct ring {
    pthread_mutex_t mutex;
    pthread_cond_t is_news; /* a line came, or the end */
    pthread_cond_t is_over; /* the writer has ended */
    int fd;
    uint8_t format;
    char name[LOG_NAME_MAX];
    bool is_stopping;
    bool is_ended;
    bool is_abandoned;
    size_t first; /* oldest line */
    size_t n;
    uint64_t n_lost;
    uint64_t n_lost_told;
    size_t n_of_share[HA_COUNT_OF(SHARES)];
    size_t long_bytes;
    _Atomic int64_t writing_since_ms; /* 0 = the writer is not in a write */
    struct log_line lines[RING_SLOTS];
    char batch[BATCH_BYTES + WHOLE_LINE_MAX]; /* the writer's */
};

static struct ring *ring;
static _Atomic uint8_t level_max = LOG_LEVEL_INFO;
static _Atomic uint64_t newest_reign;

static size_t
share_of(const char *event)
{
    size_t i = 0;

    while (SHARES[i].event != NULL && strcmp(SHARES[i].event, event) != 0) {
        i++;
    }
    return i;
}

/* ---- the writer ---- */

/* In pieces, so that a reader that is slow is not taken for one that has stalled. */
static void
write_batch(struct ring *r, size_t len)
{
    for (size_t at = 0; at < len; at += BATCH_BYTES) {
        r->writing_since_ms = clock_ms();
        (void)small_file_write(
            r->fd, r->batch + at, len - at < BATCH_BYTES ? len - at : BATCH_BYTES);
    }
    r->writing_since_ms = 0;
}

static void
fill(struct log_line *line, uint8_t level, uint16_t rule, const char *event)
{
    (void)clock_gettime(CLOCK_REALTIME, &line->at);
    line->level = level;
    line->rule = rule;
    line->reign = newest_reign;
    line->long_text = NULL;
    line->is_verbatim = false;
    (void)snprintf(line->event, sizeof line->event, "%s", event);
}

/* The next thing to write. With `waits`, false when all is written and the end has come; else when
 * no line is queued. */
static bool
take(struct ring *r, struct log_line *line, bool waits)
{
    bool is_some = true;

    (void)pthread_mutex_lock(&r->mutex);
    while (waits && r->n == 0 && r->n_lost == r->n_lost_told && !r->is_stopping) {
        (void)pthread_cond_wait(&r->is_news, &r->mutex);
    }
    if (r->n > 0) {
        *line = r->lines[r->first];
        r->n--;
        r->long_bytes -= line->long_text == NULL ? 0 : strlen(line->long_text);
        r->n_of_share[share_of(line->event)]--;
        /* An empty ring begins at its front again, so most of its pages are never touched. */
        r->first = r->n == 0 ? 0 : (r->first + 1) % RING_SLOTS;
    } else if (waits && r->n_lost != r->n_lost_told) {
        fill(line, LOG_LEVEL_WARN, 0, "log_lost");
        (void)snprintf(line->text,
                       sizeof line->text,
                       "%llu log lines were dropped here: the reader of stdout is too slow",
                       (unsigned long long)(r->n_lost - r->n_lost_told));
        r->n_lost_told = r->n_lost;
    } else {
        is_some = false;
    }
    (void)pthread_mutex_unlock(&r->mutex);
    return is_some;
}

static void
ring_free(struct ring *r)
{
    (void)pthread_mutex_destroy(&r->mutex);
    (void)pthread_cond_destroy(&r->is_news);
    (void)pthread_cond_destroy(&r->is_over);
    free(r);
}

static void *
writer_main(void *data)
{
    struct ring *r = data;
    struct log_line line;
    bool is_abandoned;

    while (take(r, &line, true)) {
        size_t len = 0;

        do {
            len += log_format_line(&line, r->format, r->name, r->batch + len, WHOLE_LINE_MAX);
            free(line.long_text);
        } while (len < BATCH_BYTES && take(r, &line, false));
        write_batch(r, len);
    }
    (void)pthread_mutex_lock(&r->mutex);
    r->is_ended = true;
    is_abandoned = r->is_abandoned;
    (void)pthread_cond_signal(&r->is_over);
    (void)pthread_mutex_unlock(&r->mutex);
    if (is_abandoned) {
        ring_free(r);
    }
    return NULL;
}

/* ---- everybody else ---- */

/* Signals belong to the loop's thread. */
static int
spawn(struct ring *r)
{
    pthread_attr_t attr;
    pthread_t thread;
    sigset_t all;
    sigset_t before;
    int rc;

    if (pthread_attr_init(&attr) != 0) {
        return -1;
    }
    (void)pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    rc = pthread_create(&thread, &attr, writer_main, r);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    (void)pthread_attr_destroy(&attr);
    return rc;
}

void
log_start_on(int fd, uint8_t level, uint8_t format, const char *name)
{
    struct ring *r = calloc(1, sizeof *r);
    pthread_condattr_t attr;

    REQUIRE(ring == NULL, "the log is started once");
    level_max = level;
    if (r == NULL) {
        return; /* lines go to standard error */
    }
    r->fd = fd;
    r->format = format;
    (void)snprintf(r->name, sizeof r->name, "%s", name);
    (void)pthread_mutex_init(&r->mutex, NULL);
    (void)pthread_cond_init(&r->is_news, NULL);
    (void)pthread_condattr_init(&attr);
    (void)pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&r->is_over, &attr);
    (void)pthread_condattr_destroy(&attr);
    if (spawn(r) != 0) {
        ring_free(r);
        return;
    }
    ring = r;
}

void
log_write_up_to(uint8_t level)
{
    level_max = level;
}

void
log_set_reign(uint64_t reign)
{
    newest_reign = reign;
}

void
log_start(uint8_t level, uint8_t format, const char *name)
{
    log_start_on(STDOUT_FILENO, level, format, name);
}

/* Takes line->long_text over. */
static void
push(const struct log_line *line)
{
    struct ring *r = ring;
    const size_t share = share_of(line->event);
    const size_t long_len = line->long_text == NULL ? 0 : strlen(line->long_text);

    /* A hook may print the secrets of the server's commands, and a drill's errors quote rows. */
    log_recent_keep(line,
                    SHARES[share].is_postgres || strcmp(line->event, "hook_output") == 0 ||
                        strcmp(line->event, "backup_output") == 0);
    (void)pthread_mutex_lock(&r->mutex);
    if (r->n_of_share[share] == SHARES[share].slots ||
        (SHARES[share].is_postgres && long_len > 0 && r->long_bytes > LONG_BYTES_MAX)) {
        r->n_lost++;
        free(line->long_text);
    } else {
        r->long_bytes += long_len;
        r->lines[(r->first + r->n) % RING_SLOTS] = *line;
        r->n_of_share[share]++;
        r->n++;
        (void)pthread_cond_signal(&r->is_news);
    }
    (void)pthread_mutex_unlock(&r->mutex);
}

static void
write_directly(const struct log_line *line)
{
    char bytes[LOG_LINE_MAX];

    (void)small_file_write(STDERR_FILENO, bytes, log_format_line(line, 0, "", bytes, sizeof bytes));
}

static void HA_PRINTF(4, 0)
    write_args(uint8_t level, uint16_t rule, const char *event, const char *fmt, va_list args)
{
    struct log_line line;

    if (level > level_max && !SHARES[share_of(event)].ignores_level) {
        return;
    }
    fill(&line, level, rule, event);
    (void)vsnprintf(line.text, sizeof line.text, named_format(fmt), args);
    if (ring != NULL) {
        push(&line);
    } else {
        write_directly(&line);
    }
}

void
log_write(uint8_t level, const char *event, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    write_args(level, 0, event, fmt, args);
    va_end(args);
}

void
log_write_rule(uint8_t level, uint16_t rule, const char *event, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    write_args(level, rule, event, fmt, args);
    va_end(args);
}

void
log_write_whole(uint8_t level, const char *event, const char *text, bool is_verbatim)
{
    const struct share *share = &SHARES[share_of(event)];
    const size_t len = strnlen(text, LOG_WHOLE_MAX - 1);
    const size_t short_len = len < LOG_LINE_TEXT_MAX ? len : LOG_LINE_TEXT_MAX - 1;
    struct log_line line;

    is_verbatim = is_verbatim && share->is_postgres;
    if (level > level_max && !share->ignores_level && !is_verbatim) {
        return;
    }
    fill(&line, level, 0, event);
    line.is_verbatim = is_verbatim;
    memcpy(line.text, text, short_len);
    line.text[short_len] = '\0';
    if (ring == NULL) {
        write_directly(&line);
        return;
    }
    /* Without memory for all of it, its beginning is written. */
    line.long_text = len > short_len ? strndup(text, len) : NULL;
    push(&line);
}

bool
log_has_room(void)
{
    struct ring *r = ring;
    bool is_crowded;

    if (r == NULL) {
        return true;
    }
    (void)pthread_mutex_lock(&r->mutex);
    is_crowded = r->long_bytes >= CROWDED_BYTES;
    for (size_t i = 0; i < HA_COUNT_OF(SHARES); i++) {
        is_crowded |= SHARES[i].is_postgres && r->n_of_share[i] >= CROWDED_SLOTS;
    }
    (void)pthread_mutex_unlock(&r->mutex);
    const int64_t since = r->writing_since_ms;

    return !is_crowded || (since != 0 && clock_ms() - since > LOG_STALL_MS);
}

bool
log_limit_passes(struct log_limit *limit, uint64_t now_ms)
{
    if (limit->n == 0 || now_ms - limit->since_ms >= 60000) {
        if (limit->n > LOG_LIMIT_LINES) {
            log_write(LOG_LEVEL_WARN,
                      "log_limited",
                      "%u more lines about refused messages were suppressed to keep the log short",
                      limit->n - LOG_LIMIT_LINES);
        }
        *limit = (struct log_limit){.since_ms = now_ms};
    }
    return ++limit->n <= LOG_LIMIT_LINES;
}

void
log_get_figures(struct log_figures *out)
{
    *out = (struct log_figures){0, 0};
    if (ring != NULL) {
        (void)pthread_mutex_lock(&ring->mutex);
        out->n_queued = ring->n;
        out->n_lost = ring->n_lost;
        (void)pthread_mutex_unlock(&ring->mutex);
    }
}

void
log_stop(void)
{
    struct ring *r = ring;
    struct timespec until;
    bool is_ended;
    int rc = 0;

    if (r == NULL) {
        return;
    }
    ring = NULL;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += LOG_FLUSH_MS / 1000;
    (void)pthread_mutex_lock(&r->mutex);
    r->is_stopping = true;
    (void)pthread_cond_signal(&r->is_news);
    while (!r->is_ended && rc == 0) {
        rc = pthread_cond_timedwait(&r->is_over, &r->mutex, &until);
    }
    is_ended = r->is_ended;
    r->is_abandoned = !is_ended;
    (void)pthread_mutex_unlock(&r->mutex);
    if (is_ended) {
        ring_free(r);
    }
}
