#include "agent/postgres/datadir/pg_dirs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/process/pg_child.h"
#include "base/path.h"
#include "base/quote.h"

static bool
is_in_group(const struct postgres *pg, gid_t group)
{
    const struct pg_child_user *user = pg_child_user(pg->config.uid, pg->config.gid);

    for (int i = 0; i < user->n_groups; i++) {
        if (user->groups[i] == group) {
            return true;
        }
    }
    return false;
}

bool
pg_dirs_may_access(const struct postgres *pg, const char *path, int mode)
{
    struct stat st;
    unsigned bits;

    if (stat(path, &st) != 0) {
        return false;
    }
    bits = (unsigned)st.st_mode & 7U;
    if (st.st_uid == pg->config.uid) {
        bits = (unsigned)st.st_mode >> 6 & 7U;
    } else if (is_in_group(pg, st.st_gid)) {
        bits = (unsigned)st.st_mode >> 3 & 7U;
    }
    return (bits & (unsigned)mode) == (unsigned)mode;
}

static int
make_dir(const struct postgres *pg, const char *path, mode_t mode, bool is_servers, struct err *err)
{
    const bool is_root = geteuid() == 0;

    if (mkdir(path, mode) != 0) {
        return errno == EEXIST ? HA_OK : pg_file_fail(err, path);
    }
    if ((is_root && chown(path, is_servers ? pg->config.uid : 0, pg->config.gid) != 0) ||
        chmod(path, mode) != 0) {
        return pg_file_fail(err, path);
    }
    return HA_OK;
}

/* A directory that PostgreSQL must be able to use, opened up for it where we may. */
static int
open_up(struct postgres *pg, const char *path, int access_mode, mode_t more, struct err *err)
{
    struct stat st;

    if (pg_dirs_may_access(pg, path, access_mode)) {
        return HA_OK;
    }
    if (geteuid() != 0 || stat(path, &st) != 0 || chown(path, (uid_t)-1, pg->config.gid) != 0 ||
        chmod(path, (st.st_mode & 07777) | more) != 0) {
        return err_set(err,
                       HA_EREFUSED,
                       "%s: the user %s has no permission to use this directory",
                       path,
                       pg->paths.os_user);
    }
    pg_log(pg,
           LOG_LEVEL_INFO,
           "path_permissions",
           "%s: made accessible to the group of %s",
           path,
           pg->paths.os_user);
    return HA_OK;
}

int
pg_dirs_prepare(struct postgres *pg, struct err *err)
{
    int rc = make_dir(pg, pg->config.state_dir, 0711, false, err);

    if (rc == HA_OK) {
        rc = open_up(pg, pg->config.state_dir, X_OK, 0010, err);
    }
    /* Sticky: backends may make their socket, but not rename the agent's lease page away. */
    if (rc == HA_OK) {
        rc = make_dir(pg, pg->config.run_dir, 01775, false, err);
    }
    if (rc == HA_OK) {
        rc = open_up(pg, pg->config.run_dir, W_OK | X_OK, 01070, err);
    }
    return rc;
}

void
pg_dirs_close_data(struct postgres *pg)
{
    const mode_t too_much = S_IWGRP | S_IRWXO;
    struct stat st;

    if (stat(pg->config.pgdata, &st) == 0 && (st.st_mode & too_much) != 0 &&
        fchmodat(AT_FDCWD, pg->config.pgdata, st.st_mode & S_IRWXU, AT_SYMLINK_NOFOLLOW) == 0) {
        pg_log(pg,
               LOG_LEVEL_WARN,
               "path_permissions",
               "%s was accessible to other users, so their permissions were removed. No action is "
               "needed",
               pg->config.pgdata);
    }
}

int
pg_dirs_check_above(const struct postgres *pg, struct err *err)
{
    char path[PG_PATH_MAX];

    (void)PATH_FORMAT(path, "%s", pg->config.pgdata);
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        /* An access list may allow what the mode does not; an agent that is not root has passed. */
        if (geteuid() == 0 && access(path, F_OK) == 0 && !pg_dirs_may_access(pg, path, X_OK) &&
            getxattr(path, "system.posix_acl_access", NULL, 0) <= 0) {
            return err_set(err,
                           HA_EREFUSED,
                           "PostgreSQL's user cannot reach PGDATA because of a parent directory's "
                           "permissions. Run: chmod a+x %s",
                           quote_shell(path).text);
        }
        *slash = '/';
    }
    return HA_OK;
}

int
pg_dirs_check_leftovers(struct postgres *pg, bool is_standby, struct err *err)
{
    char path[PG_PATH_MAX + 32];

    /* Each start writes it anew, and fails if it belongs to another user. */
    (void)PATH_FORMAT(path, "%s/postmaster.opts", pg->config.pgdata);
    (void)unlink(path);
    /* A standby ignores it, and a promotion leaves it there. A primary would recover from the
     * archive to a timeline that is on no record; but whoever put it there may have meant that. */
    (void)PATH_FORMAT(path, "%s/recovery.signal", pg->config.pgdata);
    if (is_standby && unlink(path) == 0) {
        pg_log(pg, LOG_LEVEL_INFO, "leftover", "%s removed", path);
    } else if (!is_standby && access(path, F_OK) == 0) {
        return err_set(err,
                       HA_EREFUSED,
                       "cannot start as the primary, because PGDATA contains recovery.signal. If "
                       "that file is a leftover, run: rm $PGDATA/recovery.signal. Otherwise finish "
                       "that recovery without the agent first");
    }
    return HA_OK;
}

void
pg_dirs_remove_unwritable(const struct postgres *pg, const char *data)
{
    char path[PG_PATH_MAX + 300];
    const struct dirent *entry;
    struct stat st;
    DIR *dir = opendir(data);

    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        (void)PATH_FORMAT(path, "%s/%s", data, entry->d_name);
        if (lstat(path, &st) == 0 && S_ISREG(st.st_mode) && !pg_dirs_may_access(pg, path, W_OK) &&
            strcmp(entry->d_name, "PG_VERSION") != 0) {
            (void)unlink(path);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
}
