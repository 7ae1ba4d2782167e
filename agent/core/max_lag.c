#include "agent/core/max_lag.h"

#include "agent/core/governor_mile.h"

#define DEFAULT_BYTES (16U << 20) /* one WAL segment */

uint64_t
max_lag_exceeded_by(const struct core *core,
                    const struct candidate *best,
                    const struct candidate *old)
{
    const uint64_t max_lag = core->state.declaration.max_lag;
    /* In a state that only its later version knows it may have run: what it had counts. */
    const bool was_up = old != NULL && old->status != NULL &&
                        (old->status->pg.run == PG_RUN_UP || old->status->pg.run == PG_RUN_UNKNOWN);
    const uint64_t own = governor_mile_lsn(core, best);
    uint64_t most = governor_mile_end(core);

    if (was_up && old->status->pg.timeline == best->status->pg.timeline &&
        old->status->pg.lsn > most) {
        most = old->status->pg.lsn;
    }
    return max_lag != 0 && most > own && most - own > max_lag ? most - own : 0;
}

uint64_t
max_lag_or_default(const struct core *core)
{
    return core->state.declaration.max_lag != 0 ? core->state.declaration.max_lag : DEFAULT_BYTES;
}
