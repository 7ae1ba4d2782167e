#include "agent/audit/trail.h"

#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/memory.h"
#include "base/path.h"
#include "base/system/clock.h"
#include "store/disk/fs_replace.h"

#define PAUSE_S 2 /* before a failed write is repeated, and between writes that can wait */

static const struct audit_file SOURCES[AUDIT_SOURCE_COUNT] = {
    [AUDIT_AGENT] = {"audit-agent.jsonl", AUDIT_KEPT_MANY, false},
    [AUDIT_OPERATOR] = {"audit-operator.jsonl", AUDIT_KEPT_MANY, false},
    [AUDIT_BREAKGLASS] = {"audit-breakglass.jsonl", AUDIT_KEPT_FEW, false},
    [AUDIT_CLIENTS] = {"audit-clients.jsonl", AUDIT_KEPT_FEW, true},
    [AUDIT_STRANGERS] = {"audit-strangers.jsonl", AUDIT_KEPT_FEW, true},
};

struct entry {
    uint64_t number;
    char *line;
};

struct journal {
    /* Changed by the caller alone, under the mutex. The i-th record is at i % kept. */
    struct entry *entries;
    size_t kept;
    size_t n;
    /* Changed by the writer alone. */
    size_t n_written;
    size_t file_lines;
    size_t file_bytes; /* 0: the file has to be rewritten */
    time_t due_s;
    struct err err;
};

struct audit_trail {
    struct fs *fs;
    char *dir;
    const struct audit_file *files;
    size_t n_files;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t is_news;
    bool is_closing;
    uint64_t number;
    struct journal journals[AUDIT_SOURCE_COUNT];
    char problem[HA_ERR_TEXT_MAX];
};

static size_t
oldest(const struct journal *j)
{
    return j->n > j->kept ? j->n - j->kept : 0;
}

static struct entry *
entry_at(const struct journal *j, size_t i)
{
    return &j->entries[i % j->kept];
}

static void
keep(struct journal *j, uint64_t number, char *take_line)
{
    struct entry *entry = entry_at(j, j->n++);

    REQUIRE(take_line != NULL, "there is memory");
    free(entry->line);
    entry->number = number;
    entry->line = take_line;
}

static void
path_of(const struct audit_trail *trail, size_t source, char out[PATH_MAX])
{
    (void)path_format(out, PATH_MAX, "%s/%s", trail->dir, trail->files[source].name);
}

/* ---- the writer ---- */

static char *
join_lines(const struct journal *j, size_t first, size_t *len)
{
    char *text = NULL;
    FILE *out = MUST(open_memstream(&text, len));

    for (size_t i = first; i < j->n; i++) {
        (void)fprintf(out, "%s\n", entry_at(j, i)->line);
    }
    (void)fclose(out);
    return text;
}

static int
append(
    const struct audit_trail *trail, size_t source, const char *text, size_t len, struct err *err)
{
    struct fs *fs = trail->fs;
    char path[PATH_MAX];
    int file;

    path_of(trail, source, path);
    int rc = fs->open(fs, path, false, &file, err);
    if (rc != HA_OK) {
        return rc;
    }
    rc = fs->write_at(fs, file, trail->journals[source].file_bytes, text, len, err);
    if (rc == HA_OK) {
        rc = fs->sync(fs, file, err);
    }
    (void)fs->close(fs, file);
    return rc;
}

/* A file grows to twice what is kept, and is then replaced. The mutex is free meanwhile. */
static void
write_journal(struct audit_trail *trail, size_t source)
{
    struct journal *j = &trail->journals[source];
    const size_t n = j->n;
    const bool is_anew = j->file_bytes == 0 || j->n_written < oldest(j) ||
                         j->file_lines + n - j->n_written > 2 * j->kept;
    const size_t first = is_anew ? oldest(j) : j->n_written;
    struct err err = {0};
    size_t len = 0;
    char *text = join_lines(j, first, &len);
    const struct fs_content content = {trail->files[source].name, text, len};

    (void)pthread_mutex_unlock(&trail->mutex);
    const int rc = is_anew ? fs_replace(trail->fs, trail->dir, &content, NULL, &err)
                           : append(trail, source, text, len, &err);
    free(text);
    (void)pthread_mutex_lock(&trail->mutex);
    j->err = err;
    j->err.code = rc;
    j->due_s = rc != HA_OK || trail->files[source].can_wait ? clock_ms() / 1000 + PAUSE_S : 0;
    if (rc != HA_OK) {
        j->file_bytes = 0;
        return;
    }
    j->n_written = n;
    j->file_lines = (is_anew ? 0 : j->file_lines) + n - first;
    j->file_bytes = (is_anew ? 0 : j->file_bytes) + len;
}

static void
wait_for_work(struct audit_trail *trail)
{
    struct timespec until = {.tv_sec = -1};

    for (size_t i = 0; i < trail->n_files; i++) {
        const struct journal *j = &trail->journals[i];

        if (j->n_written < j->n && (until.tv_sec < 0 || j->due_s < until.tv_sec)) {
            until.tv_sec = j->due_s;
        }
    }
    if (until.tv_sec < 0) {
        (void)pthread_cond_wait(&trail->is_news, &trail->mutex);
    } else {
        (void)pthread_cond_clockwait(&trail->is_news, &trail->mutex, CLOCK_MONOTONIC, &until);
    }
}

static void *
writer_main(void *data)
{
    struct audit_trail *trail = data;
    bool is_last = false;

    (void)pthread_mutex_lock(&trail->mutex);
    while (!is_last) {
        is_last = trail->is_closing;
        for (size_t i = 0; i < trail->n_files; i++) {
            const struct journal *j = &trail->journals[i];

            if (j->n_written < j->n && (is_last || j->due_s <= clock_ms() / 1000)) {
                write_journal(trail, i);
            }
        }
        if (!trail->is_closing) {
            wait_for_work(trail);
        }
    }
    (void)pthread_mutex_unlock(&trail->mutex);
    return NULL;
}

/* ---- the caller ---- */

/* Returns how many lines are damaged; a file that cannot be read counts as one. */
static size_t
load(struct audit_trail *trail, size_t source)
{
    struct journal *j = &trail->journals[source];
    char path[PATH_MAX];
    void *data = NULL;
    size_t len = 0;
    size_t n_damaged = 0;

    path_of(trail, source, path);
    const int rc = trail->fs->read_all(trail->fs, path, &data, &len, NULL);
    if (rc != HA_OK) {
        return rc == HA_ENOTFOUND ? 0 : 1;
    }
    for (size_t at = 0; at < len;) {
        const char *line = (const char *)data + at;
        const char *end = memchr(line, '\n', len - at);
        const size_t n = end == NULL ? len - at : (size_t)(end - line);
        const uint64_t number = end == NULL ? 0 : audit_record_number(line, n);

        if (number == 0) {
            n_damaged++;
        } else {
            keep(j, number, strndup(line, n));
            trail->number = number > trail->number ? number : trail->number;
        }
        at += n + 1;
    }
    free(data);
    j->n_written = n_damaged == 0 ? j->n : 0;
    j->file_lines = j->n;
    j->file_bytes = n_damaged == 0 ? len : 0;
    return n_damaged;
}

struct audit_trail *
audit_trail_open(struct fs *fs, const char *dir, size_t *n_damaged)
{
    return audit_trail_open_files(fs, dir, SOURCES, AUDIT_SOURCE_COUNT, n_damaged);
}

struct audit_trail *
audit_trail_open_files(
    struct fs *fs, const char *dir, const struct audit_file *files, size_t n, size_t *n_damaged)
{
    struct audit_trail *trail = MUST(calloc(1, sizeof *trail));
    sigset_t all;
    sigset_t before;

    REQUIRE(n <= AUDIT_SOURCE_COUNT, "there is a journal for each file");
    trail->fs = fs;
    trail->files = files;
    trail->n_files = n;
    trail->dir = strdup(dir);
    *n_damaged = 0;
    for (size_t i = 0; i < trail->n_files; i++) {
        trail->journals[i].kept = files[i].kept;
        trail->journals[i].entries = calloc(files[i].kept, sizeof(struct entry));
        REQUIRE(trail->journals[i].entries != NULL && trail->dir != NULL, "there is memory");
        *n_damaged += load(trail, i);
    }
    (void)pthread_mutex_init(&trail->mutex, NULL);
    (void)pthread_cond_init(&trail->is_news, NULL);
    /* Signals belong to the loop's thread. */
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const int rc = pthread_create(&trail->thread, NULL, writer_main, trail);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    REQUIRE(rc == 0, "a thread can be made");
    return trail;
}

void
audit_trail_close(struct audit_trail *trail, unsigned patience_s)
{
    struct timespec until = {0};

    (void)pthread_mutex_lock(&trail->mutex);
    trail->is_closing = true;
    (void)pthread_cond_signal(&trail->is_news);
    (void)pthread_mutex_unlock(&trail->mutex);
    (void)clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += (time_t)patience_s;
    if (pthread_timedjoin_np(trail->thread, NULL, &until) != 0) {
        return; /* the disk hangs, and the writer still needs the memory */
    }
    for (size_t i = 0; i < trail->n_files; i++) {
        for (size_t k = 0; k < trail->journals[i].kept; k++) {
            free(trail->journals[i].entries[k].line);
        }
        free(trail->journals[i].entries);
    }
    (void)pthread_mutex_destroy(&trail->mutex);
    (void)pthread_cond_destroy(&trail->is_news);
    free(trail->dir);
    free(trail);
}

void
audit_trail_add(struct audit_trail *trail, enum audit_source source, struct audit_record *record)
{
    record->number = trail->number + 1;
    audit_trail_add_line(trail, source, audit_record_encode(record));
}

uint64_t
audit_trail_newest(const struct audit_trail *trail)
{
    return trail->number;
}

void
audit_trail_add_line(struct audit_trail *trail, size_t file, char *take_line)
{
    struct journal *j = &trail->journals[file];

    (void)pthread_mutex_lock(&trail->mutex);
    if (j->n_written == j->n) { /* else the writer knows that there is work */
        (void)pthread_cond_signal(&trail->is_news);
    }
    keep(j, ++trail->number, take_line);
    (void)pthread_mutex_unlock(&trail->mutex);
}

/* Of the journals' next records, the one with the lowest number; NULL after the last. */
static const struct entry *
take_next(const struct audit_trail *trail, size_t n_taken[AUDIT_SOURCE_COUNT])
{
    const struct entry *next = NULL;
    size_t source = 0;

    for (size_t i = 0; i < trail->n_files; i++) {
        const struct journal *j = &trail->journals[i];
        const size_t at = oldest(j) + n_taken[i];

        if (at < j->n && (next == NULL || entry_at(j, at)->number < next->number)) {
            next = entry_at(j, at);
            source = i;
        }
    }
    n_taken[source]++;
    return next;
}

char *
audit_trail_page(const struct audit_trail *trail, const char *address, uint64_t after)
{
    size_t n_taken[AUDIT_SOURCE_COUNT] = {0};
    const struct entry *entry;
    const char *before = "";
    char *text = NULL;
    size_t len = 0;
    FILE *out = MUST(open_memstream(&text, &len));

    (void)fprintf(out, "{\"agent\":\"%s\",\"records\":[", address);
    while ((entry = take_next(trail, n_taken)) != NULL) {
        if (entry->number > after) {
            (void)fprintf(out, "%s%s", before, entry->line);
            before = ",";
        }
    }
    (void)fputs("]}", out);
    (void)fclose(out);
    return text;
}

const char *
audit_trail_problem(struct audit_trail *trail)
{
    trail->problem[0] = 0;
    (void)pthread_mutex_lock(&trail->mutex);
    for (size_t i = 0; i < trail->n_files; i++) {
        if (trail->journals[i].err.code != HA_OK) {
            memcpy(trail->problem, trail->journals[i].err.text, sizeof trail->problem);
        }
    }
    (void)pthread_mutex_unlock(&trail->mutex);
    return trail->problem;
}
