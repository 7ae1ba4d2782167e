#include "agent/shell/failover/at_risk.h"

#include "agent/api/api_answer.h"
#include "agent/api/api_json.h"
#include "agent/core/failover/loss.h"
#include "agent/core/view/readers.h"
#include "agent/shell/agent.h"

#define POLL_MS 5
#define PATIENCE_MS 3000

static void
answer_all(struct agent *agent, bool is_fresh)
{
    struct agent_at_risk *a = &agent->at_risk;
    struct api_answer answer = {0};
    json_t *o = json_object();
    struct loss loss;

    loss_now(&agent->core, !agent->core.state.is_vacant, &loss);
    put_text_or_null(o, "at_risk", loss.text);
    put_bool(o, "is_fresh", is_fresh);
    api_answer_json(&answer, 200, o);
    for (size_t i = 0; i < a->n && agent->http != NULL; i++) {
        (void)http_finish(agent->http, a->tickets[i], &answer.http);
    }
    api_answer_free(&answer);
    a->n = 0;
    (void)uv_timer_stop(&a->timer);
}

static bool
has_a_part(const struct agent *agent)
{
    return agent->postgres != NULL && !core_is_reader(&agent->core);
}

/* The facts reach the core, and its status the others, before the poll after the last look. */
static void
on_poll(uv_timer_t *timer)
{
    struct agent *agent = timer->data;
    struct agent_at_risk *a = &agent->at_risk;

    if (a->has_looked || uv_now(&agent->loop) >= a->until_ms) {
        answer_all(agent, a->has_looked);
    } else {
        a->has_looked = !has_a_part(agent) || !postgres_is_looking(agent->postgres);
    }
}

void
agent_at_risk_on_request(struct agent *agent,
                         const struct http_request *request,
                         struct http_exchange *exchange)
{
    struct agent_at_risk *a = &agent->at_risk;

    (void)request;
    if (a->n == HA_COUNT_OF(a->tickets)) {
        struct api_answer answer = {0};

        api_reply_busy(
            REASON_BUSY, "too many requests are waiting for this check; try again", &answer);
        api_answer_send(exchange, &answer);
        return;
    }
    if (a->timer.data == NULL) {
        (void)uv_timer_init(&agent->loop, &a->timer);
        a->timer.data = agent;
    }
    if (has_a_part(agent)) {
        postgres_look_afresh(agent->postgres);
    }
    a->tickets[a->n++] = http_defer(exchange);
    a->has_looked = false;
    a->until_ms = uv_now(&agent->loop) + PATIENCE_MS;
    (void)uv_timer_start(&a->timer, on_poll, 0, POLL_MS);
}
