#include "agent/core/replication/max_lag.h"

#include "agent/core/wal/governor_mile.h"
#include "store/state/sync.h"
#include "store/state/upgrade.h"

#define DEFAULT_BYTES (16U << 20) /* one WAL segment */

/* The last word counts, and not the highest: a primary may go on after it has lost WAL. */
void
max_lag_watch(struct core *core)
{
    const struct state *s = &core->state;
    const struct peer_view *p = core_peer(core, s->holder);

    if (upgrade_is_live(s)) {
        core->heard = (struct heard){0};
    } else if (p != NULL && s->is_opened && p->status.id == s->holder &&
               p->status.pg.run == PG_RUN_UP && !p->status.pg.is_in_recovery &&
               p->status.pg.timeline == s->timeline && p->status.pg.sysid == s->sysid) {
        core->heard = (struct heard){s->reign, p->status.pg.lsn};
    }
}

/* After an accept, what was heard has been given up. */
uint64_t
max_lag_heard_lsn(const struct core *core, uint64_t without)
{
    const struct state *s = &core->state;
    uint64_t most = core->heard.reign == s->reign ? core->heard.lsn : 0;

    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (p->status.heard_reign == s->reign && p->status.heard_lsn > most &&
            peer_is_fresh(core, p) && (sync_bit(s, p->status.id) & without) == 0) {
            most = p->status.heard_lsn;
        }
    }
    return most;
}

uint64_t
max_lag_written_lsn(const struct core *core)
{
    const struct state *s = &core->state;
    const struct peer_view *p = core_peer(core, s->holder);
    const struct status *old = s->holder == core->durable.id ? &core->status
                               : p != NULL                   ? &p->status
                                                             : NULL;
    uint64_t most = governor_mile_end(core);

    if (s->position.written_lsn > most) {
        most = s->position.written_lsn;
    }
    if (max_lag_heard_lsn(core, 0) > most) {
        most = max_lag_heard_lsn(core, 0);
    }
    if (s->is_opened && s->final_lsn > most) {
        most = s->final_lsn;
    }
    /* In a state that only its later version knows it may have run: what it had counts. */
    if (old != NULL && (old->pg.run == PG_RUN_UP || old->pg.run == PG_RUN_UNKNOWN) &&
        old->pg.timeline == s->timeline && old->pg.lsn > most) {
        most = old->pg.lsn;
    }
    return most;
}

uint64_t
max_lag_or_default(const struct core *core)
{
    return core->state.declaration.max_lag != 0 ? core->state.declaration.max_lag : DEFAULT_BYTES;
}
