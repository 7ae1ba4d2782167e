#include "tools/habackup/descent.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/system/timestamp.h"
#include "base/try.h"
#include "tools/habackup/archive.h"
#include "tools/habackup/driver.h"

struct life {
    int64_t from_s; /* 0 = it has no backup */
    int64_t until_s;
};

static int
read_life(const char *info, const char *cluster, struct life *out, struct err *err)
{
    static struct catalog c;
    char name[CATALOG_NAME_MAX];

    *out = (struct life){0};
    catalog_free(&c);
    if (catalog_read_backups(&c, info, cluster, err) != HA_OK || c.n_backups == 0) {
        return HA_OK;
    }
    const struct catalog_backup *newest = &c.backups[c.n_backups - 1];

    TRY(archive_open(&c, newest, err));
    TRY(archive_load(&c, newest->start_lsn, UINT64_MAX, err));
    const struct catalog_segment *last = catalog_last_segment(&c, c.newest_timeline);

    if (last != NULL) {
        catalog_segment_name(&c, last->timeline, last->lsn, name);
        TRY(driver_archived_at(&c, name, &out->until_s, err));
    }
    out->from_s = c.backups[0].start_s;
    out->until_s = out->until_s > newest->stop_s ? out->until_s : newest->stop_s;
    return HA_OK;
}

int
descent_read(const struct plan *p, struct descent *out, struct err *err)
{
    struct catalog_name *relatives = NULL;
    struct life own = {0};
    char *info = NULL;

    *out = (struct descent){0};
    if (p->target.lsn != UINT64_MAX) {
        return HA_OK; /* a position belongs to one cluster */
    }
    TRY(driver_list_all(&p->catalog, &info, err));
    const size_t n = catalog_relatives(info, p->catalog.cluster, &relatives);
    int rc = n == 0 ? HA_OK : read_life(info, p->catalog.cluster, &own, err);

    for (size_t i = 0; rc == HA_OK && i < n; i++) {
        struct life other;

        rc = read_life(info, relatives[i].text, &other, err);
        /* A copy of the repository has new times of files, but not of backups. */
        const bool is_newer = other.from_s > own.from_s || other.until_s > own.until_s;

        if (rc == HA_OK && is_newer && other.from_s <= p->target.before_s &&
            other.until_s > out->until_s) {
            memcpy(out->cluster, relatives[i].text, sizeof out->cluster);
            out->until_s = other.until_s;
            out->has_outlived = other.until_s >= own.until_s ||
                                other.from_s > p->catalog.backups[p->catalog.n_backups - 1].stop_s;
        }
    }
    free(relatives);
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
