#include "agent/postgres/pg_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/pg_limits.h"
#include "agent/postgres/pg_state.h"
#include "agent/postgres/pg_text.h"

#define TREE_DEPTH_MAX 64
#define READ_MAX (1024 * 1024)

int
pg_file_fail(struct err *err, const char *path)
{
    return err_set(err, errno == ENOSPC ? HA_ENOSPC : HA_EIO, "%s: %s", path, strerror(errno));
}

static int
sync_parent(const char *path, struct err *err)
{
    char dir[PG_PATH_MAX];
    char *slash;
    int fd;
    int rc = HA_OK;

    (void)snprintf(dir, sizeof dir, "%s", path);
    slash = strrchr(dir, '/');
    if (slash != NULL) {
        slash[slash == dir ? 1 : 0] = '\0';
    }
    fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fsync(fd) != 0) {
        rc = pg_file_fail(err, dir);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return rc;
}

static bool
write_all(int fd, const char *data, size_t len)
{
    while (len > 0) {
        const ssize_t n = write(fd, data, len);

        if (n < 0 && errno != EINTR) {
            return false;
        }
        data += n > 0 ? n : 0;
        len -= n > 0 ? (size_t)n : 0;
    }
    return true;
}

static int
write_file(const struct postgres *pg,
           const char *path,
           struct pg_text *text,
           bool is_synced,
           struct err *err)
{
    char temp[PG_PATH_MAX + 8];
    int rc = HA_OK;
    int fd;

    if (text->has_failed) {
        pg_text_free(text);
        return err_set(err, HA_ENOMEM, "%s: %s", path, err_code_text(HA_ENOMEM));
    }
    (void)snprintf(temp, sizeof temp, "%s.tmp", path);
    (void)unlink(temp);
    fd = open(temp, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        rc = pg_file_fail(err, temp);
        pg_text_free(text);
        return rc;
    }
    if ((geteuid() == 0 && fchown(fd, pg->config.uid, pg->config.gid) != 0) ||
        !write_all(fd, text->data == NULL ? "" : text->data, text->len) ||
        (is_synced && fsync(fd) != 0)) {
        rc = pg_file_fail(err, temp);
    }
    (void)close(fd);
    pg_text_free(text);
    if (rc == HA_OK && rename(temp, path) != 0) {
        rc = pg_file_fail(err, path);
    }
    if (rc != HA_OK) {
        (void)unlink(temp);
        return rc;
    }
    return is_synced ? sync_parent(path, err) : HA_OK;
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

int
pg_file_read(const char *path, char **out, struct err *err)
{
    char *data = malloc(READ_MAX + 1);
    size_t len = 0;
    ssize_t n = 1;
    const int fd = open_to_read(path);

    if (fd < 0 || data == NULL) {
        const int rc = fd < 0 && errno == ENOENT ? HA_ENOTFOUND : HA_EIO;

        if (fd >= 0) {
            (void)close(fd);
        }
        free(data);
        return err_set(err, rc, "%s: %s", path, strerror(errno));
    }
    while (n > 0 && len < READ_MAX) {
        n = read(fd, data + len, READ_MAX - len);
        len += n > 0 ? (size_t)n : 0;
    }
    (void)close(fd);
    data[len] = '\0';
    if (n != 0) {
        free(data);
        return err_set(err, HA_EIO, "%s: cannot be read, or is too long", path);
    }
    *out = data;
    return HA_OK;
}

/* --- what a data directory says by having a file --- */

static bool
has_file(const char *pgdata, const char *name)
{
    char path[PG_PATH_MAX + 32];

    (void)snprintf(path, sizeof path, "%s/%s", pgdata, name);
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
    (void)snprintf(path, sizeof path, "%s/standby.signal", pgdata);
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
