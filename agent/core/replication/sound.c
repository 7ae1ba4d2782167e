#include "agent/core/replication/sound.h"

#include "agent/core/replication/candidate.h"
#include "agent/core/view/damage.h"

const struct member *
sound_successor(const struct core *core, bool is_now)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(core, list);
    const struct candidate *holder = candidate_find(list, n, core->state.holder);
    const struct candidate *to = candidate_first(core, list, n, OCCASION_SWITCHOVER);

    if (to == NULL || damage_is_known(&to->status->pg) ||
        (is_now && candidate_why_not_close(core, holder, to) != NULL)) {
        return NULL;
    }
    return to->member;
}

/* A sound standby becomes the source by a switchover. Without one, a rewind keeps the pages that
 * this member has, and an empty member loses nothing. A copy could replace the only sound version
 * of a page. */
bool
sound_bars_holder(const struct core *core, uint8_t rung)
{
    const bool has_data = core->pg.data == PG_DATA_PRIMARY || core->pg.data == PG_DATA_STANDBY;

    return damage_is_at_holder(core) &&
           ((rung == REBUILD_COPY && has_data) || sound_successor(core, false) != NULL);
}

bool
sound_guards_data(const struct core *core)
{
    return damage_is_known(&core->pg) && damage_is_healed(core) && !core->rebuild.is_wished;
}

bool
sound_keeps_old(const struct core *core)
{
    return core->pg.has_old && core->pg.scrub.is_unproven && damage_is_healed(core);
}
