#include "tools/habackup/catalog/plan.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "agent/postgres/wal/pg_wal.h"
#include "base/encrypted_folder.h"
#include "base/lsn.h"
#include "base/path.h"
#include "base/system/small_file.h"
#include "base/system/timestamp.h"
#include "base/try.h"
#include "tools/habackup/backup/driver.h"
#include "tools/habackup/catalog/archive.h"
#include "tools/habackup/catalog/timeline.h"
#include "tools/habackup/process/process.h"

#define HISTORY_MAX (1 << 20)
#define REPLAYED_SEGMENTS 6 /* that lie in pg_wal at a time */

/* PostgreSQL reads its settings before it knows the names of time zones, so the time is in UTC. */
static int
read_target(const char *text, struct plan *p, struct err *err)
{
    const char *fraction = text + strcspn(text, ".");
    const int n_digits = fraction[0] == '\0' ? 0 : (int)strspn(fraction + 1, "0123456789");
    char whole[2 * TIMESTAMP_MAX];
    char utc[TIMESTAMP_MAX];

    p->target = CATALOG_LATEST;
    if (text[0] == '\0' || strcmp(text, "latest") == 0) {
        return HA_OK;
    }
    if (pg_lsn_parse(text, &p->target.lsn)) {
        (void)snprintf(p->setting, sizeof p->setting, "recovery_target_lsn=%.20s", text);
        return HA_OK;
    }
    (void)snprintf(whole,
                   sizeof whole,
                   "%.*s%s",
                   (int)(fraction - text),
                   text,
                   fraction + (n_digits > 0 ? n_digits + 1 : 0));
    if (timestamp_parse(whole, &p->target.before_s) != TIMESTAMP_ZONED) {
        return err_set(err,
                       HA_EINVAL,
                       "%.60s: invalid restore target. Use latest, a time with a time zone, or a "
                       "WAL position (LSN)",
                       text);
    }
    p->target_us = 0;
    for (int i = 1; i <= 6; i++) {
        p->target_us = p->target_us * 10 + (i <= n_digits ? fraction[i] - '0' : 0);
    }
    timestamp_format(p->target.before_s, utc);
    (void)snprintf(p->setting,
                   sizeof p->setting,
                   "recovery_target_time=%.19s%.*s+00",
                   utc,
                   n_digits == 0  ? 0
                   : n_digits < 6 ? n_digits + 1
                                  : 7,
                   fraction);
    return HA_OK;
}

static int
read_own_major(const struct task *task, unsigned *out, struct err *err)
{
    char program[TASK_PATH_MAX];
    const char *const argv[] = {program, "--version", NULL};
    char *text = NULL;

    (void)PATH_FORMAT(program, "%s/postgres", task->bin_dir);
    TRY(process_run(argv, &text, err));
    *out = (unsigned)strtoul(text + strcspn(text, "0123456789"), NULL, 10);
    free(text);
    return HA_OK;
}

static int
refuse_major(const struct catalog *c,
             const struct catalog_backup *backup,
             unsigned own,
             struct err *err)
{
    const struct catalog_backup *first = catalog_first_of(c, own);
    const bool has_later_time = first != NULL && first->major == own && backup->major < own;
    char from[TIMESTAMP_MAX] = "";

    if (has_later_time) {
        timestamp_format(first->stop_s + 1, from);
    }
    return err_set(err,
                   HA_EVERSION,
                   "backup %s needs PostgreSQL %u, but this machine has PostgreSQL %u. Use an "
                   "image that also has version %u, as for a major upgrade%s%s",
                   backup->label,
                   backup->major,
                   own,
                   backup->major,
                   has_later_time ? ", or choose a time after " : "",
                   from);
}

static int
choose_programs(const struct task *task,
                const struct catalog_backup *backup,
                struct plan *p,
                struct err *err)
{
    char program[2 * TASK_PATH_MAX];
    unsigned own = 0;

    TRY(read_own_major(task, &own, err));
    p->is_before_upgrade =
        backup->major < p->catalog.major || (p->is_opened && backup->major < own);
    p->has_live_wal = p->is_opened && backup->major == own && !p->is_before_upgrade;
    if (backup->major == own) {
        (void)PATH_FORMAT(p->bin_dir, "%s", task->bin_dir);
        return HA_OK;
    }
    (void)PATH_FORMAT(p->bin_dir, "/usr/lib/postgresql/%u/bin", backup->major);
    (void)PATH_FORMAT(program, "%s/postgres", p->bin_dir);
    return p->accepts_other_major && access(program, X_OK) == 0
               ? HA_OK
               : refuse_major(&p->catalog, backup, own, err);
}

static int
refuse_outside(const struct catalog *c, struct err *err)
{
    char from[TIMESTAMP_MAX];
    char to[TIMESTAMP_MAX];

    timestamp_format(c->backups[0].stop_s + 1, from);
    timestamp_format((int64_t)time(NULL), to);
    return err_set(err,
                   HA_ENOTFOUND,
                   "that time cannot be restored; the backups cover the time from %s to now (%s)",
                   from,
                   to);
}

static int
refuse_too_early(const struct plan *p, struct err *err)
{
    const struct catalog *c = &p->catalog;
    char at[TIMESTAMP_MAX];
    char lsn[LSN_TEXT_MAX];

    if (c->n_backups == 0) {
        return err_set(err,
                       HA_ENOTFOUND,
                       "cluster %s has no backup in this repository, so nothing can be restored. "
                       "Check the repository's location and the cluster ID",
                       c->cluster);
    }
    if (p->is_opened) {
        return refuse_outside(c, err);
    }
    timestamp_format(c->backups[0].stop_s + 1, at);
    lsn_format(c->backups[0].stop_lsn, lsn);
    return err_set(err,
                   HA_ENOTFOUND,
                   "no backup can be restored to that target; the oldest backup ends at %s (LSN "
                   "%s). Choose a later target",
                   at,
                   lsn);
}

/* The archive may not have the history of a new timeline yet. */
static int
follow_member(const struct task *task, uint32_t timeline, struct catalog *c, struct err *err)
{
    static char history[HISTORY_MAX];
    char name[PG_HISTORY_NAME_MAX];

    pg_history_name(timeline, name);
    if (small_file_read(history, sizeof history, "%s/pg_wal/%s", task->pgdata, name) <= 0) {
        return archive_follow(c, timeline, err);
    }
    return catalog_read_history(c, timeline, history, err);
}

/* Reads the history of the timeline that was asked for, or of the one that has the target. */
static int
follow_timeline(const struct task *task,
                const struct catalog_backup *newest,
                struct plan *p,
                struct err *err)
{
    struct catalog *c = &p->catalog;
    uint32_t timeline = (uint32_t)strtoul(task->timeline, NULL, 10);

    TRY(archive_open(c, newest, err));
    if (p->has_live_wal) {
        return follow_member(task, timeline, c, err);
    }
    timeline = p->is_opened ? 0 : timeline; /* the member's timeline is one of another system */
    if (task->conninfo[0] != '\0') {
        return archive_follow(c, timeline, err);
    }
    if (archive_follow(c, 0, err) != HA_OK) {
        return err->code;
    }
    int rc = timeline != 0 ? timeline_check(c, timeline, err)
                           : timeline_choose(c, p->target, &timeline, err);

    if (rc == HA_EREFUSED && p->known_timeline != 0) {
        timeline = p->known_timeline;
        rc = HA_OK;
    }
    return rc != HA_OK || timeline == c->newest_timeline ? rc : archive_follow(c, timeline, err);
}

/* An opened time needs no WAL from after the next backup. */
static int
walk_from_backup(struct plan *p, struct err *err)
{
    struct catalog *c = &p->catalog;
    uint64_t to_lsn = UINT64_MAX;

    for (size_t i = c->n_backups; p->has_live_wal && i-- > 0;) {
        if (c->backups[i].start_s > p->target.before_s && catalog_is_ancestor(c, &c->backups[i])) {
            to_lsn = c->backups[i].stop_lsn;
        }
    }
    TRY(archive_load(c, p->backup->start_lsn, to_lsn, err));
    p->walk = catalog_walk(c, p->backup, 0);
    return HA_OK;
}

/* A file that was saved before encryption was turned on leads to old backups only. */
static int
read_backups(const struct task *task, struct plan *p, struct err *err)
{
    const struct catalog *c = &p->catalog;
    const int rc = driver_list(task, &p->catalog, err);
    const bool is_founding = task->pgdata[0] == '\0' && task->conninfo[0] == '\0';
    const bool lacks_target = rc == HA_OK ? p->setting[0] == '\0' : rc == HA_ENOTFOUND;

    if (!is_founding || !lacks_target || !driver_is_continued_encrypted(task, c)) {
        return rc;
    }
    return err_set(
        err,
        HA_EREFUSED,
        "the newest backups of this cluster are encrypted, and are in %s/" ENCRYPTED_FOLDER
        ". Restore from that location with its passphrase, or from a file that was saved "
        "after encryption was turned on%s",
        task->repository,
        c->n_backups > 0 ? ". Without the passphrase, choose an earlier time" : "");
}

int
plan_make(const struct task *task, const char *target, struct plan *p, struct err *err)
{
    struct catalog *c = &p->catalog;

    catalog_free(c);
    p->setting[0] = '\0';
    TRY(read_target(target, p, err));
    TRY(read_backups(task, p, err));
    const struct catalog_backup *newest = catalog_before(c, p->target);
    const bool is_future =
        p->target.before_s != CATALOG_LATEST.before_s && p->target.before_s > time(NULL);

    if (newest == NULL || (p->is_opened && is_future)) {
        return refuse_too_early(p, err);
    }
    TRY(choose_programs(task, newest, p, err));
    TRY(follow_timeline(task, newest, p, err));
    /* An older backup and its WAL may lead past the damage. */
    p->target.needs_good_pages = true;
    p->backup = catalog_choose(c, p->target);
    if (p->backup != NULL) {
        TRY(walk_from_backup(p, err));
    }
    if (p->backup == NULL || p->walk.has_hole) {
        p->target.needs_good_pages = false;
        p->backup = catalog_choose(c, p->target);
    }
    if (p->backup == NULL) {
        return refuse_too_early(p, err);
    }
    return walk_from_backup(p, err);
}

/* Recovery without a target would take the hole for the end, and say nothing. */
bool
plan_lacks_wal(const struct plan *p)
{
    const bool is_beyond = p->target.lsn != UINT64_MAX && p->target.lsn >= p->walk.end_lsn;

    return is_beyond || (p->walk.has_hole && p->setting[0] == '\0');
}

int
plan_refuse_hole(const struct plan *p, struct err *err)
{
    char lsn[LSN_TEXT_MAX];

    lsn_format(p->walk.end_lsn, lsn);
    return err_set(err,
                   HA_ENOTFOUND,
                   "the WAL archive %s the file %s, so choose a target before LSN %s",
                   p->walk.has_hole ? "is missing" : "ends before",
                   p->walk.missing,
                   lsn);
}

static uint64_t
restored_bytes(const struct plan *p)
{
    const uint64_t left_out = databases_left_out_bytes(&p->databases);

    return p->backup->data_bytes > left_out ? p->backup->data_bytes - left_out : 0;
}

uint64_t
plan_growth_bytes(const struct plan *p)
{
    return restored_bytes(p) / 8;
}

uint64_t
plan_bytes(const struct plan *p)
{
    return restored_bytes(p) + plan_growth_bytes(p) +
           (uint64_t)REPLAYED_SEGMENTS * p->catalog.segment_bytes;
}
