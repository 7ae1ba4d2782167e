#include "agent/postgres/backup/pg_archive_marks.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/wal/pg_history.h"

#define SEGMENT_DIGITS 24
#define TIMELINE_DIGITS 8
#define TIMELINES_AHEAD 64
#define COARSE_S 2 /* two changes within this time may have one time stamp */
#define HOLE "hole"
#define MARK_MAX (PG_ARCHIVE_NAME_MAX + 16)

struct mark {
    char name[PG_ARCHIVE_NAME_MAX]; /* of the file in pg_wal */
    const char *state;              /* what follows the last dot */
    bool is_segment;
    bool is_history;
    uint32_t timeline;
    uint64_t lsn; /* where a segment begins */
};

/* The agent may be root, and PostgreSQL's user can put a link in the place of any of these
 * directories. */
static DIR *
open_marks(const struct pg_archive_job *job)
{
    char path[PG_PATH_MAX + 32];
    struct stat data;

    (void)snprintf(path, sizeof path, "%s/pg_wal", job->pgdata);
    const int wal = lstat(job->pgdata, &data) == 0 ? pg_file_open_dir(path, data.st_uid) : -1;

    if (wal < 0) {
        return NULL;
    }
    const int fd = openat(wal, "archive_status", O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);

    (void)close(wal);
    if (dir == NULL && fd >= 0) {
        (void)close(fd);
    }
    return dir;
}

static uint64_t
hex_at(const char *text)
{
    char digits[TIMELINE_DIGITS + 1] = "";

    memcpy(digits, text, TIMELINE_DIGITS);
    return strtoull(digits, NULL, 16);
}

static bool
next_mark(DIR *dir, const struct pg_archive_job *job, struct mark *m)
{
    const struct dirent *entry;

    while ((entry = readdir(dir)) != NULL) {
        const char *dot = strrchr(entry->d_name, '.');
        const size_t digits = strspn(entry->d_name, "0123456789ABCDEF");

        if (dot == NULL || digits < TIMELINE_DIGITS || dot - entry->d_name >= PG_ARCHIVE_NAME_MAX) {
            continue;
        }
        *m = (struct mark){.state = dot + 1, .timeline = (uint32_t)hex_at(entry->d_name)};
        memcpy(m->name, entry->d_name, (size_t)(dot - entry->d_name));
        m->is_history = strcmp(m->name + TIMELINE_DIGITS, ".history") == 0;
        m->is_segment = digits == SEGMENT_DIGITS && m->name[digits] == '\0';
        if (m->is_segment) {
            m->lsn = (hex_at(m->name + 8) << 32) + hex_at(m->name + 16) * job->segment_bytes;
        }
        return true;
    }
    return false;
}

static bool
is_in(const struct mark *m, const char *state)
{
    return strcmp(m->state, state) == 0;
}

static const char *
mark_name(const char *name, const char *state, char out[MARK_MAX])
{
    (void)snprintf(out, MARK_MAX, "%.47s.%.8s", name, state);
    return out;
}

static bool
move(DIR *dir, const char *name, const char *from, const char *to)
{
    char a[MARK_MAX];
    char b[MARK_MAX];

    return renameat(dirfd(dir), mark_name(name, from, a), dirfd(dir), mark_name(name, to, b)) == 0;
}

static bool
drop(DIR *dir, const char *name, const char *state)
{
    char a[MARK_MAX];

    return unlinkat(dirfd(dir), mark_name(name, state, a), 0) == 0;
}

/* When it got this state; 0 = it has not. */
static uint64_t
since_ns(DIR *dir, const char *name, const char *state)
{
    char a[MARK_MAX];
    struct stat st;

    if (fstatat(dirfd(dir), mark_name(name, state, a), &st, AT_SYMLINK_NOFOLLOW) != 0) {
        return 0;
    }
    return (uint64_t)st.st_ctim.tv_sec * 1000000000 + (uint64_t)st.st_ctim.tv_nsec;
}

bool
pg_archive_marks_are_as_before(const char *pgdata, uint64_t *stamp)
{
    const uint64_t before = *stamp;
    char path[PG_PATH_MAX + 32];
    struct stat st;

    (void)snprintf(path, sizeof path, "%s/pg_wal/archive_status", pgdata);
    *stamp = stat(path, &st) == 0 && time(NULL) - st.st_ctim.tv_sec >= COARSE_S
                 ? (uint64_t)st.st_ctim.tv_sec * 1000000000 + (uint64_t)st.st_ctim.tv_nsec
                 : 0;
    return before != 0 && before == *stamp;
}

/* --- a standby --- */

/* A WAL receiver also marks what no archive may get: the half of a segment in which a timeline
 * ended, and the file of a number that was skipped (decision 10). */
static bool
is_for_archive(DIR *dir, const struct pg_archive_job *job, const struct mark *m)
{
    if (m->is_history) {
        struct pg_facts of_it = {0};

        pg_history_read(job->pgdata, m->timeline, &of_it);
        return of_it.timeline_before != 0;
    }
    for (uint32_t t = m->timeline + 1; t <= job->timeline && t - m->timeline <= TIMELINES_AHEAD;
         t++) {
        char later[MARK_MAX];

        (void)snprintf(later, sizeof later, "../%08X%.16s", (unsigned)t, m->name + TIMELINE_DIGITS);
        if (faccessat(dirfd(dir), later, F_OK, 0) == 0) {
            return false;
        }
    }
    return m->lsn + job->segment_bytes <= job->lsn;
}

/* No WAL receiver has marked the segments that the last mile has completed. */
static void
mark_unmarked(DIR *dir, const struct pg_archive_job *job)
{
    const uint64_t size = job->segment_bytes;
    struct stat st;

    for (uint64_t end = job->lsn - job->lsn % size; end > job->unarchived.lsn; end -= size) {
        char file[MARK_MAX];
        char mark[MARK_MAX];
        const char *name = file + strlen("../");

        (void)snprintf(file,
                       sizeof file,
                       "../%08X%08X%08X",
                       (unsigned)job->timeline,
                       (unsigned)((end - size) >> 32),
                       (unsigned)((uint32_t)(end - size) / size));
        if (fstatat(dirfd(dir), file, &st, AT_SYMLINK_NOFOLLOW) != 0) {
            return;
        }
        if (since_ns(dir, name, "ready") != 0 || since_ns(dir, name, "done") != 0) {
            continue;
        }
        const int fd =
            openat(dirfd(dir), mark_name(name, "ready", mark), O_CREAT | O_EXCL | O_CLOEXEC, 0600);

        if (fd >= 0) {
            (void)!fchown(fd, st.st_uid, st.st_gid);
            (void)close(fd);
        }
    }
}

void
pg_archive_marks_follow(struct pg_archive_job *job)
{
    DIR *dir = open_marks(job);
    struct mark m;

    if (dir == NULL) {
        return;
    }
    (void)unlinkat(dirfd(dir), HOLE, 0); /* pg_rewind brings the primary's */
    mark_unmarked(dir, job);
    rewinddir(dir);
    job->has_hole = job->unarchived.lsn + job->segment_bytes < job->lsn;
    while (next_mark(dir, job, &m)) {
        const bool is_archived =
            m.is_history ? m.timeline < job->unarchived.timeline : m.lsn < job->unarchived.lsn;

        if (m.is_segment && m.lsn == job->unarchived.lsn) {
            job->has_hole = false;
        }
        if (is_in(&m, "retried")) {
            (void)drop(dir, m.name, m.state);
        } else if (m.is_segment || m.is_history) {
            const char *wanted = !is_archived && is_for_archive(dir, job, &m) ? "ready" : "done";

            if (!is_in(&m, wanted)) {
                (void)move(dir, m.name, m.state, wanted);
            }
        }
    }
    (void)closedir(dir);
}

/* --- a primary --- */

static void
take_refusal(DIR *dir, struct pg_archive_job *job)
{
    const bool is_second = drop(dir, job->refused, "retried");
    char file[MARK_MAX];
    char kept[MARK_MAX];

    /* What the archive has may be half a file. PostgreSQL leaves this name alone. */
    if (is_second) {
        (void)snprintf(file, sizeof file, "../%.47s", job->refused);
        (void)snprintf(kept, sizeof kept, "../%.47s.refused", job->refused);
        (void)!linkat(dirfd(dir), file, dirfd(dir), kept, 0);
    }
    job->is_changed = move(dir, job->refused, "ready", is_second ? "done" : "refused");
    job->is_given_up = is_second && job->is_changed;
}

/* Those that were refused before the archive took a file of this server's own. */
static void
offer_again(DIR *dir, struct pg_archive_job *job)
{
    uint64_t taken_ns = 0;
    struct mark m;

    for (rewinddir(dir); next_mark(dir, job, &m);) {
        const bool is_dropped = m.is_segment && m.lsn < job->dropped.lsn;
        const uint64_t ns =
            m.timeline == job->timeline && !is_dropped ? since_ns(dir, m.name, "done") : 0;

        taken_ns = ns > taken_ns ? ns : taken_ns;
    }
    for (rewinddir(dir); next_mark(dir, job, &m);) {
        char a[MARK_MAX];
        char b[MARK_MAX];

        if (!is_in(&m, "refused") && !is_in(&m, "retried")) {
            continue;
        }
        if (since_ns(dir, m.name, "done") != 0) {
            (void)drop(dir, m.name, m.state);
        } else if (is_in(&m, "refused") && since_ns(dir, m.name, m.state) < taken_ns) {
            /* A link belongs to PostgreSQL's user, as all that pg_rewind reads must. */
            (void)!linkat(dirfd(dir),
                          mark_name(m.name, "refused", a),
                          dirfd(dir),
                          mark_name(m.name, "retried", b),
                          0);
            job->is_changed |= move(dir, m.name, "refused", "ready");
        }
    }
}

/* It belongs to PostgreSQL's user, as all that pg_rewind reads must. */
static void
note_hole(DIR *dir)
{
    const int fd = openat(dirfd(dir), HOLE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    struct stat owner;

    if (fd < 0) {
        return;
    }
    if (fstat(dirfd(dir), &owner) == 0) {
        (void)!fchown(fd, owner.st_uid, owner.st_gid);
    }
    (void)close(fd);
    (void)fsync(dirfd(dir));
}

/* The newest segment stays, so that the archiver goes on trying, and its failure stays known. */
static void
give_up_segments(DIR *dir, struct pg_archive_job *job)
{
    struct mark m;

    while (next_mark(dir, job, &m)) {
        if (m.is_segment && (is_in(&m, "ready") || is_in(&m, "refused")) &&
            m.timeline <= job->dropped.timeline &&
            m.lsn + 2 * (uint64_t)job->segment_bytes <= job->dropped.lsn) {
            job->n_dropped += move(dir, m.name, m.state, "done");
        }
    }
    rewinddir(dir);
}

void
pg_archive_marks_lead(struct pg_archive_job *job)
{
    struct pg_unarchived first = {.lsn = UINT64_MAX, .timeline = job->timeline + 1};
    uint64_t open_lsn = job->lsn - job->lsn % job->segment_bytes;
    bool has_own_marks = false;
    DIR *dir = open_marks(job);
    struct mark m;

    if (dir == NULL) {
        return;
    }
    if (job->has_hole) {
        note_hole(dir);
    } else if (job->ends_hole) {
        (void)unlinkat(dirfd(dir), HOLE, 0);
    }
    job->has_hole = faccessat(dirfd(dir), HOLE, F_OK, 0) == 0;
    if (job->refused[0] != '\0') {
        take_refusal(dir, job);
    }
    if (job->dropped.lsn != 0) {
        give_up_segments(dir, job);
    }
    while (next_mark(dir, job, &m)) {
        const bool is_lacking = is_in(&m, "ready") || is_in(&m, "refused");

        has_own_marks |= is_in(&m, "refused") || is_in(&m, "retried");
        job->has_inherited |= is_in(&m, "ready") && m.timeline < job->timeline;
        if (is_lacking && m.is_history && m.timeline < first.timeline) {
            first.timeline = m.timeline;
        } else if (is_lacking && m.is_segment && m.lsn < first.lsn) {
            first.lsn = m.lsn;
        } else if (m.is_segment && m.timeline == job->timeline && m.lsn >= open_lsn) {
            open_lsn = m.lsn + job->segment_bytes; /* a shutdown closes one that no look sees */
        }
    }
    first.lsn = first.lsn < open_lsn ? first.lsn : open_lsn;
    job->unarchived = first;
    if (has_own_marks) {
        offer_again(dir, job);
    }
    (void)closedir(dir);
}
