#include "tools/habackup/wal/keep.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "base/lsn.h"
#include "base/path.h"
#include "tools/habackup/bootstrap/recovery.h"
#include "tools/habackup/process/process.h"
#include "tools/habackup/wal/cases.h"
#include "tools/habackup/wal/commits.h"
#include "tools/habackup/wal/copy.h"
#include "tools/habackup/wal/fork.h"

#define MB(bytes) ((unsigned long long)(((bytes) + (1 << 20) - 1) >> 20))
#define LINKS_DIR "diverged-wal"
#define LOOK_BACK_BYTES (128ULL << 20)
#define SPARE_BYTES (128ULL << 20) /* twice the default of HA_DISK_RESERVE */
#define URGENT_BYTES (1ULL << 30)  /* the largest copy for which commits are left waiting */

struct keeping {
    const struct task *task;
    struct fork fork;
    struct commits commits;
    bool has_gaps;   /* some WAL beyond the fork is gone or damaged, so there may be more commits */
    bool has_data;   /* the case is not saved without the data directory */
    bool wants_data; /* the data directory is added where there is room */
    bool is_urgent;
    bool is_lossless; /* the cluster has every commit that standbys have confirmed */
    struct err why_no_data;
    char id[9];
    uint64_t wal_bytes;
    uint64_t data_bytes;
};

/* ---- counting ---- */

/* pg_waldump reads one timeline, so all segments get a name of the newest. */
static int
link_segments(const struct keeping *k, const char *dir, struct err *err)
{
    const struct fork *f = &k->fork;
    char name[PG_SEGMENT_NAME_MAX];
    char from[CASES_PATH_MAX];
    char to[CASES_PATH_MAX];

    recovery_empty(dir);
    (void)mkdir(dir, 0700);
    for (size_t i = 0; i < f->n_segments; i++) {
        pg_segment_name(f->timeline, f->segments[i].lsn, f->segment_bytes, name);
        (void)PATH_FORMAT(from, "%s/pg_wal/%s", k->task->pgdata, f->segments[i].name);
        (void)PATH_FORMAT(to, "%s/%s", dir, name);
        if (symlink(from, to) != 0) {
            return err_set(err, HA_EIO, "%s: %s", to, strerror(errno));
        }
    }
    return HA_OK;
}

/* From the file that pg_waldump gets for that segment. */
static bool
read_page(void *data, uint64_t lsn, uint8_t page[PG_WAL_PAGE_BYTES])
{
    const struct keeping *k = data;
    char name[PG_SEGMENT_NAME_MAX];
    char path[CASES_PATH_MAX];

    pg_segment_name(k->fork.timeline, lsn, k->fork.segment_bytes, name);
    (void)PATH_FORMAT(path, "%s/" LINKS_DIR "/%s", k->task->run_dir, name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const off_t offset = (off_t)(lsn % k->fork.segment_bytes);
    const bool is_read = fd >= 0 && pread(fd, page, PG_WAL_PAGE_BYTES, offset) == PG_WAL_PAGE_BYTES;

    if (fd >= 0) {
        (void)close(fd);
    }
    return is_read;
}

static void
on_line(void *data, const char *line)
{
    struct keeping *k = data;

    commits_take_line(
        &k->commits, line, &(struct pg_wal_pages){k, read_page, k->fork.segment_bytes});
}

/* It ends with 1 where the WAL ends. Without --end it would wait for a segment that is missing. */
static int
dump(struct keeping *k, const char *dir, uint64_t from_lsn, uint64_t to_lsn, struct err *err)
{
    char program[TASK_PATH_MAX];
    char timeline[16];
    char from[LSN_TEXT_MAX];
    char to[LSN_TEXT_MAX];
    const char *const argv[] = {program, "-p", dir, "-t", timeline, "-s", from, "-e", to, NULL};

    (void)PATH_FORMAT(program, "%s/pg_waldump", k->task->bin_dir);
    (void)snprintf(timeline, sizeof timeline, "%u", (unsigned)k->fork.timeline);
    lsn_format(from_lsn, from);
    lsn_format(to_lsn, to);
    const int status = process_each_line(argv, on_line, k);

    return status <= 1 ? HA_OK
                       : err_set(err, HA_EFAILED, "%s exited with status %d", program, status);
}

/* After the last record that can be read it goes on with the next segment: what it finds there
 * lies behind a gap. */
static int
count(struct keeping *k, struct err *err)
{
    const struct fork *f = &k->fork;
    char dir[TASK_PATH_MAX];

    (void)PATH_FORMAT(dir, "%s/" LINKS_DIR, k->task->run_dir);
    REQUIRE(setenv("TZ", "UTC", 1) == 0 && setenv("LC_ALL", "C", 1) == 0, "there is memory");
    int rc = link_segments(k, dir, err);

    for (size_t i = 0; rc == HA_OK && i < f->n_segments; i++) {
        const uint64_t from_lsn = f->segments[i].lsn > f->lsn ? f->segments[i].lsn : f->lsn;
        uint64_t to_lsn = f->segments[i].lsn;

        if (to_lsn <= k->commits.record_lsn) {
            continue;
        }
        for (size_t j = i; j < f->n_segments && f->segments[j].lsn == to_lsn; j++) {
            to_lsn += f->segment_bytes;
        }
        rc = dump(k, dir, from_lsn, to_lsn, err);
        k->has_gaps |= from_lsn > f->lsn && k->commits.record_lsn >= from_lsn;
    }
    recovery_empty(dir);
    (void)rmdir(dir);
    return rc;
}

/*
 * No history file says where a server that was started by hand began to write on the cluster's
 * timeline. But it has no canary, and its recovery ends with a shutdown checkpoint. Without a
 * canary's record, all WAL that is left may be its own.
 */
static int
find_start_by_hand(const struct task *task, uint64_t *lsn, struct err *err)
{
    struct keeping k = {.task = task};
    int rc = fork_find(task, 0, &k.fork, err);

    if (rc == HA_OK && k.fork.n_segments > 0) {
        rc = count(&k, err);
    }
    *lsn = k.commits.canary_lsn != 0 && k.commits.restart_lsn != 0 ? k.commits.restart_lsn
                                                                   : k.commits.canary_lsn;
    commits_free(&k.commits);
    free(k.fork.segments);
    return rc;
}

/* A transaction that commits beyond the fork may have changed its relations before it. */
static void
add_earlier_changes(struct keeping *k)
{
    struct keeping wider = {.task = k->task, .commits.from_lsn = k->fork.lsn};
    const uint64_t from_lsn = k->fork.lsn > LOOK_BACK_BYTES ? k->fork.lsn - LOOK_BACK_BYTES : 0;
    struct err err = {0};

    if (fork_find(k->task, from_lsn, &wider.fork, &err) == HA_OK && count(&wider, &err) == HA_OK &&
        wider.commits.n > 0 && wider.commits.digest == k->commits.digest) {
        commits_free(&k->commits);
        k->commits = wider.commits;
    } else {
        commits_free(&wider.commits);
    }
    free(wider.fork.segments);
}

/* ---- saving ---- */

/* Without `is_saving` it only measures. */
static int
copy_all(struct keeping *k, bool is_saving, struct err *err)
{
    const struct fork *f = &k->fork;
    char dir[CASES_PATH_MAX];
    char from[CASES_PATH_MAX];
    char to[CASES_PATH_MAX + 32];
    char history[PG_HISTORY_NAME_MAX];
    int rc = HA_OK;

    k->wal_bytes = k->data_bytes = 0;
    (void)cases_path(k->task, k->id, "wal", dir);
    if (is_saving && mkdir(dir, 0700) != 0) {
        return err_set(err, HA_EIO, "%s: %s", dir, strerror(errno));
    }
    for (size_t i = 0; rc == HA_OK && i < f->n_segments; i++) {
        (void)PATH_FORMAT(from, "%s/pg_wal/%s", k->task->pgdata, f->segments[i].name);
        (void)PATH_FORMAT(to, "%s/%s", dir, f->segments[i].name);
        rc = copy_segment(from, is_saving ? to : NULL, f->segments[i].lsn, &k->wal_bytes, err);
    }
    if (rc == HA_OK && f->timeline > 1) {
        pg_history_name(f->timeline, history);
        (void)PATH_FORMAT(from, "%s/pg_wal/%s", k->task->pgdata, history);
        (void)PATH_FORMAT(to, "%s/%s", dir, history);
        rc = copy_data(from, is_saving ? to : NULL, &k->wal_bytes, err);
    }
    rc = rc == HA_OK && is_saving ? copy_sync(dir, err) : rc;
    if (rc == HA_OK && k->has_data) {
        (void)cases_path(k->task, k->id, "data", dir);
        rc = copy_data(k->task->pgdata, is_saving ? dir : NULL, &k->data_bytes, err);
    }
    return rc;
}

struct room {
    uint64_t wal_bytes; /* of all saved cases */
    uint64_t data_bytes;
    uint64_t free_bytes;
};

static int
add_case(const struct task *task, json_t *summary, void *data, struct err *err)
{
    struct room *room = data;

    (void)task;
    (void)err;
    if (json_is_true(json_object_get(summary, "is_saved"))) {
        room->wal_bytes += cases_number(summary, "wal_bytes");
        room->data_bytes += cases_number(summary, "data_bytes");
    }
    return HA_OK;
}

/* A full disk may have had no room for the directory itself. */
static int
measure_room(const struct task *task, struct room *room, struct err *err)
{
    struct statvfs fs = {0};

    if (statvfs(task->cases, &fs) != 0 && errno != ENOENT) {
        return err_set(err, HA_EIO, "%s: %s", task->cases, strerror(errno));
    }
    room->free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
    return cases_each(task, add_case, room, err);
}

/* Raft's log is on this disk, and usually PostgreSQL too. */
static int
check_room(struct keeping *k, struct err *err)
{
    struct room room = {0};

    if (copy_all(k, false, err) != HA_OK || measure_room(k->task, &room, err) != HA_OK) {
        return err->code;
    }
    const uint64_t wal_bytes = room.wal_bytes + k->wal_bytes;
    const uint64_t needed = 2 * (k->wal_bytes + k->data_bytes);

    if (wal_bytes > strtoull(k->task->limit, NULL, 10)) {
        return err_set(err,
                       HA_ENOSPC,
                       "saving the diverged commits needs HA_DIVERGED_MAX to be at least %llu MB",
                       MB(wal_bytes));
    }
    return room.free_bytes >= needed
               ? HA_OK
               : err_set(
                     err,
                     HA_ENOSPC,
                     "saving the diverged commits needs %llu MB of free disk space in the agent's "
                     "state directory (HA_STATE_DIR)",
                     MB(needed));
}

/*
 * All copies together take at most a third of the room, because slots may take half of it and a
 * base backup may follow. The rejoin also needs room for what the cluster wrote since the fork.
 */
static int
check_spare_room(const struct keeping *k, struct err *err)
{
    struct room room = {0};
    uint64_t bytes = 0;
    uint64_t source_lsn = 0;

    if (copy_data(k->task->pgdata, NULL, &bytes, err) != HA_OK ||
        measure_room(k->task, &room, err) != HA_OK) {
        return err->code;
    }
    if (k->is_urgent && bytes > URGENT_BYTES) {
        return err_set(
            err,
            HA_EREFUSED,
            "copying %llu MB would have kept the cluster's commits waiting for this standby",
            MB(bytes));
    }
    const bool has_grown = pg_lsn_parse(k->task->lsn, &source_lsn) && source_lsn > k->fork.lsn;
    const uint64_t for_rejoin = SPARE_BYTES + (has_grown ? 2 * (source_lsn - k->fork.lsn) : 0);
    const uint64_t for_others = 2 * (room.data_bytes + bytes);
    const uint64_t needed = bytes + (for_rejoin > for_others ? for_rejoin : for_others);

    return room.free_bytes >= needed ? HA_OK
                                     : err_set(err,
                                               HA_ENOSPC,
                                               "a copy needed %llu MB of free disk space in "
                                               "HA_STATE_DIR, but only %llu MB were free",
                                               MB(needed),
                                               MB(room.free_bytes));
}

static void
remove_part(const struct keeping *k, const char *part)
{
    char path[CASES_PATH_MAX];

    recovery_empty(cases_path(k->task, k->id, part, path));
    (void)rmdir(path);
}

/* A server that was started by hand may have acknowledged anything after that start. */
static bool
is_of_failover(const struct keeping *k)
{
    return k->fork.timeline < k->fork.next_timeline && !k->has_gaps &&
           (k->commits.restart_lsn == 0 || k->commits.restart_lsn > k->commits.last_lsn);
}

/* The canary's record shows that the server had the module which marks the other commits. */
static bool
was_nobody_told(const struct keeping *k)
{
    return k->is_lossless && is_of_failover(k) && k->commits.canary_lsn != 0 &&
           k->commits.n_waited == k->commits.n;
}

/* No failure here holds up the rejoin: the case then says why it has only WAL. */
static void
add_data(struct keeping *k)
{
    char dir[CASES_PATH_MAX];

    (void)cases_path(k->task, k->id, "data", dir);
    if (!k->wants_data) {
        (void)err_set(
            &k->why_no_data, HA_EREFUSED, "the data is copied only with HA_DIVERGED=data or auto");
    } else if (was_nobody_told(k)) {
        (void)err_set(
            &k->why_no_data,
            HA_EREFUSED,
            "no client received a confirmation of these commits, so a copy was not needed");
    } else if (check_spare_room(k, &k->why_no_data) != HA_OK ||
               copy_data(k->task->pgdata, dir, &k->data_bytes, &k->why_no_data) != HA_OK) {
        remove_part(k, "data");
        k->data_bytes = 0;
    }
}

/* `obstacle` is NULL if all is saved. */
static json_t *
summary_of(const struct keeping *k, const char *obstacle)
{
    const struct fork *f = &k->fork;
    const uint32_t newest = (uint32_t)strtoul(k->task->timeline, NULL, 10);
    char fork[LSN_TEXT_MAX];
    char last[LSN_TEXT_MAX];
    char successor[PG_SEGMENT_NAME_MAX] = "";

    lsn_format(f->lsn, fork);
    lsn_format(k->commits.last_lsn, last);
    /* A restore follows the archive's highest timeline, which must stay the cluster's. */
    if (f->next_timeline != 0 && f->timeline < newest) {
        pg_segment_name(f->next_timeline, f->lsn, f->segment_bytes, successor);
    }

    /* clang-format off */
    return json_pack("{s:s, s:I, s:s, s:s, s:I, s:b, s:s, s:s, s:I, s:I, s:b, s:s?, s:s, s:b, s:s?,"
                     " s:b}",
                     "id", k->id, "timeline", (json_int_t)f->timeline, "fork_lsn", fork,
                     "last_lsn", last, "commits", (json_int_t)k->commits.n, "has_gaps", k->has_gaps,
                     "first_time", k->commits.first_time, "last_time", k->commits.last_time,
                     "wal_bytes", (json_int_t)k->wal_bytes, "data_bytes", (json_int_t)k->data_bytes,
                     "is_saved", obstacle == NULL, "obstacle", obstacle,
                     "archive_after", successor, "is_archived", false,
                     "why_no_data", k->why_no_data.code == HA_OK ? NULL : k->why_no_data.text,
                     "is_of_failover", is_of_failover(k));
    /* clang-format on */
}

static int
write_files(const struct keeping *k, const char *obstacle, bool is_new, struct err *err)
{
    const struct commits *c = &k->commits;
    json_t *summary = summary_of(k, obstacle);
    json_t *list = json_pack("{s:O, s:O, s:O}",
                             "transactions",
                             c->listed,
                             "relations",
                             c->relations,
                             "created",
                             c->created);
    int rc = cases_write(k->task, k->id, "transactions", list, err);

    rc = rc == HA_OK ? cases_write(k->task, k->id, "summary", summary, err) : rc;
    rc = rc == HA_OK ? copy_sync(k->task->cases, err) : rc;
    if (rc == HA_OK && is_new) {
        (void)json_dumpf(summary, stdout, JSON_COMPACT);
        (void)putchar('\n');
    }
    json_decref(summary);
    json_decref(list);
    return rc;
}

static void
remove_copies(const struct keeping *k)
{
    remove_part(k, "wal");
    remove_part(k, "data");
}

static bool
is_discarded(const struct task *task, const char *id)
{
    char path[CASES_PATH_MAX];

    (void)PATH_FORMAT(path, "%s/%s.discarded", task->cases, id);
    return access(path, F_OK) == 0;
}

/* A case that cannot be saved is listed all the same, so that an operator can give it up. */
static int
list_unsaved(const struct keeping *k, const struct err *why, bool is_new, struct err *said)
{
    const struct task waiting = cases_waiting(k->task);
    struct keeping elsewhere = *k;
    char path[CASES_PATH_MAX];

    remove_copies(k);
    if (write_files(k, why->text, is_new, NULL) != HA_OK) {
        elsewhere.task = &waiting;
        (void)mkdir(cases_path(&waiting, k->id, "", path), 0700);
        if (write_files(&elsewhere, why->text, is_new, NULL) != HA_OK) {
            return err_set(said,
                           why->code,
                           "cannot save the commits that the cluster does not have: %s",
                           why->text);
        }
    }
    return err_set(
        said,
        why->code,
        "%s. Fix that, or discard those commits permanently with: hactl diverged discard %s",
        why->text,
        k->id);
}

static int
save(struct keeping *k, struct err *said)
{
    char path[CASES_PATH_MAX];
    json_t *before = cases_read(k->task, k->id, "summary");
    const bool is_new = before == NULL;
    const bool is_saved = json_is_true(json_object_get(before, "is_saved"));
    const struct task waiting = cases_waiting(k->task);
    struct err why = {0};

    json_decref(before);
    if (is_saved || is_discarded(k->task, k->id) || is_discarded(&waiting, k->id)) {
        cases_remove(&waiting, k->id);
        if (!is_saved) {
            cases_remove(k->task, k->id); /* an attempt that ran meanwhile has listed it again */
        }
        return err_set(said,
                       HA_OK,
                       "the commits with the ID %s were already %s",
                       k->id,
                       is_saved ? "saved" : "discarded");
    }
    add_earlier_changes(k);
    remove_copies(k);
    (void)mkdir(cases_path(k->task, k->id, "", path), 0700);
    if (check_room(k, &why) != HA_OK || copy_all(k, true, &why) != HA_OK) {
        return list_unsaved(k, &why, is_new, said);
    }
    if (!k->has_data) {
        add_data(k);
    }
    if (write_files(k, NULL, is_new, &why) != HA_OK) {
        cases_remove(k->task, k->id);
        return list_unsaved(k, &why, is_new, said);
    }
    cases_remove(&waiting, k->id);
    return err_set(said,
                   HA_OK,
                   "saved %llu commits that the cluster does not have, with the ID %s; to see "
                   "them, run: hactl diverged",
                   (unsigned long long)k->commits.n,
                   k->id);
}

int
keep_diverged(const struct task *task, struct err *said)
{
    const char *mode = task->arguments[0];
    struct keeping k = {.task = task,
                        .has_data = strcmp(mode, "data") == 0,
                        .wants_data = strcmp(mode, "wal") != 0,
                        .is_urgent = strcmp(mode, "urgent") == 0,
                        .is_lossless = strcmp(task->arguments[1], "lossless") == 0};
    uint64_t most_lsn = UINT64_MAX;
    uint64_t seen_lsn = UINT64_MAX;
    int rc = strcmp(task->arguments[1], "by-hand") == 0 ? find_start_by_hand(task, &most_lsn, said)
                                                        : HA_OK;

    if (rc == HA_OK && !pg_lsn_parse(task->arguments[2], &seen_lsn)) {
        rc = err_set(said, HA_EINVAL, "%s is not a valid WAL position (LSN)", task->arguments[2]);
    }
    most_lsn = seen_lsn < most_lsn ? seen_lsn : most_lsn;
    rc = rc == HA_OK ? fork_find(task, most_lsn, &k.fork, said) : rc;
    if (rc == HA_OK && k.fork.n_segments > 0) {
        rc = count(&k, said);
    }
    if (rc == HA_OK && (k.commits.n > 0 || k.has_gaps)) {
        const uint64_t place[] = {k.fork.timeline, k.fork.lsn};

        (void)snprintf(k.id, sizeof k.id, "%08x", crc32c(k.commits.digest, place, sizeof place));
        rc = save(&k, said);
    } else if (rc == HA_OK) {
        (void)err_set(said,
                      HA_OK,
                      "nothing needs to be saved, because this member has no commits that the "
                      "cluster is missing");
    }
    commits_free(&k.commits);
    free(k.fork.segments);
    return rc;
}
