#include "tools/hapool/pgpool/switchover/hold.h"

#include "base/system/clock.h"
#include "tools/hapool/pgbouncer/aim.h"

#define SETTLE_MS 3000 /* after a hold, logins wait so long at most for Pgpool to follow */

static bool
steer_logins(struct pgpool_hold *hold,
             const struct hapool_config *config,
             const struct hapool_fact *fact)
{
    const int64_t now = clock_ms();
    const bool has_primary = fact->primary[0] != 0;

    if (config->can_hold && fact->hold_id != 0 && now < fact->hold_until &&
        !fact->has_standby_leader) {
        hold->ended_at = 0;
        admission_hold(&hold->usual, fact->hold_until);
        return true;
    }
    if (hold->usual.is_held && hold->ended_at == 0) {
        hold->ended_at = now;
        admission_hold(&hold->usual, now + SETTLE_MS);
    }
    if (hold->ended_at != 0 && (!has_primary || now - hold->ended_at >= SETTLE_MS)) {
        pgpool_hold_settle(hold);
    }
    return false;
}

bool
pgpool_hold_follow(struct pgpool_hold *hold,
                   const struct hapool_config *config,
                   const struct hapool_fact *fact,
                   const struct read_plan *reads,
                   struct hapool_wake *wake)
{
    const bool is_stopping = hold->usual.page->is_stopping;
    const bool is_held = steer_logins(hold, config, fact);
    const uint32_t leaving = is_stopping || reads->is_held ? ADMISSION_ALL : reads->leaving;

    if (reads->is_held) {
        admission_hold(&hold->read, fact->hold_until);
    } else {
        admission_release(&hold->read);
    }
    const uint32_t writing =
        admission_end_sessions(&hold->usual, is_held || is_stopping ? ADMISSION_ALL : 0);
    const uint32_t reading = admission_end_sessions(&hold->read, config->can_hold ? leaving : 0);

    wake->hold_id = config->can_hold ? fact->hold_id : 0;
    wake->is_quiet = writing == 0 && (reading & aim_node(config, fact->primary)) == 0;
    wake->drained = ~reading;
    return writing != 0 || reading != 0;
}

void
pgpool_hold_settle(struct pgpool_hold *hold)
{
    if (hold->ended_at != 0) {
        hold->ended_at = 0;
        admission_release(&hold->usual);
    }
}
