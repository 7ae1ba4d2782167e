#include "tools/habackup/wal/copy.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/datadir/pg_control.h"
#include "agent/postgres/wal/pg_wal_end.h"
#include "base/path.h"
#include "base/system/small_file.h"
#include "tools/habackup/task.h"

static int
fail(struct err *err, const char *path)
{
    return err_set(err, errno == ENOSPC ? HA_ENOSPC : HA_EIO, "%s: %s", path, strerror(errno));
}

int
copy_sync(const char *path, struct err *err)
{
    return small_file_sync(path) ? HA_OK : fail(err, path);
}

/* copy_file_range() shares the blocks where the file system can, and fails between two of them. */
static int
copy_file(const char *from, const char *to, off_t len, off_t size, struct err *err)
{
    const int in = open(from, O_RDONLY | O_CLOEXEC);
    const int out = in < 0 ? -1 : open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t n = 1;

    for (; out >= 0 && len > 0 && n > 0; len -= n) {
        n = copy_file_range(in, NULL, out, NULL, (size_t)len, 0);
        n = n < 0 ? sendfile(out, in, NULL, (size_t)len) : n;
    }
    const int rc =
        out >= 0 && n >= 0 && ftruncate(out, size) == 0 ? HA_OK : fail(err, in < 0 ? from : to);

    if (in >= 0) {
        (void)close(in);
    }
    if (out >= 0) {
        (void)close(out);
    }
    return rc;
}

static int
copy_written_pages(const char *from, const char *to, uint64_t lsn, uint64_t *bytes, struct err *err)
{
    uint8_t page[PG_WAL_PAGE_BYTES];
    const int fd = open(from, O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return fail(err, from);
    }
    const off_t size = lseek(fd, 0, SEEK_END);
    off_t len = size - size % PG_WAL_PAGE_BYTES;

    for (; len > 0; len -= PG_WAL_PAGE_BYTES) {
        const off_t at = len - PG_WAL_PAGE_BYTES;

        if (pread(fd, page, sizeof page, at) != (ssize_t)sizeof page ||
            pg_wal_page_is_at(page, lsn + (uint64_t)at)) {
            break;
        }
    }
    (void)close(fd);
    *bytes += (uint64_t)len;
    return to == NULL ? HA_OK : copy_file(from, to, len, size, err);
}

int
copy_segment(const char *from, const char *to, uint64_t lsn, uint64_t *bytes, struct err *err)
{
    const int rc = copy_written_pages(from, to, lsn, bytes, err);

    return rc == HA_OK && to != NULL ? copy_sync(to, err) : rc;
}

/* Where a recovery of that data directory begins; 0 = not known. */
static uint64_t
read_redo_lsn(const char *pgdata)
{
    char label[2 * TASK_PATH_MAX];
    struct pg_control control;

    (void)PATH_FORMAT(label, "%s/backup_label", pgdata);
    return access(label, F_OK) != 0 && pg_control_read(pgdata, &control) ? control.redo_lsn : 0;
}

/* The first position of a segment in pg_wal; 0 for any other file. */
static uint64_t
segment_lsn(const FTSENT *e)
{
    const size_t len = 24; /* eight digits each for the timeline, the upper half and the segment */
    const uint64_t size = (uint64_t)e->fts_statp->st_size;

    if (e->fts_level != 2 || strcmp(e->fts_parent->fts_name, "pg_wal") != 0 ||
        e->fts_namelen != len || strspn(e->fts_name, "0123456789ABCDEF") != len ||
        size < PG_WAL_SEGMENT_MIN || (size & (size - 1)) != 0) {
        return 0;
    }
    const uint64_t number = strtoull(e->fts_name + 8, NULL, 16);

    return (number >> 32 << 32) + (number & UINT32_MAX) * size;
}

/* An fsync() of each of thousands of files takes longer than the copy. */
static int
sync_file_system(const char *path, struct err *err)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const int rc = fd >= 0 && syncfs(fd) == 0 ? HA_OK : fail(err, path);

    if (fd >= 0) {
        (void)close(fd);
    }
    return rc;
}

/* The agent's side directories, a volume's own, and the copies of other members' tablespaces. */
static bool
is_left_out(const FTSENT *e)
{
    const bool is_in_tablespace =
        e->fts_level == 3 && strcmp(e->fts_parent->fts_parent->fts_name, "pg_tblspc") == 0;

    return e->fts_level > 0 &&
           (strncmp(e->fts_name, ".hawser.", strlen(".hawser.")) == 0 ||
            strcmp(e->fts_name, "lost+found") == 0 || strcmp(e->fts_name, "postmaster.pid") == 0 ||
            (is_in_tablespace && strncmp(e->fts_name, "PG_", 3) != 0));
}

static int
copy_entry(const FTSENT *e, const char *to, uint64_t redo_lsn, uint64_t *bytes, struct err *err)
{
    switch (e->fts_info) {
    case FTS_D:
        return to == NULL || mkdir(to, 0700) == 0 ? HA_OK : fail(err, to);
    case FTS_DP:
        return to == NULL || e->fts_level > 0 ? HA_OK : sync_file_system(to, err);
    case FTS_F: {
        const off_t size = e->fts_statp->st_size;
        const uint64_t lsn = segment_lsn(e);

        if (lsn != 0) {
            return lsn + (uint64_t)size <= redo_lsn
                       ? HA_OK
                       : copy_written_pages(e->fts_path, to, lsn, bytes, err);
        }
        *bytes += (uint64_t)size;
        return to == NULL ? HA_OK : copy_file(e->fts_path, to, size, size, err);
    }
    case FTS_DNR:
    case FTS_ERR:
    case FTS_NS:
        errno = e->fts_errno;
        return fail(err, e->fts_path);
    default:
        return HA_OK; /* a socket, or a link to nothing */
    }
}

int
copy_data(const char *from, const char *to, uint64_t *bytes, struct err *err)
{
    char root[TASK_PATH_MAX];
    char target[4 * TASK_PATH_MAX];
    char *const roots[] = {root, NULL};
    const uint64_t redo_lsn = read_redo_lsn(from);
    int rc = HA_OK;

    (void)snprintf(root, sizeof root, "%s", from);
    FTS *walk = fts_open(roots, FTS_LOGICAL, NULL);

    if (walk == NULL) {
        return fail(err, from);
    }
    for (FTSENT *e; rc == HA_OK && (e = fts_read(walk)) != NULL;) {
        if (is_left_out(e)) {
            (void)fts_set(walk, e, FTS_SKIP);
            continue;
        }
        (void)snprintf(
            target, sizeof target, "%s%s", to == NULL ? "" : to, e->fts_path + strlen(root));
        rc = copy_entry(e, to == NULL ? NULL : target, redo_lsn, bytes, err);
    }
    (void)fts_close(walk);
    return rc == HA_OK && to != NULL ? copy_sync(to, err) : rc;
}
