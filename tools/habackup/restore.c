#include "tools/habackup/restore.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>

#include "agent/postgres/wal/pg_wal.h"
#include "base/lsn.h"
#include "base/path.h"
#include "base/system/small_file.h"
#include "base/system/timestamp.h"
#include "tools/habackup/driver.h"
#include "tools/habackup/reading.h"
#include "tools/habackup/recovery.h"
#include "tools/habackup/repository.h"
#include "tools/habackup/tablespace.h"
#include "tools/habackup/timeline.h"

#define HISTORY_MAX (1 << 20)
#define SPARE_BYTES (1ULL << 30) /* for replayed WAL, and for the server that shares the disk */

static const char REACHED_SQL[] =
    "SELECT pg_catalog.concat(pg_catalog.pg_last_wal_replay_lsn(), ', last commit ', coalesce("
    "pg_catalog.to_char(pg_catalog.pg_last_xact_replay_timestamp(),"
    " 'YYYY-MM-DD HH24:MI:SS.USOF'), 'before the backup'))";

/* A copy next to a living cluster would take that one's changes from the publisher's slot. */
static const char UNSUBSCRIBE_SQL[] =
    "WITH s AS (UPDATE pg_catalog.pg_subscription SET subenabled = false WHERE subenabled"
    " RETURNING 1) SELECT pg_catalog.count(*) FROM s";

/* DROP DATABASE marks the database as invalid before it removes the files. */
static const char HALF_DROPPED_SQL[] = "SELECT count(*) FROM pg_database WHERE datconnlimit = -2";
static const char BEFORE_LAST_COMMIT_SQL[] =
    "SELECT coalesce('recovery_target_time=' || to_char(pg_last_xact_replay_timestamp(),"
    " 'YYYY-MM-DD HH24:MI:SS.USOF'), 'recovery_target=immediate')";
static const char NEXT_RECORD_SQL[] = "SELECT 'recovery_target_lsn=' || pg_last_wal_replay_lsn()";

static const char END_SQL[] = "SELECT pg_last_wal_replay_lsn()";
static const char LAST_COMMIT_SQL[] =
    "SELECT coalesce(to_char(pg_last_xact_replay_timestamp(), 'YYYY-MM-DD\"T\"HH24:MI:SS.USOF'),"
    " 'the backup')";
static const char TIMELINE_SQL[] = "SELECT left(pg_walfile_name(pg_current_wal_insert_lsn()), 8)";

/* The operator's query may call anybody's functions, so it is not a superuser's. */
#define READER "hawser_drill"
static const char READER_SQL[] =
    "SET search_path = pg_catalog; CREATE ROLE " READER " LOGIN BYPASSRLS;"
    "ALTER ROLE " READER " SET statement_timeout = 0;"
    "DO $$DECLARE d name; BEGIN"
    " IF to_regrole('pg_read_all_data') IS NOT NULL THEN GRANT pg_read_all_data TO " READER
    "; END IF;"
    " FOR d IN SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 LOOP"
    "  EXECUTE format('GRANT CONNECT ON DATABASE %I TO " READER "', d); END LOOP; END$$";

struct plan {
    struct catalog catalog;
    struct catalog_target target;
    char setting[128]; /* that tells PostgreSQL the target; "" = the end of the archive */
    const struct catalog_backup *backup;
    struct catalog_walk walk;
    uint32_t known_timeline; /* a drill's, for where a restore would ask; else 0 */
    const char *tablespaces; /* the directory that takes them; NULL = they go where they were */
    bool is_opened;          /* as in struct recovery */
    bool is_at_end;          /* is_opened: the WAL has no commit after the time */
};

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
        return err_set(err, HA_EINVAL, "%.60s: allowed: latest, an LSN, a time with a zone", text);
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
check_major(const struct task *task, const struct catalog_backup *backup, struct err *err)
{
    char program[TASK_PATH_MAX];
    const char *const argv[] = {program, "--version", NULL};
    char *text = NULL;

    (void)PATH_FORMAT(program, "%s/postgres", task->bin_dir);
    if (process_run(argv, &text, err) != HA_OK) {
        return err->code;
    }
    const unsigned long major = strtoul(text + strcspn(text, "0123456789"), NULL, 10);

    free(text);
    return major == backup->major ? HA_OK
                                  : err_set(err,
                                            HA_EVERSION,
                                            "backup %s needs PostgreSQL %u, and this is %lu",
                                            backup->label,
                                            backup->major,
                                            major);
}

/* Backups from before a major upgrade cannot be opened. */
static int
refuse_outside(const struct catalog *c, struct err *err)
{
    const struct catalog_backup *oldest = c->backups;
    char from[TIMESTAMP_MAX];
    char to[TIMESTAMP_MAX];

    while (oldest->major != c->backups[c->n_backups - 1].major) {
        oldest++;
    }
    timestamp_format(oldest->stop_s + 1, from);
    timestamp_format((int64_t)time(NULL), to);
    return err_set(err,
                   HA_ENOTFOUND,
                   "no backup leads to that time; the backups reach from %s to now, %s",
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
        return err_set(err, HA_ENOTFOUND, "cluster %s has no backup", c->cluster);
    }
    if (p->is_opened) {
        return refuse_outside(c, err);
    }
    timestamp_format(c->backups[0].stop_s + 1, at);
    lsn_format(c->backups[0].stop_lsn, lsn);
    return err_set(
        err, HA_ENOTFOUND, "no backup leads to the target; the oldest ends at %s, %s", at, lsn);
}

/* The archive may not have the history of a new timeline yet. */
static int
follow_member(const struct task *task,
              const struct catalog_backup *newest,
              uint32_t timeline,
              struct catalog *c,
              struct err *err)
{
    static char history[HISTORY_MAX];
    char name[PG_HISTORY_NAME_MAX];

    pg_history_name(timeline, name);
    if (small_file_read(history, sizeof history, "%s/pg_wal/%s", task->pgdata, name) <= 0) {
        return driver_list_archive(c, newest, timeline, err);
    }
    return driver_list_archive(c, newest, 0, err) == HA_OK
               ? catalog_read_history(c, timeline, history, err)
               : err->code;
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

    if (p->is_opened) {
        return follow_member(task, newest, timeline, c, err);
    }
    if (task->conninfo[0] != '\0') {
        return driver_list_archive(c, newest, timeline, err);
    }
    if (driver_list_archive(c, newest, 0, err) != HA_OK) {
        return err->code;
    }
    int rc = timeline != 0 ? timeline_check(c, timeline, err)
                           : timeline_choose(c, p->target, &timeline, err);

    if (rc == HA_EREFUSED && p->known_timeline != 0) {
        timeline = p->known_timeline;
        rc = HA_OK;
    }
    return rc != HA_OK || timeline == c->newest_timeline
               ? rc
               : driver_list_archive(c, newest, timeline, err);
}

/* Decides before anything is downloaded. */
static int
make_plan(const struct task *task, const char *target, struct plan *p, struct err *err)
{
    struct catalog *c = &p->catalog;

    catalog_free(c);
    p->setting[0] = '\0';
    if (read_target(target, p, err) != HA_OK || driver_list(task, c, err) != HA_OK) {
        return err->code;
    }
    const struct catalog_backup *newest = catalog_before(c, p->target);
    const bool is_future =
        p->target.before_s != CATALOG_LATEST.before_s && p->target.before_s > time(NULL);

    if (newest == NULL ||
        (p->is_opened && (is_future || newest->major != c->backups[c->n_backups - 1].major))) {
        return refuse_too_early(p, err);
    }
    if (check_major(task, newest, err) != HA_OK || follow_timeline(task, newest, p, err) != HA_OK) {
        return err->code;
    }
    /* An older backup and its WAL may lead past the damage. */
    p->target.needs_good_pages = true;
    p->backup = catalog_choose(c, p->target);
    if (p->backup == NULL || catalog_walk(c, p->backup, 0).has_hole) {
        p->target.needs_good_pages = false;
        p->backup = catalog_choose(c, p->target);
    }
    if (p->backup == NULL) {
        return refuse_too_early(p, err);
    }
    p->walk = catalog_walk(c, p->backup, 0);
    return HA_OK;
}

/* Recovery without a target would take the hole for the end, and say nothing. */
static int
refuse_hole(const struct plan *p, struct err *err)
{
    char lsn[LSN_TEXT_MAX];

    lsn_format(p->walk.end_lsn, lsn);
    return err_set(err,
                   HA_ENOTFOUND,
                   "the archive %s %s; allowed: a target before %s",
                   p->walk.has_hole ? "lacks" : "ends before",
                   p->walk.missing,
                   lsn);
}

static int
refuse_too_late(const struct plan *p, struct err *err)
{
    const unsigned followed = p->catalog.history[0].timeline;

    if (followed == p->catalog.newest_timeline) {
        return err_set(err, HA_EFAILED, "the archive ends before the target; try latest");
    }
    return err_set(err,
                   HA_EFAILED,
                   "timeline %u ends before the target; allowed: latest with "
                   "HA_RESTORE_TIMELINE=%u, or this target with HA_RESTORE_TIMELINE=%u",
                   followed,
                   followed,
                   (unsigned)p->catalog.newest_timeline);
}

/* PostgreSQL fails if no commit follows the time. The member's WAL grows meanwhile, and may have a
 * later commit by now, so the next server stops at the last record that this one has seen. */
static int
stop_at_end(struct plan *p, struct recovery *r, struct err *err)
{
    (void)snprintf(p->setting, sizeof p->setting, "recovery_target_lsn=%s", r->last_record);
    p->is_at_end = true;
    return recovery_run(r, err);
}

static int
recover(struct plan *p, struct recovery *r, struct err *err)
{
    const bool is_beyond = p->target.lsn != UINT64_MAX && p->target.lsn >= p->walk.end_lsn;

    if (r->task->conninfo[0] != '\0' ? p->walk.has_hole
                                     : is_beyond || (p->walk.has_hole && p->setting[0] == '\0')) {
        return refuse_hole(p, err);
    }
    r->catalog = &p->catalog;
    r->major = p->backup->major;
    r->target = p->setting[0] == '\0' ? NULL : p->setting;
    /* A new cluster has its tablespaces where they were, and pgBackRest wants those empty. */
    const bool is_founding = !r->is_disposable && r->task->conninfo[0] == '\0';

    if (recovery_open(r, err) != HA_OK ||
        driver_restore(
            p->backup->label, r->data, p->tablespaces, is_founding ? NULL : r->confine, err) !=
            HA_OK) {
        return err->code;
    }
    const int rc = recovery_run(r, err);

    if (rc != HA_OK && strstr(err->text, "before configured recovery target") != NULL) {
        if (p->is_opened && r->last_record[0] != '\0') {
            return stop_at_end(p, r, err);
        }
        return p->walk.has_hole ? refuse_hole(p, err) : refuse_too_late(p, err);
    }
    return rc;
}

/* Stops the server, and says how far it came. `rc` is that of what was done with it. */
static int
finish(const struct plan *p, struct recovery *r, int rc, struct err *said)
{
    char *reached = NULL;

    if (rc == HA_OK) {
        rc = recovery_ask(r, "template1", REACHED_SQL, &reached, said);
    }
    const int stopped = recovery_stop(r, rc == HA_OK ? said : NULL);

    if (rc == HA_OK && stopped == HA_OK) {
        (void)err_set(said,
                      HA_OK,
                      "backup %s%s of cluster %s, replayed to %s, on timeline %u",
                      p->backup->label,
                      p->backup->has_bad_pages ? ", WITH DAMAGED PAGES," : "",
                      p->catalog.cluster,
                      reached,
                      (unsigned)p->catalog.history[0].timeline);
    }
    free(reached);
    return rc != HA_OK ? rc : stopped;
}

/* Asks the restored server for another target, and starts over with that. */
static int
recover_again(struct plan *p, struct recovery *r, const char *target_sql, struct err *err)
{
    char *setting = NULL;
    const int rc = recovery_ask(r, "template1", target_sql, &setting, err);

    if (recovery_stop(r, rc == HA_OK ? err : NULL) != HA_OK || rc != HA_OK) {
        free(setting);
        return err->code;
    }
    (void)snprintf(p->setting, sizeof p->setting, "%s", setting);
    free(setting);
    tablespace_each(r->data, r->major, recovery_empty);
    recovery_empty(r->data);
    return recover(p, r, err);
}

/* Recovery to a time ends before the next commit, and if that is of a DROP DATABASE, its work is
 * done by then. PostgreSQL does not say where the last commit was, but it can stop before it, and
 * then after the next record. */
static int
stop_at_last_commit(struct plan *p, struct recovery *r, struct err *err)
{
    char *n_half_dropped = NULL;

    if (recovery_ask(r, "template1", HALF_DROPPED_SQL, &n_half_dropped, err) != HA_OK) {
        (void)!recovery_stop(r, NULL);
        return err->code;
    }
    const bool is_whole = strcmp(n_half_dropped, "0") == 0;

    free(n_half_dropped);
    if (is_whole) {
        return HA_OK;
    }
    (void)fputs("a DROP DATABASE had begun; restoring again, to the last commit\n", stderr);
    r->is_target_excluded = true;
    if (recover_again(p, r, BEFORE_LAST_COMMIT_SQL, err) != HA_OK) {
        return err->code;
    }
    r->is_target_excluded = false;
    return strstr(p->setting, "immediate") != NULL ? HA_OK
                                                   : recover_again(p, r, NEXT_RECORD_SQL, err);
}

int
restore_primary(const struct task *task, struct err *said)
{
    static struct plan p;
    struct recovery r = {.task = task, .data = task->into};

    repository_choose_given();
    if (make_plan(task, task->target, &p, said) != HA_OK || recover(&p, &r, said) != HA_OK ||
        (p.target.before_s != CATALOG_LATEST.before_s &&
         stop_at_last_commit(&p, &r, said) != HA_OK)) {
        return said->code;
    }
    char *n_disabled = NULL;
    const int rc =
        finish(&p, &r, recovery_ask(&r, "template1", UNSUBSCRIBE_SQL, &n_disabled, said), said);
    const size_t len = strlen(said->text);

    if (rc == HA_OK && n_disabled != NULL && strcmp(n_disabled, "0") != 0) {
        (void)snprintf(
            said->text + len, sizeof said->text - len, "; subscriptions disabled: %s", n_disabled);
    }
    free(n_disabled);
    return rc;
}

int
restore_standby(const struct task *task, struct err *said)
{
    static struct plan p;
    struct recovery r = {.task = task, .data = task->into};

    repository_choose_given();
    if (make_plan(task, task->lsn, &p, said) != HA_OK) {
        return said->code;
    }
    if (p.backup->has_bad_pages) {
        return err_set(said, HA_ECORRUPT, "%s has pages with wrong checksums", p.backup->label);
    }
    if (recover(&p, &r, said) != HA_OK) {
        return said->code;
    }
    return err_set(said, HA_OK, "backup %s, replayed to %s", p.backup->label, task->lsn);
}

/* ---- the drill ---- */

static int
check_room(const struct task *task, const struct catalog_backup *backup, struct err *err)
{
    /* One that nobody asked for must not bring the live server's disk near its end. */
    const uint64_t needed =
        backup->data_bytes + backup->data_bytes / (task->is_unasked ? 1 : 8) + SPARE_BYTES;
    struct statvfs fs;

    if (statvfs(task->into, &fs) != 0) {
        return err_set(err, HA_EIO, "%s: %s", task->into, strerror(errno));
    }
    const uint64_t free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;

    return free_bytes >= needed ? HA_OK
                                : err_set(err,
                                          HA_ENOSPC,
                                          "it needs %llu MB, and HA_BACKUP_DRILL_DIR has %llu MB",
                                          (unsigned long long)(needed >> 20),
                                          (unsigned long long)(free_bytes >> 20));
}

static int
ask_own_question(const struct recovery *r, struct err *err)
{
    struct recovery as_reader = *r;
    struct task task = *r->task;
    char *answer = NULL;
    int rc = recovery_ask(r, "template1", READER_SQL, &answer, err);

    free(answer);
    answer = NULL;
    task.user = READER;
    as_reader.task = &task;
    as_reader.is_unprivileged = true;
    /* Neither answer nor error is shown: the status is open, and the data are not. */
    if (rc == HA_OK && recovery_ask(&as_reader, task.database, task.sql, &answer, err) != HA_OK) {
        rc = err_set(err, HA_EFAILED, "HA_BACKUP_DRILL_SQL fails: see that node's log");
    } else if (rc == HA_OK && strcmp(answer, "t") != 0) {
        rc = err_set(err, HA_EFAILED, "HA_BACKUP_DRILL_SQL does not return true");
    }
    free(answer);
    return rc;
}

int
restore_drill(const struct task *task, struct err *said)
{
    static struct plan p;
    char data[TASK_PATH_MAX];
    char tablespaces[TASK_PATH_MAX];
    struct recovery r = {.task = task, .data = data, .is_disposable = true};
    struct task of_archive = *task;

    of_archive.timeline = ""; /* as a restore would find it, with no cluster left to ask */
    p.known_timeline = (uint32_t)strtoul(task->timeline, NULL, 10);
    (void)PATH_FORMAT(data, "%s/data", task->into);
    (void)PATH_FORMAT(tablespaces, "%s/tablespaces", task->into);
    p.tablespaces = tablespaces;
    recovery_empty(task->into);
    int rc = make_plan(&of_archive, "latest", &p, said);

    rc = rc == HA_OK ? check_room(task, p.backup, said) : rc;
    rc = rc == HA_OK ? recover(&p, &r, said) : rc;
    if (rc == HA_OK) {
        rc = recovery_check(&r, said);
        rc = rc == HA_OK && task->sql[0] != '\0' ? ask_own_question(&r, said) : rc;
        rc = finish(&p, &r, rc, said);
    }
    recovery_empty(task->into);
    return rc;
}

/* ---- a copy to read ---- */

/* WAL that ends before the time has all commits only if the primary has no more. */
static int
check_end(const struct plan *p, const struct recovery *r, struct err *err)
{
    uint64_t primary_lsn = 0;
    uint64_t end_lsn = 0;
    char *end = NULL;
    char *last_commit = NULL;
    int rc = recovery_ask(r, "template1", END_SQL, &end, err);

    (void)pg_lsn_parse(r->task->lsn, &primary_lsn);
    if (rc == HA_OK &&
        (primary_lsn == 0 || !pg_lsn_parse(end, &end_lsn) || end_lsn < primary_lsn)) {
        rc = recovery_ask(r, "template1", LAST_COMMIT_SQL, &last_commit, err);
    }
    if (last_commit != NULL && p->walk.has_hole) {
        rc = err_set(err,
                     HA_ENOTFOUND,
                     "the archive lacks %s; allowed: a time before %s",
                     p->walk.missing,
                     last_commit);
    } else if (last_commit != NULL) {
        rc = err_set(err,
                     HA_ENOTFOUND,
                     "this member %s; allowed: a time before %s, latest for all that it has, or "
                     "this time on the primary",
                     primary_lsn == 0 ? "knows no primary, and may lack the newest WAL"
                                      : "lacks the newest WAL",
                     last_commit);
    }
    free(end);
    free(last_commit);
    return rc;
}

/* A standby that paused at the time would keep the locks of the very DROP that is to be undone. So
 * the copy is promoted, which ends that transaction, and becomes a standby of nobody afterwards. */
static int
make_copy(struct plan *p, struct recovery *r, struct err *said)
{
    char prepared[2 * TASK_PATH_MAX];
    char *timeline = NULL;

    if (recover(p, r, said) != HA_OK) {
        return said->code;
    }
    if (p->is_at_end && check_end(p, r, said) != HA_OK) {
        return finish(p, r, said->code, said);
    }
    if (p->target.before_s != CATALOG_LATEST.before_s && stop_at_last_commit(p, r, said) != HA_OK) {
        return said->code;
    }
    const int rc = finish(p, r, recovery_ask(r, "template1", TIMELINE_SQL, &timeline, said), said);

    r->read_timeline = timeline == NULL ? 0 : (uint32_t)strtoul(timeline, NULL, 16);
    free(timeline);
    /* Prepared transactions have locks too. Without their files they count as aborted. */
    (void)PATH_FORMAT(prepared, "%s/pg_twophase", r->data);
    recovery_empty(prepared);
    return rc;
}

int
restore_open(const struct task *task, struct err *said)
{
    static struct plan p;
    char data[TASK_PATH_MAX];
    char tablespaces[TASK_PATH_MAX];
    struct recovery r = {.task = task, .data = data, .is_disposable = true, .is_opened = true};

    (void)PATH_FORMAT(data, "%s/data", task->into);
    (void)PATH_FORMAT(tablespaces, "%s/tablespaces", task->into);
    p.tablespaces = tablespaces;
    p.is_opened = true;
    recovery_empty(task->into);
    repository_choose_given();
    driver_use_all_processors();
    int rc = make_plan(task, task->target, &p, said);

    rc = rc == HA_OK ? check_room(task, p.backup, said) : rc;
    rc = rc == HA_OK ? make_copy(&p, &r, said) : rc;
    rc = rc == HA_OK ? recovery_read(&r, said) : rc;
    rc =
        rc == HA_OK ? reading_serve(&r, (unsigned)strtoul(task->arguments[0], NULL, 10), said) : rc;
    recovery_empty(task->into);
    return rc;
}
