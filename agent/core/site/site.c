#include "agent/core/site/site.h"

#include <string.h>

#include "agent/core/replication/rejoin.h"
#include "agent/core/view/effects.h"

#define SEEN_MS 30000 /* more than the longest pause between two rounds of questions, and a round */

const struct site_facts *
site_seen(const struct core *core)
{
    const struct site *site = &core->site;

    return site->seen.history.n != 0 && mono_sub(core->now, site->seen_at) < SEEN_MS ? &site->seen
                                                                                     : NULL;
}

/* Where that history leaves the recorded one; 0 if they share no timeline. */
static uint64_t
parting_lsn(const struct state *s, const struct site_history *h)
{
    uint64_t own_fork = UINT64_MAX;

    for (uint32_t i = s->n_history; i > 0; i--) {
        const struct reign_row *row = &s->history[i - 1];
        const uint32_t at = site_history_find(h, row->timeline, row->lineage);

        if (at < h->n) {
            const uint64_t fork = at + 1 < h->n ? h->at[at + 1].fork_lsn : UINT64_MAX;

            return fork < own_fork ? fork : own_fork;
        }
        own_fork = row->timeline != 0 ? row->fork_lsn : own_fork;
    }
    return 0;
}

/* The server may be on a timeline that is not recorded yet, if its upstream was promoted. The torn
 * record with which a crashed primary's WAL often ends has no commit. */
static bool
has_wal_outside(const struct core *core, const struct site_history *h)
{
    const struct pg_facts *pg = &core->pg;
    const uint32_t at = site_history_find(h, rejoin_timeline(&core->state, pg), pg->lineage);
    const uint64_t own =
        pg->run == PG_RUN_UP && pg->is_replay_at_end ? pg->replay_lsn : rejoin_lsn(pg);

    if (at == h->n) {
        return own > parting_lsn(&core->state, h);
    }
    return at + 1 < h->n && own > h->at[at + 1].fork_lsn;
}

/* After a failover or a restore there, the data here may be the only copy of what that site lacks.
 * Without a record, the data must be of a timeline in that history. */
static bool
gives_up_data(const struct core *core, const struct site_history *h)
{
    bool is_ancestor = core->pg.sysid == 0;

    if (core->state.sysid != 0) {
        return has_wal_outside(core, h);
    }
    for (uint32_t i = 0; i < h->n; i++) {
        is_ancestor = is_ancestor || h->at[i].lineage == core->pg.lineage;
    }
    return !is_ancestor;
}

/* The first system identifier stays on record for good, so the data here have a say in it. */
enum site_verdict
site_verdict_of(const struct core *core, const struct site_facts *seen)
{
    const enum site_verdict verdict = site_judge(&core->state, &seen->history, seen->is_primary);

    if (core->state.sysid == 0 && core->pg.sysid != 0 && core->pg.sysid != seen->history.sysid) {
        return SITE_FOREIGN;
    }
    return verdict == SITE_NEWS && seen->address[0] != 0 && !core->state.site.is_forced &&
                   gives_up_data(core, &seen->history)
               ? SITE_OLDER
               : verdict;
}

bool
site_sees_primary(const struct core *core)
{
    const struct site_facts *seen = site_seen(core);

    return seen != NULL && seen->is_primary && seen->history.sysid == core->state.sysid;
}

const char *
site_source(const struct core *core)
{
    const struct site_facts *seen = site_seen(core);

    if (seen == NULL || seen->address[0] == 0 || !core_has_lease(core) || !core->state.is_opened ||
        site_verdict_of(core, seen) != SITE_KNOWN) {
        return NULL;
    }
    return seen->address;
}

/* Why a primary there is not followed. False if nothing speaks against it. */
static bool
explain_refusal(struct core *core, struct effect_list *fx, enum site_verdict verdict)
{
    if (verdict == SITE_DROPS_WRITES) {
        core_explain(core, fx, RULE_SITE_LACKS_WRITES);
    } else if (verdict == SITE_OLDER) {
        core_explain(core, fx, RULE_SITE_WENT_BACK);
    } else if (verdict == SITE_FOREIGN) {
        core_explain(core,
                     fx,
                     RULE_SITE_UNRELATED,
                     "it is a different database (its system identifier differs)");
    } else if (verdict == SITE_COLLIDES) {
        core_explain(core,
                     fx,
                     RULE_SITE_UNRELATED,
                     "it is writing on the same timeline that this cluster used");
    } else {
        return false;
    }
    return true;
}

void
site_explain(struct core *core, struct effect_list *fx)
{
    const struct site_facts *seen = site_seen(core);
    const bool is_primary = seen != NULL && seen->is_primary;

    if (!core_has_lease(core)) {
        core_explain(core, fx, RULE_NO_LEASE);
    } else if (is_primary && explain_refusal(core, fx, site_verdict_of(core, seen))) {
        return;
    } else if (is_primary && site_source(core) == NULL) {
        core_explain(core, fx, RULE_SITE_RECORDING);
    } else if (is_primary && core->pg.is_streaming) {
        core_explain(core, fx, RULE_SITE_FOLLOWS, core->pg.upstream);
    } else if (is_primary) {
        core_explain(core, fx, RULE_SITE_NO_STREAM, seen->address);
    } else if (core->config.has_other_site) {
        core_explain(core, fx, RULE_SITE_NO_PRIMARY);
    } else if (!core->config.is_standby_of) {
        core_explain(core, fx, RULE_SITE_UNNAMED);
    } else if (core->pg.run == PG_RUN_UP) {
        core_explain(core, fx, RULE_SITE_REPLAYS_ARCHIVE);
    } else {
        core_explain(core, fx, RULE_SITE_NEEDS_BACKUP);
    }
}

static bool
has_newer_data(const struct state *s, const struct pg_facts *a, const struct pg_facts *b)
{
    const uint32_t of_a = rejoin_timeline(s, a);
    const uint32_t of_b = rejoin_timeline(s, b);

    return of_a != of_b ? of_a > of_b : rejoin_lsn(a) > rejoin_lsn(b);
}

/* The data come from the other site, and only a standby leader can get them. */
const struct candidate *
site_best_unfit(const struct core *core, const struct candidate *list, size_t n)
{
    const struct state *s = &core->state;
    const struct candidate *declared = candidate_declared(core, list, n);
    const struct candidate *best = NULL;

    for (const struct candidate *c = list; c < list + n; c++) {
        if (!c->is_fresh || c->member->kind != MEMBER_DATABASE || c->status->is_nofailover ||
            c->status->is_leaving || c->status->pg.data == PG_DATA_DAMAGED ||
            (s->declaration.failover != FAILOVER_AUTO && c != declared)) {
            continue;
        }
        if (best == NULL || has_newer_data(s, &c->status->pg, &best->status->pg)) {
            best = c;
        }
    }
    return best;
}
