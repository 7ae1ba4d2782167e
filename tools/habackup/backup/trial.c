#include "tools/habackup/backup/trial.h"

#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"
#include "base/try.h"
#include "tools/habackup/backup/driver.h"
#include "tools/habackup/backup/option.h"
#include "tools/habackup/backup/repository.h"
#include "tools/habackup/bootstrap/recovery.h"
#include "tools/habackup/catalog/catalog.h"
#include "tools/habackup/process/process.h"

#define NONE "-"
#define TOOL "pgbackrest", "--no-config"

/* pgBackRest has no public command that writes a single file. The least that it writes is a
 * stanza, for which it reads a data directory. */
static int
make_data(const char *scratch, struct err *err)
{
    char data[TASK_PATH_MAX];
    glob_t found = {0};
    const bool is_debians = glob("/usr/lib/postgresql/*/bin/initdb", 0, NULL, &found) == 0;
    const char *const argv[] = {is_debians ? found.gl_pathv[0] : "initdb",
                                "--no-sync",
                                "--no-locale",
                                "--auth=reject",
                                "--wal-segsize=1",
                                data,
                                NULL};

    (void)PATH_FORMAT(data, "%s/data", scratch);
    option_set("PG1_PATH", "%s", data);
    option_set("LOCK_PATH", "%s", scratch);
    const int rc = process_run(argv, NULL, err);

    globfree(&found);
    return rc;
}

static int
find_and_leave(const char *scratch, const char *found, const char *left, struct err *err)
{
    char path[TASK_PATH_MAX];
    const char *const get[] = {TOOL, "repo-get", path, NULL};
    const char *const create[] = {TOOL, "stanza-create", "--no-online", NULL};

    option_set("STANZA", CATALOG_TRIAL "%s", left);
    TRY(driver_check_access(err));
    if (strcmp(found, NONE) != 0) {
        option_set("STANZA", CATALOG_TRIAL "%s", found);
        (void)PATH_FORMAT(path, "backup/" CATALOG_TRIAL "%s/backup.info", found);
        if (process_run(get, NULL, err) != HA_OK) {
            return err_prefix(
                err,
                "the backup location must be shared by all machines, but this node cannot find the "
                "test file that another node wrote, so they might not share the same storage");
        }
        TRY(driver_remove_stanza(scratch, err));
    }
    option_set("STANZA", CATALOG_TRIAL "%s", left);
    return process_run(create, NULL, err);
}

/* Makes each kind of request that a restore needs: it lists a folder, reads a whole file, and reads
 * ranges of a bundle. */
static int
back_up_and_restore(const char *scratch, struct err *err)
{
    char path[TASK_PATH_MAX];
    char *names = NULL;
    const char *const backup[] = {TOOL,
                                  "backup",
                                  "--no-online",
                                  "--type=full",
                                  "--no-expire-auto",
                                  "--exclude=base",
                                  "--exclude=pg_wal",
                                  "--log-level-stderr=error",
                                  NULL};
    const char *const restore[] = {TOOL, "restore", "--type=none", "--pg1-path", path, NULL};

    TRY(process_run(backup, NULL, err));
    (void)PATH_FORMAT(path, "backup/%s", option_get("STANZA"));
    TRY(driver_list_files(path, &names, err));
    const bool is_listed = strstr(names, "backup.info") != NULL;

    free(names);
    if (!is_listed) {
        return err_set(err,
                       HA_ENOTFOUND,
                       "the storage does not list a file that was just written, so a restore "
                       "would not find the backups. Use another bucket or provider");
    }
    (void)PATH_FORMAT(path, "%s/restored", scratch);
    return process_run(restore, NULL, err);
}

int
trial_run(const struct task *task, struct err *said)
{
    char scratch[] = "/tmp/habackup-XXXXXX";
    const bool is_last = strcmp(task->arguments[1], NONE) == 0;
    /* The stanza of an interrupted trial is another system's, so no name is used twice. */
    const char *left = is_last ? strrchr(scratch, '-') + 1 : task->arguments[1];

    if (mkdtemp(scratch) == NULL) {
        return err_set(said, HA_EIO, "/tmp: %s", strerror(errno));
    }
    repository_forget_further();
    repository_choose_given();
    int rc = make_data(scratch, said);

    rc = rc == HA_OK ? find_and_leave(scratch, task->arguments[0], left, said) : rc;
    if (rc == HA_OK && is_last) {
        rc = back_up_and_restore(scratch, said);
        const int removed = driver_remove_stanza(scratch, rc == HA_OK ? said : NULL);

        rc = rc == HA_OK ? removed : rc;
    }
    recovery_empty(scratch);
    (void)rmdir(scratch);
    return rc != HA_OK ? rc
                       : err_set(said, HA_OK, "a test file was written to the backup repository");
}
