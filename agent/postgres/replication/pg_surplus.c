#include "agent/postgres/replication/pg_surplus.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/wal/pg_wal.h"
#include "agent/postgres/wal/pg_wal_end.h"

#define GAIN_MIN (128ULL << 20)
#define NAME_LEN (PG_SEGMENT_NAME_MAX - 1)
#define TIMELINE_LEN 8

uint64_t
surplus_free_bytes(const struct postgres *pg)
{
    char path[PG_PATH_MAX + 8];
    struct statvfs fs;

    (void)snprintf(path, sizeof path, "%s/pg_wal", pg->config.pgdata);
    return statvfs(path, &fs) == 0 ? (uint64_t)fs.f_bavail * fs.f_frsize : UINT64_MAX;
}

DIR *
surplus_open_dir(const struct postgres *pg, const char *name)
{
    char path[PG_PATH_MAX + 32];

    (void)snprintf(path, sizeof path, "%s/%s", pg->config.pgdata, name);
    const int fd = pg_file_open_dir(path, pg->config.uid);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);

    if (dir == NULL && fd >= 0) {
        (void)close(fd);
    }
    return dir;
}

static bool
begins_as_segment(const char *name)
{
    return strspn(name, "0123456789ABCDEF") == NAME_LEN;
}

static bool
is_segment(const char *name)
{
    return begins_as_segment(name) && name[NAME_LEN] == '\0';
}

/* Besides .ready there are the marks of pg_archive_marks.h. */
static bool
is_unarchived_mark(const char *name)
{
    return begins_as_segment(name) && strstr(name, ".done") == NULL;
}

static uint64_t
lsn_of(const char *name, uint64_t segment_bytes)
{
    const uint64_t both = strtoull(name + TIMELINE_LEN, NULL, 16);

    return (both & ~(uint64_t)UINT32_MAX) + (both & UINT32_MAX) * segment_bytes;
}

/* By position, whatever the timeline. `out` stays "" if no name fits. */
static bool
find_oldest(const struct postgres *pg,
            const char *below,
            bool (*fits)(const char *name),
            char out[PG_SEGMENT_NAME_MAX])
{
    DIR *dir = surplus_open_dir(pg, below);

    if (dir == NULL) {
        return false;
    }
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        if (fits(e->d_name) &&
            (out[0] == '\0' || strcmp(e->d_name + TIMELINE_LEN, out + TIMELINE_LEN) < 0)) {
            memcpy(out, e->d_name, NAME_LEN);
        }
    }
    (void)closedir(dir);
    return true;
}

/* Sets the size of a segment and the end of the surplus. False if pg_wal cannot be read. */
static bool
read_bounds(const struct postgres *pg,
            uint64_t needed_lsn,
            struct surplus *out,
            uint64_t *oldest_lsn)
{
    char oldest[PG_SEGMENT_NAME_MAX] = "";
    char unarchived[PG_SEGMENT_NAME_MAX] = "";
    char path[PG_PATH_MAX + 48];
    struct stat st;

    if (!find_oldest(pg, "pg_wal", is_segment, oldest) ||
        !find_oldest(pg, "pg_wal/archive_status", is_unarchived_mark, unarchived)) {
        return false;
    }
    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", pg->config.pgdata, oldest);
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size < PG_WAL_SEGMENT_MIN ||
        (st.st_size & (st.st_size - 1)) != 0) {
        return false;
    }
    const uint64_t size = (uint64_t)st.st_size;
    const uint64_t unarchived_lsn = unarchived[0] == '\0' ? UINT64_MAX : lsn_of(unarchived, size);

    out->segment_bytes = size;
    out->end_lsn = needed_lsn < unarchived_lsn ? needed_lsn : unarchived_lsn;
    *oldest_lsn = lsn_of(oldest, size);
    return true;
}

/* Only the holders of the oldest files are blamed. So a younger slot is safe while an absent member
 * keeps older WAL, and while the checkpoint after a drop is under way. */
bool
surplus_find(const struct postgres *pg, uint64_t needed_lsn, struct surplus *out)
{
    uint64_t oldest_lsn;

    out->free_bytes = surplus_free_bytes(pg);
    if (out->free_bytes > needed_lsn || !read_bounds(pg, needed_lsn, out, &oldest_lsn)) {
        return false;
    }
    const uint64_t size = out->segment_bytes;
    const uint64_t gain = out->free_bytes > GAIN_MIN ? out->free_bytes : GAIN_MIN;

    out->blamed_lsn = oldest_lsn + (gain / 2 / size + 1) * size;
    return oldest_lsn + gain <= out->end_lsn && out->blamed_lsn <= out->end_lsn;
}

uint64_t
surplus_bytes_before(const struct postgres *pg, uint64_t needed_lsn)
{
    struct surplus s;
    uint64_t oldest_lsn;

    if (!read_bounds(pg, needed_lsn, &s, &oldest_lsn) || s.end_lsn < oldest_lsn) {
        return 0;
    }
    return (s.end_lsn - oldest_lsn) / s.segment_bytes * s.segment_bytes;
}

void
surplus_remove(const struct postgres *pg, const struct surplus *surplus, uint64_t lsn)
{
    DIR *dir = surplus_open_dir(pg, "pg_wal");
    char mark[PG_SEGMENT_NAME_MAX + 24];

    if (dir == NULL) {
        return;
    }
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        if (is_segment(e->d_name) &&
            lsn_of(e->d_name, surplus->segment_bytes) + surplus->segment_bytes <= lsn) {
            (void)snprintf(mark, sizeof mark, "archive_status/%.*s.done", NAME_LEN, e->d_name);
            (void)unlinkat(dirfd(dir), e->d_name, 0);
            (void)unlinkat(dirfd(dir), mark, 0);
        }
    }
    (void)closedir(dir);
}
