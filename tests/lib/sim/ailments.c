/* What an agent sees of a server that has an ailment. What it does to operations and to streaming
 * is in postgres.c. */
#include <stdio.h>

#include "tests/lib/sim/sim.h"

static void
of_running(const struct sim_node *n, struct pg_facts *f)
{
    if (n->ails[AIL_LOGINS_LOCKED] || n->ails[AIL_SWEPT]) {
        f->logins = n->ails[AIL_SWEPT] ? PG_LOGINS_SWEPT : PG_LOGINS_LOCKED;
    }
    f->detours = (uint8_t)((n->ails[AIL_SUPERUSER] ? PG_DETOUR_ROLE : 0) |
                           (n->ails[AIL_DATABASE] ? PG_DETOUR_DATABASE : 0));
    f->fails_gateways = n->ails[AIL_GATEWAY_ROLES];
    if (n->ails[AIL_SETTING_REFUSED]) {
        (void)snprintf(f->refused, sizeof f->refused, "shared_buffers");
    }
    if (!f->is_in_recovery) {
        return;
    }
    f->lacks_snapshot = n->ails[AIL_NO_SNAPSHOT];
    f->n_slots_uncopied = n->n_slots_uncopied;
    f->logical_slots[0] = n->knows_logical_slot ? 's' : '\0';
    f->misses_wal |= n->ails[AIL_WAL_REMOVED] && f->upstream[0] != '\0';
    if (f->replay == PG_REPLAY_RUNS && (n->ails[AIL_REPLAY_BLOCKED] || n->ails[AIL_DELAYED])) {
        f->replay = n->ails[AIL_DELAYED] ? PG_REPLAY_DELAYED : PG_REPLAY_BLOCKED;
    }
}

void
ailments_facts(const struct sim_node *n, struct pg_facts *f)
{
    if (f->run == PG_RUN_UP) {
        of_running(n, f);
    } else if (f->run == PG_RUN_STARTING && n->ails[AIL_MUCH_TO_REPLAY]) {
        (void)snprintf(f->recovery, sizeof f->recovery, "40 MB/s, 300 MB left");
    } else if (f->run == PG_RUN_STOPPED && n->ails[AIL_UNREADABLE]) {
        *f = (struct pg_facts){.run = PG_RUN_STOPPED,
                               .data = PG_DATA_DAMAGED,
                               .version = f->version,
                               .exit_status = f->exit_status,
                               .work = f->work};
    }
}

bool
ailments_refuse_senders(const struct sim_node *n)
{
    return n->ails[AIL_NO_SNAPSHOT] && n->pg.is_in_recovery;
}
