#include "agent/postgres/datadir/pg_place.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_limits.h"
#include "base/path.h"

bool
pg_place_is_in(const char *inner, const char *outer)
{
    const size_t len = strcmp(outer, "/") == 0 ? 0 : strlen(outer);

    return strncmp(inner, outer, len) == 0 && (inner[len] == '/' || inner[len] == '\0');
}

bool
pg_place_is_init_link(const char *pgdata)
{
    const size_t n = strlen(PG_PLACE_INIT_LINK);
    char target[PATH_MAX];
    const ssize_t len = readlink(pgdata, target, sizeof target);

    return len > (ssize_t)n && memcmp(target + (size_t)len - n, PG_PLACE_INIT_LINK, n) == 0;
}

int
pg_place_follow(const char *pgdata, char out[PG_PATH_MAX], struct err *err)
{
    char real[PATH_MAX];
    struct stat st;

    out[0] = '\0';
    if (lstat(pgdata, &st) != 0 || !S_ISLNK(st.st_mode) || pg_place_is_init_link(pgdata)) {
        return HA_OK;
    }
    if (realpath(pgdata, real) == NULL || strlen(real) >= PG_PATH_MAX) {
        return err_set(err,
                       HA_EREFUSED,
                       "PGDATA %.200s is a symbolic link to a directory that does not exist: mount "
                       "its disk, or create that directory",
                       pgdata);
    }
    memcpy(out, real, strlen(real) + 1);
    return HA_OK;
}

/* The path with all links followed, as far as it exists; the rest stays as it is. */
static void
resolve(const char *path, char *out, size_t size)
{
    char head[PATH_MAX];
    char real[PATH_MAX];
    char *slash;

    (void)PATH_FORMAT(head, "%s", path);
    while (realpath(head, real) == NULL) {
        slash = strrchr(head, '/');
        if (slash == NULL || slash == head) {
            (void)snprintf(out, size, "%s", path);
            return;
        }
        *slash = '\0';
    }
    (void)snprintf(out, size, "%s%s", strcmp(real, "/") == 0 ? "" : real, path + strlen(head));
}

const char *
pg_place_conflict(const struct postgres *pg, const char *location)
{
    /* Older copies that are kept have a number behind ".old". */
    static const struct {
        const char *behind;
        const char *text;
    } SIDES[] = {{"", "is inside PGDATA"},
                 {".new", "is inside PGDATA.new"},
                 {".old", "is inside PGDATA.old"},
                 {".old.", "is inside PGDATA.old"}};
    char name[PG_PATH_MAX + 16];
    char place[PATH_MAX];
    char side[PATH_MAX];

    resolve(location, place, sizeof place);
    for (size_t i = 0; i < HA_COUNT_OF(SIDES); i++) {
        (void)snprintf(name, sizeof name, "%s%s", pg->config.pgdata, SIDES[i].behind);
        resolve(name, side, sizeof side);
        if (i == HA_COUNT_OF(SIDES) - 1 ? strncmp(place, side, strlen(side)) == 0
                                        : pg_place_is_in(place, side)) {
            return SIDES[i].text;
        }
    }
    resolve(pg->config.pgdata, side, sizeof side);
    return pg_place_is_in(side, place) ? "contains PGDATA" : NULL;
}

/* "\040" is a blank: so the kernel writes what would end a field. */
static void
unescape(const char *from, char *to)
{
    while (*from != '\0') {
        if (*from == '\\' && strspn(from + 1, "01234567") >= 3) {
            *to++ = (char)((from[1] - '0') * 64 + (from[2] - '0') * 8 + (from[3] - '0'));
            from += 4;
        } else {
            *to++ = *from++;
        }
    }
    *to = '\0';
}

bool
pg_place_next_mount(FILE *mountinfo, char out[PATH_MAX])
{
    char line[3 * PATH_MAX];
    char field[PATH_MAX];

    while (fgets(line, sizeof line, mountinfo) != NULL) {
        /* id, parent id, device, root, mount point */
        if (sscanf(line, "%*s %*s %*s %*s %4095s", field) == 1) {
            unescape(field, out);
            return true;
        }
    }
    return false;
}

bool
pg_place_is_mount(const char *path)
{
    char mount[PATH_MAX];
    char real[PATH_MAX];
    bool is_found = false;
    FILE *f = realpath(path, real) == NULL ? NULL : fopen("/proc/self/mountinfo", "re");

    while (f != NULL && !is_found && pg_place_next_mount(f, mount)) {
        is_found = strcmp(mount, real) == 0;
    }
    if (f != NULL) {
        (void)fclose(f);
    }
    return is_found;
}

static bool
is_file(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0 && S_ISREG(st.st_mode);
}

bool
pg_place_is_mounted_file(const char *dir, const char *name)
{
    char path[PATH_MAX];

    (void)PATH_FORMAT(path, "%s/%s", dir, name);
    return is_file(path) && pg_place_is_mount(path);
}

/* Below PGDATA: a file at its top, or anything else. */
static bool
find_mount(const struct postgres *pg, bool is_top_file, char *out, size_t size)
{
    char mount[PATH_MAX];
    char real[PATH_MAX];
    bool is_found = false;
    FILE *f =
        realpath(pg->config.pgdata, real) == NULL ? NULL : fopen("/proc/self/mountinfo", "re");

    while (f != NULL && !is_found && pg_place_next_mount(f, mount)) {
        is_found = strcmp(mount, real) != 0 && pg_place_is_in(mount, real) &&
                   is_top_file == (strrchr(mount, '/') == mount + strlen(real) && is_file(mount));
    }
    if (f != NULL) {
        (void)fclose(f);
    }
    if (is_found) {
        (void)snprintf(out, size, "%s", mount);
    }
    return is_found;
}

bool
pg_place_has_mount(const struct postgres *pg, char *out, size_t size)
{
    return find_mount(pg, false, out, size);
}

bool
pg_place_has_mounted_file(const struct postgres *pg)
{
    char mount[PATH_MAX];

    return find_mount(pg, true, mount, sizeof mount);
}
