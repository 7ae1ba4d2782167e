#include "agent/core/view/damage.h"

static bool
runs_sound(const struct core *core, const struct pg_facts *pg)
{
    return pg->run == PG_RUN_UP && pg->sysid == core->state.sysid && !damage_is_known(pg);
}

bool
damage_spares_a_member(const struct core *core)
{
    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (peer_is_fresh(core, p) && runs_sound(core, &p->status.pg)) {
            return true;
        }
    }
    return runs_sound(core, &core->pg);
}

bool
damage_is_at_holder(const struct core *core)
{
    const struct peer_view *holder = core_peer(core, core->state.holder);

    return peer_is_fresh(core, holder) && damage_is_known(&holder->status.pg);
}

bool
damage_bars_switchover(const struct core *core, const struct status *status)
{
    return damage_is_known(&status->pg) && !status->is_damage_accepted &&
           damage_spares_a_member(core);
}

bool
damage_is_accepted(const struct core *core)
{
    return mono_before(core->now, core->heal.accepted_until);
}

bool
damage_is_healed(const struct core *core)
{
    return core->config.heal != HEAL_SETTING_OFF;
}
