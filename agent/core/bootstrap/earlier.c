#include "agent/core/bootstrap/earlier.h"

#include <string.h>

#include "agent/core/view/effects.h"

#define FORCE_MS 60000

void
earlier_on_repository(struct core *core, const struct repository_facts *facts)
{
    core->repository = *facts;
}

void
earlier_force(struct core *core)
{
    core->forced_until = mono_add(core->now, FORCE_MS);
}

bool
earlier_is_forced(const struct core *core)
{
    return core->forced_until.ms != 0 && mono_before(core->now, core->forced_until);
}

bool
earlier_is_remembered(const struct core *core)
{
    return core->config.cluster_id != 0 && !earlier_is_forced(core);
}

/* The first reign goes to the declared primary, so the cluster would adopt its data directory. */
static bool
has_primary_data(const struct core *core)
{
    const char *primary = core->config.declaration.primary;
    uint8_t data = strcmp(primary, core->config.address) == 0 ? core->pg.data : PG_DATA_UNKNOWN;

    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (peer_is_fresh(core, p) && strcmp(p->address, primary) == 0) {
            data = p->status.pg.data;
        }
    }
    return data == PG_DATA_PRIMARY || data == PG_DATA_STANDBY;
}

bool
earlier_may_have_backups(const struct core *core)
{
    return core->config.checks_repository && core->repository.verdict != REPOSITORY_HAS_NONE &&
           !earlier_is_forced(core) && !has_primary_data(core);
}

void
earlier_explain_backups(struct core *core, struct effect_list *fx)
{
    const struct repository_facts *r = &core->repository;

    if (r->verdict == REPOSITORY_HAS_EARLIER) {
        core_explain(core, fx, RULE_BACKUPS_OF_EARLIER, (unsigned long long)r->cluster_id);
    } else if (r->verdict == REPOSITORY_UNREADABLE) {
        core_explain(core, fx, RULE_REPOSITORY_UNREAD, r->cause);
    } else {
        core_explain(core, fx, RULE_CHECKS_REPOSITORY);
    }
}
