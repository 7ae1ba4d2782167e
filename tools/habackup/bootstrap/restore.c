#include "tools/habackup/bootstrap/restore.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/wal/pg_wal.h"
#include "base/lsn.h"
#include "base/path.h"
#include "base/text.h"
#include "base/try.h"
#include "tools/habackup/backup/driver.h"
#include "tools/habackup/backup/progress.h"
#include "tools/habackup/backup/repository.h"
#include "tools/habackup/bootstrap/apart.h"
#include "tools/habackup/bootstrap/jobs.h"
#include "tools/habackup/bootstrap/partial.h"
#include "tools/habackup/bootstrap/reading.h"
#include "tools/habackup/bootstrap/recovery.h"
#include "tools/habackup/bootstrap/room.h"
#include "tools/habackup/bootstrap/tablespace.h"
#include "tools/habackup/catalog/check.h"
#include "tools/habackup/catalog/descent.h"

#define AHEAD_BYTES_MAX (1ULL << 30)
#define AHEAD_SEGMENTS_MIN 4
#define TABLESPACES "pg_tblspc/"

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

#define DATABASE_SQL "SELECT datname FROM pg_database WHERE oid = %u AND datallowconn"
#define RELATION_SQL "SELECT current_database() || '.' || pg_filenode_relation(%u, %u)::text"

static const char END_SQL[] = "SELECT pg_last_wal_replay_lsn()";
static const char LAST_COMMIT_SQL[] =
    "SELECT coalesce(to_char(pg_last_xact_replay_timestamp(), 'YYYY-MM-DD\"T\"HH24:MI:SS.USOF'),"
    " 'the backup')";
static const char TIMELINE_SQL[] = "SELECT left(pg_walfile_name(pg_current_wal_insert_lsn()), 8)";

static int
refuse_too_late(const struct plan *p, struct err *err)
{
    const unsigned followed = p->catalog.history[0].timeline;

    if (followed == p->catalog.newest_timeline) {
        return err_set(err,
                       HA_EFAILED,
                       "the WAL archive ends before the target; to restore everything, use the "
                       "target \"latest\"");
    }
    return err_set(
        err,
        HA_EFAILED,
        "timeline %u ends before the target. A timeline is one branch of the database's history, "
        "and a failover or restore has started a new one. "
        "To reach your target on the newest branch, set HA_RESTORE_TIMELINE=%u. To stop at the end "
        "of the old branch instead, set HA_RESTORE_TIMELINE=%u and the target \"latest\"",
        followed,
        (unsigned)p->catalog.newest_timeline,
        followed);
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

/* One segment at a time costs a login and some twenty round trips, during which replay rests. */
static uint64_t
bytes_ahead(const struct plan *p, const struct task *task)
{
    const uint64_t share = room_left(task) / 4;
    const uint64_t bytes = share < AHEAD_BYTES_MAX ? share : AHEAD_BYTES_MAX;
    const bool is_worth_it = repository_is_remote() && p->walk.n_segments >= AHEAD_SEGMENTS_MIN &&
                             bytes / p->catalog.segment_bytes >= AHEAD_SEGMENTS_MIN;

    return is_worth_it ? bytes : 0;
}

int
restore_recover(struct plan *p, struct recovery *r, struct err *err)
{
    if (r->task->conninfo[0] != '\0' ? p->walk.has_hole : plan_lacks_wal(p)) {
        return plan_refuse_hole(p, err);
    }
    r->catalog = &p->catalog;
    r->major = p->backup->major;
    r->is_from_plain_part = p->backup->is_in_plain_part;
    r->target = p->setting[0] == '\0' ? NULL : p->setting;
    /* A new cluster has its tablespaces where they were, and pgBackRest wants those empty. */
    const bool is_founding = !r->is_disposable && r->task->conninfo[0] == '\0';

    /* A drill that restores its databases in batches reports the damage of all batches. */
    TRY(driver_find_damage(
        &p->catalog, p->backup, p->is_opened ? &p->databases : NULL, &p->damage, err));
    TRY(recovery_open(r, err));
    TRY(driver_restore(
        p->backup, r->data, p->tablespaces, &p->databases, is_founding ? NULL : r->confine, err));
    progress_begin_phase(PHASE_REPLAYING);
    driver_fetch_ahead(bytes_ahead(p, r->task));
    const int rc = recovery_run(r, err);

    if (rc != HA_OK && strstr(err->text, "before configured recovery target") != NULL) {
        if (p->is_opened && r->last_record[0] != '\0') {
            return stop_at_end(p, r, err);
        }
        return p->walk.has_hole ? plan_refuse_hole(p, err) : refuse_too_late(p, err);
    }
    return rc;
}

/* Asks the restored server which table or index has the first damaged page. That can fail, for
 * example if the WAL has dropped the database; the page is then known only by its file. */
static void
name_damaged_relation(struct damage *d, const struct recovery *r)
{
    const char *file = strrchr(d->path, '/');
    const char *tablespace = text_begins(d->path, TABLESPACES) ? d->path + strlen(TABLESPACES) : "";
    char sql[128];
    char *database = NULL;
    char *relation = NULL;

    (void)snprintf(sql, sizeof sql, DATABASE_SQL, (unsigned)d->database);
    if (file != NULL && recovery_ask(r, "template1", sql, &database, NULL) == HA_OK &&
        database[0] != '\0') {
        (void)snprintf(sql,
                       sizeof sql,
                       RELATION_SQL,
                       (unsigned)strtoul(tablespace, NULL, 10),
                       (unsigned)strtoul(file + 1, NULL, 10));
        if (recovery_ask(r, database, sql, &relation, NULL) == HA_OK) {
            (void)text_copy(d->relation, sizeof d->relation, relation);
            text_make_printable(d->relation);
        }
    }
    free(database);
    free(relation);
}

int
restore_finish(struct plan *p, struct recovery *r, int rc, struct err *said)
{
    char warning[DAMAGE_WARNING_MAX];
    char *reached = NULL;

    if (rc == HA_OK) {
        rc = recovery_ask(r, "template1", REACHED_SQL, &reached, said);
    }
    if (rc == HA_OK && p->damage.n_pages > 0) {
        name_damaged_relation(&p->damage, r);
    }
    damage_write_warning(&p->damage, warning);
    const int stopped = recovery_stop(r, rc == HA_OK ? said : NULL);

    if (rc == HA_OK && stopped == HA_OK) {
        (void)err_set(said,
                      HA_OK,
                      "backup %s%s of cluster %s, replayed to %s, on timeline %u",
                      p->backup->label,
                      warning,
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
    return restore_recover(p, r, err);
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
    (void)fputs("a DROP DATABASE was in progress at the target time; restoring again, up to the "
                "last commit before it\n",
                stderr);
    r->is_target_excluded = true;
    if (recover_again(p, r, BEFORE_LAST_COMMIT_SQL, err) != HA_OK) {
        return err->code;
    }
    r->is_target_excluded = false;
    return strstr(p->setting, "immediate") != NULL ? HA_OK
                                                   : recover_again(p, r, NEXT_RECORD_SQL, err);
}

static void
mention_count(const char *what, unsigned n, struct err *said)
{
    const size_t len = strlen(said->text);

    if (n != 0) {
        (void)snprintf(said->text + len, sizeof said->text - len, "; %s: %u", what, n);
    }
}

int
restore_primary(const struct task *task, struct err *said)
{
    static struct plan p;
    struct recovery r = {.task = task, .data = task->into};

    repository_choose_given();
    p.accepts_other_major = true;
    TRY(plan_make(task, task->target, &p, said));
    TRY(check_upgrade_gap(&p, said));
    if (strcmp(p.bin_dir, task->bin_dir) != 0) {
        (void)printf("{\"major\":%u}\n", p.backup->major);
        return err_set(said,
                       HA_EVERSION,
                       "backup %s needs an agent that uses the programs in %s",
                       p.backup->label,
                       p.bin_dir);
    }
    if (restore_recover(&p, &r, said) != HA_OK || (p.target.before_s != CATALOG_LATEST.before_s &&
                                                   stop_at_last_commit(&p, &r, said) != HA_OK)) {
        return said->code;
    }
    char *n_disabled = NULL;
    unsigned n_jobs = 0;
    int rc = recovery_ask(&r, "template1", UNSUBSCRIBE_SQL, &n_disabled, said);
    const unsigned n_subscriptions = rc == HA_OK ? (unsigned)strtoul(n_disabled, NULL, 10) : 0;

    free(n_disabled);
    if (apart_is_needed(&r)) {
        rc = rc == HA_OK ? jobs_deactivate_in_copy(&r, &n_jobs, said) : rc;
        rc = rc == HA_OK ? apart_forget_readers(&r, said) : rc;
        rc = rc == HA_OK ? apart_disable_commands(&r, said) : rc;
    }
    rc = restore_finish(&p, &r, rc, said);
    if (rc == HA_OK) {
        struct descent descent;
        struct err unread = {0};

        mention_count("subscriptions disabled", n_subscriptions, said);
        mention_count("jobs of pg_cron deactivated in this copy", n_jobs, said);
        (void)!descent_read(&p, 0, &descent, &unread); /* the data are restored in any case */
        descent_mention(&descent, said);
    }
    return rc;
}

int
restore_standby(const struct task *task, struct err *said)
{
    static struct plan p;
    struct recovery r = {.task = task, .data = task->into};

    repository_choose_given();
    if (plan_make(task, task->lsn, &p, said) != HA_OK) {
        return said->code;
    }
    if (p.backup->has_bad_pages) {
        return err_set(said,
                       HA_ECORRUPT,
                       "backup %s contains corrupted pages (wrong checksums). To find the damage "
                       "in the live data, run: hactl scrub start",
                       p.backup->label);
    }
    if (restore_recover(&p, &r, said) != HA_OK) {
        return said->code;
    }
    return err_set(said, HA_OK, "backup %s, replayed to %s", p.backup->label, task->lsn);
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
                     "the WAL archive is missing the file %s, so choose a time before %s",
                     p->walk.missing,
                     last_commit);
    } else if (last_commit != NULL) {
        rc = err_set(err,
                     HA_ENOTFOUND,
                     "this member %s. Choose a time before %s, or \"latest\" for everything that "
                     "this member has, or open the backups on the primary",
                     primary_lsn == 0
                         ? "does not know the primary, and might be missing the newest WAL"
                         : "is missing the newest WAL",
                     last_commit);
    }
    free(end);
    free(last_commit);
    return rc;
}

/* The backup knows its databases by the names of its own time. HA_EBUSY: the copy lacks the one
 * that has the name now, and p->databases says what to restore instead. */
static int
keep_only_wanted(struct plan *p, const struct recovery *r, struct err *err)
{
    struct databases *all = &p->databases;
    uint32_t oid = 0;
    char *answer = NULL;

    TRY(partial_find(r, r->task->only, &oid, err));
    if (oid == 0) {
        return err_set(
            err,
            HA_ENOTFOUND,
            "there was no database %s at that time. Check the name, or choose another time",
            r->task->only);
    }
    const struct database *wanted = databases_find(all, oid);

    if (wanted != NULL && wanted->is_left_out) {
        databases_choose(all, (size_t)(wanted - all->at), (size_t)(wanted - all->at) + 1);
        return err_set(err, HA_EBUSY, "the database was renamed after the backup");
    }
    /* Replay may have made a younger one from the empty files of one that is left out. */
    if (wanted == NULL && databases_left_out_bytes(all) != 0 &&
        recovery_ask(r, r->task->only, "SELECT", &answer, err) != HA_OK) {
        databases_choose(all, 0, all->n);
        return err_set(err, HA_EBUSY, "the database was copied from another after the backup");
    }
    free(answer);
    return partial_close_others(r, &(struct databases){0}, oid, err);
}

/* A standby that paused at the time would keep the locks of the very DROP that is to be undone. So
 * the copy is promoted, which ends that transaction, and becomes a standby of nobody afterwards. */
static int
make_copy(struct plan *p, struct recovery *r, struct err *said)
{
    char prepared[2 * TASK_PATH_MAX];
    char *timeline = NULL;

    if (restore_recover(p, r, said) != HA_OK) {
        return said->code;
    }
    if (p->is_at_end && check_end(p, r, said) != HA_OK) {
        return restore_finish(p, r, said->code, said);
    }
    if (p->target.before_s != CATALOG_LATEST.before_s && stop_at_last_commit(p, r, said) != HA_OK) {
        return said->code;
    }
    if (r->task->only[0] != '\0' && keep_only_wanted(p, r, said) != HA_OK) {
        return restore_finish(p, r, said->code, said);
    }
    const int rc =
        restore_finish(p, r, recovery_ask(r, "template1", TIMELINE_SQL, &timeline, said), said);

    r->read_timeline = timeline == NULL ? 0 : (uint32_t)strtoul(timeline, NULL, 16);
    free(timeline);
    /* Prepared transactions have locks too. Without their files they count as aborted. */
    (void)PATH_FORMAT(prepared, "%s/pg_twophase", r->data);
    recovery_empty(prepared);
    if (rc == HA_OK && r->task->only[0] != '\0') {
        const struct err reached = *said;

        return err_set(said, HA_OK, "only the database %s of %s", r->task->only, reached.text);
    }
    return rc;
}

/* hactl app restore loads the database into every member, and gives the size that all of them can
 * store. That size includes a margin, so the copy needs no allowance for growth of its own. */
static int
check_room_of_private(const struct task *task, const struct plan *p, struct err *err)
{
    const struct databases *all = &p->databases;
    const uint64_t needed = plan_bytes(p) - plan_growth_bytes(p);

    for (size_t i = 0; i < all->n; i++) {
        if (!all->at[i].is_left_out && all->at[i].bytes > strtoull(task->room, NULL, 10)) {
            (void)printf("{\"database_bytes\":%llu}\n", (unsigned long long)all->at[i].bytes);
            return err_set(err,
                           HA_EREFUSED,
                           "a member has too little free disk space for the %llu MB of this "
                           "database. Free some disk space",
                           (unsigned long long)(all->at[i].bytes >> 20));
        }
    }
    room_reclaim(task, needed);
    return room_check(task, needed, err);
}

static int
serve_copy(const struct task *task, struct plan *p, struct err *said)
{
    char data[TASK_PATH_MAX];
    char damage[DAMAGE_TEXT_MAX];
    struct recovery r = {.task = task, .data = data, .is_disposable = true, .is_opened = true};

    (void)PATH_FORMAT(data, "%s/data", task->into);
    TRY(task->room[0] != '\0' ? check_room_of_private(task, p, said)
                              : room_check(task, plan_bytes(p), said));
    room_watch(task);
    int rc = make_copy(p, &r, said);

    if (p->damage.n_pages > 0) {
        damage_describe(&p->damage, damage);
        r.damage = damage;
    }
    rc = rc == HA_OK ? recovery_read(&r, said) : rc;
    rc =
        rc == HA_OK ? reading_serve(&r, (unsigned)strtoul(task->arguments[0], NULL, 10), said) : rc;
    rc = room_end_watch(rc, said);
    recovery_empty(task->into);
    return rc;
}

int
restore_open(const struct task *task, struct err *said)
{
    static struct plan p;
    static char tablespaces[TASK_PATH_MAX];
    struct task of_copy = *task;

    (void)PATH_FORMAT(tablespaces, "%s/tablespaces", task->into);
    p.tablespaces = tablespaces;
    p.is_opened = true;
    p.accepts_other_major = true;
    recovery_empty(task->into);
    repository_choose_given();
    driver_use_all_processors();
    TRY(plan_make(task, task->target, &p, said));
    TRY(check_upgrade_gap(&p, said));
    of_copy.bin_dir = p.bin_dir;
    of_copy.pgdata = p.has_live_wal ? task->pgdata : "";
    if (task->only[0] != '\0') {
        TRY(driver_list_databases(&p.catalog, p.backup, &p.databases, said));
    }
    for (size_t i = 0; i < p.databases.n; i++) {
        p.databases.at[i].is_left_out = strcmp(p.databases.at[i].name, task->only) != 0;
    }
    int rc = serve_copy(&of_copy, &p, said);

    if (rc == HA_EBUSY) {
        (void)fprintf(stderr, "%s; restoring again\n", said->text);
        p.is_at_end = false; /* the end was checked, and the target is a position now */
        rc = serve_copy(&of_copy, &p, said);
    }
    const struct err why = *said;

    if (rc == HA_ENOSPC && task->room[0] != '\0') {
        return err_set(said,
                       rc,
                       "%s; run the command on a member with more free disk space, or set "
                       "HA_BACKUP_DRILL_DIR to a directory on another disk",
                       why.text);
    }
    return rc != HA_ENOSPC
               ? rc
               : err_set(said,
                         rc,
                         "%s; choose %sanother member with --node, or a directory on another disk",
                         why.text,
                         task->only[0] == '\0' ? "a single database with --dbname, " : "");
}
