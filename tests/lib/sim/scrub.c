/*
 * A simulated scrub: it takes a fixed time, and finds a bad page that nobody has read.
 */
#include "tests/lib/sim/sim.h"

#define SCRUB_US (5000 * SIM_MS)

void
scrub_tell(struct sim_node *n, const struct scrub_wish *wish)
{
    struct sim_scrub *s = &n->pg.scrub;

    if (wish->order == SCRUB_RUN && s->wish.order != SCRUB_RUN) {
        s->ends_at = n->sim->now + SCRUB_US;
    }
    s->wish = *wish;
}

void
scrub_go_on(struct sim_node *n)
{
    struct sim_scrub *s = &n->pg.scrub;

    if (s->wish.order != SCRUB_RUN || n->pg.run != PG_RUN_UP || n->sim->now < s->ends_at ||
        s->hangs) {
        return;
    }
    s->wish.order = SCRUB_OFF;
    s->facts.n_ended++;
    if (s->has_unread_bad_page) {
        n->pg.has_bad_page = true;
    } else {
        s->facts.passed_s = s->facts.since_s = (uint64_t)(n->sim->now / SIM_MS) / 1000 + 1;
        s->facts.is_unproven = false;
    }
}

void
scrub_on_copy(struct sim_node *n, const struct sim_node *from)
{
    struct sim_scrub *s = &n->pg.scrub;

    s->facts.passed_s = 0;
    s->facts.is_unproven = s->facts.is_unproven || n->pg.has_bad_page;
    s->has_unread_bad_page = from->pg.scrub.has_unread_bad_page || from->pg.has_bad_page;
    n->pg.has_bad_page = false;
}
