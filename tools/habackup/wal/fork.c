#include "tools/habackup/wal/fork.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/path.h"

#define NAME_LEN (PG_SEGMENT_NAME_MAX - 1)

/* XLogLongPageHeaderData, in PostgreSQL 13 to 19. */
struct first_page {
    uint16_t magic;
    uint16_t info;
    uint32_t timeline;
    uint64_t lsn;
    uint32_t rest_bytes;
    uint32_t unused;
    uint64_t sysid;
    uint32_t segment_bytes;
    uint32_t page_bytes;
};

struct stretch {
    uint32_t timeline;
    uint64_t end_lsn; /* UINT64_MAX for the newest */
};

struct lineage {
    struct stretch *at;
    size_t n;
};

static void
add_stretch(struct lineage *l, uint32_t timeline, uint64_t end_lsn)
{
    l->at = MUST(reallocarray(l->at, l->n + 1, sizeof *l->at));
    l->at[l->n++] = (struct stretch){timeline, end_lsn};
}

/* False if a timeline other than the first has no history that names a parent. */
static bool
read_lineage(const char *path, uint32_t timeline, struct lineage *out)
{
    FILE *file = timeline > 1 ? fopen(path, "re") : NULL;
    char *line = NULL;
    size_t size = 0;

    out->n = 0;
    while (file != NULL && getline(&line, &size, file) > 0) {
        struct pg_history h;

        if (pg_history_parse(line, &h, NULL) == HA_OK) {
            add_stretch(out, h.parent, h.fork_lsn);
        }
    }
    free(line);
    if (file != NULL) {
        (void)fclose(file);
    }
    add_stretch(out, timeline, UINT64_MAX);
    return timeline == 1 || out->n > 1;
}

/* A recycled segment has a later name than its first page says. Returns its size, 0 for a file
 * that has no WAL of this system, or -1 with errno. */
static int64_t
read_segment(int dir, const char *name, uint64_t sysid, struct fork_segment *out)
{
    struct first_page page = {0};
    char timeline[9];

    if (strspn(name, "0123456789ABCDEF") != NAME_LEN || name[NAME_LEN] != '\0') {
        return 0;
    }
    const int fd = openat(dir, name, O_RDONLY | O_CLOEXEC);
    const ssize_t len = fd < 0 ? -1 : read(fd, &page, sizeof page);

    if (fd >= 0) {
        (void)close(fd);
    }
    if (len != (ssize_t)sizeof page || page.sysid != sysid || page.segment_bytes == 0) {
        return len < 0 ? -1 : 0;
    }
    (void)snprintf(timeline, sizeof timeline, "%.8s", name);
    out->lsn = page.lsn;
    out->timeline = (uint32_t)strtoul(timeline, NULL, 16);
    pg_segment_name(out->timeline, page.lsn, page.segment_bytes, out->name);
    return strcmp(out->name, name) == 0 ? page.segment_bytes : 0;
}

static int
by_position(const void *a, const void *b)
{
    const struct fork_segment *x = a;
    const struct fork_segment *y = b;

    return x->lsn != y->lsn ? (x->lsn < y->lsn ? -1 : 1) : strcmp(x->name, y->name);
}

static int
list_segments(const struct task *task, struct fork *f, struct err *err)
{
    const uint64_t sysid = strtoull(task->sysid, NULL, 10);
    char path[2 * TASK_PATH_MAX];
    int rc = HA_OK;

    (void)PATH_FORMAT(path, "%s/pg_wal", task->pgdata);
    DIR *dir = opendir(path);

    if (dir == NULL) {
        return errno == ENOENT ? HA_OK : err_set(err, HA_EIO, "%s: %s", path, strerror(errno));
    }
    for (const struct dirent *e; rc == HA_OK && (e = readdir(dir)) != NULL;) {
        struct fork_segment s;
        const int64_t bytes = read_segment(dirfd(dir), e->d_name, sysid, &s);

        if (bytes < 0) {
            rc = err_set(err, HA_EIO, "%s/%s: %s", path, e->d_name, strerror(errno));
        } else if (bytes > 0) {
            f->segment_bytes = (uint32_t)bytes;
            f->segments = MUST(reallocarray(f->segments, f->n_segments + 1, sizeof s));
            f->segments[f->n_segments++] = s;
        }
    }
    (void)closedir(dir);
    if (f->segments != NULL) {
        qsort(f->segments, f->n_segments, sizeof *f->segments, by_position);
    }
    return rc;
}

/* The control file of a server that was killed may name an older timeline than its WAL has. */
static void
read_own_lineage(const struct task *task, struct fork *f, struct lineage *own)
{
    char path[2 * TASK_PATH_MAX];
    char name[PG_HISTORY_NAME_MAX];

    for (uint32_t below = UINT32_MAX; below != 0; below = f->timeline) {
        f->timeline = 0;
        for (size_t i = 0; i < f->n_segments; i++) {
            const uint32_t t = f->segments[i].timeline;

            f->timeline = t < below && t > f->timeline ? t : f->timeline;
        }
        pg_history_name(f->timeline, name);
        (void)PATH_FORMAT(path, "%s/pg_wal/%s", task->pgdata, name);
        if (read_lineage(path, f->timeline, own)) {
            return;
        }
    }
}

/* Two histories are one for as long as they leave the same timelines at the same positions. */
static void
compare(const struct lineage *own, const struct lineage *cluster, struct fork *f)
{
    size_t i = 0;

    while (i + 1 < own->n && i + 1 < cluster->n && own->at[i].end_lsn == cluster->at[i].end_lsn &&
           own->at[i + 1].timeline == cluster->at[i + 1].timeline) {
        i++;
    }
    f->lsn =
        own->at[i].end_lsn < cluster->at[i].end_lsn ? own->at[i].end_lsn : cluster->at[i].end_lsn;
    f->next_timeline = i + 1 < cluster->n ? cluster->at[i + 1].timeline : 0;
}

static bool
is_of_lineage(const struct lineage *own, const struct fork_segment *s)
{
    for (size_t i = 0; i < own->n; i++) {
        if (own->at[i].timeline == s->timeline) {
            return s->lsn < own->at[i].end_lsn;
        }
    }
    return false;
}

/* A timeline's first segment begins with a copy of its parent's, and so replaces that one. */
static void
keep_beyond(const struct lineage *own, struct fork *f)
{
    size_t n = 0;

    for (size_t i = 0; i < f->n_segments; i++) {
        const struct fork_segment s = f->segments[i];

        if (s.lsn + f->segment_bytes > f->lsn && is_of_lineage(own, &s)) {
            n -= n > 0 && f->segments[n - 1].lsn == s.lsn;
            f->segments[n++] = s;
        }
    }
    f->n_segments = n;
}

int
fork_find(const struct task *task, uint64_t most_lsn, struct fork *out, struct err *err)
{
    struct lineage own = {0};
    struct lineage cluster = {0};

    *out = (struct fork){.lsn = UINT64_MAX};
    int rc = list_segments(task, out, err);

    if (rc == HA_OK &&
        !read_lineage(task->history, (uint32_t)strtoul(task->timeline, NULL, 10), &cluster)) {
        rc = err_set(
            err,
            HA_ECORRUPT,
            "cannot find out which commits the primary is missing, because the source server has "
            "no history file for timeline %s (its record of an earlier failover)",
            task->timeline);
    }
    if (rc == HA_OK) {
        read_own_lineage(task, out, &own);
        compare(&own, &cluster, out);
        if (most_lsn < out->lsn) {
            out->lsn = most_lsn;
            out->next_timeline = 0; /* its segments bear the names of the cluster's */
        }
        keep_beyond(&own, out);
    }
    free(own.at);
    free(cluster.at);
    return rc;
}
