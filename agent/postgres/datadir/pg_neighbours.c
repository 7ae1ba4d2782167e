#include "agent/postgres/datadir/pg_neighbours.h"

#include <dirent.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/datadir/pg_side.h"
#include "base/path.h"

#define DEPTH 3
#define ENTRIES_MAX 2000
#define DEBIAN_DATA "/var/lib/postgresql/"

struct search {
    const char *pgdata;
    unsigned n_entries;
    struct pg_neighbours *found;
};

static bool
has(const char *dir, const char *name)
{
    char path[PG_PATH_MAX + 64];

    return PATH_FORMAT(path, "%s/%s", dir, name) && access(path, F_OK) == 0;
}

static bool
is_being_made(const char *dir)
{
    const enum pg_side_mark mark = pg_side_mark_read(dir);

    return mark == MARK_MAKING || mark == MARK_WHOLE || mark == MARK_MOVING;
}

/* The server that judges access rules has its data in the state directory (pg_access.c). */
static bool
is_own_scratch(const char *dir)
{
    const char *name = strrchr(dir, '/');

    return name != NULL && strcmp(name, "/access-check") == 0;
}

/* Installing Debian's server makes one, which stays a cluster of its own. */
static bool
is_debians(const char *dir)
{
    char conf[PG_PATH_MAX + 32];

    if (strncmp(dir, DEBIAN_DATA, strlen(DEBIAN_DATA)) != 0) {
        return false;
    }
    (void)snprintf(conf, sizeof conf, "/etc/postgresql/%s", dir + strlen(DEBIAN_DATA));
    return has(conf, "postgresql.conf") && !has(dir, "postgresql.conf");
}

static void
search_in(struct search *s, const char *dir, unsigned depth) /* NOLINT(misc-no-recursion) */
{
    const struct dirent *entry;
    DIR *entries;

    if (strcmp(dir, s->pgdata) == 0 || is_being_made(dir) || is_own_scratch(dir)) {
        return;
    }
    if (has(dir, "PG_VERSION") && has(dir, "global/pg_control")) {
        if (s->found->n < PG_NEIGHBOURS_MAX && !is_debians(dir)) {
            (void)snprintf(s->found->paths[s->found->n++], PG_PATH_MAX, "%s", dir);
        }
        return;
    }
    entries = depth == 0 ? NULL : opendir(dir);
    if (entries == NULL) {
        return;
    }
    while (s->n_entries++ < ENTRIES_MAX && (entry = readdir(entries)) != NULL) {
        char path[PG_PATH_MAX];

        if (entry->d_name[0] != '.' && (entry->d_type == DT_DIR || entry->d_type == DT_UNKNOWN) &&
            PATH_FORMAT(path, "%s/%s", dir, entry->d_name)) {
            search_in(s, path, depth - 1);
        }
    }
    (void)closedir(entries);
}

void
pg_neighbours_find(const char *pgdata, struct pg_neighbours *found)
{
    struct search s = {.pgdata = pgdata, .found = found};
    char parent[PG_PATH_MAX];
    char above[PG_PATH_MAX];

    pg_side_parent(pgdata, parent);
    pg_side_parent(parent, above);
    const char *name = strrchr(parent, '/');
    const bool is_major = name != NULL && name[1 + strspn(name + 1, "0123456789")] == '\0';
    const char *volume = is_major ? above : parent;

    found->n = 0;
    if (strcmp(volume, "/") != 0) { /* PGDATA is the volume then */
        search_in(&s, volume, DEPTH);
    }
}
