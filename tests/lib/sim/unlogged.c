/*
 * Unlogged tables, whose conversion takes the world's time for it. That may be longer than any
 * switchover waits.
 */
#include "tests/lib/sim/sim.h"

#define TABLE_BYTES (1U << 20)

void
unlogged_tell(struct sim_node *n, const struct unlogged_wish *wish)
{
    if (wish->id != 0 && (n->pg.is_in_recovery || !core_is_holder(&n->core))) {
        sim_violation(n->sim, n, "converts unlogged tables, though it is not the primary");
    }
    n->pg.unlogged = (struct sim_unlogged){wish->id, n->sim->now + n->sim->convert_us};
    if (wish->id != 0 && n->sim->convert_us != 0) {
        agent_push(n, SIM_FACTS, n->sim->convert_us, 0);
    }
}

void
unlogged_facts(const struct sim_node *n, struct pg_facts *f)
{
    f->has_unlogged_rows = n->sim->convert_us != 0 && !n->pg.is_in_recovery;
    f->unlogged.bytes = f->has_unlogged_rows ? TABLE_BYTES : 0;
    f->unlogged.answered = n->sim->now >= n->pg.unlogged.done_at ? n->pg.unlogged.id : 0;
}
