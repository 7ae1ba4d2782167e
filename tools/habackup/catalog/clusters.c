#include "tools/habackup/catalog/clusters.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/system/timestamp.h"
#include "base/try.h"
#include "tools/habackup/backup/driver.h"
#include "tools/habackup/backup/option.h"
#include "tools/habackup/backup/repository.h"
#include "tools/habackup/catalog/archive.h"

#define COLUMNS "%-16s  %-16s  %-25s  %-25s  "

int
clusters_read_end(struct catalog *c, int64_t *out_s, struct err *err)
{
    const struct catalog_backup *newest = &c->backups[c->n_backups - 1];
    char name[CATALOG_NAME_MAX];
    int64_t archived_s = 0;

    TRY(archive_open(c, newest, err));
    TRY(archive_load(c, newest->start_lsn, UINT64_MAX, err));
    const struct catalog_segment *last = catalog_last_segment(c, c->newest_timeline);

    if (last != NULL) {
        catalog_segment_name(c, last->timeline, last->lsn, name);
        TRY(driver_archived_at(c, name, &archived_s, err));
    }
    *out_s = MAX(archived_s, newest->stop_s);
    return HA_OK;
}

/* False for a cluster that has no backup, or one with another passphrase. */
static bool
print_row(const struct task *task, const char *cluster)
{
    static struct catalog c;
    struct task one = *task;
    struct err unread = {0};
    char from[TIMESTAMP_MAX];
    char until[TIMESTAMP_MAX] = "unknown";
    int64_t until_s = 0;

    one.cluster = cluster;
    option_set("STANZA", "%s", cluster);
    catalog_free(&c);
    if (driver_list(&one, &c, &unread) != HA_OK || c.n_backups == 0) {
        return false;
    }
    timestamp_format(c.backups[0].stop_s + 1, from);
    if (clusters_read_end(&c, &until_s, &unread) == HA_OK) {
        timestamp_format(MAX(until_s, c.backups[0].stop_s + 1), until);
    }
    (void)printf(COLUMNS "%llu MB\n",
                 cluster,
                 c.stack[0] != '\0' ? c.stack : "-",
                 from,
                 until,
                 (unsigned long long)(c.backups[c.n_backups - 1].data_bytes >> 20));
    return true;
}

int
clusters_print(const struct task *task, struct err *said)
{
    static struct catalog no_cluster;
    struct catalog_name *names = NULL;
    char *info = NULL;
    size_t n_printed = 0;

    repository_choose_given();
    TRY(driver_list_all(&no_cluster, &info, said));
    const size_t n = catalog_clusters(info, &names);

    (void)printf(COLUMNS "SIZE\n", "CLUSTER", "STACK", "FROM", "UNTIL");
    for (size_t i = 0; i < n; i++) {
        n_printed += print_row(task, names[i].text);
    }
    free(names);
    free(info);
    return err_set(said, HA_OK, "clusters with backups: %zu", n_printed);
}
