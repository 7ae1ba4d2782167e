#include "tools/habackup/wal/cases.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path.h"
#include "tools/habackup/bootstrap/recovery.h"
#include "tools/habackup/wal/copy.h"

struct task
cases_waiting(const struct task *task)
{
    static char dir[TASK_PATH_MAX];
    struct task waiting = *task;

    (void)PATH_FORMAT(dir, "%s/diverged-waiting", task->run_dir);
    (void)mkdir(dir, 0700);
    waiting.cases = dir;
    return waiting;
}

const char *
cases_path(const struct task *task, const char *id, const char *name, char out[CASES_PATH_MAX])
{
    (void)path_format(out, CASES_PATH_MAX, "%s/%s/%s", task->cases, id, name);
    return out;
}

const char *
cases_text(const json_t *json, const char *key)
{
    const char *text = json_string_value(json_object_get(json, key));

    return text == NULL ? "" : text;
}

uint64_t
cases_number(const json_t *json, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(json, key));
}

json_t *
cases_read(const struct task *task, const char *id, const char *name)
{
    char path[CASES_PATH_MAX];
    const struct task waiting = cases_waiting(task);
    json_t *json = json_load_file(cases_path(task, id, name, path), 0, NULL);

    return json != NULL ? json : json_load_file(cases_path(&waiting, id, name, path), 0, NULL);
}

int
cases_write(
    const struct task *task, const char *id, const char *name, const json_t *json, struct err *err)
{
    char path[CASES_PATH_MAX];
    char temporary[CASES_PATH_MAX];

    if (json_dump_file(json, cases_path(task, id, "new", temporary), JSON_COMPACT) != 0 ||
        copy_sync(temporary, NULL) != HA_OK ||
        rename(temporary, cases_path(task, id, name, path)) != 0) {
        return err_set(err, HA_EIO, "%s: %s", temporary, strerror(errno));
    }
    return copy_sync(cases_path(task, id, "", path), err);
}

void
cases_remove(const struct task *task, const char *id)
{
    char path[CASES_PATH_MAX];

    (void)unlink(cases_path(task, id, "summary", path));
    (void)!copy_sync(cases_path(task, id, "", path), NULL);
    recovery_empty(path);
    (void)rmdir(path);
}

int
cases_each(const struct task *task,
           int (*visit)(const struct task *task, json_t *summary, void *data, struct err *err),
           void *data,
           struct err *err)
{
    DIR *dir = opendir(task->cases);
    int rc = HA_OK;

    if (dir == NULL) {
        return errno == ENOENT ? HA_OK
                               : err_set(err, HA_EIO, "%s: %s", task->cases, strerror(errno));
    }
    for (const struct dirent *e; rc == HA_OK && (e = readdir(dir)) != NULL;) {
        json_t *summary = e->d_name[0] == '.' ? NULL : cases_read(task, e->d_name, "summary");

        rc = summary == NULL ? HA_OK : visit(task, summary, data, err);
        json_decref(summary);
    }
    (void)closedir(dir);
    return rc;
}
