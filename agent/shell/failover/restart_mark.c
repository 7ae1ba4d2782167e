#include "agent/shell/failover/restart_mark.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/core/membership/rules_declare.h"
#include "agent/shell/agent.h"
#include "base/path.h"
#include "base/system/small_file.h"

/* Beside the lease page, because PostgreSQL's user can write into the run directory itself. */
#define MARK_PATH "%s/fence/restart"
#define BOOT_ID_PATH "/proc/sys/kernel/random/boot_id"

struct mark_file {
    char boot_id[40]; /* a run directory on a disk outlasts a boot */
    struct restart_mark mark;
};

void
restart_mark_leave(const struct agent *agent)
{
    struct mark_file file = {.mark = declare_make_mark(&agent->core)};
    char path[CONFIG_PATH_MAX + 16];

    if (agent->exit_status != 0 || file.mark.lost_reign == 0 ||
        small_file_read(file.boot_id, sizeof file.boot_id, BOOT_ID_PATH) <= 0) {
        return;
    }
    (void)PATH_FORMAT(path, MARK_PATH, agent->config.run_dir);
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd >= 0) {
        (void)small_file_write(fd, &file, sizeof file);
        (void)close(fd);
    }
}

void
restart_mark_take(struct agent *agent)
{
    struct mark_file file;
    char bytes[sizeof file + 2]; /* a longer file is another version's */
    char boot_id[sizeof file.boot_id];
    char path[CONFIG_PATH_MAX + 16];

    (void)PATH_FORMAT(path, MARK_PATH, agent->config.run_dir);
    const ssize_t len = small_file_read(bytes, sizeof bytes, "%s", path);

    if (unlink(path) != 0 || len != (ssize_t)sizeof file ||
        small_file_read(boot_id, sizeof boot_id, BOOT_ID_PATH) <= 0) {
        return;
    }
    memcpy(&file, bytes, sizeof file);
    if (strncmp(boot_id, file.boot_id, sizeof boot_id) == 0) {
        declare_take_mark(&agent->core, &file.mark);
    }
}
