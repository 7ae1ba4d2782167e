#include "agent/postgres/datadir/pg_tblspc.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/datadir/pg_control.h"
#include "agent/postgres/datadir/pg_dirs.h"
#include "agent/postgres/datadir/pg_place.h"
#include "agent/postgres/datadir/pg_room.h"
#include "base/path.h"

#define OWN_PREFIX "hawser."
#define OWN_DIGITS 8
#define SEGMENT_DIGITS 24
#define VERSION_DIR_MAX 48

/* Where tablespaces lie is said by a superuser of PostgreSQL, not of the host: this thread touches
 * files there with the rights of PostgreSQL's user only. */
static void
rights_drop(const struct postgres *pg)
{
    if (geteuid() == 0) {
        (void)setfsgid(pg->config.gid);
        (void)setfsuid(pg->config.uid);
    }
}

static void
rights_restore(void)
{
    (void)setfsuid(geteuid());
    (void)setfsgid(getegid());
}

static const char *
base_of(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : slash + 1;
}

/* The directory and those above it; 0 or an errno. */
static int
make_path(char *path)
{
    for (char *slash = strchr(path + 1, '/');; slash = strchr(slash + 1, '/')) {
        if (slash != NULL) {
            *slash = '\0';
        }
        if (mkdir(path, 0700) != 0) {
            const int rc = errno;

            if (access(path, F_OK) != 0) {
                return rc;
            }
        }
        if (slash == NULL) {
            return 0;
        }
        *slash = '/';
    }
}

/* A person's may be called hawser.data. */
static bool
is_own(const char *location)
{
    const char *name = base_of(location);
    const char *tag = name + strlen(OWN_PREFIX);

    return strncmp(name, OWN_PREFIX, strlen(OWN_PREFIX)) == 0 &&
           strspn(tag, "0123456789abcdef") == OWN_DIGITS && tag[OWN_DIGITS] == '\0';
}

void
pg_tblspc_base(const char *location, char out[PG_PATH_MAX])
{
    const size_t len =
        is_own(location) ? (size_t)(base_of(location) - location) - 1 : strlen(location);

    (void)snprintf(out, PG_PATH_MAX, "%.*s", (int)len, location);
}

/* The kernel knows access lists and read-only mounts, but not the user's other groups here. */
static bool
is_writable(const struct postgres *pg, const char *path)
{
    int rc;

    rights_drop(pg);
    rc = faccessat(AT_FDCWD, path, W_OK | X_OK, AT_EACCESS) == 0 ? 0 : errno;
    rights_restore();
    return rc == 0 || (rc == EACCES && pg_dirs_may_access(pg, path, W_OK | X_OK));
}

int
pg_tblspc_side(const struct postgres *pg,
               const char *location,
               uint32_t tag,
               char out[PG_PATH_MAX],
               struct err *err)
{
    char path[PG_PATH_MAX];
    int rc;

    if (location[0] != '/' || strlen(location) + 32 > sizeof path) {
        return err_set(
            err, HA_EREFUSED, "the tablespace at \"%.200s\" has no usable path", location);
    }
    pg_tblspc_base(location, path);
    rights_drop(pg);
    rc = make_path(path);
    rights_restore();
    if (rc == 0 && !is_writable(pg, path)) {
        rc = EACCES;
    }
    if (rc != 0) {
        return err_set(err,
                       HA_EREFUSED,
                       "cannot write to %.200s: %s. Create that directory, and make PostgreSQL's "
                       "user its owner",
                       path,
                       strerror(rc));
    }
    (void)snprintf(out, PG_PATH_MAX, "%.900s/" OWN_PREFIX "%08x", path, (unsigned)tag);
    return HA_OK;
}

/* The directory of the notes, or -1 with errno. */
static int
open_notes(const struct postgres *pg, const char *side)
{
    const int parent = pg_file_open_dir(side, pg->config.uid);

    if (parent < 0) {
        return -1;
    }
    const int dir =
        mkdirat(parent, "pg_tblspc", 0700) == 0 || errno == EEXIST
            ? openat(parent, "pg_tblspc", O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
            : -1;
    const int why = errno;

    (void)close(parent);
    errno = why;
    return dir;
}

int
pg_tblspc_note(const struct postgres *pg, const char *side, const char *target, struct err *err)
{
    const int dir = open_notes(pg, side);
    int why = dir < 0 ? errno : EEXIST;

    for (unsigned i = 0; dir >= 0 && why == EEXIST; i++) {
        char name[16];

        (void)snprintf(name, sizeof name, "%u", i);
        why = symlinkat(target, dir, name) == 0 ? 0 : errno;
    }
    if (dir >= 0) {
        (void)close(dir);
    }
    return why == 0 ? HA_OK : err_set(err, HA_EIO, "%s/pg_tblspc: %s", side, strerror(why));
}

void
pg_tblspc_forget(const char *side)
{
    char path[PG_PATH_MAX + 64];

    (void)PATH_FORMAT(path, "%s/pg_tblspc", side);
    pg_file_remove_tree(path);
}

static bool
link_read(const char *data, const char *name, char out[PG_PATH_MAX])
{
    char path[PG_PATH_MAX + 300];
    ssize_t len;

    (void)PATH_FORMAT(path, "%s/pg_tblspc/%s", data, name);
    len = readlink(path, out, PG_PATH_MAX - 1);
    if (len <= 0 || out[0] != '/') {
        return false;
    }
    out[len] = '\0';
    return true;
}

static bool
is_used_by(const char *data, const char *target)
{
    char path[PG_PATH_MAX + 16];
    char other[PG_PATH_MAX];
    const struct dirent *entry;
    bool is_used = false;
    DIR *dir;

    (void)PATH_FORMAT(path, "%s/pg_tblspc", data);
    dir = opendir(path);
    while (dir != NULL && !is_used && (entry = readdir(dir)) != NULL) {
        is_used = link_read(data, entry->d_name, other) && strcmp(other, target) == 0;
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return is_used;
}

/* What a server of that data directory calls its own part of a tablespace: "PG_15_202209061". Of a
 * copy that never became whole, which has no control file, only "PG_15_" is known. */
static void
version_dir(const struct postgres *pg, const char *data, char out[VERSION_DIR_MAX])
{
    const uint32_t catalog = pg_control_read_catalog(data);
    char path[PG_PATH_MAX + 64];
    unsigned long major = pg->facts.version;
    char *text;

    (void)PATH_FORMAT(path, "%s/PG_VERSION", data);
    if (pg_file_read(path, &text, NULL) == HA_OK) {
        major = strtoul(text, NULL, 10);
        free(text);
    }
    (void)snprintf(out, VERSION_DIR_MAX, catalog == 0 ? "PG_%lu_" : "PG_%lu_%u", major, catalog);
}

/* That directory and nothing else; the one above it too where the agent made it, if it is empty
 * then. By its first letters alone only there. */
static void
remove_contents(const char *target, const char *version)
{
    const bool is_whole_name = version[strlen(version) - 1] != '_';
    char path[PG_PATH_MAX + 300];
    const struct dirent *entry;
    DIR *dir = opendir(target);

    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        if (is_whole_name
                ? strcmp(entry->d_name, version) == 0
                : is_own(target) && strncmp(entry->d_name, version, strlen(version)) == 0) {
            (void)PATH_FORMAT(path, "%s/%s", target, entry->d_name);
            pg_file_remove_tree(path);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    if (is_own(target)) {
        (void)rmdir(target);
    }
}

static bool
is_of_wal(const char *name)
{
    const size_t digits = strspn(name, "0123456789ABCDEF");

    return digits == SEGMENT_DIGITS || (digits > 0 && strcmp(name + digits, ".history") == 0) ||
           strcmp(name, "archive_status") == 0 || strcmp(name, "summaries") == 0 ||
           strcmp(name, "hawser.ballast") == 0;
}

/* What release_wal() would free. */
static uint64_t
wal_used(const char *data, dev_t dev)
{
    char path[PG_PATH_MAX + 300];
    char target[PG_PATH_MAX];
    const struct dirent *entry;
    uint64_t bytes = 0;
    DIR *dir = pg_tblspc_wal_link(data, target) && target[0] == '/' ? opendir(target) : NULL;

    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        if (is_of_wal(entry->d_name)) {
            (void)PATH_FORMAT(path, "%s/%s", target, entry->d_name);
            bytes += pg_room_of_tree(path, dev);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return bytes;
}

uint64_t
pg_tblspc_used(const struct postgres *pg, const char *data, dev_t dev)
{
    char path[PG_PATH_MAX + 64];
    char target[PG_PATH_MAX];
    char version[VERSION_DIR_MAX];
    uint64_t bytes = pg_room_of_tree(data, dev) + wal_used(data, dev);
    const struct dirent *entry;
    DIR *dir;

    version_dir(pg, data, version);
    (void)PATH_FORMAT(path, "%s/pg_tblspc", data);
    dir = opendir(path);
    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        if (link_read(data, entry->d_name, target)) {
            char tree[PG_PATH_MAX + VERSION_DIR_MAX + 2];

            (void)PATH_FORMAT(tree, "%s/%s", target, version);
            bytes += pg_room_of_tree(tree, dev);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return bytes;
}

/* The first entry of a tablespace's directory that is not PostgreSQL's of this version. */
static bool
has_stranger(const char *target, const char *version, char out[256])
{
    const struct dirent *entry;
    bool is_found = false;
    DIR *dir = opendir(target);

    while (dir != NULL && !is_found && (entry = readdir(dir)) != NULL) {
        is_found = strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
                   strcmp(entry->d_name, version) != 0;
        if (is_found) {
            (void)snprintf(out, 256, "%s", entry->d_name);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return is_found;
}

int
pg_tblspc_check_rewind(const struct postgres *pg, struct err *err)
{
    const char *const data = pg->config.pgdata;
    char path[PG_PATH_MAX + 64];
    char target[PG_PATH_MAX];
    char version[VERSION_DIR_MAX];
    char stranger[256];
    const struct dirent *entry;
    int rc = HA_OK;
    DIR *dir;

    version_dir(pg, data, version);
    (void)PATH_FORMAT(path, "%s/pg_tblspc", data);
    dir = opendir(path);
    while (rc == HA_OK && dir != NULL && (entry = readdir(dir)) != NULL) {
        if (!link_read(data, entry->d_name, target)) {
            continue;
        }
        if (pg_place_conflict(pg, target) != NULL) {
            rc = err_set(err,
                         HA_EFAILED,
                         "cannot rewind, because the tablespace at %.200s %s",
                         target,
                         pg_place_conflict(pg, target));
        } else if (has_stranger(target, version, stranger)) {
            /* It makes all that it finds there equal to the source's. */
            rc = err_set(err,
                         HA_EFAILED,
                         "cannot rewind, because pg_rewind would delete %.100s, which is in the "
                         "tablespace directory %.200s but does not belong to this server",
                         stranger,
                         target);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return rc;
}

/* --- pg_wal as a link --- */

bool
pg_tblspc_wal_link(const char *data, char out[PG_PATH_MAX])
{
    char path[PG_PATH_MAX + 64];
    ssize_t len;

    (void)PATH_FORMAT(path, "%s/pg_wal", data);
    len = readlink(path, out, PG_PATH_MAX - 1);
    out[len > 0 ? len : 0] = '\0';
    return len > 0;
}

static bool
is_wal_dir_of(const char *data, const struct stat *wal)
{
    char path[PG_PATH_MAX + 64];
    struct stat st;

    (void)PATH_FORMAT(path, "%s/pg_wal", data);
    return stat(path, &st) == 0 && st.st_dev == wal->st_dev && st.st_ino == wal->st_ino;
}

/* By PostgreSQL's names only: the WAL of newer copies lies below, and a person's files may. */
static void
release_wal(const struct postgres *pg, const char *data, const char *const live[], size_t n_live)
{
    char path[PG_PATH_MAX + 300];
    char target[PG_PATH_MAX];
    const struct dirent *entry;
    struct stat wal;
    DIR *dir;

    if (!pg_tblspc_wal_link(data, target) || target[0] != '/' || stat(target, &wal) != 0) {
        return;
    }
    for (size_t i = 0; i < n_live; i++) {
        if (strcmp(live[i], data) != 0 && is_wal_dir_of(live[i], &wal)) {
            return;
        }
    }
    rights_drop(pg);
    dir = opendir(target);
    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        if (is_of_wal(entry->d_name)) {
            (void)PATH_FORMAT(path, "%s/%s", target, entry->d_name);
            pg_file_remove_tree(path);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    if (is_own(target)) {
        (void)rmdir(target);
    }
    rights_restore();
}

void
pg_tblspc_release(const struct postgres *pg,
                  const char *data,
                  const char *const live[],
                  size_t n_live)
{
    char path[PG_PATH_MAX + 64];
    char target[PG_PATH_MAX];
    char version[VERSION_DIR_MAX];
    const struct dirent *entry;
    DIR *dir;

    version_dir(pg, data, version);
    (void)PATH_FORMAT(path, "%s/pg_tblspc", data);
    dir = opendir(path);
    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        bool is_used = !link_read(data, entry->d_name, target);

        for (size_t i = 0; !is_used && i < n_live; i++) {
            is_used = strcmp(live[i], data) != 0 && is_used_by(live[i], target);
        }
        if (!is_used) {
            rights_drop(pg);
            remove_contents(target, version);
            rights_restore();
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    release_wal(pg, data, live, n_live);
}
