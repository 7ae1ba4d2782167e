#include "agent/postgres/health/pg_probe_host.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/core/io/space.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/datadir/pg_room.h"
#include "base/reserve.h"
#include "base/system/proc.h"
#include "base/system/small_file.h"

#define PATH_BYTES (1024 + 64)
#define FULL_BYTES (1U << 20)
#define ROOM_FOR_BALLAST 4 /* it is made where so many times its size is free */

/* --- the directory and its disk --- */

static void
look_at_data(struct pg_probe_job *job)
{
    char path[PATH_BYTES];
    struct stat st;

    if (stat(job->pgdata, &st) != 0) {
        job->probe.is_data_gone = errno == ENOENT || errno == ENOTDIR || errno == EACCES;
        return;
    }
    if (job->ino == 0) {
        job->dev = st.st_dev;
        job->ino = st.st_ino;
    }
    (void)snprintf(path, sizeof path, "%s/global/pg_control", job->pgdata);
    job->probe.is_data_gone = st.st_dev != job->dev || st.st_ino != job->ino ||
                              (access(path, F_OK) != 0 && errno == ENOENT);
}

/* A file system without a limit reports no inodes at all. */
static bool
has_fewer_inodes(const struct statvfs *fs, uint64_t least)
{
    return fs->f_files != 0 && fs->f_favail < least;
}

/* As with space, thrice the least must be free again, so that the border is crossed once. */
static void
look_at_disk(struct pg_probe_job *job)
{
    static const char *const PLACES[] = {"", "/pg_wal"};
    const uint64_t least_inodes = job->had_no_inodes ? 3 * SPACE_INODES_LEAST : SPACE_INODES_LEAST;
    char path[PATH_BYTES];
    struct statvfs fs;

    for (size_t i = 0; i < sizeof PLACES / sizeof PLACES[0]; i++) {
        (void)snprintf(path, sizeof path, "%s%s", job->pgdata, PLACES[i]);
        if (statvfs(path, &fs) != 0) {
            continue;
        }
        const uint64_t free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;

        job->probe.is_read_only |= (fs.f_flag & ST_RDONLY) != 0;
        job->probe.has_no_inodes |= has_fewer_inodes(&fs, least_inodes);
        if (job->probe.total_bytes == 0 || free_bytes < job->probe.free_bytes) {
            job->probe.free_bytes = free_bytes;
            job->probe.total_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
        }
    }
    job->had_no_inodes = job->probe.has_no_inodes;
}

/* A query may end while its files are counted, so the disk is measured again. */
static void
look_at_temporary_files(struct pg_probe_job *job)
{
    struct pg_probe *p = &job->probe;
    const uint64_t reserve = reserve_bytes(job->statement_reserve, p->total_bytes);
    char path[PATH_BYTES];
    struct statvfs fs;

    (void)snprintf(path, sizeof path, "%s/base/pgsql_tmp", job->pgdata);
    if (p->free_bytes >= ROOM_FOR_BALLAST * job->ballast_bytes + RESERVE_LEAN(reserve)) {
        return;
    }
    const uint64_t bytes = pg_room_of_tree(path, job->dev);

    if (statvfs(path, &fs) == 0 && (uint64_t)fs.f_blocks * fs.f_frsize == p->total_bytes) {
        const uint64_t free_now = (uint64_t)fs.f_bavail * fs.f_frsize;

        p->temporary_bytes = bytes + (free_now > p->free_bytes ? free_now - p->free_bytes : 0);
    }
}

/* Replay changes the directory's mode, which only its owner can. */
static void
look_at_asked_directory(struct pg_probe_job *job)
{
    struct statvfs fs;
    struct stat data;
    struct stat st;

    if (job->directory[0] != '\0' && stat(job->pgdata, &data) == 0) {
        job->lacks_directory = stat(job->directory, &st) != 0 || !S_ISDIR(st.st_mode) ||
                               st.st_uid != data.st_uid || statvfs(job->directory, &fs) != 0 ||
                               (fs.f_flag & ST_RDONLY) != 0;
        job->directory[0] = '\0';
    }
    job->probe.question = job->question;
    job->probe.lacks_directory = job->lacks_directory;
}

/* A full one ends no server, so it is no reason to hand over: the standbys have the same data. */
static void
look_at_tablespaces(struct pg_probe_job *job)
{
    char path[PATH_BYTES];
    const struct dirent *entry;
    struct statvfs fs;
    DIR *dir;

    (void)snprintf(path, sizeof path, "%s/pg_tblspc", job->pgdata);
    dir = opendir(path);
    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        (void)snprintf(path, sizeof path, "%s/pg_tblspc/%.20s", job->pgdata, entry->d_name);
        job->probe.is_tablespace_full |= entry->d_name[0] != '.' && statvfs(path, &fs) == 0 &&
                                         fs.f_blocks != 0 &&
                                         ((uint64_t)fs.f_bavail * fs.f_frsize < FULL_BYTES ||
                                          has_fewer_inodes(&fs, SPACE_INODES_LEAST));
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
}

/* --- the ballast --- */

/*
 * Beside PGDATA, where no copy takes it along; where WAL lies on another file system than that,
 * in pg_wal, whose content no base backup takes along either.
 */
static void
ballast_path(const char *pgdata, char path[PATH_BYTES])
{
    struct stat parent;
    struct stat wal;

    (void)snprintf(path, PATH_BYTES, "%s/pg_wal", pgdata);
    const bool has_wal = stat(path, &wal) == 0;

    (void)snprintf(path, PATH_BYTES, "%s/..", pgdata);
    if (has_wal && (stat(path, &parent) != 0 || parent.st_dev != wal.st_dev)) {
        (void)snprintf(path, PATH_BYTES, "%s/pg_wal/hawser.ballast", pgdata);
    } else {
        (void)snprintf(path, PATH_BYTES, "%s.ballast", pgdata);
    }
}

/* The directory above PGDATA may be root's. Where pg_wal leads, PostgreSQL's user decides. */
static int
open_ballast_dir(const char *pgdata, char path[PATH_BYTES], const char **name, struct stat *data)
{
    ballast_path(pgdata, path);
    if (lstat(pgdata, data) != 0) {
        return -1;
    }
    return pg_file_open_parent(path, path[strlen(pgdata)] == '/' ? data->st_uid : 0, name);
}

/* PGDATA's owner gets it: pg_rewind reads all that is in pg_wal. */
static void
make_ballast(off_t bytes, int dir, const char *name, const struct stat *data)
{
    (void)unlinkat(dir, name, 0);
    const int fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (fd < 0) {
        return;
    }
    if ((geteuid() == 0 && fchown(fd, data->st_uid, data->st_gid) != 0) ||
        posix_fallocate(fd, 0, bytes) != 0) {
        (void)unlinkat(dir, name, 0);
    }
    (void)close(fd);
}

bool
pg_probe_host_release(const char *pgdata, off_t kept_bytes)
{
    char path[PATH_BYTES];
    const char *name;
    struct stat data;
    struct stat st;
    const int dir = open_ballast_dir(pgdata, path, &name, &data);

    if (dir < 0) {
        return false;
    }
    const bool frees = fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
                       st.st_size > kept_bytes && unlinkat(dir, name, 0) == 0;

    if (frees && kept_bytes != 0) {
        make_ballast(kept_bytes, dir, name, &data);
    }
    (void)close(dir);
    return frees;
}

/* The ballast must not take the room that statements were just given. */
static void
keep_ballast(const struct pg_probe_job *job)
{
    const struct pg_probe *p = &job->probe;
    const uint64_t reserve = reserve_bytes(job->statement_reserve, p->total_bytes);
    char path[PATH_BYTES];
    const char *name;
    struct stat data;
    struct stat st;
    const int dir = job->ballast_bytes != 0 && p->total_bytes != 0
                        ? open_ballast_dir(job->pgdata, path, &name, &data)
                        : -1;

    if (dir < 0) {
        return;
    }
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
        (st.st_size != PG_BALLAST_REST || job->ballast_bytes <= PG_BALLAST_REST)) {
        if (geteuid() == 0 && st.st_uid != data.st_uid) { /* an older agent made it */
            (void)!fchownat(dir, name, data.st_uid, data.st_gid, AT_SYMLINK_NOFOLLOW);
        }
    } else if (!p->is_data_gone && !p->is_read_only && !p->has_no_inodes &&
               p->free_bytes >= ROOM_FOR_BALLAST * job->ballast_bytes &&
               p->free_bytes >= reserve + job->ballast_bytes) {
        make_ballast((off_t)job->ballast_bytes, dir, name, &data);
    }
    (void)close(dir);
}

/* --- processes --- */

/* The process' state letter, or 0. */
static char
state_of(pid_t pid)
{
    struct proc_stat process;

    (void)proc_stat_read(pid, &process);
    return process.state;
}

/* How often it went to sleep by itself: a process that waits once and for ever has one count. */
static uint64_t
switches_of(pid_t pid)
{
    static const char KEY[] = "\nvoluntary_ctxt_switches:";
    char text[4096];

    (void)small_file_read(text, sizeof text, "/proc/%d/status", (int)pid);
    const char *at = strstr(text, KEY);

    return at == NULL ? 0 : strtoull(at + sizeof KEY - 1, NULL, 10);
}

static bool
is_stopped(char state)
{
    return state == 'T' || state == 't';
}

static struct pg_suspect *
suspect_of(struct pg_probe_job *job, pid_t pid)
{
    struct pg_suspect *spare = NULL;

    for (size_t i = 0; i < PG_PROBE_SUSPECTS_MAX; i++) {
        struct pg_suspect *s = &job->suspects[i];

        if (s->pid == pid) {
            return s;
        }
        if (s->pid == 0 && spare == NULL) {
            spare = s;
        }
    }
    return spare;
}

/* Stopped, or in one and the same wait for the disk, for the whole time. */
static void
weigh(struct pg_probe_job *job, pid_t pid, char state)
{
    const uint64_t switches = state == 'D' ? switches_of(pid) : 0;
    struct pg_suspect *s = suspect_of(job, pid);

    if (s == NULL) {
        return;
    }
    if (s->pid != pid || s->state != state || s->switches != switches) {
        *s = (struct pg_suspect){
            .pid = pid, .state = state, .switches = switches, .since_ms = job->now_ms};
    }
    s->is_seen = true;
    if (job->now_ms - s->since_ms >= job->stuck_ms) {
        job->probe.n_stuck++;
        job->stuck_pid = pid;
        job->stuck_state = state;
    }
}

/* At most `max` of them, after the first `skip`. */
static size_t
list_children(pid_t parent, size_t skip, pid_t *out, size_t max)
{
    struct proc_list children = proc_list_children(parent);
    size_t n = 0;
    pid_t pid;

    for (size_t i = 0; n < max && (pid = proc_list_next(&children)) != 0; i++) {
        if (i >= skip) {
            out[n++] = pid;
        }
    }
    proc_list_close(&children);
    return n;
}

/* Returns its state. */
static char
look_at_process(struct pg_probe_job *job, pid_t pid)
{
    const char state = state_of(pid);

    if (state == 'D' || is_stopped(state)) {
        weigh(job, pid, state);
    }
    return state;
}

/* Its children take turns, so that thousands of sessions cost no more than a few. */
static void
look_at_postmaster(struct pg_probe_job *job, pid_t pid)
{
    job->probe.is_postmaster_stopped = is_stopped(look_at_process(job, pid));
    if (job->due.n == 0) {
        job->due.n = list_children(pid, job->due.n_before, job->due.at, PG_PROBE_LISTED_MAX);
        job->due.n_before = job->due.n == PG_PROBE_LISTED_MAX ? job->due.n_before + job->due.n : 0;
    }
    for (size_t i = 0; i < PG_PROBE_AT_ONCE && job->due.n > 0; i++) {
        (void)look_at_process(job, job->due.at[--job->due.n]);
    }
    for (size_t i = 0; i < PG_PROBE_SUSPECTS_MAX; i++) {
        if (job->suspects[i].pid != 0 && !job->suspects[i].is_seen) {
            (void)look_at_process(job, job->suspects[i].pid);
        }
    }
}

static void
look_at_processes(struct pg_probe_job *job)
{
    pid_t postmaster = job->root;

    for (size_t i = 0; i < PG_PROBE_SUSPECTS_MAX; i++) {
        job->suspects[i].is_seen = false;
    }
    /* A guardian's first child; orphans that it has adopted come later. */
    if (job->root != 0 && (!job->is_guarded || list_children(job->root, 0, &postmaster, 1) == 1)) {
        look_at_postmaster(job, postmaster);
    }
    for (size_t i = 0; i < PG_PROBE_SUSPECTS_MAX; i++) {
        if (!job->suspects[i].is_seen) {
            job->suspects[i].pid = 0;
        }
    }
}

void
pg_probe_host_run(struct pg_probe_job *job)
{
    memset(&job->probe, 0, sizeof job->probe);
    job->probe.kind = PG_PROBE_HOST;
    job->stuck_pid = 0;
    look_at_data(job);
    look_at_disk(job);
    look_at_temporary_files(job);
    look_at_asked_directory(job);
    look_at_tablespaces(job);
    keep_ballast(job);
    look_at_processes(job);
}
