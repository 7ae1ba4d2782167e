/*
 * The findings about one member's server and data, from that member's status.
 */
#include <stdio.h>

#include "agent/api/findings/finders.h"
#include "agent/core/lease/short_lease.h"
#include "agent/core/replication/rejoin.h"
#include "agent/core/replication/sound.h"
#include "agent/core/view/damage.h"
#include "base/level.h"

#define WORDS_MAX 200

void
find_sick_servers(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && m->status.health > HEALTH_WELL) {
            json_t *finding =
                finding_warn(f, m->address, RULE_NONE, "%s", health_text(m->status.health));
            const bool is_low = m->status.health == HEALTH_DISK_LOW;

            finding_set_title(finding, "Sick");
            finding_advise(
                finding,
                is_low ? "Make room on that machine's disk, or enlarge it. Remove nothing "
                         "in PostgreSQL's directory."
                       : "If the server hangs, type `hactl restart NODE`. Otherwise repair the "
                         "data disk of that machine: enlarge it if it is full (`df -h`), mount it "
                         "if it is gone, or replace it if `dmesg` shows errors.",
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
            json_t *finding = finding_warn(f,
                                           m->address,
                                           RULE_NONE,
                                           "%u of PostgreSQL's processes are stopped or blocked",
                                           (unsigned)m->status.n_stuck);

            finding_set_title(finding, "Stuck");
            finding_advise(
                finding,
                "In `hactl log`, the line `stuck_process` names one. If its state is T, type `kill "
                "-CONT PID` in that member's container, or on Debian its machine. Otherwise look "
                "for disk errors there (`dmesg`), and restart the machine if it lasts.",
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
            json_t *finding = finding_warn(
                f, m->address, RULE_CANNOT_COPY, "%s (its log says how to fix it)", m->status.why);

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
            json_t *finding = finding_warn(
                f,
                m->address,
                RULE_PRIMARY_LOST_WAL,
                "its data lack WAL that it wrote as the primary; check its disk (rule %d)",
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
            json_t *finding = finding_warn(f,
                                           m->address,
                                           RULE_SLOTS_FILL_DISK,
                                           "WAL for the slots %s keeps it from starting (rule %d); "
                                           "enlarge the disk, or type: hactl " ADVICE_GIVE_UP_SLOTS,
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
                "its agent ends when the disk of HA_STATE_DIR is full; free space there (rule %d)",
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
        (void)snprintf(out, WORDS_MAX, "it is rebuilt when the primary has passed a scrub");
    } else if (phase == HEAL_COPIES) {
        (void)snprintf(out, WORDS_MAX, "it is being rebuilt");
    } else {
        (void)snprintf(out,
                       WORDS_MAX,
                       "%stype: hactl reinit %s",
                       phase == HEAL_NOT_SPARED ? "commits depend on it; to rebuild it anyway, "
                       : phase == HEAL_NO_ROOM  ? "no room for a second copy; to replace its data, "
                       : phase == HEAL_FAILED   ? "a rebuild has not cured it; see its log, then "
                                                : "",
                       m->name);
    }
}

/* An alert has no place for what to do, so its sentence ends with that. */
static void
alert_of_damage(const struct finder *f, const struct picture_member *m)
{
    const struct picture *p = f->picture;
    const struct picture_member *head = p->leader != NULL ? p->leader : p->standby_leader;
    const struct member *to = sound_successor(p->core, false);
    char repair[WORDS_MAX] = "it can be repaired when a sound member is the primary";

    if (head != NULL && !damage_is_known(&head->status.pg)) {
        say_healing(m, repair);
    } else if (head == m && to != NULL && damage_is_healed(p->core)) {
        (void)snprintf(repair,
                       sizeof repair,
                       "type: hactl switchover %s",
                       to->name[0] != 0 ? to->name : to->address);
    } else if (head == m && to != NULL) {
        (void)snprintf(repair,
                       sizeof repair,
                       "type: hactl switchover %s, and then: hactl reinit %s",
                       to->name[0] != 0 ? to->name : to->address,
                       m->name);
    } else if (head != NULL && !damage_spares_a_member(p->core)) {
        (void)snprintf(repair, sizeof repair, "no member is sound, so nothing is replaced");
    }
    json_t *finding = finding_warn(f,
                                   m->address,
                                   RULE_DATA_DAMAGED,
                                   "damaged data (rule %d): %s; %s",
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
                               "its scrub was given up (rule %d): %s",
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
            (void)finding_warn(
                f,
                m->address,
                rule,
                lost->are_given_up
                    ? "it has given up the replication slots %s to save its disk (rule %u)"
                    : "it has lost the replication slots %s (rule %u)",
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
            "it %s %llu %s not in the cluster's history (rule %u); %s",
            d->n_unsaved > 0 ? "cannot save all of" : "keeps",
            (unsigned long long)d->n_commits,
            d->n_commits == 1 ? "commit that is" : "commits that are",
            (unsigned)rule,
            is_harmless ? "no client was told of any, unless it had lowered synchronous_commit"
                        : "whether a client was told of any is not known");

        if (is_harmless && d->n_unsaved == 0) {
            finding_set_note(finding, "no commit that waited for a standby");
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
            json_t *finding =
                finding_warn(f, m->address, RULE_NONE, "its data belong to another cluster");

            finding_advise(
                finding,
                "That machine has another database's volume: mount the right one. Or stop its "
                "agent, move its PGDATA away (keep it), and start the agent, which then copies "
                "this cluster's data. If `hactl explain NODE` says that it copies already, wait.",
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
            "failover has slowed down: a renewal took %u ms, too long for HA_SHORT_LEASE_MS=%u",
            core->short_lease.late_ms,
            core->config.short_lease_ms);

        finding_advise(finding,
                       "Nothing, if this is rare. If it lasts, raise HA_SHORT_LEASE_MS to four "
                       "times what the renewal took: `hactl settings set HA_SHORT_LEASE_MS=N`.",
                       NULL);
    }
}

void
find_many_failovers(const struct finder *f)
{
    const struct core *core = f->picture->core;

    if (short_lease_doubt(core) == SHORT_LEASE_MANY_FAILOVERS) {
        json_t *finding =
            finding_warn(f,
                         core->config.address,
                         RULE_NONE,
                         "failover has slowed down: there were %u failovers in %d minutes",
                         short_lease_count_failovers(core),
                         SHORT_LEASE_CALM_MINUTES);

        finding_advise(finding,
                       "`hactl history` has the times: look for lost packets between the machines "
                       "(`ping`), or for paused virtual machines. To sit out short gaps, at the "
                       "price of slower failovers, type `hactl settings set HA_SHORT_LEASE_MS=0`.",
                       NULL);
    }
}
