/*
 * A standby's free room is known a second late, and its replay may lag much more. WAL says little
 * of what replay will take: a sparse table needs several times its WAL. So the primary counts how
 * its own files grow, and remembers at which position. A standby will take what has grown since the
 * position at which it measured, and the WAL that it had not received.
 */
#include "fence/ha_fence/health/room.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>

#include "access/xlog.h"
#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "postmaster/bgwriter.h"
#include "storage/proc.h"
#include "utils/guc.h"

#include "base/reserve.h"
#include "fence/ha_fence/ha_fence.h"

#define STEP_BYTES (4 << 20)
#define STEPS 16384 /* a standby that lags by more than 64 GB counts as lagging by that */
#define INODES_KEPT 20000
#ifndef CHECKPOINT_FAST /* its name from PostgreSQL 19 on */
#define CHECKPOINT_FAST CHECKPOINT_IMMEDIATE
#endif
#define HINT                                                                                       \
    "DROP and TRUNCATE free disk space immediately. After you DELETE in small batches, VACUUM "    \
    "makes the space reusable in that table, and VACUUM FULL returns it to the disk. \"hactl "     \
    "status\" shows what else uses the disk."

static struct growth {
    volatile bool is_short;
    char own_cache_line[63];
    uint64_t bytes;
    volatile uint64_t lsn_of_step[STEPS]; /* a ring: the WAL's end when `bytes` reached that step */
} * growth;

int fence_reserve_setting = 0;
volatile sig_atomic_t fence_room_work = ROOM_WORK_OTHER;
struct room_transaction fence_room_transaction;
volatile bool *fence_room_is_short = NULL;

static bool has_file_watch = false;
static bool is_in_tablespace = false; /* the last file that was judged lies on another disk */
static int64_t last_reserve = 0;

void
fence_room_count_growth(int64_t bytes)
{
    const uint64_t added = is_in_tablespace ? 0 : (uint64_t)bytes;
    const uint64_t end = __atomic_add_fetch(&growth->bytes, added, __ATOMIC_RELAXED);

    for (uint64_t step = (end - added) / STEP_BYTES + 1; step <= end / STEP_BYTES; step++) {
        growth->lsn_of_step[step % STEPS] = GetXLogInsertRecPtr();
    }
}

static int64_t
grown_since(uint64_t lsn)
{
    const uint64_t newest = __atomic_load_n(&growth->bytes, __ATOMIC_RELAXED) / STEP_BYTES;
    uint64_t n = 0;

    while (n < STEPS && growth->lsn_of_step[(newest - n) % STEPS] > lsn) {
        n++;
    }
    return (int64_t)n * STEP_BYTES;
}

static void
measure_standbys(struct room_disks *disks, int64_t unseen)
{
    const struct lease_layout *page = fence_page();
    const uint64_t lsn = Max(fence_shared->newest_lsn, ProcLastRecPtr);
    struct timespec now;

    if (page == NULL || !fence_was_active || clock_gettime(CLOCK_BOOTTIME, &now) != 0 ||
        (uint64_t)now.tv_sec * 1000000000 >= page->rooms_until_boot_ns) {
        return;
    }
    disks->n_needed = (uint32_t)page->n_rooms_needed;
    for (int i = 0; i < LEASE_ROOMS_MAX; i++) {
        const struct lease_room *room = &page->rooms[i];
        struct room_standby *standby = &disks->standbys[i];

        standby->measured = (int64_t)__atomic_load_n(&room->free_bytes, __ATOMIC_ACQUIRE);
        standby->is_synchronous = room->is_synchronous != 0;
        if (standby->measured != 0) {
            const int64_t wal = (int64_t)(lsn - room->received_lsn);

            standby->coming = unseen + Max(wal, 0) + grown_since(room->replayed_lsn);
        }
    }
}

/* Of several own disks, the one counts that has the smallest share of its reserve left. */
static void
add_own_disk(struct room_disks *disks, const struct statfs *fs)
{
    const int64_t reserve =
        (int64_t)reserve_bytes(fence_reserve_setting, (uint64_t)fs->f_blocks * fs->f_frsize);
    const int64_t room = (int64_t)fs->f_bavail * fs->f_frsize;

    if (disks->reserve == 0 ||
        (double)room * (double)disks->reserve < (double)disks->own * (double)reserve) {
        disks->own = room;
        disks->reserve = reserve;
    }
}

static bool
is_on_other_disk(int fd)
{
    struct stat data;
    struct stat file;

    return stat("base", &data) == 0 && fstat(fd, &file) == 0 && data.st_dev != file.st_dev;
}

/* The standbys report no room of a tablespace's disk. */
static void
measure(struct room_disks *disks, int fd, int64_t unseen)
{
    struct statfs fs;

    memset(disks, 0, sizeof *disks);
    if (fd >= 0) {
        is_in_tablespace = is_on_other_disk(fd);
    } else if (statfs("pg_wal", &fs) == 0) {
        add_own_disk(disks, &fs);
    }
    if ((fd >= 0 ? fstatfs(fd, &fs) : statfs("base", &fs)) == 0) {
        add_own_disk(disks, &fs);
    }
    disks->own -= unseen;
    if (fd < 0 || !is_in_tablespace) {
        measure_standbys(disks, unseen);
    }
}

/* A standby repeats the copy of a database late, so no measurement shows that copy in time. */
static void
follow_standbys(struct room_transaction *t, struct room_disks *disks)
{
    const bool is_copy = fence_room_work == ROOM_WORK_COPIES;

    for (int i = 0; i < LEASE_ROOMS_MAX; i++) {
        struct room_standby *standby = &disks->standbys[i];

        t->found[i] = Max(t->found[i], standby->measured - standby->coming);
        standby->found = t->found[i];
        if (is_copy) {
            const int64_t left = standby->found - t->taken[ROOM_GROWS];

            standby->coming = Max(standby->coming, standby->measured - left);
        }
    }
}

struct room_verdict
fence_room_judge(enum room_use use, int fd, int64_t unseen)
{
    struct room_transaction *t = &fence_room_transaction;
    const struct room_claim claim = {.use = use,
                                     .taken = t->taken[use],
                                     .most_room = t->most_room[use],
                                     .replicated = t->taken[ROOM_GROWS] + t->taken[ROOM_REWRITES] +
                                                   t->taken[ROOM_LOGS]};
    struct room_disks disks;

    measure(&disks, fd, unseen);
    follow_standbys(t, &disks);
    const struct room_verdict verdict = room_judge(&disks, &claim);

    t->is_used = true;
    t->most_room[use] = Max(claim.most_room, verdict.room);
    last_reserve = disks.reserve;
    if (verdict.room < disks.reserve && use != ROOM_SPILLS) {
        growth->is_short = true;
    }
    return verdict;
}

int64_t
fence_room_reserve(void)
{
    return last_reserve;
}

bool
fence_room_is_vacuum(void)
{
#if PG_VERSION_NUM >= 140000
    return (MyProc->statusFlags & PROC_IN_VACUUM) != 0 || MyBackendType == B_AUTOVAC_WORKER;
#else
    return (MyPgXact->vacuumFlags & PROC_IN_VACUUM) != 0 || MyBackendType == B_AUTOVAC_WORKER;
#endif
}

/* Rows stop a little above the floor, because no write may cross that line. */
void
fence_room_survey(void)
{
    struct room_disks disks = {0};

    if (fence_reserve_setting != 0) {
        (void)fence_is_active();
        measure(&disks, -1, 0);
    }
    const struct room_verdict large =
        room_judge(&disks, &(struct room_claim){.use = ROOM_GROWS, .taken = INT64_MAX});
    const bool takes_rows =
        large.room >= RESERVE_FLOOR(disks.reserve) + RESERVE_SMALL(disks.reserve);

    growth->is_short = large.fails;
    fence_shared->room.disk = large.disk;
    fence_shared->room.stage = disks.reserve == 0                         ? PULSE_ROOM_PLENTY
                               : !has_file_watch                          ? PULSE_ROOM_UNWATCHED
                               : !takes_rows                              ? PULSE_ROOM_NO_ROWS
                               : large.fails                              ? PULSE_ROOM_NO_LARGE
                               : large.room < RESERVE_LEAN(disks.reserve) ? PULSE_ROOM_LEAN
                                                                          : PULSE_ROOM_PLENTY;
}

static char *
message_of(const struct room_verdict *verdict)
{
    const struct lease_layout *page = fence_page();
    const char *disk = is_in_tablespace       ? "the disk of a tablespace"
                       : RecoveryInProgress() ? "this standby"
                                              : "the primary";

    if (verdict->disk != ROOM_OWN_DISK && page != NULL) {
        disk = psprintf("the standby %.*s", LEASE_NAME_MAX, page->rooms[verdict->disk].name);
    }
    return psprintf("not enough disk space for this statement on %s, where %d MB must stay free "
                    "(HA_STATEMENT_RESERVE)",
                    disk,
                    (int)(verdict->line >> 20));
}

void
fence_room_fail(const struct room_verdict *verdict)
{
    const char *message = message_of(verdict);

    errno = ENOSPC;
    ereport(ERROR, (errcode(ERRCODE_DISK_FULL), errmsg("%s", message), errhint(HINT)));
}

/* A file system without a limit reports no inodes at all. */
static bool
lacks_inodes(void)
{
    struct statfs fs;

    return statfs("base", &fs) == 0 && fs.f_ffree < Min(INODES_KEPT, fs.f_files / 16);
}

/* The file of a table that was dropped or rolled back stays until the next checkpoint. */
void
fence_room_require_inodes(void)
{
    if (fence_reserve_setting == 0 || !lacks_inodes() || RecoveryInProgress()) {
        return;
    }
    RequestCheckpoint(CHECKPOINT_FAST | CHECKPOINT_FORCE | CHECKPOINT_WAIT);
    if (lacks_inodes()) {
        errno = ENOSPC;
        ereport(ERROR,
                (errcode(ERRCODE_DISK_FULL),
                 errmsg("not enough free inodes for this statement on the primary's disk "
                        "(HA_STATEMENT_RESERVE)"),
                 errhint("Drop tables, or remove other files from that disk.")));
    }
}

void
fence_room_reword(ErrorData *report, const struct room_verdict *verdict)
{
    report->sqlerrcode = ERRCODE_DISK_FULL;
    report->saved_errno = ENOSPC;
    report->message = message_of(verdict);
    report->hint = pstrdup(HINT);
}

/* A function can raise that SQLSTATE too, but sets no errno. */
void
fence_room_note(const ErrorData *report)
{
    struct pulse_room *room = &fence_shared->room;
    const char *database = MyProcPort != NULL ? MyProcPort->database_name : NULL;

    if (report->elevel == ERROR && report->sqlerrcode == ERRCODE_DISK_FULL &&
        report->saved_errno == ENOSPC && OidIsValid(MyDatabaseId)) {
        snprintf(room->failed_in, sizeof room->failed_in, "%s", database != NULL ? database : "");
        room->failed_ns = fence_now_ns();
    }
}

void
fence_init_room(bool sees_files)
{
    growth = mmap(NULL, sizeof *growth, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (growth == MAP_FAILED) {
        ereport(FATAL,
                (errmsg("ha_fence: cannot map shared memory: %m. PostgreSQL cannot start until "
                        "more memory is available")));
    }
    fence_room_is_short = &growth->is_short;
    has_file_watch = sees_files;
    DefineCustomIntVariable("ha_fence.statement_reserve",
                            "The free disk space that large statements must leave.",
                            "0 turns the reserve off, and -1 chooses it from the size of the disk.",
                            &fence_reserve_setting,
                            0,
                            RESERVE_AUTO,
                            PG_INT32_MAX,
                            PGC_SIGHUP,
                            GUC_NOT_IN_SAMPLE | GUC_UNIT_MB,
                            NULL,
                            NULL,
                            NULL);
}
