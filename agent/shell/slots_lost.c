#include "agent/shell/slots_lost.h"

#include <stdio.h>

#include "agent/shell/journal.h"

void
agent_slots_lost_follow(struct agent *agent)
{
    const struct core *core = &agent->core;
    const struct pg_lost_slots *lost = &core->pg.lost_slots;

    if (lost->n_news <= agent->n_slot_losses) {
        return;
    }
    const uint16_t rule = lost->is_newest_given_up ? RULE_SLOTS_GIVEN_UP : RULE_SLOTS_LOST;
    struct cluster_event e = {.kind = HAPPENED_SLOT_LOST,
                              .rule = rule,
                              .reign = core->state.reign,
                              .wall_ms = core->wall_ms,
                              .is_announced_here = true};

    agent->n_slot_losses = lost->n_news;
    (void)snprintf(e.subject, sizeof e.subject, "%s", core->config.name);
    (void)snprintf(e.text,
                   sizeof e.text,
                   "%s has %s these replication slots: %s",
                   e.subject,
                   lost->is_newest_given_up ? "dropped" : "lost",
                   lost->newest);
    log_write_rule(LOG_LEVEL_ERROR,
                   rule,
                   "slots",
                   "replication slots were lost or dropped, so the clients that used them must be "
                   "set up again");
    journal_add(agent, &e);
}
