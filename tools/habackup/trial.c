#include "tools/habackup/trial.h"

#include <string.h>

#include "base/path.h"
#include "tools/habackup/process.h"
#include "tools/habackup/repository.h"

#define NONE "-"

static int
run_on_file(const char *command, const char *name, struct err *err)
{
    char path[TASK_PATH_MAX];
    const bool has_content = strcmp(command, "repo-rm") != 0;
    /* Without --raw, an encrypted repository would want the passphrase of a cluster's part. */
    const char *const argv[] = {
        "pgbackrest", "--no-config", command, path, has_content ? "--raw" : NULL, NULL};

    (void)PATH_FORMAT(path, "hawser-trial-%s", name);
    return process_run(argv, NULL, err);
}

int
trial_run(const struct task *task, struct err *said)
{
    const char *found = task->arguments[0];
    const char *left = task->arguments[1];

    repository_choose_given();
    if (strcmp(found, NONE) != 0 && run_on_file("repo-get", found, said) != HA_OK) {
        return err_prefix(said, "the file that another node has written is not found from here");
    }
    if ((strcmp(found, NONE) != 0 && run_on_file("repo-rm", found, said) != HA_OK) ||
        run_on_file("repo-put", left, said) != HA_OK ||
        (strcmp(left, NONE) == 0 && run_on_file("repo-rm", left, said) != HA_OK)) {
        return said->code;
    }
    return err_set(said, HA_OK, "the repository takes a file");
}
