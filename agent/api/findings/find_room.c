/*
 * The findings about what one statement can do to the disks and the standbys (S6).
 */
#include <stdio.h>

#include "agent/api/findings/finders.h"
#include "base/command_name.h"
#include "store/state/reign_cause.h"

#define ORPHANS_LEAST (16U << 20)
#define LAG_LEAST (16U << 20)
#define STEP_DOWN_SHOWN_MS 900000
#define FREE_TO_DO                                                                                 \
    "Enlarge the disk, remove other files from it, or DROP or TRUNCATE a table. Never delete "     \
    "files in PostgreSQL's data directory (PGDATA) manually."

/* The member whose disk has put the primary at that stage; NULL at any other stage. */
static const struct picture_member *
fullest_at(const struct picture *p, enum room_stage stage)
{
    if (p->leader == NULL || p->leader->status.pg.room.stage != stage) {
        return NULL;
    }
    const size_t place = p->leader->status.pg.room.fullest;
    const struct picture_member *m =
        place == 0 || place > HA_MEMBER_SLOTS
            ? NULL
            : picture_member_at(p, p->core->state.members[place - 1].address);

    return m != NULL ? m : p->leader;
}

/* The primary also counts the space that a standby will need for what it has yet to replay. */
static void
add_short_standby(const struct finder *f, const struct picture_member *m, const char *what)
{
    const uint64_t lsn = f->picture->leader->status.pg.lsn;
    const uint64_t replayed = m->status.pg.replay_lsn;
    const bool is_behind = lsn >= replayed + LAG_LEAST;
    char backlog[96] = "";

    if (is_behind) {
        (void)snprintf(backlog,
                       sizeof backlog,
                       " and needs some of it for %llu MB of pending changes (WAL)",
                       (unsigned long long)((lsn - replayed) >> 20));
    }
    finding_advise(
        finding_add(f,
                    NULL,
                    "%s, because commits need the standby %s, which has %llu MB of free disk "
                    "space%s",
                    what,
                    m->name,
                    (unsigned long long)(m->status.disk_free >> 20),
                    backlog),
        is_behind ? "Wait until that standby has caught up, and start any standby that is down. If "
                    "the problem remains, enlarge that disk or remove other files from it. Never "
                    "delete files in PostgreSQL's data directory (PGDATA) manually."
                  : FREE_TO_DO,
        NULL);
}

/* Equal disks take turns at being the fullest, so the finding is about the cluster. */
static void
find_stage(const struct finder *f, enum room_stage stage, const char *what)
{
    const struct picture_member *m = fullest_at(f->picture, stage);

    if (m != NULL && m != f->picture->leader) {
        add_short_standby(f, m, what);
    } else if (m != NULL) {
        finding_advise(finding_add(f,
                                   NULL,
                                   "%s, because the disk of %s has only %llu MB free",
                                   what,
                                   m->name,
                                   (unsigned long long)(m->status.disk_free >> 20)),
                       FREE_TO_DO,
                       NULL);
    }
}

void
find_no_room(const struct finder *f)
{
    find_stage(f, ROOM_NO_ROWS, "Hawser blocks statements that add rows");
}

void
find_reserve_reached(const struct finder *f)
{
    find_stage(f, ROOM_NO_LARGE, "Hawser blocks statements that write a lot of data");
}

void
find_failed_statements(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        const struct room_facts *room = &m->status.pg.room;

        if (!m->is_fresh || !room->has_failed || m->status.pg.run != PG_RUN_UP) {
            continue;
        }
        json_t *finding = finding_add(f,
                                      m->address,
                                      "A statement%s%s failed because %s ran out of disk space",
                                      room->failed_in[0] != 0 ? " in the database " : "",
                                      room->failed_in,
                                      m->name);

        finding_blame(finding, FINDING_CLUSTER);
        if (m->status.has_reserve) {
            finding_advise(finding,
                           "Change that statement so that it writes less data, or enlarge the "
                           "disks. To find the statement in the log, run:",
                           "hactl log --postgres");
        } else {
            finding_advise(finding,
                           "Another large statement could fill the disk and stop all writes. To "
                           "reserve disk space so that only the large statement fails, run:",
                           "hactl settings set HA_STATEMENT_RESERVE=auto");
        }
    }
}

void
find_unknown_room(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        const struct status *st = &m->status;

        if (!m->is_fresh || !st->has_reserve) {
            continue;
        }
        if (st->is_room_unknown || st->pg.room.stage == ROOM_UNWATCHED) {
            finding_advise(
                finding_add(f,
                            m->address,
                            "Hawser cannot stop a large statement from filling the disk of %s: %s",
                            m->name,
                            st->is_room_unknown ? "its file system does not report the free space"
                                                : "Hawser's module ha_fence cannot monitor writes "
                                                  "in this build of PostgreSQL"),
                named_text("Store the data on a local file system such as ext4 or XFS (check with "
                           "`df -T`), and use the PostgreSQL from Hawser's image or from Debian. "
                           "Or monitor the free space yourself, and turn this protection off with "
                           "`hactl settings set HA_STATEMENT_RESERVE=off`."),
                NULL);
        }
    }
}

/* The history has a switchover like any other, so only the former primary knows that nobody has
 * asked for it. */
void
find_step_down(const struct finder *f)
{
    const struct core *core = f->picture->core;
    const struct reign_row *next = state_reign(&core->state, core->sick.left_reign + 1);
    const struct picture_member *primary = f->picture->leader;

    if (core->sick.left_reign == 0 || next == NULL || primary == NULL || primary->is_self ||
        core->state.reign != next->reign || reign_cause_of(next) != REIGN_CAUSE_PLANNED ||
        f->picture->wall_ms > next->wall_ms + STEP_DOWN_SHOWN_MS) {
        return;
    }
    finding_advise(
        finding_add(f,
                    core->config.address,
                    "%s has stopped being the primary, because %s. The new primary is %s",
                    core->config.name,
                    core->sick.left_verdict == HEALTH_DISK_LOW ? "its disk was nearly full"
                                                               : "it had corrupted data",
                    primary->name),
        "On the old primary's machine, enlarge the disk if it is full (`df -h`), or replace it if "
        "it has errors (`dmesg`). Never delete files in PostgreSQL's data directory (PGDATA) "
        "manually. To see the sequence of events, run:",
        "hactl events");
}

void
find_full_standbys(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        const struct status *st = &m->status;
        char command[HA_NAME_MAX + 32];

        if (m->is_fresh && st->pg.room.is_full && st->rule == RULE_STANDBY_DOES_NOT_START) {
            (void)snprintf(command, sizeof command, UNNAMED("hactl reinit %s --wait"), m->name);
            finding_advise(
                finding_add(f,
                            m->address,
                            "The disk of the standby %s is full, so PostgreSQL has stopped there",
                            m->name),
                "Enlarge that disk, or remove other files from it. The standby then starts "
                "automatically. If the database on the primary has become smaller again, you can "
                "instead replace the standby's data with a new copy:",
                command);
        }
    }
}

void
find_ending_servers(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && m->status.pg.keeps_ending[0] != 0 && !m->status.pg.room.is_full) {
            finding_advise(
                finding_add(f,
                            m->address,
                            "PostgreSQL on %s keeps exiting soon after it starts: FATAL: %s",
                            m->name,
                            m->status.pg.keeps_ending),
                named_text("Fix the cause of that error. To see the details, run `hactl log "
                           "--postgres`. If the server is a standby with damaged files, `hactl "
                           "reinit NODE` replaces its data with a new copy from the primary."),
                NULL);
        }
    }
}

/* Standbys have the same files, and find them each in its own scrub. */
void
find_orphaned_files(const struct finder *f)
{
    const struct picture_member *most = NULL;
    uint64_t bytes = ORPHANS_LEAST;

    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && m->status.pg.scrub.orphan_bytes >= bytes) {
            most = m;
            bytes = m->status.pg.scrub.orphan_bytes;
        }
    }
    if (most != NULL) {
        finding_advise(
            finding_add(
                f,
                NULL,
                "%llu MB of disk space on %s is wasted by database files that no table uses",
                (unsigned long long)(bytes >> 20),
                most->name),
            "A crash or a failover left these files behind. To check them again on each member and "
            "remove them, run:",
            "hactl scrub remove-orphans --wait");
    }
}
