#include "agent/core/membership/guides.h"

#include <string.h>

#include "agent/core/membership/rules_admission.h"
#include "base/text.h"

#define LOST_MS 2000 /* without a leader: longer than an election */

bool
guides_may_call(const struct core *core, const char *address)
{
    const bool is_lost = core->raft.leader == 0 && mono_sub(core->now, core->led_at) >= LOST_MS;

    return (is_lost || core_self(core) == NULL) && !core_shuns(core, address) &&
           strcmp(address, core->config.address) != 0;
}

/* A caller that knows no later members is no member any more, or this agent would know it. */
static bool
knows_more(const struct core *core, const struct status *status)
{
    if (status->cluster_id == 0 || status->id == 0) {
        return false;
    }
    if (core->durable.cluster_id == 0) {
        return true;
    }
    return status->cluster_id == core->durable.cluster_id &&
           (status->era != core->durable.era
                ? status->era > core->durable.era
                : status->members_generation > core->state.members_generation);
}

bool
guides_note(struct guides *guides,
            const struct core *core,
            const char *address,
            const struct status *status)
{
    if (!guides_may_call(core, address) || !knows_more(core, status)) {
        return false;
    }
    (void)text_copy(guides->at[guides->next++ % HA_MEMBERS_MAX], HA_ADDRESS_MAX, address);
    guides->members_generation = status->members_generation;
    return true;
}

void
guides_dismiss(struct guides *guides, const struct core *core)
{
    if (state_member(&core->state, core->raft.leader) != NULL &&
        core->state.members_generation >= guides->members_generation) {
        memset(guides, 0, sizeof *guides);
    }
}
