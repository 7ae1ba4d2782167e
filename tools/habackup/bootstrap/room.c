#include "tools/habackup/bootstrap/room.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "tools/habackup/process/orphans.h"

#define LOOK_EVERY_US 20000
#define RECLAIM_LOOKS 3000 /* a minute; a standby has to wait for a checkpoint of the primary */

static struct {
    const struct task *task;
    pthread_t thread;
    atomic_bool is_over;
    bool has_given_way; /* the thread's, until it is joined */
} watch;

static unsigned long long
spare_bytes(const struct task *task)
{
    return strtoull(task->spare, NULL, 10);
}

static unsigned long long
free_bytes(const struct task *task)
{
    struct statvfs fs;

    return statvfs(task->into, &fs) == 0 ? (uint64_t)fs.f_bavail * fs.f_frsize : 0;
}

uint64_t
room_left(const struct task *task)
{
    const uint64_t bytes = free_bytes(task);

    return bytes > spare_bytes(task) ? bytes - spare_bytes(task) : 0;
}

int
room_check(const struct task *task, uint64_t needed, struct err *err)
{
    return room_left(task) >= needed
               ? HA_OK
               : err_set(err,
                         HA_ENOSPC,
                         "not enough disk space: %llu MB are needed, but HA_BACKUP_DRILL_DIR has "
                         "%llu MB free and must keep %llu MB",
                         (unsigned long long)(needed >> 20),
                         free_bytes(task) >> 20,
                         spare_bytes(task) >> 20);
}

static bool
shares_disk_with_server(const struct task *task)
{
    struct stat data;
    struct stat into;

    return stat(task->pgdata, &data) == 0 && stat(task->into, &into) == 0 &&
           data.st_dev == into.st_dev;
}

/* The server gives WAL back below twice the spare bytes, but takes some seconds for it, in which a
 * download would use up the rest. So a file without a name takes the space first, step by step. */
void
room_reclaim(const struct task *task, uint64_t needed)
{
    const uint64_t kept = spare_bytes(task) / 2;
    uint64_t held = 0;

    if (room_left(task) >= needed || !shares_disk_with_server(task)) {
        return;
    }
    const int fd = open(task->into, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

    for (int n = 0; fd >= 0 && n < RECLAIM_LOOKS && held + room_left(task) < needed; n++) {
        const uint64_t left = room_left(task);

        if (left < kept / 2 ||
            (left > kept && fallocate(fd, 0, (off_t)held, (off_t)(left - kept)) != 0)) {
            break;
        }
        held += left > kept ? left - kept : 0;
        (void)usleep(LOOK_EVERY_US);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static void *
look(void *data)
{
    while (!watch.is_over) {
        watch.has_given_way = watch.has_given_way || room_left(watch.task) == 0;
        if (watch.has_given_way) {
            orphans_signal_all();
        }
        (void)usleep(LOOK_EVERY_US);
    }
    return data;
}

void
room_watch(const struct task *task)
{
    watch.task = task;
    watch.is_over = false;
    watch.has_given_way = false;
    REQUIRE(pthread_create(&watch.thread, NULL, look, NULL) == 0, "a thread can be made");
}

int
room_end_watch(int rc, struct err *err)
{
    watch.is_over = true;
    (void)pthread_join(watch.thread, NULL);
    orphans_end(0);
    return !watch.has_given_way
               ? rc
               : err_set(err,
                         HA_ENOSPC,
                         "the restored copy was removed, because HA_BACKUP_DRILL_DIR had less than "
                         "%llu MB free. Free some disk space there, and try again",
                         spare_bytes(watch.task) >> 20);
}
