#include "agent/postgres/wal/pg_mile_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/wal/pg_wal.h"
#include "agent/postgres/wal/pg_wal_end.h"
#include "base/require.h"

#define PAGE PG_WAL_PAGE_BYTES
#define NAME_LEN 24
#define NEW_NAME "xlogtemp.mile" /* PostgreSQL removes such files after a crash */

/* pg_wal, and the segment of it that is open. */
struct wal {
    struct pg_mile_work *work;
    DIR *dir;
    uint32_t segment_bytes;
    int fd;
    char name[NAME_LEN + 1];
    bool has_failed; /* a page could not be read, which is not the end of the WAL */
};

static int
fail(struct wal *w, const char *what)
{
    return err_set(&w->work->err, HA_EIO, "pg_wal/%s: %s: %s", w->name, what, strerror(errno));
}

/* Every segment has the same size. */
static int
open_wal(struct wal *w)
{
    char path[PG_PATH_MAX + 16];
    struct stat st;

    (void)snprintf(path, sizeof path, "%s/pg_wal", w->work->pgdata);
    const int fd = pg_file_open_dir(path, w->work->uid);

    w->dir = fd < 0 ? NULL : fdopendir(fd);
    if (w->dir == NULL) {
        const int rc = fail(w, "cannot open");

        (void)close(fd);
        return rc;
    }
    for (const struct dirent *e = readdir(w->dir); e != NULL; e = readdir(w->dir)) {
        if (strlen(e->d_name) == NAME_LEN && strspn(e->d_name, "0123456789ABCDEF") == NAME_LEN &&
            fstatat(fd, e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
            st.st_size >= PG_WAL_SEGMENT_MIN && st.st_size <= PG_WAL_SEGMENT_MAX &&
            (st.st_size & (st.st_size - 1)) == 0) {
            w->segment_bytes = (uint32_t)st.st_size;
            return HA_OK;
        }
    }
    return err_set(&w->work->err, HA_ENOTFOUND, "pg_wal has no segment");
}

/* False with errno. */
static bool
open_segment(struct wal *w, uint64_t lsn, int mode)
{
    char name[sizeof w->name];
    struct stat st;

    pg_segment_name(w->work->job.timeline, lsn, w->segment_bytes, name);
    if (w->fd >= 0 && strcmp(name, w->name) == 0) {
        return true;
    }
    if (w->fd >= 0) {
        (void)close(w->fd);
    }
    memcpy(w->name, name, sizeof name);
    w->fd = openat(dirfd(w->dir), name, mode | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (w->fd >= 0 && (fstat(w->fd, &st) != 0 || !S_ISREG(st.st_mode) ||
                       st.st_uid != w->work->uid || st.st_size != w->segment_bytes)) {
        (void)close(w->fd);
        w->fd = -1;
        errno = EINVAL;
    }
    return w->fd >= 0;
}

static bool
read_page(void *data, uint64_t lsn, uint8_t page[PAGE])
{
    struct wal *w = data;

    if (open_segment(w, lsn, O_RDONLY) &&
        pread(w->fd, page, PAGE, (off_t)(lsn % w->segment_bytes)) == PAGE) {
        return true;
    }
    if (w->fd >= 0 || errno != ENOENT) {
        w->has_failed = true;
        (void)fail(w, "cannot read");
    }
    return false;
}

static int
check_sizes(struct wal *w)
{
    const uint64_t lsn = w->work->job.from_lsn - w->work->job.from_lsn % w->segment_bytes;
    uint8_t first[PAGE];

    if (read_page(w, lsn, first) && pg_wal_page_is_at(first, lsn) &&
        !pg_wal_has_sizes(first, w->segment_bytes)) {
        return err_set(&w->work->err, HA_EVERSION, "pg_wal/%s has pages of another size", w->name);
    }
    return HA_OK;
}

/* A page that cannot be read ends a recovery too. */
static int
verify(struct wal *w)
{
    const struct pg_wal_pages pages = {w, read_page, w->segment_bytes};
    struct mile_result *result = &w->work->result;

    if (check_sizes(w) != HA_OK) {
        return HA_EVERSION;
    }
    result->end_lsn = pg_wal_recoverable_end(&pages, w->work->job.from_lsn, &result->torn_lsn);
    return HA_OK;
}

static int
digest(struct wal *w)
{
    const struct pg_wal_pages pages = {w, read_page, w->segment_bytes};
    struct mile_job *job = &w->work->job;
    struct mile_result *result = &w->work->result;

    result->crc = pg_wal_digest(&pages, job->to_lsn, &result->end_lsn);
    if (result->crc == 0 && job->later_timeline > job->timeline) {
        job->timeline = job->later_timeline;
        result->crc = pg_wal_digest(&pages, job->to_lsn, &result->end_lsn);
    }
    return HA_OK;
}

static int
measure(struct wal *w)
{
    const struct mile_job *job = &w->work->job;
    const struct pg_wal_pages pages = {w, read_page, w->segment_bytes};

    if (check_sizes(w) != HA_OK) {
        return HA_EVERSION;
    }
    w->work->result.end_lsn =
        pg_wal_end(&pages, job->from_lsn, job->to_lsn, &w->work->result.torn_lsn);
    if (w->has_failed) {
        return HA_EIO;
    }
    return w->work->result.end_lsn != 0
               ? HA_OK
               : err_set(&w->work->err, HA_ECORRUPT, "pg_wal does not contain the last checkpoint");
}

/*
 * The piece begins with the page in which the standby's WAL ends. The server may have died before
 * it synced these records. If a power loss took them back, it would write others in their place.
 */
static int
read_piece(struct wal *w)
{
    struct pg_mile_work *work = w->work;
    const uint64_t lsn = work->job.from_lsn - work->job.from_lsn % PAGE;
    const uint64_t offset = lsn % w->segment_bytes;
    uint64_t len = work->job.to_lsn - lsn;

    len = len < MILE_PIECE_MAX ? len : MILE_PIECE_MAX;
    len = len < w->segment_bytes - offset ? len : w->segment_bytes - offset;
    if (!read_page(w, lsn - offset, work->piece)) {
        return fail(w, "cannot read");
    }
    if (!pg_wal_page_is_at(work->piece, lsn - offset)) {
        return err_set(
            &work->err, HA_ECORRUPT, "pg_wal/%s contains different WAL than expected", w->name);
    }
    if (fdatasync(w->fd) != 0 || pread(w->fd, work->piece, len, (off_t)offset) != (ssize_t)len) {
        return fail(w, "cannot sync and read");
    }
    work->result =
        (struct mile_result){.end_lsn = lsn + len, .bytes = work->piece, .len = (uint32_t)len};
    return HA_OK;
}

/* Recovery never sees it with another size or owner. One that restore_command has brought
 * meanwhile stays. */
static bool
make_segment(struct wal *w)
{
    const int dir = dirfd(w->dir);

    (void)unlinkat(dir, NEW_NAME, 0);
    const int fd = openat(dir, NEW_NAME, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0) {
        return false;
    }
    errno = posix_fallocate(fd, 0, w->segment_bytes);
    const bool is_there =
        errno == 0 && (geteuid() != 0 || fchown(fd, w->work->uid, w->work->gid) == 0) &&
        fsync(fd) == 0 && (linkat(dir, NEW_NAME, dir, w->name, 0) == 0 || errno == EEXIST);
    const int why = errno;

    (void)close(fd);
    (void)unlinkat(dir, NEW_NAME, 0);
    errno = why;
    return is_there && fsync(dir) == 0;
}

/*
 * Where a page begins there is nothing to compare, but the file may be half (pg_fork.h). What
 * follows a switch in its segment is all zeros, here as in the piece.
 */
static bool
follows_a_hole(struct wal *w, uint64_t lsn, const uint8_t *bytes, uint64_t len)
{
    static const uint8_t ZEROS[PAGE];
    uint8_t before[PAGE];

    return lsn % w->segment_bytes != 0 && memcmp(bytes, ZEROS, len < PAGE ? len : PAGE) != 0 &&
           !(read_page(w, lsn - PAGE, before) && pg_wal_page_is_at(before, lsn - PAGE));
}

static int
write_piece(struct wal *w)
{
    struct pg_mile_work *work = w->work;
    const struct mile_job *job = &work->job;
    const uint64_t lsn = job->from_lsn - job->from_lsn % PAGE;
    const uint64_t known = job->from_lsn - lsn;
    const uint64_t offset = lsn % w->segment_bytes;
    uint8_t own[PAGE];

    if (job->to_lsn <= job->from_lsn || job->to_lsn - lsn > job->len ||
        job->to_lsn - lsn > w->segment_bytes - offset) {
        return err_set(&work->err, HA_EINVAL, "the received WAL does not fit into one segment");
    }
    /* The standby may have got further since it asked. */
    const uint8_t *bytes = job->bytes + (job->len - (job->to_lsn - lsn));

    if (!open_segment(w, lsn, O_RDWR) && (errno != ENOENT || offset + known != 0 ||
                                          !make_segment(w) || !open_segment(w, lsn, O_RDWR))) {
        return fail(w, "cannot open");
    }
    if (pread(w->fd, own, known, (off_t)offset) != (ssize_t)known ||
        memcmp(own, bytes, known) != 0 ||
        (known == 0 && follows_a_hole(w, lsn, bytes, job->to_lsn - lsn))) {
        return err_set(
            &work->err, HA_ECORRUPT, "the received WAL does not continue pg_wal/%s", w->name);
    }
    if (uv_hrtime() - work->asked_ns > MILE_WRITE_BEGINS_MS * UINT64_C(1000000)) {
        return err_set(&work->err, HA_ETIMEOUT, "pg_wal/%s: the disk is too slow", w->name);
    }
    const size_t len = job->to_lsn - job->from_lsn;

    errno = ENOSPC; /* of a short write */
    if (pwrite(w->fd, bytes + known, len, (off_t)(offset + known)) != (ssize_t)len ||
        fdatasync(w->fd) != 0) {
        return fail(w, "cannot write");
    }
    work->result.end_lsn = job->to_lsn;
    return HA_OK;
}

static int
read_tail(struct wal *w)
{
    const struct pg_wal_pages pages = {w, read_page, w->segment_bytes};
    struct pg_mile_work *work = w->work;

    if (check_sizes(w) != HA_OK) { /* only replay can judge pages of another size */
        work->result.end_lsn = work->job.from_lsn;
        return HA_OK;
    }
    work->result.end_lsn = pg_wal_whole_end(&pages, work->job.from_lsn, work->job.to_lsn);
    return work->result.end_lsn != 0
               ? HA_OK
               : err_set(&work->err, HA_ECORRUPT, "the last WAL records cannot be read");
}

/* The header is not synced, because the job is repeated before each start. */
static int
void_torn_record(struct wal *w)
{
    const struct pg_wal_pages pages = {w, read_page, w->segment_bytes};
    uint8_t header[PG_WAL_HEADER_BYTES];

    if (check_sizes(w) != HA_OK) {
        return HA_EVERSION;
    }
    const uint64_t lsn = pg_wal_voiding_header(&pages, w->work->job.from_lsn, header);

    if (w->has_failed || lsn == 0) {
        return w->has_failed ? HA_EIO : HA_OK;
    }
    w->name[0] = '\0'; /* the segment that is open cannot be written */
    if (!open_segment(w, lsn, O_RDWR) &&
        (errno != ENOENT || !make_segment(w) || !open_segment(w, lsn, O_RDWR))) {
        return fail(w, "cannot open");
    }
    if (pwrite(w->fd, header, sizeof header, (off_t)(lsn % w->segment_bytes)) != sizeof header) {
        return fail(w, "cannot write");
    }
    return HA_OK;
}

void
pg_mile_files_run(struct pg_mile_work *work)
{
    static int (*const JOBS[])(struct wal *) = {[MILE_JOB_MEASURE] = measure,
                                                [MILE_JOB_READ] = read_piece,
                                                [MILE_JOB_WRITE] = write_piece,
                                                [MILE_JOB_VERIFY] = verify,
                                                [MILE_JOB_DIGEST] = digest,
                                                [MILE_JOB_TAIL] = read_tail,
                                                [MILE_JOB_VOID] = void_torn_record,
                                                [MILE_JOB_STORED] = measure};
    struct wal w = {.work = work, .fd = -1};
    int rc = open_wal(&w);

    if (rc == HA_OK) {
        ENSURE(w.segment_bytes >= PG_WAL_SEGMENT_MIN, "an open pg_wal has a size of segments");
        rc = JOBS[work->job.kind](&w);
    }
    if (w.fd >= 0) {
        (void)close(w.fd);
    }
    if (w.dir != NULL) {
        (void)closedir(w.dir);
    }
    work->segment_bytes = w.segment_bytes;
    work->result.rc = rc;
}
