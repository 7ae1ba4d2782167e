#include "tools/habackup/recovery.h"

#include <errno.h>
#include <ftw.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOOK_EVERY_US 20000
#define SETTINGS_MAX 40
#define COMPLAINTS_MAX 8192 /* a standby that cannot stream says so again and again */
#define OPEN_DIRS_MAX 16
#define ORIGINS_MAX "1000" /* one a subscription; no server starts that has no room for all */
#define PORT "5432"        /* only a part of the socket's name */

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

    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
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

static int
prepare_files(struct recovery *r, struct err *err)
{
    const bool is_standby = r->task->conninfo[0] != '\0';
    char signal_path[TASK_PATH_MAX];

    (void)snprintf(signal_path, sizeof signal_path, "%s/recovery.signal", r->data);
    (void)unlink(signal_path); /* pgBackRest's; a standby would keep it */
    (void)snprintf(r->scratch,
                   sizeof r->scratch,
                   "%s/%s",
                   r->task->run_dir,
                   r->is_disposable ? "drill" : "restore");
    recovery_empty(r->scratch);
    if (mkdir(r->scratch, 0700) != 0 && errno != EEXIST) {
        return err_set(err, HA_EIO, "%s: %s", r->scratch, strerror(errno));
    }
    if (put_file(r->scratch, "empty.conf", "", err) != HA_OK ||
        put_file(r->scratch, "hba.conf", "local all all trust\n", err) != HA_OK ||
        put_file(r->data, is_standby ? "standby.signal" : "recovery.signal", "", err) != HA_OK) {
        return err->code;
    }
    return forbid_forked_segments(r, err);
}

/* Prepared transactions are recovered into tables of the size that the primary had. */
static int
add_sizes(const struct recovery *r, struct command_line *line, struct err *err)
{
    static const char *const SIZES[][2] = {
        {"max_connections setting:", "max_connections"},
        {"max_prepared_xacts setting:", "max_prepared_transactions"},
        {"max_locks_per_xact setting:", "max_locks_per_transaction"}};
    char program[TASK_PATH_MAX];
    const char *const argv[] = {"env", "LC_ALL=C", program, r->data, NULL};
    char *text = NULL;

    (void)snprintf(program, sizeof program, "%s/pg_controldata", r->task->bin_dir);
    if (process_run(argv, &text, err) != HA_OK) {
        return err->code;
    }
    for (size_t i = 0; i < HA_COUNT_OF(SIZES); i++) {
        const char *at = strstr(text, SIZES[i][0]);
        const unsigned long n = at == NULL ? 0 : strtoul(at + strlen(SIZES[i][0]), NULL, 10);

        add(line, "--%s=%lu", SIZES[i][1], n < 100 ? 100 : n);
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
        "--restore_command=test ! -e '%s/%%f' && '%s' --repository=%s --cluster=%s fetch %%f %%p",
        r->scratch,
        self,
        task->repository,
        r->catalog->cluster);
    /* "latest" would stop at a number that no timeline has (docs/internals/decisions/0010). */
    if (r->catalog->n_history > 1) {
        add(line, "--recovery_target_timeline=%u", (unsigned)r->catalog->history[0].timeline);
    } else {
        add(line, "--recovery_target_timeline=current");
    }
    if (r->target != NULL) {
        add(line, "--%s", r->target);
    }
    add(line, "--recovery_target_action=%s", task->conninfo[0] != '\0' ? "shutdown" : "promote");
    add(line, "--primary_conninfo=%s", task->conninfo);
}

static int
start(struct recovery *r, struct err *err)
{
    /* On the command line, because postgresql.auto.conf is always read. */
    static const char *const FIXED[] = {"listen_addresses=",
                                        "hot_standby=off",
                                        "archive_mode=off",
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

    add(&line, "%s/postgres", r->task->bin_dir);
    add(&line, "-D%s", r->data);
    add(&line, "--config_file=%s/empty.conf", r->scratch);
    add(&line, "--ident_file=%s/empty.conf", r->scratch);
    add(&line, "--hba_file=%s/hba.conf", r->scratch);
    add(&line, "--unix_socket_directories=%s", r->scratch);
    add(&line, "--port=" PORT);
    add(&line, "--fsync=%s", r->is_disposable ? "off" : "on");
    for (size_t i = 0; i < HA_COUNT_OF(FIXED); i++) {
        add(&line, "--%s", FIXED[i]);
    }
    add(&line,
        "--%s=" ORIGINS_MAX,
        r->major >= 18 ? "max_active_replication_origins" : "max_replication_slots");
    add_recovery(r, &line);
    return add_sizes(r, &line, err) == HA_OK ? process_start(&r->server, line.argv, err)
                                             : err->code;
}

/* As pg_ctl knows it: by the last line of the PID file. */
static bool
is_ready(const struct recovery *r)
{
    char path[2 * TASK_PATH_MAX];
    char text[3 * TASK_PATH_MAX] = "";

    (void)snprintf(path, sizeof path, "%s/postmaster.pid", r->data);
    FILE *file = fopen(path, "re");

    if (file != NULL) {
        text[fread(text, 1, sizeof text - 1, file)] = '\0';
        (void)fclose(file);
    }
    return strstr(text, "\nready") != NULL;
}

int
recovery_run(struct recovery *r, struct err *err)
{
    const bool is_standby = r->task->conninfo[0] != '\0';

    if (prepare_files(r, err) != HA_OK || start(r, err) != HA_OK) {
        return err->code;
    }
    while (!process_has_ended(&r->server)) {
        if (!is_standby && is_ready(r)) {
            return HA_OK;
        }
        if (is_standby && process_complaints(&r->server) > COMPLAINTS_MAX) {
            (void)kill(r->server.pid, SIGKILL);
        }
        (void)usleep(LOOK_EVERY_US);
    }
    const int rc = process_finish(&r->server, NULL, err);

    return rc != HA_OK || is_standby ? rc : err_set(err, HA_EFAILED, "the server was stopped");
}

/* Of the programs that log in. */
static void
set_login(const struct recovery *r)
{
    REQUIRE(setenv("PGHOST", r->scratch, 1) == 0 && setenv("PGPORT", PORT, 1) == 0 &&
                setenv("PGUSER", r->task->user, 1) == 0 && setenv("PGTZ", "UTC", 1) == 0,
            "there is memory");
}

int
recovery_ask(
    const struct recovery *r, const char *database, const char *sql, char **out, struct err *err)
{
    char program[TASK_PATH_MAX];
    const char *const argv[] = {program, "-XAtqw", "-d", database, "-c", sql, NULL};

    set_login(r);
    (void)snprintf(program, sizeof program, "%s/psql", r->task->bin_dir);
    const int rc = process_run(argv, out, err);

    if (rc == HA_OK) {
        (*out)[strcspn(*out, "\n")] = '\0';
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
    (void)snprintf(program, sizeof program, "%s/pg_amcheck", r->task->bin_dir);
    if (access(program, X_OK) == 0) {
        return process_run(check, NULL, err);
    }
    (void)snprintf(program, sizeof program, "%s/pg_dumpall", r->task->bin_dir);
    return process_run(dump, NULL, err);
}

int
recovery_stop(struct recovery *r, struct err *err)
{
    (void)kill(r->server.pid, SIGINT);
    return process_finish(&r->server, NULL, err);
}
