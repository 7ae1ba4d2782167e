#include "agent/core/view/tags.h"

#include <string.h>

#include "agent/core/view/damage.h"

bool
tags_stand_aside(const struct core_config *config)
{
    return config->delay_ms != 0 || config->upstream[0] != 0;
}

bool
tags_are_nosync(const struct core_config *config)
{
    return config->is_nosync || tags_stand_aside(config);
}

enum lack
tags_lack(const struct core *core, const struct pg_facts *pg)
{
    if (pg->lacks[0] == 0) {
        return LACK_NONE;
    }
    const struct peer_view *holder = core_peer(core, core->state.holder);
    const char *of_primary = core_is_holder(core) ? core->pg.lacks
                             : holder != NULL     ? holder->status.pg.lacks
                                                  : "";

    return strcmp(pg->lacks, of_primary) == 0 ? LACK_SHARED : LACK_OWN;
}

void
tags_say(const struct core *core, struct status *status)
{
    const struct core_config *config = &core->config;
    /* As tags, so that the gateways also pass this server over. */
    const bool is_closed = core->pg.rejects_clients;
    const bool is_damaged =
        damage_is_known(&core->pg) && core->pg.is_in_recovery && damage_spares_a_member(core);
    const bool is_stale = config->is_unfenced && !core_is_holder(core) && config->has_fresh_reads;
    /* Tags choose among members, and a forced recovery leaves no choice. */
    const bool is_forced = core->state.era != 0 && consent_forces(&core->state, config->address);

    status->is_nofailover =
        ((config->is_nofailover || tags_stand_aside(config)) && !is_forced) || is_closed;
    status->is_nosync = tags_are_nosync(config);
    status->is_noloadbalance = config->is_noloadbalance || config->delay_ms != 0 || is_closed ||
                               pg_reads_fail(core->pg.reads) || is_damaged || is_stale ||
                               tags_lack(core, &core->pg) == LACK_OWN;
    status->is_clonefrom = config->is_clonefrom;
    status->is_cascaded = config->upstream[0] != 0;
    status->delay_ms = config->delay_ms;
    status->priority = config->priority;
}

const char *
tags_why_no_failover(const struct status *status)
{
    if (!status->is_nofailover) {
        return NULL;
    }
    if (status->pg.rejects_clients) {
        return "it rejects all clients (rule 620)";
    }
    if (status->delay_ms != 0) {
        return "it has the tag delay";
    }
    return status->is_cascaded ? "it has the tag upstream" : "it has the tag nofailover";
}

bool
tags_forbid_sync(const struct core *core, const struct member *member)
{
    const struct peer_view *p = core_peer(core, member->id);

    for (size_t i = 0; i < HA_MEMBERS_MAX && core->config.nosync[i][0] != 0; i++) {
        if (strcmp(core->config.nosync[i], member->address) == 0) {
            return true;
        }
    }
    return p != NULL && p->is_heard && p->status.id == member->id && p->status.is_nosync;
}
