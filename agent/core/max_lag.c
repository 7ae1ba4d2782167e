#include "agent/core/max_lag.h"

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
    const uint64_t lag = was_up && old->status->pg.lsn > best->status->pg.lsn
                             ? old->status->pg.lsn - best->status->pg.lsn
                             : 0;

    if (max_lag != 0 && lag > max_lag && old->status->pg.timeline == best->status->pg.timeline) {
        return lag;
    }
    return 0;
}

uint64_t
max_lag_or_default(const struct core *core)
{
    return core->state.declaration.max_lag != 0 ? core->state.declaration.max_lag : DEFAULT_BYTES;
}
