#include "tools/habackup/driver.h"

#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "agent/postgres/pg_wal.h"
#include "tools/habackup/key.h"
#include "tools/habackup/process.h"

#define TOOL "pgbackrest", "--no-config"
#define S3 "s3://"
#define NOT_IN_ARCHIVE 1
#define RESTORE_PROCESSES_MAX 8
#define ENDS_RECOVERY 200 /* PostgreSQL takes a status up to 125 for "there is no such file" */

static void set(const char *option, const char *fmt, ...) HA_PRINTF(2, 3);

/* An empty value removes it. */
static void
set(const char *option, const char *fmt, ...)
{
    char name[64];
    char value[2 * TASK_PATH_MAX];
    va_list values;

    (void)snprintf(name, sizeof name, "PGBACKREST_%s", option);
    va_start(values, fmt);
    (void)vsnprintf(value, sizeof value, fmt, values);
    va_end(values);
    REQUIRE((value[0] == '\0' ? unsetenv(name) : setenv(name, value, 1)) == 0, "there is memory");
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
    const bool is_s3 = strncmp(task->repository, S3, strlen(S3)) == 0;
    const char *bucket = task->repository + (is_s3 ? strlen(S3) : 0);
    const char *path = bucket + strcspn(bucket, "/");

    if (!is_s3 && task->repository[0] != '/') {
        return err_set(err, HA_EINVAL, "--repository: allowed: /DIRECTORY or " S3 "BUCKET/PATH");
    }
    for (size_t i = 0; i < HA_COUNT_OF(DEFAULTS); i++) {
        REQUIRE(setenv(DEFAULTS[i][0], DEFAULTS[i][1], 0) == 0, "there is memory");
    }
    set("LOG_LEVEL_CONSOLE", "off");
    set("LOG_LEVEL_STDERR", "warn");
    set("REPO1_TYPE", is_s3 ? "s3" : "posix");
    set("REPO1_S3_BUCKET", "%.*s", (int)(path - bucket), bucket);
    set("REPO1_PATH", "%s", path[0] == '\0' ? "/" : path);
    set("STANZA", "%s", task->cluster);
    set("PG1_PATH", "%s", task->pgdata);
    set("PG1_SOCKET_PATH", "%s", task->run_dir);
    set("PG1_PORT", "%s", task->port);
    set("PG1_USER", "%s", task->user);
    if (task->run_dir[0] != '\0') {
        set("LOCK_PATH", "%s/pgbackrest", task->run_dir);
    }
    return HA_OK;
}

/* ---- for PostgreSQL, which runs its commands in the data directory ---- */

static void
set_own_directory(void)
{
    char here[TASK_PATH_MAX];

    set("PG1_PATH", "%s", getcwd(here, sizeof here) == NULL ? "" : here);
}

int
driver_archive_push(const struct task *task, struct err *err)
{
    const char *const argv[] = {TOOL, "archive-push", task->arguments[0], NULL};

    set_own_directory();
    return process_become(argv, err);
}

int
driver_archive_get(const struct task *task, struct err *err)
{
    const char *const argv[] = {TOOL, "archive-get", task->arguments[0], task->arguments[1], NULL};

    set_own_directory();
    return process_become(argv, err);
}

int
driver_fetch(const struct task *task)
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

/* ---- backups ---- */

int
driver_prepare(struct err *err)
{
    const char *const create[] = {TOOL, "stanza-create", NULL};
    const char *const upgrade[] = {TOOL, "stanza-upgrade", NULL};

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

    (void)snprintf(path, sizeof path, "%s/fetched", task->cases);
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
    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", task->pgdata, name);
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
    (void)snprintf(client, sizeof client, "--tls-server-auth=%s=%s", task->primary, task->cluster);
    set("TLS_SERVER_ADDRESS", "%s", task->listen);
    set("TLS_SERVER_PORT", "%s", task->tls_port);
    set("TLS_SERVER_CA_FILE", "%s", key);
    set("TLS_SERVER_CERT_FILE", "%s", key);
    set("TLS_SERVER_KEY_FILE", "%s", key);
    return process_become(argv, err);
}

/* The standby's files are copied; the primary starts and stops the backup, and sends a few. */
static int
set_primary(const struct task *task, struct err *err)
{
    char key[TASK_PATH_MAX];

    if (key_write(task, key, err) != HA_OK) {
        return err->code;
    }
    set("BACKUP_STANDBY", "y");
    set("PG2_HOST", "%s", task->primary);
    set("PG2_HOST_TYPE", "tls");
    set("PG2_HOST_PORT", "%s", task->tls_port);
    set("PG2_HOST_CA_FILE", "%s", key);
    set("PG2_HOST_CERT_FILE", "%s", key);
    set("PG2_HOST_KEY_FILE", "%s", key);
    set("PG2_PATH", "%s", task->primary_pgdata);
    set("PG2_SOCKET_PATH", "%s", task->primary_run_dir);
    set("PG2_PORT", "%s", task->port);
    set("PG2_USER", "%s", task->user);
    return HA_OK;
}

int
driver_backup(const struct task *task, const char *type, struct err *err)
{
    /* What the agent keeps in a PGDATA that is a mount point (agent/postgres/pg_side.h). */
    const char *const argv[] = {TOOL,
                                "backup",
                                "--exclude=.hawser.new",
                                "--exclude=.hawser.old",
                                "--exclude=.hawser.upgrade",
                                "--exclude=.hawser.before-upgrade",
                                NULL};

    set("TYPE", "%s", type);
    set("EXPIRE_AUTO", "n");
    set("REPO1_RETENTION_FULL", "%lu", strtoul(task->keep, NULL, 10));
    set("REPO1_RETENTION_FULL_TYPE", strchr(task->keep, 'd') != NULL ? "time" : "count");
    if (task->primary[0] != '\0' && set_primary(task, err) != HA_OK) {
        return err->code;
    }
    const int rc = process_run(argv, NULL, err);

    set("TYPE", "%s", "");
    set("PG2_HOST", "%s", "");
    set("PG2_PATH", "%s", "");
    return rc;
}

int
driver_expire(struct err *err)
{
    const char *const argv[] = {TOOL, "expire", NULL};

    return process_run(argv, NULL, err);
}

/* ---- reading ---- */

/* It ends with 0 whatever it finds, and says nothing if all is well. */
int
driver_verify(struct err *err)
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
        rc = err_set(err, HA_ECORRUPT, "files are damaged or missing:%s", report);
    }
    free(report);
    return rc;
}

int
driver_list(const struct task *task, struct catalog *out, struct err *err)
{
    const char *const argv[] = {TOOL, "info", "--output=json", NULL};
    char *info = NULL;
    int rc = process_run(argv, &info, err);

    if (rc == HA_OK) {
        rc = catalog_read_backups(out, info, task->cluster, err);
    }
    if (rc == HA_OK) {
        set("STANZA", "%s", out->cluster);
    }
    free(info);
    return rc;
}

int
driver_list_archive(struct catalog *c,
                    const struct catalog_backup *of,
                    uint32_t timeline,
                    struct err *err)
{
    char path[4 * CATALOG_NAME_MAX];
    char name[PG_HISTORY_NAME_MAX];
    const char *const list[] = {TOOL, "repo-ls", "--recurse", path, NULL};
    const char *const get[] = {TOOL, "repo-get", path, NULL};
    char *paths = NULL;
    char *history = NULL;

    (void)snprintf(path, sizeof path, "archive/%s/%s", c->cluster, of->archive);
    int rc = process_run(list, &paths, err);

    if (rc != HA_OK) {
        return rc;
    }
    catalog_read_segments(c, of, paths);
    timeline = timeline != 0 ? timeline : c->newest_timeline;
    pg_history_name(timeline, name);
    (void)snprintf(path, sizeof path, "archive/%s/%s/%s", c->cluster, of->archive, name);
    if (strstr(paths, name) != NULL) {
        rc = process_run(get, &history, err);
    } else if (timeline != of->timeline) {
        rc = err_set(err, HA_ENOTFOUND, "the archive lacks %s", name);
    }
    if (rc == HA_OK) {
        rc = catalog_read_history(c, timeline, history == NULL ? "" : history, err);
    }
    free(paths);
    free(history);
    return rc;
}

/* A drill is nice to the server beside it. Any other restore has the node to itself. */
static void
use_all_processors(void)
{
    cpu_set_t own;

    if (getenv("PGBACKREST_PROCESS_MAX") == NULL && getpriority(PRIO_PROCESS, 0) <= 0 &&
        sched_getaffinity(0, sizeof own, &own) == 0) {
        const int n = CPU_COUNT(&own);

        set("PROCESS_MAX", "%d", n < RESTORE_PROCESSES_MAX ? n : RESTORE_PROCESSES_MAX);
    }
}

void
driver_work_in(const char *locks, const char *spool)
{
    set("LOCK_PATH", "%s", locks);
    set("SPOOL_PATH", "%s", spool);
}

int
driver_restore(const char *label,
               const char *into,
               const char *tablespaces,
               const struct confine *confine,
               struct err *err)
{
    struct process p;
    const char *const argv[] = {TOOL, "restore", "--type=none", "--set", label, NULL};
    /* With these it could write through a link into live data, or leave databases out. */
    static const char *const UNSAFE[] = {
        "DELTA", "FORCE", "LINK_ALL", "LINK_MAP", "TABLESPACE_MAP", "DB_INCLUDE", "DB_EXCLUDE"};

    for (size_t i = 0; i < HA_COUNT_OF(UNSAFE); i++) {
        set(UNSAFE[i], "%s", "");
    }
    use_all_processors();
    set("PG1_PATH", "%s", into);
    set("TABLESPACE_MAP_ALL", "%s", tablespaces == NULL ? "" : tablespaces);
    return process_start(&p, argv, confine, err) == HA_OK ? process_finish(&p, NULL, err)
                                                          : err->code;
}
