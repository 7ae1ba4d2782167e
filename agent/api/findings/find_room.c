/*
 * The findings about what one statement can do to the disks and the standbys (S6).
 */
#include <stdio.h>

#include "agent/api/findings/finders.h"
#include "store/state/reign_cause.h"

#define ORPHANS_LEAST (16U << 20)
#define LAG_LEAST (16U << 20)
#define STEP_DOWN_SHOWN_MS 900000
#define FREE_TO_DO                                                                                 \
    "Enlarge the disk, remove other files from it, or DROP or TRUNCATE a table. Delete nothing "   \
    "in PGDATA by hand."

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
    char backlog[64] = "";

    if (is_behind) {
        (void)snprintf(backlog,
                       sizeof backlog,
                       " and has yet to replay %llu MB of WAL",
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
        is_behind ? "Wait until that standby has caught up, and start any standby that is down. "
                    "If the problem remains, enlarge that disk or remove other files from it. "
                    "Delete nothing in PGDATA by hand."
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
    find_stage(f, ROOM_NO_ROWS, "Tables take no more rows");
}

void
find_reserve_reached(const struct finder *f)
{
    find_stage(f, ROOM_NO_LARGE, "Large statements fail");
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
                                      "A statement%s%s has failed for want of room on %s",
                                      room->failed_in[0] != 0 ? " in the database " : "",
                                      room->failed_in,
                                      m->name);

        finding_blame(finding, FINDING_CLUSTER);
        if (m->status.has_reserve) {
            finding_advise(finding,
                           "Correct that statement, or enlarge the disks. The log has it:",
                           "hactl log --postgres");
        } else {
            finding_advise(finding,
                           "The next one could stop all writes. So that it fails alone, type:",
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
                            "No statement is held to the room of %s: %s",
                            m->name,
                            st->is_room_unknown ? "its file system does not say how much is free"
                                                : "ha_fence cannot watch this build of PostgreSQL"),
                "Keep the data on a local file system such as ext4 or XFS (`df -T`), and use the "
                "PostgreSQL of Hawser's image or of Debian. Or watch the free space yourself, and "
                "type `hactl settings set HA_STATEMENT_RESERVE=off`.",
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
                    "%s has handed over, because %s; %s is the primary",
                    core->config.name,
                    core->sick.left_verdict == HEALTH_DISK_LOW ? "its disk was nearly full"
                                                               : "its data were damaged",
                    primary->name),
        "On the former primary's machine, enlarge a full disk (`df -h`), or replace one that has "
        "errors (`dmesg`). Delete nothing in PGDATA by hand. To see what happened when:",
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
            (void)snprintf(command, sizeof command, "hactl reinit %s --wait", m->name);
            finding_advise(
                finding_add(
                    f, m->address, "The disk of %s is full, so its standby is down", m->name),
                "Enlarge that disk, or remove other files; the standby then starts by itself. If "
                "the primary's data are smaller again, copy them anew:",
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
                            "PostgreSQL on %s ends soon after each start: FATAL: %s",
                            m->name,
                            m->status.pg.keeps_ending),
                "Repair what that error names; `hactl log --postgres` has the details. If it is a "
                "standby with damaged files, `hactl reinit NODE` copies the primary's data anew.",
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
        finding_advise(finding_add(f,
                                   NULL,
                                   "%llu MB of files on %s belong to no table",
                                   (unsigned long long)(bytes >> 20),
                                   most->name),
                       "A crash or a failover has left them. To check them again on each member, "
                       "and remove them, type:",
                       "hactl scrub remove-orphans --wait");
    }
}
