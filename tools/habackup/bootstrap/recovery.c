#include "tools/habackup/bootstrap/recovery.h"

#include <errno.h>
#include <ftw.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path.h"
#include "base/system/small_file.h"
#include "tools/habackup/backup/driver.h"
#include "tools/habackup/bootstrap/tablespace.h"
#include "tools/habackup/process/orphans.h"
#include "tools/habackup/sql/live.h"
#include "tools/habackup/sql/session.h"

#define LOOK_EVERY_US 20000
#define SETTINGS_MAX 64
#define SPOOL "pgsql_tmp.spool" /* in the data; no backup takes such a name along */
#define COMPLAINTS_MAX 8192     /* a standby that cannot stream says so again and again */
#define OPEN_DIRS_MAX 16
/* No server starts that has no room for all its slots, and for the origin of each subscription. */
#define SLOTS_MAX "1000"
#define SEGMENT_SIZE "Bytes per WAL segment:"
#define PREPARED "max_prepared_xacts setting:"
#define LOCKS "max_locks_per_xact setting:"
#define REDO_DONE "redo done at "
#define SPARE 100
#define LOCK_TABLE_MIN 30000UL
#define LOCK_TABLE_SQL                                                                             \
    "SELECT current_setting('max_locks_per_transaction')::int8 * sum(setting::int8)"               \
    " FROM pg_settings WHERE name IN ('max_connections', 'max_worker_processes',"                  \
    " 'max_wal_senders', 'autovacuum_max_workers', 'max_prepared_transactions')"
#define PORT "5432" /* only a part of the socket's name */

struct command_line {
    const char *argv[SETTINGS_MAX + 4];
    char texts[SETTINGS_MAX][4 * TASK_PATH_MAX];
    size_t n;
    size_t n_texts;
};

static void add(struct command_line *line, const char *fmt, ...) HA_PRINTF(2, 3);

static void
add(struct command_line *line, const char *fmt, ...)
{
    va_list values;

    REQUIRE(line->n_texts < SETTINGS_MAX, "there is room for all settings");
    va_start(values, fmt);
    (void)vsnprintf(line->texts[line->n_texts], sizeof line->texts[0], fmt, values);
    va_end(values);
    line->argv[line->n++] = line->texts[line->n_texts++];
}

static int
remove_one(const char *path, const struct stat *st, int kind, struct FTW *place)
{
    (void)st;
    (void)kind;
    if (place->level > 0) {
        (void)remove(path);
    }
    return 0;
}

void
recovery_empty(const char *dir)
{
    (void)nftw(dir, remove_one, OPEN_DIRS_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

static int
put_file(const char *dir, const char *name, const char *text, struct err *err)
{
    char path[2 * TASK_PATH_MAX];

    (void)PATH_FORMAT(path, "%s/%s", dir, name);
    FILE *file = fopen(path, "we");
    const bool is_written = file != NULL && fputs(text, file) >= 0;

    return file != NULL && fclose(file) == 0 && is_written
               ? HA_OK
               : err_set(err, HA_EIO, "%s: %s", path, strerror(errno));
}

/* While the archive lacks a timeline's first segment, PostgreSQL takes its parent's of the same
 * number, and replays it beyond the fork. A file of that name keeps restore_command from it. */
static int
forbid_forked_segments(const struct recovery *r, struct err *err)
{
    const struct catalog *c = r->catalog;
    char name[CATALOG_NAME_MAX];
    int rc = HA_OK;

    for (size_t i = 1; rc == HA_OK && i < c->n_history; i++) {
        catalog_segment_name(c, c->history[i].timeline, c->history[i - 1].lsn, name);
        rc = put_file(r->scratch, name, "", err);
    }
    return rc;
}

int
recovery_open(struct recovery *r, struct err *err)
{
    static struct confine confine;
    const char *const dirs[] = {r->scratch, r->task->into};
    char spool[2 * TASK_PATH_MAX];

    (void)snprintf(r->scratch,
                   sizeof r->scratch,
                   "%s/%s",
                   r->task->run_dir,
                   r->task->room[0] != '\0' ? "private"
                   : r->is_opened           ? "open"
                   : r->read_timeline != 0  ? "diverged"
                   : r->is_disposable       ? "drill"
                                            : "restore");
    recovery_empty(r->scratch);
    memset(&confine, 0, sizeof confine);
    r->confine = &confine;
    for (size_t i = 0; i < HA_COUNT_OF(dirs); i++) {
        if (mkdir(dirs[i], 0700) != 0 && errno != EEXIST) {
            return err_set(err, HA_EIO, "%s: %s", dirs[i], strerror(errno));
        }
        if (confine_allow(r->confine, dirs[i], err) != HA_OK) {
            return err->code;
        }
    }
    (void)PATH_FORMAT(spool, "%s/" SPOOL, r->data);
    driver_work_in(r->scratch, spool);
    orphans_adopt();
    return HA_OK;
}

static int
prepare_files(struct recovery *r, struct err *err)
{
    const bool is_standby = r->task->conninfo[0] != '\0' || r->read_timeline != 0;
    char signal_path[TASK_PATH_MAX];

    (void)PATH_FORMAT(signal_path, "%s/recovery.signal", r->data);
    (void)unlink(signal_path); /* pgBackRest's; a standby would keep it */
    if (put_file(r->scratch, "empty.conf", "", err) != HA_OK ||
        put_file(r->scratch, "hba.conf", "local all all trust\n", err) != HA_OK ||
        put_file(r->data, is_standby ? "standby.signal" : "recovery.signal", "", err) != HA_OK) {
        return err->code;
    }
    return r->catalog == NULL ? HA_OK : forbid_forked_segments(r, err);
}

/* `out` gets the text of pg_controldata, to be freed. */
static int
read_control(const struct recovery *r, char **out, struct err *err)
{
    char program[TASK_PATH_MAX];
    const char *const argv[] = {"env", "LC_ALL=C", program, r->data, NULL};

    (void)PATH_FORMAT(program, "%s/pg_controldata", r->task->bin_dir);
    return process_run(argv, out, err);
}

static unsigned long
number_in(const char *control, const char *label)
{
    const char *at = strstr(control, label);

    return at == NULL ? 0 : strtoul(at + strlen(label), NULL, 10);
}

/* Replay notes in the control file when the primary was given more room for prepared transactions
 * or locks. A server that has failed with less can then go on with that. */
static bool
needs_more_room(const struct recovery *r)
{
    char *text = NULL;
    struct err err = {0};
    const bool has_grown =
        read_control(r, &text, &err) == HA_OK &&
        (number_in(text, PREPARED) > r->max_prepared || number_in(text, LOCKS) > r->max_locks);

    free(text);
    return has_grown;
}

/* pg_dump locks each table and sequence of a temporary copy. The backup may be older than a change
 * of max_locks_per_transaction, so the copy's lock table is at least as large as the live one. */
static unsigned long
locks_for_dumps(const struct recovery *r, unsigned long connections)
{
    char *answer = live_ask(r->task, "template1", LOCK_TABLE_SQL);
    const unsigned long live = answer == NULL ? 0 : strtoul(answer, NULL, 10);

    free(answer);
    return MAX(live, LOCK_TABLE_MIN) / connections + 1;
}

/* Prepared transactions and a hot standby need tables of the size that the primary had. A promotion
 * records the sizes, so a server that is promoted gets no more than that. */
static int
add_sizes(struct recovery *r, struct command_line *line, struct err *err)
{
    static const char *const OF_HOT_STANDBY[][2] = {
        {"max_worker_processes setting:", "max_worker_processes"},
        {"max_wal_senders setting:", "max_wal_senders"}};
    const bool is_hot = r->read_timeline != 0;
    char *text = NULL;

    if (read_control(r, &text, err) != HA_OK) {
        return err->code;
    }
    r->max_prepared = number_in(text, PREPARED) + (is_hot ? SPARE : 0);
    const unsigned long connections = number_in(text, "max_connections setting:") + SPARE;
    const unsigned long least_locks = r->is_disposable ? locks_for_dumps(r, connections) : 0;

    r->max_locks = MAX(number_in(text, LOCKS) + (is_hot ? SPARE : 0), least_locks);
    add(line, "--max_prepared_transactions=%lu", r->max_prepared);
    add(line, "--max_locks_per_transaction=%lu", r->max_locks);
    /* The agent's server records its own, and none asks for this one. */
    add(line, "--max_connections=%lu", connections);
    for (size_t i = 0; is_hot && i < HA_COUNT_OF(OF_HOT_STANDBY); i++) {
        add(line, "--%s=%lu", OF_HOT_STANDBY[i][1], number_in(text, OF_HOT_STANDBY[i][0]) + SPARE);
    }
    const unsigned long mb = number_in(text, SEGMENT_SIZE) >> 20;
    const unsigned long wal_mb = r->is_disposable ? 80 : 1024;

    /* No server starts that has less than two segments for either. */
    add(line, "--min_wal_size=%luMB", 2 * mb < 80 ? 80 : 2 * mb);
    add(line, "--max_wal_size=%luMB", 4 * mb < wal_mb ? wal_mb : 4 * mb);
    if (r->is_disposable) { /* replayed WAL goes at once */
        add(line, "--checkpoint_completion_target=0");
        add(line, "--wal_keep_size=0");
    }
    /* Looking a few records ahead fetches dozens of a quiet cluster's segments. */
    if (r->is_disposable && r->major >= 15) {
        add(line, "--recovery_prefetch=off");
    }
    free(text);
    return HA_OK;
}

static void
add_recovery(const struct recovery *r, struct command_line *line)
{
    const struct task *task = r->task;
    char self[TASK_PATH_MAX] = "";

    ENSURE(readlink("/proc/self/exe", self, sizeof self - 1) > 0, "a program knows its path");
    add(line,
        "--restore_command=test ! -e '%s/%%f' && '%s' --repository=%s --cluster=%s --pgdata='%s'"
        " --plain=%s fetch %%f %%p",
        r->scratch,
        self,
        task->repository,
        r->catalog->cluster,
        r->is_opened ? task->pgdata : "",
        !catalog_has_wal_in(r->catalog, true)    ? ""
        : !catalog_has_wal_in(r->catalog, false) ? "only"
        : r->is_from_plain_part                  ? "first"
                                                 : "last");
    if (r->is_opened) {
        add(line, "--log_min_messages=log"); /* for REDO_DONE */
    }
    /* "latest" would stop at a number that no timeline has (decision 10). */
    if (r->catalog->n_history > 1) {
        add(line, "--recovery_target_timeline=%u", (unsigned)r->catalog->history[0].timeline);
    } else {
        add(line, "--recovery_target_timeline=current");
    }
    if (r->target != NULL) {
        add(line, "--%s", r->target);
        add(line, "--recovery_target_inclusive=%s", r->is_target_excluded ? "off" : "on");
    }
    add(line, "--recovery_target_action=%s", task->conninfo[0] != '\0' ? "shutdown" : "promote");
    add(line, "--primary_conninfo=%s", task->conninfo);
}

/* Unlike a backup, kept data have their slots, and a logical one needs that wal_level. */
static void
add_reading(const struct recovery *r, struct command_line *line)
{
    add(line, "--hot_standby=on");
    add(line, "--wal_level=logical");
    add(line, "--restore_command=");
    add(line, "--primary_conninfo=");
    add(line, "--recovery_target_timeline=%u", (unsigned)r->read_timeline);
}

/* These follow the fixed settings, and so replace them. */
static void
add_more_settings(const struct recovery *r, struct command_line *line)
{
    for (const char *at = r->more_settings; *at != '\0'; at += strspn(at, "\n")) {
        const size_t len = strcspn(at, "\n");

        add(line, "--%.*s", (int)len, at);
        at += len;
    }
    add(line, "--max_worker_processes=0");
    add(line, "--session_replication_role=origin");
}

static int
start(struct recovery *r, struct err *err)
{
    /* On the command line, because postgresql.auto.conf is always read. */
    static const char *const FIXED[] = {"listen_addresses=",
                                        "hot_standby=off",
                                        "archive_mode=off",
                                        "archive_cleanup_command=",
                                        "recovery_end_command=",
                                        "dynamic_shared_memory_type=mmap", /* not in /dev/shm */
                                        "log_error_verbosity=default",
                                        "autovacuum=off",
                                        "logging_collector=off",
                                        "log_destination=stderr",
                                        "log_min_messages=fatal",
                                        "lc_messages=C",
                                        "shared_preload_libraries=",
                                        "session_preload_libraries=",
                                        "shared_buffers=128MB",
                                        "max_logical_replication_workers=0",
                                        "session_replication_role=replica", /* no triggers */
                                        "track_commit_timestamp=on", /* off would erase them */
                                        "recovery_min_apply_delay=0",
                                        "default_transaction_read_only=off",
                                        "statement_timeout=0",
                                        "wal_log_hints=on",
                                        "wal_retrieve_retry_interval=500ms"};
    static struct command_line line;

    memset(&line, 0, sizeof line);
    add(&line, "%s/postgres", r->task->bin_dir);
    add(&line, "-D%s", r->data);
    add(&line, "--config_file=%s/empty.conf", r->scratch);
    add(&line, "--ident_file=%s/empty.conf", r->scratch);
    add(&line, "--hba_file=%s/hba.conf", r->scratch);
    add(&line, "--unix_socket_directories=%s", r->scratch);
    add(&line, "--external_pid_file=%s/pid", r->scratch);
    add(&line, "--port=" PORT);
    add(&line, "--fsync=%s", r->is_disposable ? "off" : "on");
    for (size_t i = 0; i < HA_COUNT_OF(FIXED); i++) {
        add(&line, "--%s", FIXED[i]);
    }
    add(&line, "--max_replication_slots=" SLOTS_MAX);
    if (r->major >= 18) {
        add(&line, "--max_active_replication_origins=" SLOTS_MAX);
    }
    if (r->major < 15) {
        add(&line, "--stats_temp_directory=pg_stat_tmp");
    }
    if (r->is_disposable || r->read_timeline != 0) {
        add(&line, "--allow_in_place_tablespaces=on");
    }
    (r->more_settings != NULL ? add_more_settings
     : r->read_timeline != 0  ? add_reading
                              : add_recovery)(r, &line);
    return add_sizes(r, &line, err) == HA_OK ? process_start(&r->server, line.argv, r->confine, err)
                                             : err->code;
}

/* As pg_ctl knows it: by the last line of the PID file. */
static bool
is_ready(const struct recovery *r)
{
    char text[3 * TASK_PATH_MAX];

    (void)small_file_read(text, sizeof text, "%s/postmaster.pid", r->data);
    return strstr(text, "\nready") != NULL;
}

/* After a failure, `location` is that of a tablespace which it was not allowed, or "". */
static int
replay(struct recovery *r, char location[TASK_PATH_MAX], struct err *err)
{
    const bool is_standby = r->task->conninfo[0] != '\0';

    location[0] = '\0';
    if (start(r, err) != HA_OK) {
        return err->code;
    }
    while (!process_has_ended(&r->server)) {
        if (!is_standby && is_ready(r)) {
            return HA_OK;
        }
        if (is_standby && process_complaints(&r->server) > COMPLAINTS_MAX) {
            (void)kill(r->server.pid, SIGKILL);
        }
        orphans_reap(r->server.pid);
        (void)usleep(LOOK_EVERY_US);
    }
    char *log = process_log(&r->server);
    const int rc = process_finish(&r->server, NULL, err);

    if (!(tablespace_failed(log, location) && !confine_allows(r->confine, location)) &&
        !tablespace_stray(r->data, r->confine, false, location)) {
        location[0] = '\0';
    }
    const char *end = strstr(log, REDO_DONE);

    if (end == NULL || sscanf(end, REDO_DONE "%17[0-9A-F/]", r->last_record) != 1) {
        r->last_record[0] = '\0';
    }
    free(log);
    return rc != HA_OK || is_standby
               ? rc
               : err_set(
                     err,
                     HA_EFAILED,
                     "the temporary server was stopped before the restore had finished. Try again");
}

/* Only a new cluster may have a tablespace that is younger than the backup outside its data. */
static int
admit_tablespace(struct recovery *r, const char *location, struct err *err)
{
    if (r->is_disposable || r->task->conninfo[0] != '\0') {
        return err_set(err,
                       HA_EREFUSED,
                       "the tablespace in %s was created after the backup, so it cannot be "
                       "restored here. Run `hactl backup`, then try again",
                       location);
    }
    if (!confine_has_landlock()) {
        return err_set(err,
                       HA_EREFUSED,
                       "restoring to this target creates a tablespace in %s, which needs a kernel "
                       "with Landlock (a security feature of Linux 5.13 and later). Use such a "
                       "kernel, or choose an earlier target",
                       location);
    }
    return tablespace_claim(location, r->major, r->confine, err);
}

static void
remove_spool(const struct recovery *r)
{
    char spool[2 * TASK_PATH_MAX];

    (void)PATH_FORMAT(spool, "%s/" SPOOL, r->data);
    orphans_end(r->server.pid);
    recovery_empty(spool);
    (void)rmdir(spool);
}

/* Where a link is skipped, replay makes a directory in pg_tblspc instead, which a drill can use. */
static enum confine_links
links_of(const struct recovery *r)
{
    if (r->is_disposable) {
        return CONFINE_LINKS_SKIPPED;
    }
    return r->task->conninfo[0] == '\0' && confine_has_landlock() ? CONFINE_LINKS_MADE
                                                                  : CONFINE_LINKS_REFUSED;
}

int
recovery_run(struct recovery *r, struct err *err)
{
    char location[TASK_PATH_MAX];
    int rc;

    if (prepare_files(r, err) != HA_OK ||
        tablespace_allow_restored(r->data, r->confine, err) != HA_OK) {
        return err->code;
    }
    r->confine->links = links_of(r);
    /* A server's confinement cannot be widened, so a new one continues from the restartpoint. */
    do {
        rc = replay(r, location, err);
    } while (rc != HA_OK && (location[0] != '\0' ? admit_tablespace(r, location, err) == HA_OK
                                                 : r->server.has_ended && needs_more_room(r)));
    /* Replay may have linked a tablespace, and written nothing to it. */
    while (rc == HA_OK && tablespace_stray(r->data, r->confine, false, location)) {
        rc = admit_tablespace(r, location, err);
        if (rc != HA_OK && !r->server.has_ended) {
            (void)kill(r->server.pid, SIGQUIT);
            (void)!process_finish(&r->server, NULL, NULL);
        }
    }
    while (tablespace_stray(r->data, r->confine, true, location)) {
        (void)fprintf(stderr, "removed the link to %s\n", location);
    }
    remove_spool(r);
    return rc == HA_OK ? rc : err->code;
}

/* Of the programs that log in. */
static void
set_login(const struct recovery *r)
{
    REQUIRE(setenv("PGHOST", r->scratch, 1) == 0 && setenv("PGPORT", PORT, 1) == 0 &&
                setenv("PGUSER", r->task->user, 1) == 0 && setenv("PGTZ", "UTC", 1) == 0,
            "there is memory");
    if (r->is_unprivileged) {
        session_unpin();
    } else {
        session_pin(r->major);
    }
}

int
recovery_restart(struct recovery *r, struct err *err)
{
    char location[TASK_PATH_MAX];

    set_login(r);
    return replay(r, location, err);
}

int
recovery_ask(
    const struct recovery *r, const char *database, const char *sql, char **out, struct err *err)
{
    char program[TASK_PATH_MAX];
    const char *const argv[] = {program, "-XAtqw", "-c", sql, NULL};

    /* As an argument, a name could be taken for a connection string. */
    REQUIRE(setenv("PGDATABASE", database, 1) == 0, "there is memory");
    set_login(r);
    (void)PATH_FORMAT(program, "%s/psql", r->task->bin_dir);
    const int rc = process_run(argv, out, err);

    if (rc == HA_OK) {
        (*out)[strcspn(*out, "\n")] = '\0';
    }
    return rc;
}

int
recovery_read(struct recovery *r, struct err *err)
{
    static const char HAS_NO_MORE_WAL[] =
        "SELECT wait_event = 'RecoveryRetrieveRetryInterval' FROM pg_catalog.pg_stat_activity"
        " WHERE backend_type = 'startup'";
    char location[TASK_PATH_MAX];
    char pid_file[2 * TASK_PATH_MAX];
    bool is_done = false;

    if (recovery_open(r, err) != HA_OK || prepare_files(r, err) != HA_OK) {
        return err->code;
    }
    (void)PATH_FORMAT(pid_file, "%s/postmaster.pid", r->data);
    (void)unlink(pid_file); /* of the last one, which was killed: it still says "ready" */
    r->confine->links = CONFINE_LINKS_SKIPPED;
    int rc = replay(r, location, err);

    while (rc == HA_OK && !is_done) {
        char *answer = NULL;

        (void)usleep(LOOK_EVERY_US);
        rc = recovery_ask(r, "template1", HAS_NO_MORE_WAL, &answer, err);
        is_done = rc == HA_OK && strcmp(answer, "t") == 0;
        free(answer);
    }
    return rc;
}

int
recovery_check(const struct recovery *r, struct err *err)
{
    char program[TASK_PATH_MAX];
    const char *const check[] = {program, "--all", "--install-missing", NULL};
    const char *const dump[] = {program, "--no-sync", "--file=/dev/null", NULL};

    set_login(r);
    (void)PATH_FORMAT(program, "%s/pg_amcheck", r->task->bin_dir);
    if (access(program, X_OK) == 0) {
        return process_run(check, NULL, err);
    }
    (void)PATH_FORMAT(program, "%s/pg_dumpall", r->task->bin_dir);
    return process_run(dump, NULL, err);
}

int
recovery_stop(struct recovery *r, struct err *err)
{
    (void)kill(r->server.pid, SIGINT);
    return process_finish(&r->server, NULL, err);
}
