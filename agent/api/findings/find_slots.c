/*
 * The findings about logical replication slots that a change of the primary would lose.
 */
#include "agent/api/findings/finders.h"
#include "base/command_name.h"

#define FAILOVER_SLOTS_SINCE 17 /* major version */

static bool
is_possible_successor(const struct picture *p, const struct picture_member *m)
{
    return m != p->leader && m->kind == MEMBER_DATABASE;
}

static size_t
count_successors(const struct picture *p)
{
    size_t n = 0;

    EACH_MEMBER(m, p)
    {
        n += is_possible_successor(p, m);
    }
    return n;
}

/* With manual failover, the standbys can wait for a restarted primary: governor_awaits_return(). */
static bool
does_reboot_move_primary(const struct picture *p)
{
    const struct core *core = p->core;

    if (core->state.declaration.failover != FAILOVER_DECLARED) {
        return true;
    }
    return core->config.on_stop == ON_STOP_HANDOVER &&
           (core->config.on_return == ON_RETURN_NEVER || core_majority(core) >= p->n);
}

void
find_slots_at_risk(const struct finder *f)
{
    const struct picture *p = f->picture;

    if (p->leader == NULL || p->leader->status.pg.logical_slots[0] == '\0' ||
        count_successors(p) == 0 || !does_reboot_move_primary(p)) {
        return;
    }
    json_t *finding =
        finding_add(f,
                    NULL,
                    "These logical replication slots will be lost at the next reboot or update "
                    "of the primary, because they are not failover slots: %s",
                    p->leader->status.pg.logical_slots);

    finding_set_label(finding);
    if (p->leader->status.pg.version < FAILOVER_SLOTS_SINCE) {
        finding_advise(
            finding,
            named_text(
                "A slot keeps changes for a program that reads them, such as Debezium. If you no "
                "longer use that program, run `SELECT "
                "pg_catalog.pg_drop_replication_slot('NAME')`. If the program can copy all data "
                "again after a reboot, no action is needed. Otherwise, upgrade to PostgreSQL 17 or "
                "later with `hawser upgrade`, and create the slots again with the option "
                "`failover`. Until then, `hactl settings set HA_FAILOVER=declared` keeps the slots "
                "during a reboot of up to two minutes, but turns off automatic failover."),
            NULL);
        return;
    }
    finding_advise(finding,
                   "A slot needs PostgreSQL's option `failover = true` (in Debezium, "
                   "`slot.failover=true`). To convert all slots without losing changes, run:",
                   "hactl settings set hawser.failover_slots=all");
}

/* One standby with all copies is enough, because a planned stop chooses that standby. */
void
find_uncopied_slots(const struct finder *f)
{
    const struct picture *p = f->picture;
    const char *names = NULL;

    EACH_MEMBER(m, p)
    {
        const uint8_t n = m->status.pg.n_slots_uncopied;

        if (p->leader == NULL || !is_possible_successor(p, m) || !m->is_fresh ||
            !m->status.pg.is_streaming) {
            continue;
        }
        if (n == 0 || n == PG_SLOTS_UNCHECKED) {
            return;
        }
        names = m->status.pg.logical_slots;
    }
    if (names != NULL) {
        json_t *finding = finding_add(f,
                                      NULL,
                                      "No standby has a usable copy of the logical replication "
                                      "slots %s yet, so a reboot of the primary could lose them",
                                      names);

        finding_set_label(finding);
        finding_advise(
            finding,
            named_text("A slot records how far a program, such as Debezium, has read the "
                       "database's changes. A rebuilt standby can copy the slot only when that "
                       "program has caught up, so check that it is running. Also check that `hactl "
                       "settings list hot_standby_feedback` does not show `off`."),
            NULL);
    }
}
