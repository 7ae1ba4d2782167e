#include "agent/shell/beat.h"

#include "agent/core/status.h"
#include "agent/postgres/health/pg_watch.h"
#include "agent/shell/agent.h"
#include "base/beat.h"
#include "base/raft_role.h"

static void
run_if_due(uv_handle_t *handle, void *data)
{
    uv_timer_t *timer = (uv_timer_t *)handle;

    (void)data;
    if (handle->type != UV_TIMER || uv_is_active(handle) == 0) {
        return;
    }
    const uint64_t every_ms = uv_timer_get_repeat(timer);
    const uv_timer_cb callback = timer->timer_cb; /* libuv has no function that tells it */

    if (every_ms != 0 && every_ms % BEAT_EVERY_MS == 0 &&
        uv_timer_get_due_in(timer) <= BEAT_EVERY_MS) {
        (void)uv_timer_start(timer, callback, every_ms + BEAT_LATE_MS, every_ms);
        callback(timer);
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
    uv_walk(&agent->loop, run_if_due, NULL);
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
