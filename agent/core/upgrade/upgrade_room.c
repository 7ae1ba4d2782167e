#include "agent/core/upgrade/upgrade_room.h"

#include "agent/core/bootstrap/rules_rebuild.h"
#include "agent/core/replication/candidate.h"
#include "base/text.h"
#include "store/state/sync.h"
#include "store/state/upgrade.h"
#include "store/state/voters.h"

static bool
is_other_standby(const struct core *core, const struct candidate *c)
{
    return c->is_fresh && kind_has_database(c->member->kind) &&
           c->member->id != core->state.holder && c->member->id != core->durable.id;
}

struct upgrade_price
upgrade_room_price(const struct core *core)
{
    const struct state *s = &core->state;
    const bool allows_one_copy = s->upgrade.plan.allows_one_copy;
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list_all(core, list);
    struct upgrade_price price = {0};
    unsigned n_voting = 0;

    for (const struct candidate *c = list; c < list + n; c++) {
        if (!is_other_standby(core, c)) {
            continue;
        }
        const struct status *st = c->status;
        const uint64_t bytes = st->pg.data_disk_free != 0 ? st->pg.data_disk_free : st->disk_free;

        n_voting += c->member->kind == MEMBER_DATABASE && st->pg.is_streaming;
        if (bytes != 0 && (price.free_bytes == 0 || bytes < price.free_bytes)) {
            price.free_bytes = bytes;
            (void)text_copy(price.fullest,
                            sizeof price.fullest,
                            st->name[0] != 0 ? st->name : c->member->address);
        }
    }
    if (allows_one_copy && n_voting > 1) {
        price.fullest[0] = 0; /* one of them can make room */
    }
    price.n_awaited = sync_needs_standby(s) && !allows_one_copy ? sync_count_wanted(s) : 0;
    return price;
}

bool
upgrade_room_keeps_old(const struct core *core)
{
    const struct upgrade_record *r = &core->state.upgrade;

    return r->keeps_old && (upgrade_is_old(&core->state, core->pg.sysid) ||
                            core->upgrade.disk.old_number == r->done_number);
}

/* Until a standby has the new data, the old ones are all that survives the primary's disk. The
 * standby with the highest id keeps them, so that no two standbys rely on each other. */
bool
upgrade_room_needs_old(const struct core *core)
{
    const struct upgrade_record *r = &core->state.upgrade;
    struct candidate list[HA_MEMBER_SLOTS];

    if (r->phase != UPGRADE_DONE || !r->plan.allows_one_copy || !core->rebuild.lacks_room ||
        core->pg.data != PG_DATA_EMPTY || !rebuild_sees_primary(core)) {
        return false;
    }
    const size_t n = candidates_list(core, list);

    for (const struct candidate *c = list; c < list + n; c++) {
        if (is_other_standby(core, c) &&
            ((c->status->keeps_old_major && c->member->id > core->durable.id) ||
             (c->status->pg.is_streaming && c->status->pg.sysid == core->state.sysid))) {
            return true;
        }
    }
    return false;
}
