#include "agent/postgres/wal/pg_fork.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/wal/pg_history.h"
#include "agent/postgres/wal/pg_wal.h"
#include "agent/postgres/wal/pg_wal_end.h"

#define PAGE PG_WAL_PAGE_BYTES
#define SECTOR 512 /* is written as a whole, or not at all */

struct fork {
    struct postgres *pg;
    int dir; /* pg_wal */
    uint64_t lsn;
    uint32_t segment_bytes;
    int error; /* an errno; nothing is written after it */
};

/* Of the page with the last byte before the fork. */
static uint64_t
last_page(const struct fork *f)
{
    return (f->lsn - 1) / PAGE * PAGE;
}

/* That timeline's file of the fork's segment, or -1. One that PostgreSQL cannot use is none. */
static int
open_segment(struct fork *f, uint32_t timeline, int mode)
{
    char name[PG_SEGMENT_NAME_MAX];
    struct stat st;

    pg_segment_name(timeline, last_page(f), f->segment_bytes, name);
    const int fd = openat(f->dir, name, mode | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

    if (fd < 0) {
        f->error = errno == ENOENT || errno == EACCES || errno == ELOOP ? f->error : errno;
    } else if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_uid != f->pg->config.uid ||
               st.st_size != f->segment_bytes) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static bool
reaches_fork(struct fork *f, int fd)
{
    uint8_t page[PAGE];

    if (pread(fd, page, PAGE, (off_t)(last_page(f) % f->segment_bytes)) != PAGE) {
        f->error = EIO;
        return false;
    }
    return pg_wal_page_is_at(page, last_page(f));
}

/* The parent's file, or -1. A parent that ended where it began may have none; then its own parent
 * has the same WAL. Older ones may not. */
static int
open_source(struct fork *f, uint32_t parent)
{
    for (;;) {
        const int fd = open_segment(f, parent, O_RDONLY);
        struct pg_facts of = {0};

        if (fd >= 0 && reaches_fork(f, fd)) {
            return fd;
        }
        if (fd >= 0) {
            (void)close(fd);
        }
        pg_history_read(f->pg->config.pgdata, parent, &of);
        if (of.timeline_before == 0 || of.timeline_before >= parent || of.fork_lsn < f->lsn) {
            return -1;
        }
        parent = of.timeline_before;
    }
}

/* The header of the last page says that the file is whole, so all else is synced before it. What
 * the source has after the fork is of another history. False with errno. */
static bool
copy_up_to_fork(const struct fork *f, int from, int to)
{
    const off_t last = (off_t)(last_page(f) % f->segment_bytes);
    uint8_t page[PAGE];

    errno = EIO; /* of a short read or write */
    for (off_t at = 0; at <= last; at += PAGE) {
        const size_t len = at < last ? PAGE : (size_t)(f->lsn - last_page(f));
        const off_t skip = at < last ? 0 : SECTOR;

        memset(page, 0, PAGE);
        if (pread(from, page, len, at) != (ssize_t)len ||
            pwrite(to, page + skip, (size_t)(PAGE - skip), at + skip) != PAGE - skip) {
            return false;
        }
    }
    return fdatasync(to) == 0 && pwrite(to, page, SECTOR, last) == SECTOR && fdatasync(to) == 0;
}

/* A file that could not be read may have WAL of the new timeline: it is not touched. */
static void
mend(struct fork *f, int half, uint32_t parent, const char *name)
{
    const int source = open_source(f, parent);

    if (f->error == 0 && source >= 0 && !copy_up_to_fork(f, source, half)) {
        f->error = errno;
    }
    if (f->error == 0) {
        pg_log(f->pg,
               source >= 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
               source >= 0 ? "segment_completed" : "segment_half",
               "the WAL segment pg_wal/%s ends before its timeline begins: %s",
               name,
               source >= 0 ? "it was completed from the previous timeline's segment"
                           : "no other file contains the missing part");
    }
    if (source >= 0) {
        (void)close(source);
    }
}

static int
complete(struct fork *f, uint32_t timeline, uint32_t parent, struct err *err)
{
    const int own = open_segment(f, timeline, O_RDWR);
    char name[PG_SEGMENT_NAME_MAX];

    pg_segment_name(timeline, last_page(f), f->segment_bytes, name);
    if (own >= 0) {
        if (!reaches_fork(f, own)) {
            mend(f, own, parent, name);
        }
        (void)close(own);
    }
    return f->error == 0 ? HA_OK
                         : err_set(err,
                                   HA_EIO,
                                   "pg_wal/%s: cannot check that this segment is complete: %s",
                                   name,
                                   strerror(f->error));
}

/* Also of timelines that it has left: a WAL sender reads the end of a timeline from the next one's
 * file. The name of a segment depends on its size, so each size is tried. */
int
pg_fork_complete_segments(struct postgres *pg, struct err *err)
{
    const uint32_t own = pg->facts.control_timeline;
    char path[PG_PATH_MAX + 16];
    struct fork f = {.pg = pg};
    int rc = HA_OK;

    (void)snprintf(path, sizeof path, "%s/pg_wal", pg->config.pgdata);
    f.dir = pg_file_open_dir(path, pg->config.uid);
    if (f.dir < 0) {
        /* Of a directory that is not there, or not its own, PostgreSQL says more. */
        return errno == ENOENT || errno == EACCES ? HA_OK : pg_file_fail(err, path);
    }
    for (uint32_t t = own > PG_TIMELINES_AHEAD ? own - PG_TIMELINES_AHEAD : 2;
         rc == HA_OK && t <= own + PG_TIMELINES_AHEAD;
         t++) {
        struct pg_facts of = {0};

        pg_history_read(pg->config.pgdata, t, &of);
        f.lsn = of.fork_lsn;
        for (f.segment_bytes = PG_WAL_SEGMENT_MIN;
             rc == HA_OK && of.timeline_before != 0 && f.segment_bytes <= PG_WAL_SEGMENT_MAX;
             f.segment_bytes *= 2) {
            rc = f.lsn % f.segment_bytes == 0 ? HA_OK : complete(&f, t, of.timeline_before, err);
        }
    }
    (void)close(f.dir);
    return rc;
}
