#include "agent/core/health/rules_state_disk.h"

#include "agent/core/view/effects.h"

/* The state is small, and so may its disk be: an empty one has thrice the reserve, which it takes
 * to end a warning. */
static uint64_t
reserve_of(const struct core *core, uint64_t total_bytes)
{
    const uint64_t most = total_bytes / 4;

    return core->config.disk_reserve < most ? core->config.disk_reserve : most;
}

void
state_disk_on_space(struct core *core, struct effect_list *fx, const struct event *event)
{
    const uint64_t reserve = reserve_of(core, event->state_disk.total_bytes);
    const unsigned long long free_mb = event->state_disk.free_bytes >> 20;
    const bool was_low = core->state_disk.is_low;

    space_note(&core->state_disk, event->state_disk.free_bytes, reserve, core->now);
    if (event->state_disk.has_no_inodes) {
        space_note_no_inodes(&core->state_disk, reserve);
    }
    if (core->state_disk.is_low && !was_low) {
        effect_log_rule(fx, "state_disk", RULE_STATE_DISK_LOW, free_mb);
    } else if (!core->state_disk.is_low && was_low) {
        effect_log(fx,
                   LOG_LEVEL_INFO,
                   0,
                   "state_disk",
                   "the disk of HA_STATE_DIR has enough space again: %llu MB free",
                   free_mb);
    }
}
