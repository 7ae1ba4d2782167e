#include "agent/core/bootstrap/governor_first.h"

#include <string.h>

#include "agent/core/replication/rejoin.h"
#include "agent/core/view/effects.h"
#include "base/require.h"
#include "store/state/voters.h"

/* Who alone can have the first data. Where another is declared it is missed for a minute only. */
static const struct candidate *
missed_holder(const struct core *core, const struct candidate *list, size_t n)
{
    const struct state *s = &core->state;
    const struct candidate *holder = candidate_find(list, n, s->holder);
    const bool is_given_up = holder != NULL && candidate_is_long_gone(core, holder) &&
                             strcmp(holder->member->address, s->declaration.primary) != 0;

    return s->reign == 0 || holder == NULL || holder->is_fresh || is_given_up ? NULL : holder;
}

/* By the control files. That of a primary which crashed does not say where its WAL ends, but no
 * standby has more of its timeline. */
static bool
has_newer_data(const struct pg_facts *pg, const struct pg_facts *than)
{
    if (pg->sysid != than->sysid || (pg->data != PG_DATA_PRIMARY && pg->data != PG_DATA_STANDBY)) {
        return false;
    }
    if (pg->control_timeline != than->control_timeline) {
        return pg->control_timeline > than->control_timeline;
    }
    if (pg->was_primary != than->was_primary && !(pg->was_primary ? pg : than)->is_shut_down) {
        return pg->was_primary;
    }
    return than->was_primary && !pg->was_primary ? pg->checkpoint_lsn > than->checkpoint_lsn
                                                 : rejoin_lsn(pg) > rejoin_lsn(than);
}

/* The others would be rewound to the data of `d`. If those are a standby's, their primary may be a
 * member that is not here yet. */
static bool
awaits_newer(struct core *core,
             struct effect_list *fx,
             const struct candidate *all,
             size_t n,
             const struct candidate *d)
{
    const bool is_early = mono_sub(core->now, core->leader_since) < core->config.boot_grace_ms;
    const struct candidate *newest = d;
    const struct candidate *unseen = NULL;

    for (const struct candidate *c = all; c < all + n; c++) {
        if (!kind_has_database(c->member->kind) || c->member == d->member) {
            continue;
        }
        if (c->is_fresh ? c->status->pg.data == PG_DATA_UNKNOWN : !d->status->pg.was_primary) {
            unseen = c;
        } else if (c->is_fresh && has_newer_data(&c->status->pg, &newest->status->pg)) {
            newest = c;
        }
    }
    if (newest != d) {
        governor_explain_member(
            core, fx, newest, RULE_NEWER_DATA_ELSEWHERE, newest->member->address);
    } else if (unseen != NULL && is_early) {
        governor_explain(core, fx, RULE_BOOT_GRACE);
    }
    return newest != d || (unseen != NULL && is_early);
}

/* The first reign goes to the declared primary, and to nobody else. An empty one is not appointed
 * while another member may have data: which of them counts only an operator knows. */
const struct candidate *
governor_choose_first(struct core *core,
                      struct effect_list *fx,
                      const struct candidate *list,
                      size_t n)
{
    const struct candidate *d = candidate_declared(core, list, n);
    const struct candidate *missed = missed_holder(core, list, n);

    REQUIRE(core->state.reign == 0 || core->state.sysid == 0,
            "INV-7: an empty member is appointed only where the cluster has no data");
    if (missed != NULL && (d == NULL || !d->is_fresh || d->status->pg.data == PG_DATA_EMPTY)) {
        governor_explain(core,
                         fx,
                         RULE_DATA_ELSEWHERE,
                         missed->member->address,
                         "might have data, and does not respond");
        return NULL;
    }
    if (d == NULL || !d->is_fresh || d->status->pg.run != PG_RUN_STOPPED) {
        governor_explain(core, fx, RULE_FOUNDER_MISSING, core->state.declaration.primary);
        return NULL;
    }
    if (d->status->pg.data == PG_DATA_DAMAGED || d->status->pg.data == PG_DATA_UNKNOWN ||
        d->status->pg.data == PG_DATA_UNCLEAR) {
        governor_explain(core, fx, RULE_FOUNDER_UNREADABLE, d->member->address);
        return NULL;
    }
    struct candidate all[HA_MEMBER_SLOTS];

    n = candidates_list_all(core, all);
    for (size_t i = 0; i < n && d->status->pg.data == PG_DATA_EMPTY; i++) {
        if (all[i].is_fresh && all[i].status->pg.data_beside[0] != 0) {
            governor_explain(core,
                             fx,
                             RULE_DATA_OUTSIDE_PGDATA,
                             all[i].member->address,
                             all[i].status->pg.data_beside);
            return NULL;
        }
        if (all[i].is_fresh && kind_has_database(all[i].member->kind) &&
            all[i].status->pg.data != PG_DATA_EMPTY && all[i].status->pg.data != PG_DATA_UNKNOWN) {
            governor_explain_member(core,
                                    fx,
                                    &all[i],
                                    RULE_DATA_ELSEWHERE,
                                    all[i].member->address,
                                    "has data, while the configured primary has none");
            return NULL;
        }
    }
    return d->status->pg.data != PG_DATA_EMPTY && awaits_newer(core, fx, all, n, d) ? NULL : d;
}

bool
governor_is_first_due(const struct core *core, const struct candidate *list, size_t n)
{
    const struct state *s = &core->state;
    const struct candidate *h = candidate_find(list, n, s->holder);

    return s->reign == 0 ||
           (s->sysid == 0 &&
            (s->is_vacant || (h != NULL && !h->is_fresh && candidates_say_lapsed(core, list, n))));
}
