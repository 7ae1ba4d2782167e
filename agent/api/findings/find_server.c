/*
 * The findings about one member's server and data, from that member's status.
 */
#include <stdio.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/finders.h"
#include "agent/core/lease/short_lease.h"
#include "agent/core/replication/rejoin.h"
#include "agent/core/replication/sound.h"
#include "agent/core/view/damage.h"
#include "base/command_name.h"
#include "base/quote.h"

#define WORDS_MAX (400 + COMMAND_NAME_MAX)

void
find_sick_servers(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && m->status.health > HEALTH_WELL) {
            json_t *finding =
                finding_warn(f, m->address, RULE_NONE, "%s", health_words(m->status.health));
            const bool is_low = m->status.health == HEALTH_DISK_LOW;

            finding_set_title(finding, "Unhealthy");
            put_text(finding_facts(finding), "title", "Sick"); /* programs select by this value */
            finding_advise(
                finding,
                is_low ? "Free space on that machine's disk, or enlarge it. Never delete files in "
                         "PostgreSQL's data directory manually."
                       : named_text(
                             "If PostgreSQL hangs, run `hactl restart NODE`. Otherwise, check the "
                             "data disk of that machine: enlarge it if it is full (`df -h`), mount "
                             "it if it is missing, or replace it if `dmesg` shows errors."),
                NULL);
            finding_blame(finding, is_low ? FINDING_CLUSTER : NULL);
        }
    }
}

void
find_stuck_processes(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && m->status.n_stuck != 0) {
            json_t *finding = finding_warn(
                f,
                m->address,
                RULE_NONE,
                "%u of PostgreSQL's processes are stopped or blocked, so some queries may hang",
                (unsigned)m->status.n_stuck);

            finding_set_title(finding, "Stuck");
            finding_advise(
                finding,
                named_text(
                    "To find the process, look for the line `stuck_process` in `hactl log`. If its "
                    "state is T (stopped), run `kill -CONT PID` in that member's container, or on "
                    "Debian on its machine. Otherwise, check that machine for disk errors "
                    "(`dmesg`), and restart the machine if the problem continues."),
                NULL);
        }
        if (m->is_fresh && m->status.rule == RULE_KILL_HANGS) {
            json_t *finding = finding_warn(f, m->address, RULE_KILL_HANGS, "%s", m->status.why);

            finding_set_title(finding, "Stuck");
        }
    }
}

void
find_failing_rebuilds(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && m->status.rule == RULE_CANNOT_COPY) {
            json_t *finding = finding_warn(f, m->address, RULE_CANNOT_COPY, "%s", m->status.why);

            finding_set_title(finding, "Cannot be rebuilt");
        } else if (m->is_fresh && m->status.rule == RULE_COPY_FAILED) {
            json_t *finding = finding_warn(f, m->address, RULE_COPY_FAILED, "%s", m->status.why);

            finding_set_title(finding, "Not rebuilt yet");
        }
    }
}

void
find_lost_wal(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && m->status.has_lost_wal) {
            json_t *finding = finding_warn(f,
                                           m->address,
                                           RULE_PRIMARY_LOST_WAL,
                                           "this server has lost changes (WAL) that it wrote while "
                                           "it was the primary; check its disk (rule %d)",
                                           RULE_PRIMARY_LOST_WAL);

            finding_set_title(finding, "WAL lost");
        }
    }
}

void
find_disks_filled_by_slots(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && m->status.pg.filling_slots[0] != 0) {
            json_t *finding =
                finding_warn(f,
                             m->address,
                             RULE_SLOTS_FILL_DISK,
                             "PostgreSQL cannot start, because WAL kept for the replication slots "
                             "%s has filled the disk (rule %d). Enlarge the disk, or discard those "
                             "slots by running: hactl " ADVICE_GIVE_UP_SLOTS,
                             m->status.pg.filling_slots,
                             RULE_SLOTS_FILL_DISK);

            finding_set_title(finding, "Disk full");
        }
    }
}

void
find_low_state_disks(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && m->status.is_state_disk_low) {
            json_t *finding = finding_warn(
                f,
                m->address,
                RULE_STATE_DISK_LOW,
                "the disk with the agent's state directory (HA_STATE_DIR) is nearly full. Free "
                "space on it, or the agent and PostgreSQL will stop (rule %d)",
                RULE_STATE_DISK_LOW);

            finding_set_title(finding, "State disk low");
        }
    }
}

/* For a damaged standby of a sound primary. */
static void
say_healing(const struct picture_member *m, char out[WORDS_MAX])
{
    const uint8_t phase = m->status.heal;

    if (phase == HEAL_AWAITS_SOURCE) {
        (void)snprintf(out,
                       WORDS_MAX,
                       "Hawser will copy the data again from the primary, after checking the "
                       "primary for corruption");
    } else if (phase == HEAL_COPIES) {
        (void)snprintf(out, WORDS_MAX, "Hawser is replacing the data with a new copy");
    } else {
        named_snprintf(
            out,
            WORDS_MAX,
            "%srun: hactl reinit %s",
            phase == HEAL_NOT_SPARED ? "Commits depend on this standby, so Hawser does not rebuild "
                                       "it automatically. To rebuild it anyway, "
            : phase == HEAL_NO_ROOM  ? "There is not enough disk space for a second copy of the "
                                       "data. To replace the data anyway, "
            : phase == HEAL_FAILED
                ? "Rebuilding this standby did not fix the problem. Read its log, and then "
                : "To replace the data with a new copy, ",
            quote_shell(m->name).text);
    }
}

/* An alert has no place for what to do, so its sentence ends with that. */
static void
alert_of_damage(const struct finder *f, const struct picture_member *m)
{
    const struct picture *p = f->picture;
    const struct picture_member *head = p->leader != NULL ? p->leader : p->standby_leader;
    const struct member *to = sound_successor(p->core, false);
    char repair[WORDS_MAX] =
        "The data can be repaired when a member with intact data is the primary";

    if (head != NULL && !damage_is_known(&head->status.pg)) {
        say_healing(m, repair);
    } else if (head == m && to != NULL && damage_is_healed(p->core)) {
        named_snprintf(repair,
                       sizeof repair,
                       "To move the primary to a member with intact data, run: hactl switchover %s",
                       quote_shell(to->name[0] != 0 ? to->name : to->address).text);
    } else if (head == m && to != NULL) {
        named_snprintf(
            repair,
            sizeof repair,
            "To repair this, first run `hactl switchover %s`, and then run: hactl reinit %s",
            quote_shell(to->name[0] != 0 ? to->name : to->address).text,
            quote_shell(m->name).text);
    } else if (head != NULL && !damage_spares_a_member(p->core)) {
        (void)snprintf(
            repair,
            sizeof repair,
            "No member is known to have intact data, so Hawser does not replace any data");
    }
    json_t *finding = finding_warn(f,
                                   m->address,
                                   RULE_DATA_DAMAGED,
                                   "corrupted data was found (rule %d): %s. %s",
                                   RULE_DATA_DAMAGED,
                                   m->status.pg.damage,
                                   repair);

    finding_set_title(finding, "Damaged");
}

void
find_damage(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && damage_is_known(&m->status.pg)) {
            alert_of_damage(f, m);
        }
    }
}

void
find_failed_scrubs(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        if (find_is_comparable(f->picture, m) && m->status.pg.scrub.failure[0] != 0) {
            (void)finding_warn(f,
                               m->address,
                               RULE_SCRUB_FAILED,
                               "Hawser could not finish its background check for corrupted data "
                               "(scrub) on this member (rule %d): %s",
                               RULE_SCRUB_FAILED,
                               m->status.pg.scrub.failure);
        }
    }
}

void
find_lost_slots(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        const struct pg_lost_slots *lost = &m->status.pg.lost_slots;
        const uint16_t rule = lost->are_given_up ? RULE_SLOTS_GIVEN_UP : RULE_SLOTS_LOST;

        if (find_is_comparable(f->picture, m) && lost->n > 0) {
            (void)finding_warn(f,
                               m->address,
                               rule,
                               lost->are_given_up
                                   ? "Hawser discarded the replication slots %s on this member, "
                                     "because their WAL was about to fill the disk (rule %u)"
                                   : "this member has lost the replication slots %s (rule %u)",
                               lost->names,
                               (unsigned)rule);
        }
    }
}

/* What a silent member has kept is still there, so its last status counts. */
void
find_diverged(const struct finder *f)
{
    const struct state *s = &f->picture->core->state;

    EACH_MEMBER(m, f->picture)
    {
        const struct pg_diverged_facts *d = &m->status.pg.diverged;
        const uint16_t rule = d->n_unsaved > 0 ? RULE_DIVERGED_UNSAVED : RULE_DIVERGED_KEPT;

        if (s->cluster_id == 0 || !m->is_known || d->n_cases == 0) {
            continue;
        }
        const bool is_harmless =
            rejoin_were_left_without_loss(s, d->first_timeline, d->last_timeline);
        json_t *finding = finding_warn(
            f,
            m->address,
            rule,
            "this member %s %llu %s missing from the current database (rule %u); %s",
            d->n_unsaved > 0 ? "cannot completely save" : "has saved",
            (unsigned long long)d->n_commits,
            d->n_commits == 1 ? "commit that is" : "commits that are",
            (unsigned)rule,
            is_harmless ? "no client received a confirmation for these commits, unless it had "
                          "lowered synchronous_commit"
                        : "clients may have received a confirmation for these commits");

        if (is_harmless && d->n_unsaved == 0) {
            finding_set_note(
                finding,
                "nothing, except for commits of sessions that had lowered synchronous_commit");
        }
    }
}

void
find_foreign_data(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        const struct state *s = &f->picture->core->state;
        const uint64_t sysid = m->status.pg.sysid;

        if (find_is_comparable(f->picture, m) && s->sysid != 0 && sysid != 0 && sysid != s->sysid &&
            sysid != s->upgrade.old_sysid) {
            json_t *finding = finding_warn(
                f,
                m->address,
                RULE_NONE,
                "the data directory of this member belongs to a different PostgreSQL cluster");

            finding_advise(
                finding,
                named_text(
                    "If `hactl explain NODE` shows that the member is already copying this "
                    "cluster's data, wait. If the wrong volume is mounted, mount the right one. "
                    "Otherwise, stop the agent, move its data directory (PGDATA) to a safe place, "
                    "and start the agent again. It then copies this cluster's data."),
                NULL);
        }
    }
}

void
find_late_renewal(const struct finder *f)
{
    const struct core *core = f->picture->core;

    if (short_lease_doubt(core) == SHORT_LEASE_LATE_RENEWAL) {
        json_t *finding = finding_warn(
            f,
            core->config.address,
            RULE_NONE,
            "fast failover is temporarily off, so a failover would take longer: the primary needed "
            "%u ms to contact the other members, which is too slow for HA_SHORT_LEASE_MS=%u",
            core->short_lease.late_ms,
            core->config.short_lease_ms);

        finding_advise(
            finding,
            named_text(
                "If this is rare, no action is needed. If the warning stays, run `hactl settings "
                "set HA_SHORT_LEASE_MS=N`, where N is four times the delay in this warning."),
            NULL);
    }
}

void
find_many_failovers(const struct finder *f)
{
    const struct core *core = f->picture->core;

    if (short_lease_doubt(core) == SHORT_LEASE_MANY_FAILOVERS) {
        json_t *finding = finding_warn(f,
                                       core->config.address,
                                       RULE_NONE,
                                       "fast failover is temporarily off, so a failover would take "
                                       "longer: there were %u failovers in %d minutes",
                                       short_lease_count_failovers(core),
                                       SHORT_LEASE_CALM_MINUTES);

        finding_advise(
            finding,
            named_text("To see when the failovers happened, run `hactl history`. Check for packet "
                       "loss between the machines (`ping`), and for paused virtual machines. To "
                       "tolerate short interruptions, at the cost of slower failovers, run `hactl "
                       "settings set HA_SHORT_LEASE_MS=0`."),
            NULL);
    }
}
