#include "agent/postgres/common/pg_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/envfile.h"
#include "base/memory.h"
#include "base/path.h"
#include "base/require.h"
#include "base/system/offload.h"
#include "base/system/small_file.h"
#include "base/system/span.h"

#define TREE_DEPTH_MAX 64
#define READ_MAX (1024 * 1024)

int
pg_file_fail(struct err *err, const char *path)
{
    return err_set(err, errno == ENOSPC ? HA_ENOSPC : HA_EIO, "%s: %s", path, strerror(errno));
}

int
pg_file_open_dir(const char *path, uid_t user)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat st;

    if (fd >= 0 && user != 0 &&
        (fstat(fd, &st) != 0 || (st.st_uid != user && (st.st_mode & (S_IWGRP | S_IWOTH)) == 0))) {
        (void)close(fd);
        errno = EACCES;
        return -1;
    }
    return fd;
}

int
pg_file_open_parent(const char *path, uid_t user, const char **name)
{
    const char *slash = strrchr(path, '/');
    char dir[2 * PG_PATH_MAX] = ".";

    *name = slash == NULL ? path : slash + 1;
    if (slash != NULL) {
        (void)snprintf(dir, sizeof dir, "%.*s", (int)(*name - path), path);
    }
    return pg_file_open_dir(dir, user);
}

static bool
is_below(const char *path, const char *dir, const char *ending)
{
    const size_t len = dir == NULL ? 0 : strlen(dir);

    return len > 0 && strncmp(path, dir, len) == 0 &&
           strncmp(path + len, ending, strlen(ending)) == 0;
}

/* In PGDATA or one of its side directories. Everything else is in directories of the agent. */
static bool
is_among_data(const struct postgres *pg, const char *path)
{
    const char *const pgdata = pg->config.pgdata;

    return !is_below(path, pg->config.state_dir, "/") &&
           (is_below(path, pgdata, "/") || is_below(path, pgdata, ".new/") ||
            is_below(path, pgdata, ".old/"));
}

struct owner {
    uid_t uid;
    gid_t gid;
    uid_t of_directory; /* as pg_file_open_dir() takes it */
};

static struct owner
owner_of(const struct postgres *pg, const char *path)
{
    return (struct owner){.uid = pg->config.uid,
                          .gid = pg->config.gid,
                          .of_directory = is_among_data(pg, path) ? pg->config.uid : 0};
}

/* False with errno. */
static bool
replace_at(
    struct owner owner, int dir, const char *name, const struct pg_text *text, bool is_synced)
{
    const struct small_file file = {.data = text->data,
                                    .len = text->len,
                                    .uid = owner.uid,
                                    .gid = owner.gid,
                                    .is_synced = is_synced};

    return small_file_replace(dir, name, &file);
}

static int
write_file(const struct postgres *pg,
           const char *path,
           struct pg_text *text,
           bool is_synced,
           struct err *err)
{
    const int64_t begun = span_begin();
    const char *name;
    const struct owner owner = owner_of(pg, path);
    const int dir = pg_file_open_parent(path, owner.of_directory, &name);
    int rc = HA_OK;

    if (dir < 0 || !replace_at(owner, dir, name, text, is_synced)) {
        rc = pg_file_fail(err, path);
    }
    if (dir >= 0) {
        (void)close(dir);
    }
    pg_text_free(text);
    span_end(begun, "writing %s", path);
    return rc;
}

int
pg_file_put(const struct postgres *pg, const char *path, struct pg_text *text, struct err *err)
{
    return write_file(pg, path, text, false, err);
}

int
pg_file_write(const struct postgres *pg, const char *path, struct pg_text *text, struct err *err)
{
    return write_file(pg, path, text, true, err);
}

static bool
is_roots_alone(const struct stat *st)
{
    return st->st_uid == 0 && (st->st_mode & S_IROTH) == 0 &&
           (st->st_gid == 0 || (st->st_mode & S_IRGRP) == 0);
}

/* SQL can put anything in the place of a file. What is read here may be written back for
 * PostgreSQL's user, so a link must not lead to a secret of root; a pipe would stop the loop. */
static int
open_to_read(const char *path)
{
    const int flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY;
    int fd = open(path, flags | O_NOFOLLOW);
    const bool is_link = fd < 0 && errno == ELOOP;
    struct stat st;

    if (is_link) {
        fd = open(path, flags);
    }
    if (fd >= 0 &&
        (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || (is_link && is_roots_alone(&st)))) {
        (void)close(fd);
        errno = EACCES;
        return -1;
    }
    return fd;
}

static int
read_whole(const char *path, char **out, size_t *n_read, struct err *err)
{
    const int64_t begun = span_begin();
    const int fd = open_to_read(path);

    if (fd < 0) {
        return err_set(
            err, errno == ENOENT ? HA_ENOTFOUND : HA_EIO, "%s: %s", path, strerror(errno));
    }
    char *data = MUST(malloc(READ_MAX + 1));
    const ssize_t len = small_file_read_fd(fd, data, READ_MAX + 1);

    span_end(begun, "reading %s", path);
    if (len < 0 || (size_t)len == READ_MAX) {
        free(data);
        return err_set(err, HA_EIO, "%s: cannot be read, or is too long", path);
    }
    *out = data;
    *n_read = (size_t)len;
    return HA_OK;
}

int
pg_file_read(const char *path, char **out, struct err *err)
{
    size_t len;

    return read_whole(path, out, &len, err);
}

int
pg_file_read_users(const char *path, char **out, struct err *err)
{
    size_t len = 0;
    char *text = NULL;
    const int rc = read_whole(path, &text, &len, err);

    if (rc != HA_OK || text == NULL) {
        return rc;
    }
    if (envfile_clean(text, len, err) != HA_OK) {
        explicit_bzero(text, len);
        free(text);
        (void)err_prefix(err, "%s", path);
        return HA_EINVAL;
    }
    explicit_bzero(text + strlen(text), len - strlen(text)); /* it may be a password */
    *out = text;
    return HA_OK;
}

bool
pg_file_append_line(const struct postgres *pg, const char *path, const struct pg_text *line)
{
    const int fd = open(path, O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    struct pg_text text = {0};
    struct stat st;

    if (fd < 0) {
        return false;
    }
    pg_text_add(&text, "\n%s\n", line->data == NULL ? "" : line->data);
    const bool is_fit = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == pg->config.uid;
    const bool is_done = is_fit && small_file_write(fd, text.data, text.len);

    if (is_fit && !is_done) {
        (void)!ftruncate(fd, st.st_size); /* half a line would be a syntax error */
    }
    (void)close(fd);
    pg_text_free(&text);
    return is_done;
}

struct late_file {
    struct late_file *next;
    char path[PG_PATH_MAX + 48];
    bool has_text; /* else it is only synced */
    struct pg_text text;
    struct owner owner;
    int error;                           /* errno */
    struct postgres_callbacks callbacks; /* a copy: the work can outlast the struct postgres */
};

/* One at a time: a disk that hangs must not take the threads that Raft's log needs. */
static struct {
    struct offload work;
    struct late_file *running;
    struct late_file *waiting;
} late;

/* 0, or errno. */
static int
sync_and_close(int fd)
{
    const int error = fd < 0 || fsync(fd) != 0 ? errno : 0;

    if (fd >= 0) {
        (void)close(fd);
    }
    return error;
}

static void
sync_in_pool(void *loop)
{
    struct late_file *f = late.running;
    const char *name;
    const int dir = pg_file_open_parent(f->path, f->owner.of_directory, &name);

    (void)loop;
    if (dir < 0) {
        f->error = errno;
        return;
    }
    if (f->has_text) {
        f->error = replace_at(f->owner, dir, name, &f->text, true) ? 0 : errno;
    } else {
        f->error = sync_and_close(open_to_read(f->path));
        f->error = f->error == 0 && fsync(dir) != 0 ? errno : f->error;
    }
    (void)close(dir);
}

/* A second fsync() would prove nothing: the kernel forgets what it could not write. */
static void
end_late(struct late_file *take_f)
{
    char text[sizeof take_f->path + 160];

    if (take_f->error != 0 && take_f->error != ENOENT) {
        (void)snprintf(text,
                       sizeof text,
                       "%s cannot be synced (%s), and may not survive a power failure: check the "
                       "disk",
                       take_f->path,
                       strerror(take_f->error));
        take_f->callbacks.on_log(take_f->callbacks.data, LOG_LEVEL_ERROR, "sync_failed", text);
    }
    pg_text_free(&take_f->text);
    free(take_f);
}

static void
sync_next(void *loop)
{
    if (late.running != NULL) {
        end_late(late.running);
    }
    late.running = late.waiting;
    if (late.running != NULL) {
        late.waiting = late.running->next;
        offload_start(&late.work, loop, sync_in_pool, sync_next, loop);
    }
}

/* Of those that wait for one path, the last one counts. */
static void
queue_late(const struct postgres *pg, const char *path, struct pg_text *text)
{
    struct late_file **at = &late.waiting;

    REQUIRE(pg->config.loop != NULL, "the queue is the loop's; a job syncs at once");
    while (*at != NULL && strcmp((*at)->path, path) != 0) {
        at = &(*at)->next;
    }
    *at = *at != NULL ? *at : MUST(calloc(1, sizeof **at));
    struct late_file *f = *at;

    (void)PATH_FORMAT(f->path, "%s", path);
    pg_text_free(&f->text);
    f->has_text = text != NULL;
    if (text != NULL) {
        f->text = *text;
        *text = (struct pg_text){0};
    }
    f->owner = owner_of(pg, path);
    f->callbacks = pg->config.callbacks;
    if (late.running == NULL) {
        sync_next(pg->config.loop);
    }
}

void
pg_file_write_later(const struct postgres *pg, const char *path, struct pg_text *text)
{
    queue_late(pg, path, text);
}

void
pg_file_sync_later(const struct postgres *pg, const char *path)
{
    queue_late(pg, path, NULL);
}

/* --- what a data directory says by having a file --- */

static bool
has_file(const char *pgdata, const char *name)
{
    char path[PG_PATH_MAX + 32];

    (void)PATH_FORMAT(path, "%s/%s", pgdata, name);
    return access(path, F_OK) == 0;
}

bool
pg_file_has_backup_label(const char *pgdata)
{
    return has_file(pgdata, "backup_label");
}

bool
pg_file_has_standby_signal(const char *pgdata)
{
    return has_file(pgdata, "standby.signal");
}

int
pg_file_write_standby_signal(struct postgres *pg, const char *pgdata, struct err *err)
{
    char path[PG_PATH_MAX + 32];
    struct pg_text empty = {0};

    if (pg_file_has_standby_signal(pgdata)) {
        return HA_OK;
    }
    (void)PATH_FORMAT(path, "%s/standby.signal", pgdata);
    return pg_file_write(pg, path, &empty, err);
}

/* By descriptors: PostgreSQL's user owns the tree, and could turn any part of a path into a link
 * while root walks it. */
static void
remove_at(int parent,
          const char *name,
          dev_t device,
          unsigned depth) /* NOLINT(misc-no-recursion) */
{
    if (unlinkat(parent, name, 0) == 0 || depth == TREE_DEPTH_MAX) {
        return;
    }
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    const struct dirent *entry;
    struct stat st;

    if (fd < 0) {
        return;
    }
    DIR *dir = fstat(fd, &st) == 0 && (depth == 0 || st.st_dev == device) ? fdopendir(fd) : NULL;
    if (dir == NULL) {
        (void)close(fd);
        return;
    }
    while ((entry = readdir(dir)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            remove_at(fd, entry->d_name, st.st_dev, depth + 1);
        }
    }
    (void)closedir(dir);
    (void)unlinkat(parent, name, AT_REMOVEDIR);
}

void
pg_file_remove_tree(const char *path)
{
    remove_at(AT_FDCWD, path, 0, 0);
}
