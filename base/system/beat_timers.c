#include "base/system/beat_timers.h"

#include <stddef.h>

static _Thread_local struct beat_timer timers[BEAT_TIMERS_MAX];

void
beat_timers_add(struct uv_timer_s *timer, void (*run)(struct uv_timer_s *timer))
{
    beat_timers_remove(timer);
    for (size_t i = 0; i < BEAT_TIMERS_MAX; i++) {
        if (timers[i].timer == NULL) {
            timers[i] = (struct beat_timer){.timer = timer, .run = run};
            return;
        }
    }
}

void
beat_timers_remove(const void *handle)
{
    for (size_t i = 0; i < BEAT_TIMERS_MAX; i++) {
        if (timers[i].timer == handle) {
            timers[i].timer = NULL;
        }
    }
}

const struct beat_timer *
beat_timers(void)
{
    return timers;
}
