#include "tools/habackup/catalog/descent.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "base/system/timestamp.h"
#include "base/try.h"
#include "tools/habackup/backup/driver.h"
#include "tools/habackup/catalog/clusters.h"

#define DAY_S INT64_C(86400)
#define YOUNG_S (30 * DAY_S)
/* An application that finds no data creates its tables, so an empty cluster can grow by so much. */
#define EMPTY_GROWTH_BYTES (UINT64_C(32) << 20)

static struct catalog other;

static const struct catalog_backup *
newest_of(const struct catalog *c)
{
    return &c->backups[c->n_backups - 1];
}

/* Reads a cluster into `other`. False if it has no backup, or belongs to another stack. */
static bool
read_of_same_stack(const char *info, const char *cluster, const struct catalog *own)
{
    struct err unread = {0};

    catalog_free(&other);
    return catalog_read_backups(&other, info, cluster, &unread) == HA_OK && other.n_backups > 0 &&
           (own->stack[0] == '\0' || other.stack[0] == '\0' ||
            strcmp(own->stack, other.stack) == 0);
}

static int
find_successor(const struct plan *p,
               const char *info,
               int64_t last_commit_s,
               struct descent *out,
               struct err *err)
{
    const struct catalog *own = &p->catalog;
    /* A copy of the repository has new times of files, but not of backups and commits. */
    const int64_t alive_s = MAX(last_commit_s, newest_of(own)->start_s);
    struct catalog_name *relatives = NULL;
    const size_t n = catalog_relatives(info, own->cluster, &relatives);
    int64_t own_until_s = 0;
    int rc = n > 0 && read_of_same_stack(info, own->cluster, own)
                 ? clusters_read_end(&other, &own_until_s, err)
                 : HA_OK;

    for (size_t i = 0; rc == HA_OK && i < n; i++) {
        int64_t until_s = 0;

        if (!read_of_same_stack(info, relatives[i].text, own)) {
            continue;
        }
        rc = clusters_read_end(&other, &until_s, err);
        const int64_t from_s = other.backups[0].start_s;
        const bool is_newer = from_s > own->backups[0].start_s || until_s > own_until_s;
        /* A copy on other machines may have the same name. One that has run for long after the
         * original's end is rather the new home of the data. */
        const bool ran_beside = alive_s > from_s && until_s < alive_s + DAY_S;

        if (rc == HA_OK && is_newer && from_s <= p->target.before_s && until_s > out->until_s) {
            memcpy(out->cluster, relatives[i].text, sizeof out->cluster);
            out->until_s = until_s;
            out->has_outlived =
                !ran_beside && (until_s >= own_until_s || from_s > newest_of(own)->stop_s);
        }
    }
    free(relatives);
    return rc;
}

/* A cluster that is old, or larger than the one before it, has data of its own by now. */
static void
find_replaced(const struct catalog *own, const char *info, struct descent *out)
{
    struct catalog_name *names = NULL;
    const size_t n = catalog_clusters(info, &names);
    int64_t latest_s = 0;

    for (size_t i = 0; i < n && time(NULL) - own->initdb_s < YOUNG_S; i++) {
        if (strcmp(names[i].text, own->cluster) == 0 ||
            !read_of_same_stack(info, names[i].text, own)) {
            continue;
        }
        const struct catalog_backup *last = newest_of(&other);

        if (last->stop_s <= own->initdb_s && last->stop_s > latest_s &&
            newest_of(own)->data_bytes < last->data_bytes + EMPTY_GROWTH_BYTES) {
            memcpy(out->replaced, names[i].text, sizeof out->replaced);
            latest_s = last->stop_s;
        }
    }
    free(names);
}

int
descent_read(const struct plan *p, int64_t last_commit_s, struct descent *out, struct err *err)
{
    char *info = NULL;

    *out = (struct descent){0};
    if (p->target.lsn != UINT64_MAX) {
        return HA_OK; /* a position belongs to one cluster */
    }
    TRY(driver_list_all(&p->catalog, &info, err));
    if (p->target.before_s == CATALOG_LATEST.before_s) {
        find_replaced(&p->catalog, info, out);
    }
    const int rc = find_successor(p, info, last_commit_s, out, err);

    free(info);
    return rc;
}

void
descent_mention(const struct descent *d, struct err *said)
{
    const size_t len = strlen(said->text);
    char until[TIMESTAMP_MAX];

    if (d->cluster[0] != '\0') {
        timestamp_format(d->until_s, until);
        (void)snprintf(said->text + len,
                       sizeof said->text - len,
                       "; cluster %s comes from the same original database, and has data until %s",
                       d->cluster,
                       until);
    }
}
