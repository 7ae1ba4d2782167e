#include "tools/habackup/bootstrap/tablespace.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"

bool
tablespace_stray(const char *data,
                 const struct confine *c,
                 bool is_cut,
                 char location[TASK_PATH_MAX])
{
    char path[2 * TASK_PATH_MAX];
    bool is_found = false;

    (void)PATH_FORMAT(path, "%s/pg_tblspc", data);
    DIR *dir = opendir(path);

    if (dir == NULL) {
        return false;
    }
    for (const struct dirent *e; !is_found && (e = readdir(dir)) != NULL;) {
        const ssize_t len = readlinkat(dirfd(dir), e->d_name, location, TASK_PATH_MAX - 1);

        location[len < 0 ? 0 : len] = '\0';
        is_found = len > 0 && !confine_allows(c, location) &&
                   (!is_cut || unlinkat(dirfd(dir), e->d_name, 0) == 0);
    }
    (void)closedir(dir);
    return is_found;
}

int
tablespace_allow_restored(const char *data, struct confine *c, struct err *err)
{
    char location[TASK_PATH_MAX];
    int rc = HA_OK;

    while (rc == HA_OK && tablespace_stray(data, c, false, location)) {
        rc = confine_allow(c, location, err);
    }
    return rc;
}

/* CONTEXT:  WAL redo at 0/3000028 for Tablespace/CREATE: 16384 "/ssd" */
bool
tablespace_failed(const char *log, char location[TASK_PATH_MAX])
{
    const char *record = strstr(log, " for Tablespace/CREATE: ");
    const char *begin = record == NULL ? NULL : strchr(record, '"');
    const char *end = begin == NULL ? NULL : strstr(begin + 1, "\"\n");

    if (end != NULL) {
        (void)snprintf(location, TASK_PATH_MAX, "%.*s", (int)(end - begin - 1), begin + 1);
    }
    return end != NULL;
}

/* What cannot be read may have files. */
static bool
is_empty(const char *parent, const char *name)
{
    char path[2 * TASK_PATH_MAX];
    size_t n = 0;

    (void)PATH_FORMAT(path, "%s/%s", parent, name);
    DIR *dir = opendir(path);

    if (dir == NULL) {
        return false;
    }
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        n += strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
    }
    (void)closedir(dir);
    return n == 0;
}

int
tablespace_claim(const char *location, unsigned major, struct confine *c, struct err *err)
{
    char prefix[32];
    bool is_used = false;
    DIR *dir = opendir(location);

    if (dir == NULL) {
        return err_set(
            err,
            HA_ENOTFOUND,
            "cannot open the tablespace directory %s: %s. Create that directory, then try again",
            location,
            strerror(errno));
    }
    (void)snprintf(prefix, sizeof prefix, "PG_%u_", major);
    for (const struct dirent *e; !is_used && (e = readdir(dir)) != NULL;) {
        is_used = strncmp(e->d_name, prefix, strlen(prefix)) == 0 && !is_empty(location, e->d_name);
    }
    (void)closedir(dir);
    return is_used ? err_set(err,
                             HA_EREFUSED,
                             "the tablespace directory %s contains another server's files; restore "
                             "on a machine where that directory is empty",
                             location)
                   : confine_allow(c, location, err);
}

void
tablespace_each(const char *data, unsigned major, void (*empty)(const char *dir))
{
    char pattern[2 * TASK_PATH_MAX];
    glob_t found;

    (void)PATH_FORMAT(pattern, "%s/pg_tblspc/*/PG_%u_*", data, major);
    if (glob(pattern, 0, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++) {
            empty(found.gl_pathv[i]);
        }
        globfree(&found);
    }
}
