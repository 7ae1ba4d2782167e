#include "tools/habackup/catalog/check.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/path.h"
#include "base/system/timestamp.h"
#include "base/try.h"
#include "tools/habackup/backup/driver.h"
#include "tools/habackup/backup/repository.h"
#include "tools/habackup/bootstrap/recovery.h"
#include "tools/habackup/catalog/archive.h"
#include "tools/habackup/catalog/descent.h"
#include "tools/habackup/process/process.h"

#define SEARCHED_SEGMENTS 16

struct range {
    int64_t from_s;
    int64_t until_s; /* a time before this one can be restored */
    long until_us;   /* its fraction: the mistake may be the last commit, a moment after the time */
};

static bool
reaches_beyond(const struct range *range, int64_t at_s, long at_us)
{
    return range->until_s != at_s ? range->until_s > at_s : range->until_us > at_us;
}

/* Recovery to a time ends before a later record of this kind, and fails without one. */
static void
on_record(void *data, const char *line)
{
    struct range *range = data;
    const char *record = strstr(line, "desc: ");
    char day[11];
    char second[9];
    char fraction[7];
    char text[TIMESTAMP_MAX];
    int64_t at_s = 0;

    if (record == NULL ||
        (sscanf(record, "desc: COMMIT %10s %8s.%6s", day, second, fraction) != 3 &&
         sscanf(record, "desc: ABORT %10s %8s.%6s", day, second, fraction) != 3)) {
        return;
    }
    const long at_us = strtol(fraction, NULL, 10);

    (void)snprintf(text, sizeof text, "%sT%sZ", day, second);
    if (timestamp_parse(text, &at_s) == TIMESTAMP_ZONED && !reaches_beyond(range, at_s, at_us)) {
        range->until_s = at_s;
        range->until_us = at_us;
    }
}

/* zstd also reads gzip and LZ4, and passes on what is not compressed. */
static int
read_last_commit(const struct plan *p,
                 const char *stored,
                 const char *segment,
                 struct range *out,
                 struct err *err)
{
    char scratch[] = "/tmp/habackup-XXXXXX";
    char packed[TASK_PATH_MAX];
    char plain[TASK_PATH_MAX];
    char program[TASK_PATH_MAX];
    const char *const unpack[] = {"zstd", "-qdcf", packed, NULL};
    const char *const dump[] = {
        "env", "TZ=UTC", "LC_ALL=C", program, "--rmgr=Transaction", plain, NULL};

    if (mkdtemp(scratch) == NULL) {
        return err_set(err, HA_EIO, "/tmp: %s", strerror(errno));
    }
    (void)PATH_FORMAT(packed, "%s/packed", scratch);
    (void)PATH_FORMAT(plain, "%s/%s", scratch, segment);
    (void)PATH_FORMAT(program, "%s/pg_waldump", p->bin_dir);
    int rc = driver_download(&p->catalog, stored, packed, err);

    rc = rc == HA_OK ? process_run_into(unpack, plain, err) : rc;
    if (rc == HA_OK) {
        (void)process_each_line(dump, on_record, out);
    }
    recovery_empty(scratch);
    (void)rmdir(scratch);
    return rc;
}

/* A segment may be archived days after its commits, so its file's time is only the last resort. */
static int
read_range(const struct plan *p, struct range *out, struct err *err)
{
    const struct catalog *c = &p->catalog;
    const struct catalog_backup *oldest = c->backups;
    char name[CATALOG_NAME_MAX];
    char stored[ARCHIVE_PATH_MAX];

    while (!catalog_is_ancestor(c, oldest)) {
        oldest++;
    }
    *out = (struct range){.from_s = oldest->stop_s + 1};
    for (uint64_t i = 0; out->until_s == 0 && i < p->walk.n_segments; i++) {
        if (i == SEARCHED_SEGMENTS) {
            catalog_name_before(c, p->walk.end_lsn, name);
            return driver_archived_at(c, name, &out->until_s, err);
        }
        catalog_name_before(c, p->walk.end_lsn - i * c->segment_bytes, name);
        if (archive_path(name, stored)) {
            TRY(read_last_commit(p, stored, name, out, err));
        }
    }
    return HA_OK;
}

/* If the range cannot be read, the recovery finds the end of the old WAL, only later. An opened
 * "latest" means the present, while a new cluster takes whatever the repository has. */
int
check_upgrade_gap(const struct plan *p, struct err *err)
{
    const bool is_time = p->target.before_s != CATALOG_LATEST.before_s;
    const struct catalog_backup *next = catalog_first_of(&p->catalog, p->backup->major + 1);
    struct range range;
    char until[TIMESTAMP_MAX];
    char from[TIMESTAMP_MAX] = "";

    if (!p->is_before_upgrade || p->walk.has_hole || (!is_time && !p->is_opened)) {
        return HA_OK;
    }
    if (read_range(p, &range, err) != HA_OK) {
        return is_time ? HA_OK : err->code;
    }
    if (reaches_beyond(&range, p->target.before_s, p->target_us)) {
        return HA_OK;
    }
    timestamp_format(range.until_s != 0 ? range.until_s : p->backup->stop_s, until);
    if (next != NULL) {
        timestamp_format(next->stop_s + 1, from);
    }
    return err_set(
        err,
        HA_ENOTFOUND,
        "no backup covers the time between the upgrade from PostgreSQL %u and the end of "
        "the first backup after it%s. Choose a time before %s%s%s",
        p->backup->major,
        next != NULL ? "" : ", which has not finished yet",
        until,
        next != NULL ? " or after " : "",
        from);
}

static int
judge(const struct plan *p, const struct range *range, struct err *err)
{
    const bool is_time = p->target.before_s != CATALOG_LATEST.before_s;
    char warning[DAMAGE_WARNING_MAX];
    struct damage damage;

    if (plan_lacks_wal(p) || p->walk.end_lsn < p->backup->stop_lsn) {
        return plan_refuse_hole(p, err);
    }
    if (is_time && !reaches_beyond(range, p->target.before_s, p->target_us)) {
        TRY(check_upgrade_gap(p, err));
        return p->walk.has_hole
                   ? err_set(err,
                             HA_ENOTFOUND,
                             "the WAL archive is missing the file %s, so that time cannot be "
                             "restored. Choose an earlier time",
                             p->walk.missing)
                   : err_set(err,
                             HA_ENOTFOUND,
                             "the WAL archive has no commit after that time, so a restore cannot "
                             "stop there; to restore everything, use the target \"latest\"");
    }
    TRY(driver_find_damage(&p->catalog, p->backup, NULL, &damage, err));
    damage_write_warning(&damage, warning);
    return err_set(
        err, HA_OK, "the target can be restored from backup %s%s", p->backup->label, warning);
}

/* The search for the last commit begins at a backup, which may have ended after that commit. */
static int64_t
end_of_range(const struct plan *p, const struct range *range)
{
    const struct catalog_backup *newest =
        catalog_choose(&p->catalog, (struct catalog_target){INT64_MAX, p->walk.end_lsn, false});

    return MAX(MAX(range->from_s, range->until_s - 1), newest != NULL ? newest->stop_s : 0);
}

int
check_target(const struct task *task, struct err *said)
{
    static struct plan p;
    struct err verdict = {0};
    struct descent descent;
    struct range range;
    char from[TIMESTAMP_MAX];
    char until[TIMESTAMP_MAX];
    char version[32] = "";

    p.accepts_other_major = true;
    repository_choose_given();
    int rc = plan_make(task, task->target, &p, &verdict);
    const struct catalog_target target = p.target;

    /* A time before the oldest backup has no plan of its own that could tell the range. */
    if (rc != HA_OK && (rc != HA_ENOTFOUND || p.catalog.n_backups == 0 ||
                        plan_make(task, "latest", &p, said) != HA_OK)) {
        *said = verdict;
        return rc;
    }
    p.target = target;
    TRY(read_range(&p, &range, said));
    TRY(descent_read(&p, range.until_s, &descent, said));
    rc = rc == HA_OK ? judge(&p, &range, &verdict) : rc;
    if (descent.has_outlived && task->chosen[0] == '\0') {
        (void)puts(descent.cluster);
        (void)err_set(&verdict,
                      HA_OK,
                      "the repository also has backups of a newer cluster, so choose a cluster "
                      "with --cluster");
        rc = CHECK_PASSES_OVER;
    } else if (descent.replaced[0] != '\0' && strcmp(task->chosen, "yes") != 0) {
        (void)puts(descent.replaced);
        (void)err_set(&verdict,
                      HA_OK,
                      "this cluster was created empty after the last backup of cluster %s, which "
                      "may have your data, so choose a cluster with --cluster",
                      descent.replaced);
        rc = CHECK_PASSES_OVER;
    }
    timestamp_format(range.from_s, from);
    timestamp_format(end_of_range(&p, &range), until);
    if (p.catalog.backups[0].major != p.catalog.major) {
        (void)snprintf(version, sizeof version, "PostgreSQL %u ", p.backup->major);
    }
    (void)err_set(said,
                  verdict.code,
                  "%s; the %sbackups of cluster %s cover the time from %s to %s",
                  verdict.text,
                  version,
                  p.catalog.cluster,
                  from,
                  until);
    descent_mention(&descent, said);
    return rc;
}
