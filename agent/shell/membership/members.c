/* Whom the link and PostgreSQL know: all that the environment and the cluster list. */
#include <stdio.h>
#include <string.h>

#include "agent/core/membership/rules_admission.h"
#include "agent/core/view/readers.h"
#include "agent/shell/agent.h"

static void
add_member(struct agent *agent, const char *address)
{
    if (address[0] == 0 || core_shuns(&agent->core, address) ||
        strcmp(address, agent->config.core.address) == 0 ||
        agent->n_members == HA_COUNT_OF(agent->members)) {
        return;
    }
    for (size_t i = 0; i < agent->n_members; i++) {
        if (strcmp(agent->members[i], address) == 0) {
            return;
        }
    }
    (void)snprintf(agent->members[agent->n_members++], HA_ADDRESS_MAX, "%s", address);
}

void
agent_follow_members(struct agent *agent)
{
    const struct declaration *d = &agent->config.core.declaration;
    const char *addresses[HA_COUNT_OF(agent->members)];
    size_t n_databases = 0;

    agent->n_members = 0;
    /* Those that are on their way out too: until that is settled a reign is opened with their word
     * as well. And those that are declared: they ask before they are members. */
    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        add_member(agent, agent->core.state.members[i].address);
    }
    for (size_t i = 0; i < agent->core.state.declaration.n_members; i++) {
        add_member(agent, agent->core.state.declaration.members[i].address);
    }
    for (size_t i = 0; i < d->n_members; i++) {
        add_member(agent, d->members[i].address);
    }
    for (size_t i = 0; i < agent->n_members; i++) {
        addresses[i] = agent->members[i];
    }
    peer_set_members(agent->link, addresses, agent->n_members);
    death_file_set_members(&agent->death, addresses, agent->n_members);
    for (size_t i = 0; i < agent->n_members; i++) {
        /* Readers have little to say to each other, and their connections would be the square. */
        peer_set_dormant(agent->link,
                         agent->members[i],
                         core_is_reader(&agent->core) &&
                             core_is_reader_at(&agent->core, agent->members[i]));
        /* A witness has no PostgreSQL: a slot for it would hold back WAL without end. */
        if (!core_is_witness(&agent->core, agent->members[i])) {
            addresses[n_databases++] = agent->members[i];
        }
    }
    if (agent->postgres != NULL) {
        postgres_set_members(agent->postgres, addresses, n_databases);
    }
}
