#include "tools/habackup/backup/driver.h"

#include <errno.h>
#include <glob.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "agent/postgres/wal/pg_wal.h"
#include "base/encrypted_folder.h"
#include "base/memory.h"
#include "base/path.h"
#include "base/system/timestamp.h"
#include "base/try.h"
#include "tools/habackup/backup/inherit.h"
#include "tools/habackup/backup/key.h"
#include "tools/habackup/backup/option.h"
#include "tools/habackup/backup/plain.h"
#include "tools/habackup/backup/progress.h"
#include "tools/habackup/backup/repository.h"
#include "tools/habackup/process/process.h"
#include "tools/habackup/sql/session.h"

#define TOOL "pgbackrest", "--no-config"
#define SEGMENT_DIRECTORY_DIGITS 16
#define NOT_IN_ARCHIVE 1
#define ANNOTATIONS_SINCE 41
#define PAGE_ERRORS_SINCE 60 /* the version of pgBackRest that has checksum-page-error */
#define VERSIONS_SINCE 54    /* and the one that has repo-target-time */
#define LABEL_TIME_LEN 15
#define DAY_S 86400
#define RESTORE_PROCESSES_MAX 8
#define FETCH_PROCESSES 4 /* a storage box allows ten connections */
#define ENDS_RECOVERY 200 /* PostgreSQL takes a status up to 125 for "there is no such file" */

/* Makes pgBackRest read a versioned bucket as it was at that time. */
static int
read_versions_of(int64_t at_s, struct err *err)
{
    char utc[TIMESTAMP_MAX];

    if (!driver_is_at_least(VERSIONS_SINCE)) {
        return err_set(err,
                       HA_EVERSION,
                       "reading the file versions of this bucket needs pgBackRest 2.54 or later. "
                       "Use Hawser's default image, or Debian 13");
    }
    timestamp_format(at_s, utc);
    option_set("REPO_TARGET_TIME", "%.10s %.8s+00", utc, strchr(utc, 'T') + 1);
    return HA_OK;
}

int
driver_open(const struct task *task, struct err *err)
{
    static const char *const DEFAULTS[][2] = {
        {"PGBACKREST_COMPRESS_TYPE", "zst"},
        {"PGBACKREST_REPO1_BUNDLE", "y"},
        {"PGBACKREST_START_FAST", "y"},
        {"PGBACKREST_LOG_LEVEL_FILE", "off"},
        {"PGBACKREST_LOG_TIMESTAMP", "n"},
        {"PGBACKREST_SPOOL_PATH", "/tmp/pgbackrest-spool"}, /* /var is read-only in the image */
    };
    int64_t as_of_s = 0;

    if (repository_open(task->repository, err) != HA_OK) {
        return err->code;
    }
    plain_open();
    if (task->as_of[0] != '\0') {
        if (timestamp_parse(task->as_of, &as_of_s) != TIMESTAMP_ZONED || as_of_s > time(NULL)) {
            return err_set(err,
                           HA_EINVAL,
                           "cannot read the bucket as of %.60s. Use a time in the past, with a "
                           "time zone",
                           task->as_of);
        }
        TRY(read_versions_of(as_of_s, err));
    }
    for (size_t i = 0; i < HA_COUNT_OF(DEFAULTS); i++) {
        REQUIRE(setenv(DEFAULTS[i][0], DEFAULTS[i][1], 0) == 0, "there is memory");
    }
    option_set("LOG_LEVEL_CONSOLE", "off");
    option_set("LOG_LEVEL_STDERR", "warn");
    option_set("STANZA", "%s", "");
    inherit_passphrase(task);
    option_set("STANZA", "%s", task->cluster);
    option_set("PG1_PATH", "%s", task->pgdata);
    option_set("PG1_SOCKET_PATH", "%s", task->run_dir);
    option_set("PG1_PORT", "%s", task->port);
    option_set("PG1_USER", "%s", task->user);
    if (task->run_dir[0] != '\0') {
        option_set("LOCK_PATH", "%s/pgbackrest", task->run_dir);
    }
    return HA_OK;
}

bool
driver_is_at_least(unsigned minor)
{
    const char *const argv[] = {"pgbackrest", "version", NULL};
    char *text = NULL;
    char *dot = NULL;

    if (process_run(argv, &text, NULL) != HA_OK) {
        return false;
    }
    const unsigned long major = strtoul(text + strcspn(text, "0123456789"), &dot, 10);
    const bool is_so = major > 2 || (*dot == '.' && strtoul(dot + 1, NULL, 10) >= minor);

    free(text);
    return is_so;
}

/* By default, pgBackRest refuses to restore a backup with a damaged page, and to expire anything
 * while that backup is the oldest one. Hawser decides both itself, in the same way for all
 * versions. Older versions would warn about the unknown variable. */
static void
tolerate_damaged_pages(void)
{
    if (option_get("CHECKSUM_PAGE_ERROR")[0] == '\0' && driver_is_at_least(PAGE_ERRORS_SINCE)) {
        option_set("CHECKSUM_PAGE_ERROR", "n");
    }
}

/* ---- for PostgreSQL, which runs its commands in the data directory ---- */

static void
set_own_directory(void)
{
    char here[TASK_PATH_MAX];

    option_set("PG1_PATH", "%s", getcwd(here, sizeof here) == NULL ? "" : here);
}

int
driver_archive_push(const struct task *task, struct err *err)
{
    const char *const argv[] = {TOOL, "archive-push", task->arguments[0], NULL};
    struct process p;

    set_own_directory();
    TRY(process_start(&p, argv, NULL, err));
    return process_finish(&p, NULL, err) == HA_OK ? HA_OK : p.status;
}

int
driver_archive_get(const struct task *task, struct err *err)
{
    const char *const argv[] = {TOOL, "archive-get", task->arguments[0], task->arguments[1], NULL};

    set_own_directory();
    return process_become(argv, err);
}

static int
fetch_once(const struct task *task)
{
    const char *const argv[] = {TOOL, "archive-get", task->arguments[0], task->arguments[1], NULL};
    struct process p = {0};
    struct err err = {0};

    set_own_directory();
    if (process_start(&p, argv, NULL, &err) == HA_OK && process_finish(&p, NULL, &err) == HA_OK) {
        return 0;
    }
    return p.status == NOT_IN_ARCHIVE ? NOT_IN_ARCHIVE : ENDS_RECOVERY;
}

/* Fetching ahead has a time limit and needs several connections, so its failure is not final. */
static int
fetch_from_part(const struct task *task)
{
    option_set("PROCESS_MAX", "%d", FETCH_PROCESSES);
    const int status = fetch_once(task);

    if (status != ENDS_RECOVERY || strcmp(option_get("ARCHIVE_ASYNC"), "y") != 0) {
        return status;
    }
    option_set("ARCHIVE_ASYNC", "n");
    option_set("SPOOL_PATH", "%s", "");
    return fetch_once(task);
}

/* Both parts would use the same spool, so only the first one fetches ahead. */
static int
fetch_archived(const struct task *task)
{
    const bool is_only_plain = strcmp(task->plain, "only") == 0;
    const bool is_plain_first = is_only_plain || strcmp(task->plain, "first") == 0;

    plain_use(is_plain_first);
    const int status = fetch_from_part(task);

    if (status != NOT_IN_ARCHIVE || is_only_plain || task->plain[0] == '\0') {
        return status;
    }
    option_set("ARCHIVE_ASYNC", "n");
    option_set("SPOOL_PATH", "%s", "");
    plain_use(!is_plain_first);
    return fetch_once(task);
}

void
driver_fetch_ahead(uint64_t bytes)
{
    if (bytes != 0 && strcmp(option_get("ARCHIVE_ASYNC"), "n") != 0) {
        option_set("ARCHIVE_ASYNC", "y");
        option_set("ARCHIVE_GET_QUEUE_MAX", "%llu", (unsigned long long)bytes);
    }
}

/* A member keeps all WAL that is not archived. A segment that has lost its name meanwhile may be
 * overwritten, but the archive has that one by then. */
int
driver_fetch(const struct task *task)
{
    char live[2 * TASK_PATH_MAX];
    const char *const argv[] = {"cp", live, task->arguments[1], NULL};
    const int status = fetch_archived(task);
    struct err err = {0};

    if (status != NOT_IN_ARCHIVE || task->pgdata[0] == '\0') {
        return status;
    }
    (void)PATH_FORMAT(live, "%s/pg_wal/%s", task->pgdata, task->arguments[0]);
    const bool is_copied = access(live, F_OK) == 0 && process_run(argv, NULL, &err) == HA_OK;

    if (access(live, F_OK) == 0) {
        return is_copied ? 0 : err.code != HA_OK ? ENDS_RECOVERY : NOT_IN_ARCHIVE;
    }
    (void)unlink(task->arguments[1]);
    return strstr(task->arguments[0], ".history") != NULL ? NOT_IN_ARCHIVE : fetch_archived(task);
}

/* ---- backups ---- */

/* A stop does not wait for the archiver (pg_stop.c), and after an upgrade no successor inherits
 * that WAL. Without PG1_PATH, pgBackRest compares it with the stanza instead of the new data. A
 * failure must not keep the new data from their backup, and is normal in an adapted stanza. */
static void
push_old_wal(const struct task *task)
{
    char path[2 * TASK_PATH_MAX];
    glob_t marks = {0};
    int rc = HA_OK;

    (void)PATH_FORMAT(path, "%s/pg_wal/archive_status/*.ready", task->old_data);
    if (task->old_data[0] != '\0' && glob(path, 0, NULL, &marks) == 0) {
        option_set("PG1_PATH", "%s", "");
        for (size_t i = 0; rc == HA_OK && i < marks.gl_pathc; i++) {
            char *name = strrchr(marks.gl_pathv[i], '/');

            *strrchr(name, '.') = '\0';
            (void)PATH_FORMAT(path, "%s/pg_wal%s", task->old_data, name);
            rc = driver_push(path, NULL);
        }
        option_set("PG1_PATH", "%s", task->pgdata);
    }
    globfree(&marks);
}

int
driver_check_access(struct err *err)
{
    const char *const argv[] = {TOOL, "info", "--output=json", NULL};
    char *info = NULL;

    TRY(process_run(argv, &info, err));
    const bool is_refused = cause_explain(info, option_get("REPO1_CIPHER_PASS")[0] != '\0', err);

    free(info);
    return is_refused ? CAUSE_EXPLAINED : HA_OK;
}

int
driver_prepare(const struct task *task, struct err *err)
{
    const char *const create[] = {TOOL, "stanza-create", NULL};
    const char *const upgrade[] = {TOOL, "stanza-upgrade", NULL};

    TRY(driver_check_access(err));
    push_old_wal(task);
    session_pin(session_major_of(task->pgdata));
    /* The stanza has this cluster's id, so no other cluster's can be taken over. */
    return process_run(create, NULL, err) == HA_OK || process_run(upgrade, NULL, NULL) == HA_OK
               ? HA_OK
               : err->code;
}

bool
driver_has(const struct task *task, const char *name)
{
    char path[TASK_PATH_MAX];
    const char *const argv[] = {TOOL, "--no-archive-async", "archive-get", name, path, NULL};
    struct err err = {0};

    (void)PATH_FORMAT(path, "%s/fetched", task->cases);
    const bool is_there = process_run(argv, NULL, &err) == HA_OK;

    (void)unlink(path);
    return is_there;
}

/* In asynchronous mode it would push only what PostgreSQL has marked as ready. */
int
driver_push(const char *path, struct err *err)
{
    const char *const argv[] = {TOOL, "--no-archive-async", "archive-push", path, NULL};

    return process_run(argv, NULL, err);
}

int
driver_push_history(const struct task *task, struct err *err)
{
    char name[PG_HISTORY_NAME_MAX];
    char path[TASK_PATH_MAX];

    pg_history_name((uint32_t)strtoul(task->timeline, NULL, 10), name);
    (void)PATH_FORMAT(path, "%s/pg_wal/%s", task->pgdata, name);
    return access(path, F_OK) != 0 ? HA_OK : driver_push(path, err);
}

int
driver_serve(const struct task *task, struct err *err)
{
    char client[2 * CATALOG_NAME_MAX + 32];
    const char *const argv[] = {TOOL, "server", client, NULL};
    char key[TASK_PATH_MAX];

    if (key_write(task, key, err) != HA_OK) {
        return err->code;
    }
    session_pin(session_major_of(task->pgdata));
    (void)snprintf(client, sizeof client, "--tls-server-auth=%s=%s", task->primary, task->cluster);
    option_set("TLS_SERVER_ADDRESS", "%s", task->listen);
    option_set("TLS_SERVER_PORT", "%s", task->tls_port);
    option_set("TLS_SERVER_CA_FILE", "%s", key);
    option_set("TLS_SERVER_CERT_FILE", "%s", key);
    option_set("TLS_SERVER_KEY_FILE", "%s", key);
    return process_become(argv, err);
}

/* The standby's files are copied; the primary starts and stops the backup, and sends a few. */
static int
set_primary(const struct task *task, struct err *err)
{
    static char key[TASK_PATH_MAX]; /* its seed can be read once, and each repository needs it */

    if (key[0] == '\0' && key_write(task, key, err) != HA_OK) {
        key[0] = '\0';
        return err->code;
    }
    option_set("BACKUP_STANDBY", "y");
    option_set("PG2_HOST", "%s", task->primary);
    option_set("PG2_HOST_TYPE", "tls");
    option_set("PG2_HOST_PORT", "%s", task->tls_port);
    option_set("PG2_HOST_CA_FILE", "%s", key);
    option_set("PG2_HOST_CERT_FILE", "%s", key);
    option_set("PG2_HOST_KEY_FILE", "%s", key);
    option_set("PG2_PATH", "%s", task->primary_pgdata);
    option_set("PG2_SOCKET_PATH", "%s", task->primary_run_dir);
    option_set("PG2_PORT", "%s", task->port);
    option_set("PG2_USER", "%s", task->user);
    return HA_OK;
}

int
driver_backup(const struct task *task, const char *type, bool has_blocks, struct err *err)
{
    static const char BLOCKS[] = "--annotation=" CATALOG_BLOCKS "=y";
    const bool names_stack = task->stack[0] != '\0' && driver_is_at_least(ANNOTATIONS_SINCE);
    char stack[2 * CATALOG_STACK_MAX];

    (void)snprintf(stack, sizeof stack, "--annotation=" CATALOG_STACK "=%s", task->stack);
    /* What the agent keeps in a PGDATA that is a mount point (agent/postgres/datadir/pg_side.h). */
    const char *const argv[] = {TOOL,
                                "backup",
                                "--no-expire-auto",
                                "--exclude=.hawser.new",
                                "--exclude=.hawser.old",
                                "--exclude=.hawser.upgrade",
                                "--exclude=.hawser.before-upgrade",
                                names_stack  ? stack
                                : has_blocks ? BLOCKS
                                             : NULL,
                                names_stack && has_blocks ? BLOCKS : NULL,
                                NULL};

    option_set("TYPE", "%s", type);
    session_pin(session_major_of(task->pgdata));
    if (task->primary[0] != '\0' && set_primary(task, err) != HA_OK) {
        return err->code;
    }
    int rc = progress_run(PHASE_COPYING, argv, NULL, err);

    /* pgBackRest reads the control file before it asks for a checkpoint. Until the first one after
     * a promotion that file has the old timeline; the failed attempt has made the checkpoint. */
    if (rc != HA_OK && strstr(err->text, "does not match pg_control timeline") != NULL) {
        rc = progress_run(PHASE_COPYING, argv, NULL, err);
    }
    option_set("TYPE", "%s", "");
    option_set("PG2_HOST", "%s", "");
    option_set("PG2_PATH", "%s", "");
    return rc;
}

/* `expire` writes before it removes anything, which fails in a full repository. A backup first
 * removes what the last one has left. This one finds no file to copy then, and ends with an error
 * before it has written anything. */
void
driver_remove_remains(const struct task *task)
{
    char data[TASK_PATH_MAX];
    char from[TASK_PATH_MAX];
    char to[2 * TASK_PATH_MAX];
    const char *const copy[] = {"install", "-D", "-m", "600", from, to, NULL};
    const char *const argv[] = {
        TOOL,
        "backup",
        "--no-online",
        "--no-resume",
        "--no-expire-auto",
        "--type=incr",
        "--exclude=global",
        "--log-level-stderr=off",
        "--pg2-path=/nonexistent", /* a standby has options of a second server */
        "--pg1-path",
        data,
        NULL};

    (void)PATH_FORMAT(data, "%s/no-data", task->run_dir);
    (void)PATH_FORMAT(from, "%s/global/pg_control", task->pgdata);
    (void)PATH_FORMAT(to, "%s/global/pg_control", data);
    option_set("BACKUP_STANDBY", "%s", "");
    if (process_run(copy, NULL, NULL) == HA_OK) {
        (void)!process_run(argv, NULL, NULL);
    }
}

int
driver_remove_stanza(const char *locks, struct err *err)
{
    const char *const stop[] = {TOOL, "stop", "--lock-path", locks, NULL};
    const char *const delete[] = {
        TOOL,
        "stanza-delete",
        "--force",
        "--pg2-path=/nonexistent", /* a standby has options of a second server */
        "--lock-path",
        locks,
        NULL};

    TRY(process_run(stop, NULL, err));
    return process_run(delete, NULL, err);
}

/* pgBackRest always keeps one full backup, so the last one goes with the stanza. */
static int
expire_plain_part(const struct task *task, unsigned n_kept, struct err *err)
{
    char count[48];
    char locks[TASK_PATH_MAX];
    const char *const argv[] = {TOOL, "expire", "--repo1-retention-full-type=count", count, NULL};

    (void)snprintf(count, sizeof count, "--repo1-retention-full=%u", n_kept);
    (void)PATH_FORMAT(locks, "%s/pgbackrest-plain", task->run_dir);
    plain_use(true);
    const int rc = n_kept > 0 ? process_run(argv, NULL, err) : driver_remove_stanza(locks, err);

    plain_use(false);
    return rc;
}

/* While an unencrypted backup stays, it needs all WAL of the encrypted part. */
int
driver_expire(const struct task *task,
              const struct catalog *c,
              const struct catalog_backup *kept,
              struct err *err)
{
    const char *const argv[] = {TOOL, "expire", NULL};
    unsigned n_plain = 0;

    tolerate_damaged_pages();
    if (strcmp(option_get("EXPIRE_AUTO"), "n") == 0) {
        return HA_OK;
    }
    for (const struct catalog_backup *b = kept; b < c->backups + c->n_backups; b++) {
        n_plain += b->is_in_plain_part && strcmp(b->type, "full") == 0;
    }
    if (c->has_plain_part) {
        TRY(expire_plain_part(task, n_plain, err));
    }
    return n_plain > 0 ? HA_OK : process_run(argv, NULL, err);
}

/* ---- reading ---- */

/* It ends with 0 whatever it finds, and says nothing if all is well. */
static int
verify_part(struct err *err)
{
    const char *const argv[] = {TOOL, "verify", "--output=text", NULL};
    char *report = NULL;
    int rc = process_run(argv, &report, err);
    const char *fault = rc == HA_OK ? strstr(report, "status: error") : NULL;

    if (fault != NULL) {
        char *to = report;

        (void)fputs(report, stderr);
        for (const char *at = fault + strlen("status: error"); *at != '\0'; at++) {
            if (strchr(" \n", *at) == NULL || (at[1] != '\0' && strchr(" \n", at[1]) == NULL)) {
                *to++ = *at == '\n' ? ' ' : *at;
            }
        }
        *to = '\0';
        rc = err_set(err, HA_ECORRUPT, "backup files are damaged or missing:%s", report);
    }
    free(report);
    return rc;
}

int
driver_verify(const struct catalog *c, struct err *err)
{
    TRY(verify_part(err));
    if (c->n_backups == 0 || !c->backups[0].is_in_plain_part) {
        return HA_OK;
    }
    plain_use(true);
    const int rc = verify_part(err);

    plain_use(false);
    return rc;
}

static int
list_part(const char *cluster, struct catalog *out, struct err *err)
{
    const char *const argv[] = {TOOL, "info", "--output=json", NULL};
    char *info = NULL;
    int rc = process_run(argv, &info, err);

    if (rc == HA_OK) {
        rc = catalog_read_backups(out, info, cluster, err);
    }
    if (rc == HA_OK) {
        option_set("STANZA", "%s", out->cluster);
    }
    free(info);
    return rc;
}

/* A new cluster has a passphrase for its own backups, also if it restores unencrypted ones. An
 * unencrypted part that cannot be read is neither used nor deleted. */
int
driver_list(const struct task *task, struct catalog *out, struct err *err)
{
    static struct catalog plain;
    struct err why = {0};
    const int rc = list_part(task->cluster, out, err);
    const bool may_have_plain = plain_is_above()
                                    ? rc == HA_OK || out->status == CATALOG_MISSING
                                    : out->cause == CAUSE_NOT_ENCRYPTED && task->target[0] != '\0';

    if (!may_have_plain) {
        return rc;
    }
    catalog_free(&plain);
    plain_use(true);
    const int of_plain = list_part(rc == HA_OK ? out->cluster : task->cluster, &plain, &why);

    plain_use(false);
    if (rc != HA_OK && of_plain != HA_OK) {
        *err = why;
        return of_plain;
    }
    if (of_plain == HA_OK || plain.status == CATALOG_REMAINS) {
        catalog_add_plain_part(out, &plain);
    }
    return HA_OK;
}

/* A label begins with the time of its full backup. */
bool
driver_is_continued_encrypted(const struct task *task, const struct catalog *c)
{
    const char *newest = c->n_backups == 0 ? "" : c->backups[c->n_backups - 1].label;
    char path[4 * CATALOG_NAME_MAX];
    char *names = NULL;
    bool is_later = false;

    (void)snprintf(path,
                   sizeof path,
                   ENCRYPTED_FOLDER "/backup/%s",
                   c->cluster[0] != '\0' ? c->cluster : task->cluster);
    if (plain_is_above() || path[strlen(path) - 1] == '/' ||
        driver_list_files(path, &names, NULL) != HA_OK) {
        return false;
    }
    for (const char *line = names; *line != '\0'; line += strspn(line, "\n")) {
        is_later |= line[0] == '2' && strncmp(line, newest, LABEL_TIME_LEN) > 0;
        line += strcspn(line, "\n");
    }
    free(names);
    return is_later;
}

int
driver_list_all(const struct catalog *own, char **out, struct err *err)
{
    const char *const argv[] = {TOOL, "info", "--output=json", NULL};

    option_set("STANZA", "%s", "");
    const int rc = process_run(argv, out, err);

    option_set("STANZA", "%s", own->cluster);
    return rc;
}

/* In a versioned bucket, SeaweedFS answers HEAD for a folder as for a file, and pgBackRest then
 * prints only ".". When pgBackRest reads versions, it lists the folder instead. */
static int
list_folder(const char *const argv[], const char *if_file, char **out, struct err *err)
{
    TRY(process_run(argv, out, err));
    if (strcmp(*out, if_file) != 0 || option_get("REPO_TARGET_TIME")[0] != '\0') {
        return HA_OK;
    }
    free(*out);
    *out = NULL;
    TRY(read_versions_of(time(NULL) + DAY_S, err));
    const int rc = process_run(argv, out, err);

    option_set("REPO_TARGET_TIME", "%s", "");
    return rc;
}

int
driver_list_files(const char *path, char **out, struct err *err)
{
    const char *const argv[] = {TOOL, "repo-ls", "--sort=asc", path, NULL};

    return list_folder(argv, ".\n", out, err);
}

/* Switches to that part, and writes the path that `name` has there. False if the part has nothing
 * of the archive. Callers ask the unencrypted part first, so they end in the usual one. */
static bool
find_in_part(const struct catalog *c, bool is_plain, const char *name, char path[TASK_PATH_MAX])
{
    char first[CATALOG_NAME_MAX];
    const bool is_renumbered = !is_plain && strcmp(c->archive, c->shared_archive) == 0;

    (void)snprintf(first, sizeof first, "%u-1", c->first_major);
    (void)path_format(path,
                      TASK_PATH_MAX,
                      "archive/%s/%s%s%s",
                      c->cluster,
                      is_renumbered ? first : c->archive,
                      name[0] == '\0' ? "" : "/",
                      name);
    plain_use(is_plain);
    return catalog_has_wal_in(c, is_plain);
}

int
driver_list_wal(const struct catalog *c, const char *name, char **out, struct err *err)
{
    char path[TASK_PATH_MAX];
    char *names[2] = {NULL, NULL};
    int rc = HA_OK;

    for (size_t i = 0; i < HA_COUNT_OF(names); i++) {
        if (find_in_part(c, i == 0, name, path) && rc == HA_OK) {
            rc = driver_list_files(path, &names[i], err);
        }
    }
    REQUIRE(rc != HA_OK || asprintf(out,
                                    "%s%s",
                                    names[0] == NULL ? "" : names[0],
                                    names[1] == NULL ? "" : names[1]) >= 0,
            "there is memory");
    free(names[0]);
    free(names[1]);
    return rc;
}

static int
get_file(const struct catalog *c, const char *name, char **out, const char *into, struct err *err)
{
    char path[TASK_PATH_MAX];
    const char *const argv[] = {TOOL, "repo-get", path, NULL};
    int rc = HA_ENOTFOUND;

    for (size_t i = 0; i < 2; i++) {
        if (find_in_part(c, i == 0, name, path) && rc != HA_OK) {
            rc = into == NULL ? process_run(argv, out, err) : process_run_into(argv, into, err);
        }
    }
    return rc;
}

int
driver_read(const struct catalog *c, const char *name, char **out, struct err *err)
{
    return get_file(c, name, out, NULL, err);
}

int
driver_download(const struct catalog *c, const char *name, const char *into, struct err *err)
{
    return get_file(c, name, NULL, into, err);
}

static int
read_manifest(const struct catalog *c,
              const struct catalog_backup *of,
              void (*on_line)(void *data, const char *line),
              void *data,
              struct err *err)
{
    char path[4 * CATALOG_NAME_MAX];
    const char *const argv[] = {TOOL, "repo-get", path, NULL};

    (void)snprintf(path, sizeof path, "backup/%s/%s/backup.manifest", c->cluster, of->label);
    plain_use(of->is_in_plain_part);
    const int rc = process_follow(argv, NULL, on_line, data, err);

    plain_use(false);
    return rc;
}

int
driver_list_databases(const struct catalog *c,
                      const struct catalog_backup *of,
                      struct databases *out,
                      struct err *err)
{
    databases_free(out);
    TRY(read_manifest(c, of, databases_take_line, out, err));
    databases_sort(out);
    return HA_OK;
}

int
driver_find_damage(const struct catalog *c,
                   const struct catalog_backup *of,
                   const struct databases *skipped,
                   struct damage *out,
                   struct err *err)
{
    *out = (struct damage){.skipped = skipped};
    return of->has_bad_pages ? read_manifest(c, of, damage_take_line, out, err) : HA_OK;
}

/* The filter lets a folder's own entry pass, so the list is empty only in the case that
 * list_folder() handles. */
int
driver_archived_at(const struct catalog *c, const char *name, int64_t *out_s, struct err *err)
{
    char directory[SEGMENT_DIRECTORY_DIGITS + 1];
    char path[TASK_PATH_MAX];
    char filter[2 * CATALOG_NAME_MAX];
    const char *const argv[] = {TOOL, "repo-ls", "--output=json", filter, path, NULL};
    int rc = HA_OK;

    (void)snprintf(directory, sizeof directory, "%.16s", strchr(name, '.') == NULL ? name : "");
    (void)snprintf(filter, sizeof filter, "--filter=^(\\.$|%s(-|$))", name);
    *out_s = 0;
    for (size_t i = 0; i < 2; i++) {
        char *files = NULL;

        if (find_in_part(c, i == 0, directory, path) && rc == HA_OK && *out_s == 0) {
            rc = list_folder(argv, "{}\n", &files, err);
            const char *time = rc == HA_OK ? strstr(files, "\"time\":") : NULL;

            *out_s = time == NULL ? 0 : strtoll(time + strlen("\"time\":"), NULL, 10);
            free(files);
        }
    }
    return rc;
}

void
driver_use_all_processors(void)
{
    cpu_set_t own;

    if (getenv("PGBACKREST_PROCESS_MAX") == NULL && sched_getaffinity(0, sizeof own, &own) == 0) {
        const int n = CPU_COUNT(&own);

        option_set("PROCESS_MAX", "%d", n < RESTORE_PROCESSES_MAX ? n : RESTORE_PROCESSES_MAX);
    }
}

void
driver_work_in(const char *locks, const char *spool)
{
    option_set("LOCK_PATH", "%s", locks);
    option_set("SPOOL_PATH", "%s", spool);
}

/* pgBackRest appends them, and the server is told its own on the command line. */
static int
remove_recovery_settings(const char *data, struct err *err)
{
    static const char MARK[] = "# Recovery settings generated by pgBackRest";
    char path[2 * TASK_PATH_MAX];
    char *line = NULL;
    size_t size = 0;
    off_t mark = -1;
    ssize_t len;

    (void)PATH_FORMAT(path, "%s/postgresql.auto.conf", data);
    FILE *file = fopen(path, "r+e");

    if (file == NULL) {
        return err_set(err, HA_EIO, "%s: %s", path, strerror(errno));
    }
    for (off_t at = 0; (len = getline(&line, &size, file)) > 0; at += len) {
        mark = strncmp(line, MARK, strlen(MARK)) == 0 ? at : mark;
    }
    const bool is_cut = mark >= 0 && ftruncate(fileno(file), mark) == 0 && fsync(fileno(file)) == 0;

    free(line);
    (void)fclose(file);
    return is_cut ? HA_OK
                  : err_set(err,
                            HA_EIO,
                            "cannot remove pgBackRest's recovery settings from %s. Check that "
                            "disk's free space and permissions",
                            path);
}

int
driver_restore(const struct catalog_backup *backup,
               const char *into,
               const char *tablespaces,
               const struct databases *databases,
               const struct confine *confine,
               struct err *err)
{
    /* With any other type, 2.55 refuses a backup from which the highest timeline does not come. */
    const char *const argv[] = {TOOL,
                                "restore",
                                "--type=default",
                                "--target-timeline=current",
                                "--set",
                                backup->label,
                                NULL};
    /* With these it could write through a link into live data, or leave databases out. */
    static const char *const UNSAFE[] = {
        "DELTA", "FORCE", "LINK_ALL", "LINK_MAP", "TABLESPACE_MAP", "DB_INCLUDE", "DB_EXCLUDE"};

    for (size_t i = 0; i < HA_COUNT_OF(UNSAFE); i++) {
        option_set(UNSAFE[i], "%s", "");
    }
    char *left_out = databases_join(databases, true, ":");

    REQUIRE(left_out[0] == '\0' || setenv("PGBACKREST_DB_EXCLUDE", left_out, 1) == 0,
            "there is memory");
    free(left_out);
    /* A drill is nice to the server beside it. A new cluster or standby has the node to itself. */
    if (getpriority(PRIO_PROCESS, 0) <= 0) {
        driver_use_all_processors();
    }
    tolerate_damaged_pages();
    option_set("PG1_PATH", "%s", into);
    option_set("TABLESPACE_MAP_ALL", "%s", tablespaces == NULL ? "" : tablespaces);
    plain_use(backup->is_in_plain_part);
    const int rc = progress_run(PHASE_RESTORING, argv, confine, err);

    plain_use(false);
    return rc != HA_OK ? rc : remove_recovery_settings(into, err);
}
