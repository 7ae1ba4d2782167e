/*
 * PostgreSQL has no hook where a file grows, but its wait event says what each write is for. So the
 * module stands before the calls that write, and raises the error where a full disk or
 * temp_file_limit would cause one. No writer can outrun that, rows still go into the free space of
 * their table, and a commit, which grows no such file, is never touched.
 */
#include "fence/ha_fence/health/room_files.h"

#include "fence/ha_fence/health/room.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/proc.h"
#if PG_VERSION_NUM >= 140000
#include "utils/wait_event.h"
#endif

#include "base/reserve.h"
#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/process/imports.h"

#define LOOK_BYTES (256 << 10)     /* between two looks, while room is not short */
#define UNLOGGED_BYTES (512 << 10) /* no logged table grows by more without a WAL record */
#define XFS_STEP_BYTES ((off_t)1 << 20)

/* The file of a temporary relation is named like t3_16384. An unlogged relation has a file such as
 * 16384_init next to its other files. */
static bool
is_unlogged_file(int fd)
{
    char fd_path[32];
    char target[MAXPGPATH];

    snprintf(fd_path, sizeof fd_path, "/proc/self/fd/%d", fd);
    const ssize_t len = readlink(fd_path, target, sizeof target - sizeof "_init");

    target[Max(len, 0)] = '\0';
    char *slash = strrchr(target, '/');

    if (slash == NULL || slash[1] == 't') {
        return slash != NULL;
    }
    memcpy(slash + 1 + strspn(slash + 1, "0123456789"), "_init", sizeof "_init");
    return access(target, F_OK) == 0;
}

/* A new unlogged index gets its _init file only after the build, but the build writes no WAL. */
static bool
is_growing_with_wal(int64_t bytes)
{
    static XLogRecPtr last_record = InvalidXLogRecPtr;
    static int64_t bytes_since = 0;

    bytes_since = ProcLastRecPtr == last_record ? bytes_since + bytes : 0;
    last_record = ProcLastRecPtr;
    return bytes_since <= UNLOGGED_BYTES;
}

/* A copy of a database takes its room late: on a standby after the whole copy, and with the
 * strategy wal_log also here, where each file begins as a hole. So all that the copy has claimed
 * must fit into the room that it found. */
static struct room_verdict
judge_copy(int fd)
{
    const struct room_transaction *t = &fence_room_transaction;
    const int64_t room = fence_room_judge(ROOM_GROWS, fd, 0).room;
    const int64_t seen = Max(t->most_room[ROOM_GROWS] - room, 0);

    return fence_room_judge(ROOM_GROWS, fd, Max(t->taken[ROOM_GROWS] - seen, 0));
}

/* With the hole before it. */
static int64_t
growth_of(int fd, off_t offset, int64_t bytes)
{
    struct stat st;

    return fstat(fd, &st) == 0 ? Max(offset + bytes - st.st_size, bytes) : bytes;
}

static void
claim(enum room_use use, int fd, off_t offset, int64_t bytes)
{
    static int64_t unlooked = LOOK_BYTES;
    static bool is_unlogged = false; /* the relation at the last look */
    const bool is_copy = fence_room_work == ROOM_WORK_COPIES && use == ROOM_GROWS;
    const int saved_errno = errno;

    if (CritSectionCount != 0 || !IsUnderPostmaster || !IsTransactionState() ||
        fence_room_work == ROOM_WORK_FREES || fence_room_is_vacuum()) {
        return;
    }
    bytes = is_copy ? growth_of(fd, offset, bytes) : bytes;
    unlooked += bytes;
    const bool looks = unlooked >= LOOK_BYTES || *fence_room_is_short;

    if (use != ROOM_SPILLS && !is_copy) {
        is_unlogged = looks ? is_unlogged_file(fd) : is_unlogged;
        if (!is_growing_with_wal(bytes) || is_unlogged) {
            use = use == ROOM_GROWS ? ROOM_GROWS_UNLOGGED : ROOM_SPILLS;
        }
    }
    fence_room_transaction.is_used = true;
    fence_room_transaction.taken[use] += bytes;
    if (looks) {
        if (fence_is_active() && fence_page() == NULL) {
            (void)fence_look(); /* a worker of an index build has passed no hook */
        }
        const struct room_verdict v = is_copy ? judge_copy(fd) : fence_room_judge(use, fd, bytes);

        if (v.fails) {
            fence_room_fail(&v);
        }
        unlooked = 0;
    }
    if ((use == ROOM_GROWS || use == ROOM_REWRITES) && !is_copy && !RecoveryInProgress()) {
        fence_room_count_growth(bytes);
    }
    errno = saved_errno;
}

/* For one write beyond a file's blocks, XFS takes up to twice the file's size in advance, and so
 * could jump over the whole reserve. Near the reserve, the file gets its blocks in small steps
 * before the writes arrive, also in replay. If that fails, the write itself reports the cause. */
static void
allocate_ahead_on_xfs(int fd, off_t offset, off_t end)
{
    static dev_t other_device = 0; /* the last one that had no XFS */
    const off_t wanted = (end / XFS_STEP_BYTES + 2) * XFS_STEP_BYTES;
    struct statfs fs;
    struct statx st; /* after fstat(), newer kernels stamp the next write with an exact time */

    if (statx(fd, "", AT_EMPTY_PATH, STATX_SIZE | STATX_BLOCKS, &st) != 0) {
        return;
    }
    const dev_t device = makedev(st.stx_dev_major, st.stx_dev_minor);

    if (device == other_device || (off_t)st.stx_size >= end ||
        (off_t)st.stx_blocks * 512 >= wanted || fstatfs(fd, &fs) != 0) {
        return;
    }
    const int64_t reserve =
        (int64_t)reserve_bytes(fence_reserve_setting, (uint64_t)fs.f_blocks * fs.f_frsize);

    if (fs.f_type != XFS_SUPER_MAGIC) {
        other_device = device;
    } else if ((int64_t)fs.f_bavail * fs.f_frsize - 2 * end < RESERVE_LEAN(reserve)) {
        (void)fallocate(fd, FALLOC_FL_KEEP_SIZE, offset, wanted - offset);
    }
}

static inline uint32
wait_event(void)
{
    return fence_reserve_setting != 0 && MyProc != NULL ? MyProc->wait_event_info : 0;
}

static inline void
before_write(int fd, off_t offset, int64_t bytes)
{
    const uint32 event = wait_event();

    if (event == WAIT_EVENT_DATA_FILE_EXTEND) {
        claim(
            fence_room_work == ROOM_WORK_REWRITES ? ROOM_REWRITES : ROOM_GROWS, fd, offset, bytes);
    } else if (event == WAIT_EVENT_BUFFILE_WRITE) {
        claim(ROOM_SPILLS, fd, offset, bytes);
    } else {
        return;
    }
    if (offset >= XFS_STEP_BYTES) {
        const int saved_errno = errno;

        allocate_ahead_on_xfs(fd, offset, offset + bytes);
        errno = saved_errno;
    }
}

static ssize_t
watch_pwrite(int fd, const void *bytes, size_t len, off_t offset)
{
    before_write(fd, offset, (int64_t)len);
    return pwrite(fd, bytes, len, offset);
}

static ssize_t
watch_pwritev(int fd, const struct iovec *parts, int n, off_t offset)
{
    size_t len = 0;

    for (int i = 0; i < n; i++) {
        len += parts[i].iov_len;
    }
    before_write(fd, offset, (int64_t)len);
    return pwritev(fd, parts, n, offset);
}

static int
watch_fallocate(int fd, off_t offset, off_t len)
{
    before_write(fd, offset, len);
    return posix_fallocate(fd, offset, len);
}

/* A signal handler may write a few bytes during that wait, and must get no error. */
static ssize_t
watch_write(int fd, const void *bytes, size_t len)
{
    if (len >= BLCKSZ && wait_event() == WAIT_EVENT_COPY_FILE_WRITE) {
        claim(ROOM_GROWS, fd, 0, (int64_t)len);
    }
    return write(fd, bytes, len);
}

/* A server that was built for large files calls the function with 64 in its name. */
static bool
watch(const char *name, const char *name64, void *function)
{
    return fence_import_replace(fence_import_find(name64), function) ||
           fence_import_replace(fence_import_find(name), function);
}

bool
fence_init_room_files(void)
{
    (void)watch("pwritev", "pwritev64", watch_pwritev); /* older servers do without these two */
    (void)watch("posix_fallocate", "posix_fallocate64", watch_fallocate);
    return watch("pwrite", "pwrite64", watch_pwrite) &&
           fence_import_replace(fence_import_find("write"), watch_write);
}
