#include "agent/shell/beat.h"

#include "agent/core/status.h"
#include "agent/postgres/health/pg_watch.h"
#include "agent/shell/agent.h"
#include "base/beat.h"
#include "base/raft_role.h"
#include "base/system/beat_timers.h"

static void
run_if_due(struct beat_timer shared)
{
    if (shared.timer == NULL || uv_is_active((uv_handle_t *)shared.timer) == 0) {
        return;
    }
    const uint64_t every_ms = uv_timer_get_repeat(shared.timer);

    if (every_ms != 0 && every_ms % BEAT_EVERY_MS == 0 &&
        uv_timer_get_due_in(shared.timer) <= BEAT_EVERY_MS) {
        (void)uv_timer_start(shared.timer, shared.run, every_ms + BEAT_LATE_MS, every_ms);
        shared.run(shared.timer);
    }
}

/* The messages leave first: a renewal of the lease is among them. */
static void
on_beat(uv_timer_t *timer)
{
    struct agent *agent = timer->data;

    if (agent->consensus != NULL) {
        consensus_tick_early(agent->consensus,
                             BEAT_EVERY_MS + BEAT_LATE_MS,
                             agent->core.raft.role == RAFT_ROLE_LEADER);
    }
    if (agent->link != NULL) {
        peer_hold(agent->link, false);
    }
    for (size_t i = 0; i < BEAT_TIMERS_MAX; i++) {
        run_if_due(beat_timers()[i]);
    }
}

void
beat_open(struct agent *agent)
{
    REQUIRE(uv_timer_init(&agent->loop, &agent->beat_timer) == 0, "a timer can be made");
    agent->beat_timer.data = agent;
}

void
beat_follow(struct agent *agent)
{
    const bool is_at_rest = status_is_at_rest(&agent->core);
    const bool has_spoken = agent->beat_at.ms != agent->core.status_at.ms;

    agent->beat_at = agent->core.status_at;
    if (agent->postgres != NULL) {
        pg_watch_set_rest(agent->postgres, is_at_rest);
    }
    if (is_at_rest && has_spoken && agent->link != NULL) {
        peer_hold(agent->link, true);
        /* From the top of the loop: this step may run within a callback of Raft or of a timer. */
        (void)uv_timer_start(&agent->beat_timer, on_beat, 0, 0);
    }
}
