#include "tools/habackup/catalog/archive.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/wal/pg_wal.h"
#include "base/memory.h"
#include "base/try.h"
#include "tools/habackup/backup/driver.h"

#define HALF_DIGITS 8 /* a directory's name has the timeline, and the upper half of the position */

struct directory {
    char name[2 * HALF_DIGITS + 1];
    uint32_t timeline;
    uint32_t upper;
    bool is_listed;
};

static struct {
    const struct catalog_backup *of;
    char *top;                     /* directories and history files, one a line */
    struct directory *directories; /* by name */
    size_t n_directories;
    char *paths; /* of all files in the directories that are listed */
    size_t len;
} archive;

int
archive_open(struct catalog *c, const struct catalog_backup *of, struct err *err)
{
    const size_t digits = sizeof archive.directories->name - 1;

    free(archive.top);
    free(archive.directories);
    free(archive.paths);
    memset(&archive, 0, sizeof archive);
    archive.of = of;
    archive.paths = MUST(strdup(""));
    catalog_read_segments(c, of, "");
    TRY(driver_list_wal(c, "", &archive.top, err));
    archive.directories = MUST(calloc(strlen(archive.top) / digits + 1, sizeof(struct directory)));
    for (const char *line = archive.top; *line != '\0'; line += strspn(line, "\n")) {
        const size_t len = strcspn(line, "\n");

        if (len == digits && strspn(line, "0123456789ABCDEF") == len) {
            struct directory *d = &archive.directories[archive.n_directories++];
            const uint64_t number = strtoull(line, NULL, 16);

            memcpy(d->name, line, len);
            d->timeline = (uint32_t)(number >> 32);
            d->upper = (uint32_t)number;
        }
        line += len;
    }
    return HA_OK;
}

static int
list(const struct catalog *c, struct directory *d, struct err *err)
{
    char *names = NULL;

    if (d->is_listed) {
        return HA_OK;
    }
    TRY(driver_list_wal(c, d->name, &names, err));
    for (const char *line = names; *line != '\0'; line += strspn(line, "\n")) {
        const size_t len = strcspn(line, "\n");
        const size_t size = sizeof d->name + len + 2;

        archive.paths = MUST(realloc(archive.paths, archive.len + size));
        archive.len += (size_t)snprintf(
            archive.paths + archive.len, size, "%s/%.*s\n", d->name, (int)len, line);
        line += len;
    }
    free(names);
    d->is_listed = true;
    return HA_OK;
}

static bool
may_be_followed(const struct catalog *c, uint32_t timeline)
{
    for (size_t i = 0; i < c->n_history; i++) {
        if (c->history[i].timeline == timeline) {
            return true;
        }
    }
    return c->n_history == 0;
}

int
archive_load(struct catalog *c, uint64_t from_lsn, uint64_t to_lsn, struct err *err)
{
    const size_t before = archive.len;

    for (size_t i = 0; i < archive.n_directories; i++) {
        struct directory *d = &archive.directories[i];

        if (d->upper >= from_lsn >> 32 && d->upper <= to_lsn >> 32 &&
            may_be_followed(c, d->timeline)) {
            TRY(list(c, d, err));
        }
    }
    if (archive.len != before) {
        catalog_read_segments(c, archive.of, archive.paths);
    }
    return HA_OK;
}

/* The last directory of a timeline may have nothing but a partial segment. */
static int
load_ends(struct catalog *c, struct err *err)
{
    for (size_t i = archive.n_directories; i-- > 0;) {
        struct directory *d = &archive.directories[i];
        const struct catalog_segment *last = catalog_last_segment(c, d->timeline);

        if (last == NULL || last->lsn >> 32 < d->upper) {
            TRY(list(c, d, err));
            catalog_read_segments(c, archive.of, archive.paths);
        }
    }
    return HA_OK;
}

int
archive_follow(struct catalog *c, uint32_t timeline, struct err *err)
{
    char name[PG_HISTORY_NAME_MAX];
    char *history = NULL;

    if (timeline == 0) {
        TRY(load_ends(c, err));
        timeline = c->newest_timeline;
    }
    pg_history_name(timeline, name);
    if (strstr(archive.top, name) != NULL) {
        TRY(driver_read(c, name, &history, err));
    } else if (timeline != archive.of->timeline && timeline != 1) {
        return err_set(err,
                       HA_ENOTFOUND,
                       "the WAL archive is missing the file %s, so a restore that needs it fails. "
                       "To protect the current data, run: hactl backup --full",
                       name);
    }
    const int rc = catalog_read_history(c, timeline, history == NULL ? "" : history, err);

    free(history);
    return rc;
}

int
archive_walk(struct catalog *c,
             const struct catalog_backup *from,
             uint64_t until_lsn,
             struct catalog_walk *out,
             struct err *err)
{
    TRY(archive_load(c, from->start_lsn, UINT64_MAX, err));
    *out = catalog_walk(c, from, until_lsn);
    return HA_OK;
}

bool
archive_path(const char *segment, char out[ARCHIVE_PATH_MAX])
{
    char beginning[2 * CATALOG_NAME_MAX];

    (void)snprintf(beginning, sizeof beginning, "%.*s/%s-", 2 * HALF_DIGITS, segment, segment);
    const char *line = strstr(archive.paths, beginning);

    if (line != NULL) {
        (void)snprintf(out, ARCHIVE_PATH_MAX, "%.*s", (int)strcspn(line, "\n"), line);
    }
    return line != NULL;
}
