/* One event after the other: in to the core, and what it answers carried out. */
#include <stdio.h>
#include <stdlib.h>

#include "agent/core/io/rules.h"
#include "agent/shell/agent.h"
#include "agent/shell/beat.h"
#include "agent/shell/failover/diverged.h"
#include "agent/shell/slots_lost.h"
#include "agent/shell/upgrade/migration.h"
#include "base/command_name.h"
#include "base/memory.h"
#include "base/system/clock.h"
#include "base/system/notify.h"
#include "base/system/span.h"

/* An event with copies of what it borrows, for those that come while a step runs. */
struct queued_event {
    struct queued_event *next;
    struct event event;
    struct state state;
    struct message message;
    char from[HA_ADDRESS_MAX];
    char source[HA_ADDRESS_MAX];
    char text[HA_ERR_TEXT_MAX];
};

static void
enqueue(struct agent *agent, const struct event *event)
{
    struct queued_event *q = MUST(calloc(1, sizeof *q));

    q->event = *event;
    REQUIRE(event->type != EVENT_MILE && (event->type != EVENT_MESSAGE ||
                                          event->message.message->type != MESSAGE_MILE_PIECE),
            "WAL is borrowed, and comes from the loop itself");
    if (event->type == EVENT_STATE) {
        q->state = *event->state.state;
        q->event.state.state = &q->state;
    } else if (event->type == EVENT_MESSAGE) {
        q->message = *event->message.message;
        q->event.message.message = &q->message;
        (void)snprintf(q->from, sizeof q->from, "%s", event->message.from);
        q->event.message.from = q->from;
        (void)snprintf(q->source, sizeof q->source, "%s", event->message.source);
        q->event.message.source = q->source;
    } else if (event->type == EVENT_PG_DONE) {
        (void)snprintf(q->text, sizeof q->text, "%s", event->pg_done.text);
        q->event.pg_done.text = q->text;
    }
    if (agent->last != NULL) {
        agent->last->next = q;
    } else {
        agent->first = q;
    }
    agent->last = q;
}

static void
step(struct agent *agent, const struct event *event)
{
    const int64_t begun = span_begin();
    struct event e = *event;

    e.now = clock_mono();
    e.wall_ms = clock_wall_ms();
    api_cache_expire(&agent->pages);
    decide_step(&agent->core, &e, &agent->effects);
    agent_diverged_follow(agent);
    agent_slots_lost_follow(agent);
    agent_follow_standbys(agent);
    const struct event *request = agent_migration_follow(agent);

    if (request != NULL) {
        enqueue(agent, request);
    }
    beat_follow(agent);
    api_figures_observe(&agent->figures, &agent->core, &e, &agent->effects);
    agent->run_effects(agent, &agent->effects);
    span_end(begun, "a step under rule %u", (unsigned)agent->core.rule);
}

static void
on_timer(uv_timer_t *timer)
{
    agent_tick(timer->data);
}

static void
arm_timer(struct agent *agent)
{
    const int64_t wait = mono_sub(core_wakeup_at(&agent->core), clock_mono());

    if (!agent->is_ending) {
        uv_update_time(&agent->loop);
        /* Never 0: a timer that is due at once and armed by its own callback runs again before the
         * loop looks at a socket or a child, for ever when what is due waits for one of them. */
        (void)uv_timer_start(&agent->timer, on_timer, wait > 0 ? (uint64_t)wait : 1, 0);
    }
}

/* Only the steps that would renew a lease feed systemd's watchdog. It waits for the lease and its
 * lapse: until then this agent could wake up and go on with the same server. */
static void
notify_manager(const struct core *core)
{
    const uint32_t declared = core->state.declaration.lease_ms;
    const uint64_t lease_ms = declared != 0 ? declared : core->config.declaration.lease_ms;
    char status[80 + COMMAND_NAME_MAX];

    if (!notify_is_due(core->now.ms)) {
        return;
    }
    (void)snprintf(status,
                   sizeof status,
                   "%s%s",
                   core_has_lease(core) ? "primary" : "not the primary",
                   rule_waits_for_operator(core->rule)
                       ? named_text("; waiting for an administrator: run hactl status")
                       : "");
    notify_alive(core->now.ms, lease_ms + core->config.lapse_ms, status);
}

void
agent_event(struct agent *agent, const struct event *event)
{
    if (agent->is_closed) {
        return;
    }
    if (agent->is_stepping) {
        enqueue(agent, event);
        return;
    }
    agent->is_stepping = true;
    step(agent, event);
    while (agent->first != NULL) {
        struct queued_event *q = agent->first;

        agent->first = q->next;
        if (agent->first == NULL) {
            agent->last = NULL;
        }
        step(agent, &q->event);
        free(q);
    }
    agent->is_stepping = false;
    arm_timer(agent);
    notify_manager(&agent->core);
}

void
agent_tick(struct agent *agent)
{
    const struct event e = {.type = EVENT_TICK};

    agent_event(agent, &e);
}
