#include "agent/core/replication/max_lag.h"

#include "agent/core/wal/governor_mile.h"

#define DEFAULT_BYTES (16U << 20) /* one WAL segment */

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
