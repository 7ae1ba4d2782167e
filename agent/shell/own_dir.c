#include "agent/shell/own_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/log/log.h"
#include "base/log_level.h"
#include "base/quote.h"

#define OTHERS_WRITE ((mode_t)(S_IWGRP | S_IWOTH))

static int
fail(const char *path, struct err *err)
{
    return err_set(err, HA_EIO, "%s: %s", path, strerror(errno));
}

/* The mode comes first: after a crash in between, the next start still sees what is left to do. */
static int
take_over(const char *path, gid_t gid, mode_t mode, struct err *err)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    int rc = HA_OK;

    mode &= ALLPERMS;
    if (fd < 0 || fchmod(fd, mode) != 0 || fchown(fd, 0, gid) != 0) {
        rc = err_set(err,
                     HA_EREFUSED,
                     "other users can change %s, and the agent cannot correct its permissions "
                     "(%s). Make root its owner, and set its mode to %04o",
                     path,
                     strerror(errno),
                     mode);
    } else {
        log_write(LOG_LEVEL_INFO,
                  "path_permissions",
                  "%s: changed the owner to root and the mode to %04o, so that no other user can "
                  "move the agent's files",
                  path,
                  mode);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return rc;
}

static int
secure_parent(const char *path, const struct stat *st, uid_t uid, gid_t gid, struct err *err)
{
    if (st->st_uid == uid) {
        return take_over(path, gid, (st->st_mode & ~OTHERS_WRITE) | S_IRWXG | S_ISVTX, err);
    }
    if (st->st_uid != 0) {
        /* Somebody's home, say: it is not ours to take. */
        log_write(LOG_LEVEL_WARN,
                  "path_permissions",
                  "%s belongs to user id %u, who can replace the agent's files below it; use a "
                  "path that only root can change",
                  path,
                  st->st_uid);
        return HA_OK;
    }
    if ((st->st_mode & OTHERS_WRITE) != 0 && (st->st_mode & S_ISVTX) == 0) {
        return take_over(path, st->st_gid, st->st_mode | S_ISVTX, err);
    }
    return HA_OK;
}

/* From the top down, so that what has been looked at can no longer be exchanged. */
static int
secure_way(const char *path, uid_t uid, gid_t gid, struct err *err)
{
    int rc = HA_OK;

    for (const char *end = path; rc == HA_OK && *end != '\0';) {
        char part[PATH_MAX];
        struct stat st;

        end += strcspn(end, "/");
        (void)snprintf(part, sizeof part, "%.*s", end == path ? 1 : (int)(end - path), path);
        end += strspn(end, "/");
        if (lstat(part, &st) != 0) {
            rc = fail(part, err);
        } else if (S_ISLNK(st.st_mode) && st.st_uid == uid) {
            rc = err_set(err,
                         HA_EREFUSED,
                         "%s is a symbolic link that belongs to PostgreSQL's user, so the agent "
                         "does not trust it. If you created it, run: chown -h root %s",
                         part,
                         quote_shell(part).text);
        } else if (S_ISDIR(st.st_mode) && *end != '\0') {
            rc = secure_parent(part, &st, uid, gid, err);
        }
    }
    return rc;
}

static bool
is_empty(const char *path)
{
    DIR *dir = opendir(path);
    const struct dirent *entry;
    bool has_entry = false;

    if (dir == NULL) {
        return false;
    }
    while (!has_entry && (entry = readdir(dir)) != NULL) {
        has_entry = strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
                    strcmp(entry->d_name, "lost+found") != 0;
    }
    (void)closedir(dir);
    return !has_entry;
}

int
own_dir_check(const char *path, struct err *err)
{
    struct stat st;

    if (stat(path, &st) == 0 && st.st_uid != 0 && !is_empty(path)) {
        return err_set(err,
                       HA_EREFUSED,
                       "%s must belong to root, but it belongs to user id %u, who may have changed "
                       "its files. If you changed the owner yourself, run: chown -R root %s. "
                       "Otherwise empty the directory",
                       path,
                       st.st_uid,
                       quote_shell(path).text);
    }
    return HA_OK;
}

int
own_dir_secure(const char *path, uid_t uid, gid_t gid, struct err *err)
{
    char real[PATH_MAX];
    struct stat st;
    int rc = secure_way(path, uid, gid, err);

    if (rc != HA_OK) {
        return rc;
    }
    if (realpath(path, real) == NULL || stat(real, &st) != 0) {
        return fail(path, err);
    }
    if (own_dir_check(real, err) != HA_OK) {
        return HA_EREFUSED;
    }
    if (strcmp(real, path) != 0) {
        rc = secure_way(real, uid, gid, err);
    }
    if (rc == HA_OK && (st.st_uid != 0 || (st.st_mode & OTHERS_WRITE) != 0)) {
        rc = take_over(real, st.st_gid, st.st_mode & ~OTHERS_WRITE, err);
    }
    return rc;
}
