#include "agent/postgres/datadir/pg_side.h"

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
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/datadir/pg_place.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/path.h"
#include "base/system/small_file.h"
#include "base/system/span.h"

#define INSIDE_PREFIX ".hawser."
#define HIDDEN "pgsql_tmp.data" /* base backups and pg_rewind skip what begins with pgsql_tmp */
#define MARKER "hawser-side-directory"

int
pg_side_fail(struct err *err, const char *what, const char *path)
{
    return err_set(
        err, errno == ENOSPC ? HA_ENOSPC : HA_EIO, "%s %s: %s", what, path, strerror(errno));
}

void
pg_side_parent(const char *path, char out[PG_PATH_MAX])
{
    char *slash;

    (void)snprintf(out, PG_PATH_MAX, "%s", path);
    slash = strrchr(out, '/');
    slash[slash == out ? 1 : 0] = '\0';
}

void
pg_side_data_in(const char *side, char out[PG_PATH_MAX + 32])
{
    (void)snprintf(out, PG_PATH_MAX + 32, "%.1024s/" HIDDEN, side);
    if (access(out, F_OK) != 0) {
        (void)snprintf(out, PG_PATH_MAX + 32, "%.1024s/data", side);
    }
}

void
pg_side_paths(const struct postgres *pg, struct pg_side_paths *p)
{
    const char *const pgdata = pg->config.pgdata;
    char parent[PG_PATH_MAX];

    pg_side_parent(pgdata, parent);
    (void)PATH_FORMAT(p->fresh, "%s/" INSIDE_PREFIX "new", pgdata);
    (void)PATH_FORMAT(p->old, "%s/" INSIDE_PREFIX "old", pgdata);
    p->is_inside = access(p->fresh, F_OK) == 0 || access(p->old, F_OK) == 0 ||
                   pg_place_is_mount(pgdata) || pg_place_has_mounted_file(pg) ||
                   access(parent, W_OK) != 0;
    if (!p->is_inside) {
        (void)PATH_FORMAT(p->fresh, "%s.new", pgdata);
        (void)PATH_FORMAT(p->old, "%s.old", pgdata);
    }
    (void)PATH_FORMAT(p->fresh_data, "%s/data", p->fresh);
    pg_side_data_in(p->old, p->old_data);
}

/* Entries that belong to the volume or to us, not to a data directory. */
static bool
is_aside(const char *name)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strcmp(name, "lost+found") == 0 ||
           strncmp(name, INSIDE_PREFIX, strlen(INSIDE_PREFIX)) == 0;
}

/* True when nothing is in `path` but what is_aside() and the entry `but` name. */
static bool
has_nothing_but(const char *path, const char *but)
{
    const struct dirent *entry;
    bool is_empty = true;
    DIR *dir = opendir(path);

    if (dir == NULL) {
        return errno == ENOENT;
    }
    for (errno = 0; is_empty && (entry = readdir(dir)) != NULL; errno = 0) {
        is_empty = is_aside(entry->d_name) || strcmp(entry->d_name, but) == 0 ||
                   pg_place_is_mounted_file(path, entry->d_name);
    }
    is_empty = is_empty && errno == 0; /* what cannot be read is not known to be empty */
    (void)closedir(dir);
    return is_empty;
}

bool
pg_side_is_empty(const char *pgdata)
{
    return pg_place_is_init_link(pgdata) || has_nothing_but(pgdata, "");
}

/* The agent makes no links here, and as root it must follow none that PostgreSQL's user made. */
static bool
has_link(const char *side)
{
    char data[PG_PATH_MAX + 32];
    struct stat st;

    pg_side_data_in(side, data);
    return (lstat(side, &st) == 0 && S_ISLNK(st.st_mode)) ||
           (lstat(data, &st) == 0 && S_ISLNK(st.st_mode));
}

enum pg_side_mark
pg_side_mark_read(const char *side)
{
    static const struct {
        const char *text;
        enum pg_side_mark mark;
    } TEXTS[] = {{"making\n", MARK_MAKING},
                 {"whole\n", MARK_WHOLE},
                 {"moving\n", MARK_MOVING},
                 {"aside\n", MARK_ASIDE},
                 {"rewinding\n", MARK_REWINDING},
                 {"rewound\n", MARK_REWOUND},
                 {"kept\n", MARK_KEPT}};
    char path[PG_PATH_MAX + 64];
    enum pg_side_mark mark = MARK_FOREIGN;
    char *text;

    if (has_link(side)) {
        return MARK_FOREIGN;
    }
    if (access(side, F_OK) != 0) {
        return MARK_ABSENT;
    }
    (void)PATH_FORMAT(path, "%s/" MARKER, side);
    if (pg_file_read(path, &text, NULL) != HA_OK) {
        /* A crash before the marker leaves an empty one, or what pg_file_write() began. */
        return has_nothing_but(side, MARKER ".tmp") ? MARK_MAKING : MARK_FOREIGN;
    }
    for (size_t i = 0; i < HA_COUNT_OF(TEXTS); i++) {
        if (strcmp(text, TEXTS[i].text) == 0) {
            mark = TEXTS[i].mark;
        }
    }
    free(text);
    return mark;
}

int
pg_side_mark_write(struct postgres *pg, const char *side, const char *word, struct err *err)
{
    char path[PG_PATH_MAX + 64];
    struct pg_text text = {0};

    (void)PATH_FORMAT(path, "%s/" MARKER, side);
    pg_text_add(&text, "%s\n", word);
    return pg_file_write(pg, path, &text, err);
}

int
pg_side_make(struct postgres *pg, const char *side, const char *word, struct err *err)
{
    if (has_link(side)) {
        return err_set(err,
                       HA_EREFUSED,
                       "%s, or the data directory in it, is a symbolic link. Remove it",
                       side);
    }
    if (mkdir(side, 0700) != 0 && errno != EEXIST) {
        return pg_side_fail(err, "mkdir", side);
    }
    if (geteuid() == 0 && lchown(side, pg->config.uid, pg->config.gid) != 0) {
        return pg_side_fail(err, "chown", side);
    }
    return pg_side_mark_write(pg, side, word, err);
}

int
pg_side_sync(const char *path, struct err *err)
{
    const int64_t begun = span_begin();
    const int rc = small_file_sync(path) ? HA_OK : pg_side_fail(err, "fsync", path);

    span_end(begun, "syncing %s", path);
    return rc;
}

int
pg_side_move_entries(const char *from, const char *to, struct err *err)
{
    char source[PG_PATH_MAX + 512];
    char target[PG_PATH_MAX + 512];
    const struct dirent *entry;
    int rc = HA_OK;
    DIR *dir = opendir(from);

    if (dir == NULL) {
        return errno == ENOENT ? HA_OK : pg_side_fail(err, "opendir", from);
    }
    for (errno = 0; rc == HA_OK && (entry = readdir(dir)) != NULL; errno = 0) {
        if (is_aside(entry->d_name) || pg_place_is_mounted_file(from, entry->d_name) ||
            pg_place_is_mounted_file(to, entry->d_name)) {
            continue;
        }
        (void)PATH_FORMAT(source, "%s/%s", from, entry->d_name);
        (void)PATH_FORMAT(target, "%s/%s", to, entry->d_name);
        if (rename(source, target) != 0) {
            rc = pg_side_fail(err, "move", source);
        }
    }
    if (rc == HA_OK && errno != 0) {
        rc = pg_side_fail(err, "readdir", from);
    }
    (void)closedir(dir);
    if (rc == HA_OK) {
        rc = pg_side_sync(to, err);
    }
    return rc == HA_OK ? pg_side_sync(from, err) : rc;
}

/* What was replaced before has its place to itself. It is moved on before a rebuild, unless one
 * that is older could not be removed: then two data directories would become one. */
int
pg_side_check_old(const struct pg_side_paths *p, struct err *err)
{
    if (pg_side_mark_read(p->old) != MARK_KEPT || pg_side_is_empty(p->old_data)) {
        return HA_OK;
    }
    return err_set(err,
                   HA_EREFUSED,
                   "cannot set the current data aside, because %s still contains data that was "
                   "replaced earlier, and %s.1 cannot be removed. Remove both directories",
                   p->old,
                   p->old);
}

/* What is in PGDATA goes to .old/data, with that word on it. */
int
pg_side_move_out(struct postgres *pg,
                 const struct pg_side_paths *p,
                 const char *word,
                 struct err *err)
{
    const char *const pgdata = pg->config.pgdata;
    char parent[PG_PATH_MAX];
    int rc;

    REQUIRE(!pg->sees_server, "no server runs on data that are moved");
    if (pg_side_is_empty(pgdata) && (p->is_inside || rmdir(pgdata) == 0 || errno == ENOENT)) {
        return HA_OK;
    }
    rc = pg_side_check_old(p, err);
    if (rc == HA_OK) {
        rc = pg_side_make(pg, p->old, word, err);
    }
    if (rc != HA_OK) {
        return rc;
    }
    pg_log(pg, LOG_LEVEL_INFO, "swap", "moving the contents of %s to %s", pgdata, p->old_data);
    if (p->is_inside) {
        if (mkdir(p->old_data, 0700) != 0 && errno != EEXIST) {
            return pg_side_fail(err, "mkdir", p->old_data);
        }
        /* pg_rewind works in there as that user. */
        if (geteuid() == 0 && lchown(p->old_data, pg->config.uid, pg->config.gid) != 0) {
            return pg_side_fail(err, "chown", p->old_data);
        }
        return pg_side_move_entries(pgdata, p->old_data, err);
    }
    pg_side_parent(pgdata, parent);
    if (rename(pgdata, p->old_data) != 0) {
        return pg_side_fail(err, "rename", pgdata);
    }
    return pg_side_sync(parent, err);
}

int
pg_side_keep(struct postgres *pg, const struct pg_side_paths *p, struct err *err)
{
    char hidden[PG_PATH_MAX + 32];
    const int rc = pg_side_mark_write(pg, p->old, "kept", err);

    (void)PATH_FORMAT(hidden, "%s/" HIDDEN, p->old);
    if (rc == HA_OK && p->is_inside && rename(p->old_data, hidden) != 0 && errno != ENOENT) {
        return pg_side_fail(err, "rename", p->old_data);
    }
    return rc;
}

int
pg_side_take_out_sources(const char *data, struct err *err)
{
    char above[sizeof "../" + NAME_MAX];
    const struct dirent *entry;
    int rc = HA_OK;
    DIR *dir = opendir(data);

    if (dir == NULL) {
        return pg_side_fail(err, "opendir", data);
    }
    while (rc == HA_OK && (entry = readdir(dir)) != NULL) {
        (void)snprintf(above, sizeof above, "../%s", entry->d_name);
        if (strncmp(entry->d_name, INSIDE_PREFIX, strlen(INSIDE_PREFIX)) == 0 &&
            renameat(dirfd(dir), entry->d_name, dirfd(dir), above) != 0) {
            rc = pg_side_fail(err, "move", entry->d_name);
        }
    }
    (void)closedir(dir);
    return rc;
}

bool
pg_side_remove(const char *side)
{
    char path[PG_PATH_MAX + 512];
    const struct dirent *entry;
    bool is_clear = true;
    struct stat st;
    DIR *dir = lstat(side, &st) == 0 && S_ISDIR(st.st_mode) ? opendir(side) : NULL;

    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        const char *name = entry->d_name;

        if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && strcmp(name, MARKER) != 0) {
            (void)PATH_FORMAT(path, "%s/%s", side, name);
            pg_file_remove_tree(path);
            is_clear = is_clear && lstat(path, &st) != 0;
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    if (is_clear) {
        pg_file_remove_tree(side);
    }
    return is_clear;
}

/* --- what is where --- */

static void
path_copy(char out[PG_PATH_MAX], const char *path)
{
    const size_t len = strlen(path);

    REQUIRE(len < PG_PATH_MAX, "pg_find.c leaves room for what is put behind PGDATA");
    memcpy(out, path, len + 1);
}

void
pg_side_old_data(const struct postgres *pg, char path[PG_PATH_MAX])
{
    struct pg_side_paths p;

    pg_side_paths(pg, &p);
    path_copy(path, p.old_data);
}

bool
pg_side_is_torn(const struct postgres *pg)
{
    struct pg_side_paths p;

    pg_side_paths(pg, &p);
    return pg_side_mark_read(p.old) == MARK_REWINDING && pg_side_is_empty(pg->config.pgdata);
}

bool
pg_side_has_old(const struct postgres *pg)
{
    struct pg_side_paths p;

    pg_side_paths(pg, &p);
    return pg_side_mark_read(p.old) == MARK_KEPT;
}

void
pg_side_dir(const struct postgres *pg, char path[PG_PATH_MAX])
{
    struct pg_side_paths p;

    pg_side_paths(pg, &p);
    path_copy(path, p.fresh);
}

void
pg_side_data(const struct postgres *pg, char path[PG_PATH_MAX])
{
    struct pg_side_paths p;

    pg_side_paths(pg, &p);
    path_copy(path, p.fresh_data);
}

void
pg_side_effective(const struct postgres *pg, char path[PG_PATH_MAX])
{
    char version[PG_PATH_MAX + 64];
    struct pg_side_paths p;
    enum pg_side_mark mark;

    pg_side_paths(pg, &p);
    mark = pg_side_mark_read(p.fresh);
    (void)PATH_FORMAT(version, "%s/PG_VERSION", p.fresh_data);
    if ((mark == MARK_WHOLE || mark == MARK_MOVING) && access(version, F_OK) == 0) {
        path_copy(path, p.fresh_data);
    } else if (pg_side_is_empty(pg->config.pgdata) && access(p.old_data, F_OK) == 0) {
        path_copy(path, p.old_data); /* it is being rewound */
    } else {
        path_copy(path, pg->config.pgdata);
    }
}
