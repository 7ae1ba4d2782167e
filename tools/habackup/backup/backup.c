#include "tools/habackup/backup/backup.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "agent/postgres/wal/pg_wal.h"
#include "base/path.h"
#include "base/system/small_file.h"
#include "base/system/timestamp.h"
#include "base/try.h"
#include "tools/habackup/backup/driver.h"
#include "tools/habackup/backup/option.h"
#include "tools/habackup/backup/progress.h"
#include "tools/habackup/backup/repository.h"
#include "tools/habackup/backup/retention.h"
#include "tools/habackup/catalog/archive.h"
#include "tools/habackup/process/process.h"
#include "tools/habackup/sql/live.h"
#include "tools/habackup/sql/session.h"

#define DAY_S 86400
#define UPGRADE_DAYS 30     /* then a forgotten upgrade --finish no longer fills the repository */
#define BLOCKS_SINCE 53     /* versions of pgBackRest: block increments had faults until 2.52.1 */
#define RECONNECTS_SINCE 59 /* before that, an SFTP server's idle limit ends a long backup */

static struct catalog catalog;

/* The repository and the cause take the place of pgBackRest's words, which are in the log. */
static int
explain(const struct task *task, enum cause cause, const char *more, struct err *said)
{
    const char *label = strstr(said->text, ": repo");
    const unsigned long number =
        label != NULL ? strtoul(label + strlen(": repo"), NULL, 10) : repository_number();
    char further[32];

    if (said->code == CAUSE_EXPLAINED) {
        return said->code;
    }
    (void)snprintf(further, sizeof further, "REPO%lu", number);
    repository_explain(said);
    const struct err detail = *said;

    return err_set(said,
                   detail.code,
                   "the backup repository %s %s%s",
                   number > 1 ? further : task->repository,
                   cause_text(cause),
                   cause == CAUSE_UNKNOWN ? detail.text : more);
}

int
backup_push(const struct task *task, struct err *said)
{
    const int rc = driver_archive_push(task, said);

    if (rc == HA_OK) {
        (void)unlink(task->fault);
        return HA_OK;
    }
    (void)explain(task, process_last_cause(), "", said);
    const int fd = open(task->fault, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    if (fd >= 0) {
        (void)small_file_write(fd, said->text, strlen(said->text));
        (void)close(fd);
    }
    return rc;
}

static void
tell_range(const char *key, int64_t at_s)
{
    if (repository_number() == 1) {
        (void)printf("{\"%s\":%lld}\n", key, (long long)at_s);
        (void)fflush(stdout);
    }
}

static int
read_backups(const struct task *task, struct err *err)
{
    catalog_free(&catalog);
    return driver_list(task, &catalog, err);
}

static void
report_damage(const struct catalog_backup *b, struct err *err)
{
    char pages[DAMAGE_TEXT_MAX] = "";
    struct damage damage;

    if (driver_find_damage(&catalog, b, NULL, &damage, NULL) == HA_OK && damage.n_pages > 0) {
        damage_describe(&damage, pages);
    }
    (void)err_set(err,
                  HA_ECORRUPT,
                  "backup %s contains corrupted pages (wrong checksums)%s%s",
                  b->label,
                  pages[0] == '\0' ? "" : ": ",
                  pages);
}

/* NULL with `err`. */
static const struct catalog_backup *
read_newest(const struct task *task, struct err *err)
{
    const uint32_t timeline = (uint32_t)strtoul(task->timeline, NULL, 10);

    if (read_backups(task, err) != HA_OK) {
        return NULL;
    }
    if (catalog.n_backups > 0 &&
        (archive_open(&catalog, &catalog.backups[catalog.n_backups - 1], err) != HA_OK ||
         archive_follow(&catalog, timeline, err) != HA_OK)) {
        return NULL;
    }
    const struct catalog_backup *newest = catalog_choose(&catalog, CATALOG_LATEST);

    if (newest == NULL) {
        (void)err_set(err,
                      HA_ENOTFOUND,
                      "none of the existing backups can restore the cluster's current data. To "
                      "take a new backup, run: hactl backup --full");
        return NULL;
    }
    if (newest->has_bad_pages) {
        report_damage(newest, err);
        return NULL;
    }
    return newest;
}

/* ---- expiry ---- */

/* The full backups after an upgrade would displace the old version's. pgBackRest expires the oldest
 * backups first, so all must stay. */
static bool
awaits_end_of_upgrade(const struct task *task)
{
    const struct catalog_backup *first = catalog_first_of(&catalog, session_major_of(task->pgdata));

    return task->old_data[0] != '\0' && first != catalog.backups &&
           (first == NULL || (time(NULL) - first->stop_s) / DAY_S < UPGRADE_DAYS);
}

/* The oldest full backup that the retention keeps, if an older one would expire; else NULL. */
static const struct catalog_backup *
first_kept(void)
{
    const bool is_days = strcmp(repository_option("RETENTION_FULL_TYPE"), "time") == 0;
    const int64_t n = strtol(repository_option("RETENTION_FULL"), NULL, 10);
    int64_t n_full = 0;

    for (size_t i = catalog.n_backups; i-- > 1;) {
        const struct catalog_backup *b = &catalog.backups[i];

        if (strcmp(b->type, "full") == 0 &&
            (is_days ? (time(NULL) - b->stop_s) / DAY_S >= n : ++n_full == n)) {
            return b;
        }
    }
    return NULL;
}

/* `from_s` is where the range began, or 0 if that is not known; it is moved to what is left. */
static int
expire(const struct task *task, int64_t *from_s, struct err *err)
{
    const struct catalog_backup *kept = first_kept() != NULL ? first_kept() : catalog.backups;
    const int rc = awaits_end_of_upgrade(task) ? HA_OK : driver_expire(task, &catalog, kept, err);
    struct err unread = {0};

    if (*from_s != 0 && read_backups(task, &unread) == HA_OK && catalog.n_backups > 0) {
        *from_s = catalog.backups[0].stop_s < *from_s ? *from_s : catalog.backups[0].stop_s + 1;
        tell_range("from_s", *from_s);
    }
    return rc;
}

/* If the retention would begin with a damaged backup, then only an older, undamaged backup and its
 * WAL can restore those days without the damage. Expiry waits until the retention has moved on. */
static bool
needs_older_backup(void)
{
    const struct catalog_backup *kept = first_kept();

    return kept != NULL && kept->has_bad_pages && !catalog.backups[0].has_bad_pages;
}

/* Without a new backup, an old one may be the last good one. A full repository may lack the history
 * of the present timeline, so the archive is taken as a restore would find it. */
static bool
may_expire_early(const struct task *task)
{
    const struct catalog_backup *kept = first_kept();
    struct err err = {0};

    if (kept == NULL || task->doubted[0] != '\0') {
        return false;
    }
    for (const struct catalog_backup *b = kept; b < catalog.backups + catalog.n_backups; b++) {
        if (b->has_bad_pages) {
            return false;
        }
    }
    return archive_open(&catalog, kept, &err) == HA_OK &&
           archive_follow(&catalog, 0, &err) == HA_OK && catalog_is_ancestor(&catalog, kept) &&
           archive_load(&catalog, kept->start_lsn, kept->stop_lsn, &err) == HA_OK &&
           catalog_walk(&catalog, kept, 0).end_lsn >= kept->stop_lsn;
}

/* A failure here is left to the backup, which has the better message. */
static int
make_room(const struct task *task, struct err *err)
{
    int64_t from_s = strtoll(task->since, NULL, 10);

    if (read_backups(task, err) == HA_OK && retention_set(task->keep, &catalog, err) == HA_OK &&
        may_expire_early(task)) {
        (void)expire(task, &from_s, err);
    }
    return HA_OK;
}

/* ---- a backup ---- */

/* Older versions of pgBackRest cannot read block increments, so a cluster keeps what its first
 * backup had. They need bundles. */
static bool
choose_blocks(const struct task *task)
{
    struct err err = {0};
    char name[32];

    if (repository_option("BLOCK")[0] != '\0' || strcmp(repository_option("BUNDLE"), "y") != 0 ||
        !driver_is_at_least(BLOCKS_SINCE) || read_backups(task, &err) != HA_OK) {
        return false;
    }
    bool has_blocks = catalog.n_backups == 0;

    for (size_t i = 0; i < catalog.n_backups; i++) {
        has_blocks |= catalog.backups[i].has_blocks;
    }
    (void)snprintf(name, sizeof name, "REPO%u_BLOCK", repository_number());
    option_set(name, "%s", has_blocks ? "y" : "");
    /* A file in blocks costs a restore several round trips, and most files are small. pgBackRest
     * does not document this option, but only warns of a variable that it does not know. */
    if (has_blocks && repository_option("BLOCK_SIZE_MAP")[0] == '\0') {
        (void)snprintf(name, sizeof name, "REPO%u_BLOCK_SIZE_MAP", repository_number());
        option_set(name, "2MiB=16KiB:16MiB=32KiB:256MiB=64KiB");
    }
    return has_blocks;
}

static bool
is_on_primary(const struct task *task)
{
    char *answer = live_ask(task, "postgres", "SELECT pg_is_in_recovery()");
    const bool is_so = answer != NULL && answer[0] == 'f';

    free(answer);
    return is_so;
}

/* A backup that has failed with its primary is resumed by another member, perhaps at this moment.
 * After a standby's failure the primary tries, and removes the remains if it fails too. */
static int
fail(const struct task *task, struct err *said)
{
    const enum cause cause = process_last_cause();
    char archivers[HA_ERR_TEXT_MAX];

    (void)small_file_read(archivers, sizeof archivers, "%s", task->fault);
    if (cause == CAUSE_FULL ||
        (cause != CAUSE_OFF && task->primary[0] == '\0' && is_on_primary(task))) {
        driver_remove_remains(task);
    }
    if (cause == CAUSE_NO_WAL && task->primary[0] == '\0' && archivers[0] != '\0') {
        return err_set(said, said->code, "%s", archivers);
    }
    if (cause == CAUSE_HUNG_UP && !driver_is_at_least(RECONNECTS_SINCE)) {
        return explain(task,
                       cause,
                       ", probably because of its idle timeout. Set ClientAliveInterval 0 on that "
                       "server, or use pgBackRest 2.59 or later",
                       said);
    }
    return cause == CAUSE_UNKNOWN ? said->code : explain(task, cause, "", said);
}

/* The oldest backup from which the archive has no hole, or `newest`. `missing` gets the last hole
 * before it. */
static int
find_oldest(const struct catalog_backup *newest,
            uint64_t until_lsn,
            const struct catalog_backup **out,
            char missing[CATALOG_NAME_MAX],
            struct err *err)
{
    for (*out = catalog.backups; *out < newest; ++*out) {
        struct catalog_walk walk;

        if (!catalog_is_ancestor(&catalog, *out)) {
            continue;
        }
        TRY(archive_walk(&catalog, *out, until_lsn, &walk, err));
        if (!walk.has_hole) {
            break;
        }
        memcpy(missing, walk.missing, CATALOG_NAME_MAX);
    }
    return HA_OK;
}

/* Walks from the backup before the new one, because the cluster knows the range up to there. */
static int
find_range(const struct task *task,
           const struct catalog_backup *b,
           struct catalog_walk *walk,
           int64_t *from_s,
           struct err *err)
{
    const struct catalog_backup *before = catalog_choose(
        &catalog, (struct catalog_target){.before_s = INT64_MAX, .lsn = b->start_lsn});
    /* A first backup continues nothing: the cluster may have followed another site meanwhile. */
    const bool continues =
        before != NULL && strcmp(task->arguments[0], "init") != 0 && task->dropped[0] == '\0';
    const struct catalog_backup *oldest = b;
    char missing[CATALOG_NAME_MAX];

    TRY(archive_walk(&catalog, continues ? before : b, 0, walk, err));
    *from_s = strtoll(task->since, NULL, 10);
    if (*from_s == 0 || !continues || walk->has_hole) {
        TRY(find_oldest(b, 0, &oldest, missing, err));
        *from_s = oldest->stop_s + 1;
    }
    tell_range("from_s", *from_s);
    tell_range("until_s", 0);
    return HA_OK;
}

static int
back_up_into_one(const struct task *task, struct err *said)
{
    const char *type = strcmp(task->arguments[0], "init") == 0 ? "full" : task->arguments[0];
    struct catalog_walk walk;
    char from[TIMESTAMP_MAX];
    int64_t from_s = 0;

    if (driver_backup(task, type, choose_blocks(task), said) != HA_OK) {
        return fail(task, said);
    }
    progress_begin_phase(PHASE_FINISHING);
    const struct catalog_backup *newest = read_newest(task, said);

    /* A damaged backup must not take the place of a good one. */
    if (newest == NULL || find_range(task, newest, &walk, &from_s, said) != HA_OK) {
        return BACKUP_SUSPECT;
    }
    const struct catalog_backup b = *newest;

    if (retention_set(task->keep, &catalog, said) != HA_OK ||
        (!needs_older_backup() && expire(task, &from_s, said) != HA_OK)) {
        return BACKUP_SUSPECT;
    }
    if (walk.has_hole) {
        (void)err_set(said,
                      HA_OK,
                      "backup %s is intact, but %s that backup the WAL archive is missing the file "
                      "%s, so some points in time cannot be restored. To protect the current data, "
                      "run: hactl backup --full",
                      b.label,
                      walk.end_lsn < b.stop_lsn ? "before" : "after",
                      walk.missing);
        return BACKUP_SUSPECT;
    }
    timestamp_format(from_s, from);
    return err_set(
        said,
        HA_OK,
        "%s (%s), %llu MB of data, %llu MB stored; the earliest time that you can restore is %s",
        b.label,
        b.type,
        (unsigned long long)(b.data_bytes >> 20),
        (unsigned long long)(b.stored_bytes >> 20),
        from);
}

int
backup_make(const struct task *task, struct err *said)
{
    /* Each repository must have room for WAL before a backup into any of them can end. */
    TRY(repository_each(task, make_room, said));
    repository_choose_given();
    if ((strcmp(task->arguments[0], "init") == 0 && driver_prepare(task, said) != HA_OK) ||
        driver_push_history(task, said) != HA_OK) {
        return fail(task, said);
    }
    return repository_each(task, back_up_into_one, said);
}

/* ---- the check ---- */

/* A hole that a later backup has passed is history: it is named, and is no failure any more. */
int
backup_verify(const struct task *task, struct err *said)
{
    char name[CATALOG_NAME_MAX] = "";
    char since[TIMESTAMP_MAX];
    uint64_t until_lsn = 0;
    struct catalog_walk walk;
    const struct catalog_backup *b = read_newest(task, said);

    if (b == NULL) {
        return said->code;
    }
    (void)pg_lsn_parse(task->lsn, &until_lsn);
    TRY(find_oldest(b, until_lsn, &b, name, said));
    TRY(archive_walk(&catalog, b, until_lsn, &walk, said));
    if (walk.has_hole) {
        int64_t until_s = 0;

        catalog_name_before(&catalog, walk.end_lsn, name);
        TRY(driver_archived_at(&catalog, name, &until_s, said));
        tell_range("until_s", until_s != 0 ? until_s : b->start_s);
        return err_set(said,
                       HA_ENOTFOUND,
                       "the WAL archive is missing the file %s, so changes made since then cannot "
                       "be restored. To protect the current data, run: hactl backup --full",
                       walk.missing);
    }
    tell_range("from_s", b->stop_s + 1);
    tell_range("until_s", 0);
    progress_begin_phase(PHASE_VERIFYING);
    TRY(driver_verify(&catalog, said));
    timestamp_format(b->stop_s + 1, since);
    return err_set(said,
                   HA_OK,
                   "all checksums match, and no WAL is missing (%llu segments, timelines %u to %u) "
                   "since %s%s%s",
                   (unsigned long long)walk.n_segments,
                   (unsigned)b->timeline,
                   (unsigned)catalog.history[0].timeline,
                   since,
                   name[0] == '\0' ? "" : "; before that time, the archive is missing ",
                   name);
}
