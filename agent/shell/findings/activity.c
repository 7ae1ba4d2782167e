#include "agent/shell/findings/activity.h"

#include <string.h>

#include "agent/api/activity/api_activity.h"
#include "agent/api/activity/contention.h"
#include "agent/api/api_answer.h"
#include "agent/api/findings/board.h"
#include "agent/postgres/activity/pg_activity.h"
#include "agent/postgres/health/pg_watch.h"
#include "agent/shell/agent.h"

#define EVERY_MS 4800
#define OUTDATED_MS 30000
#define NS_IN_MS 1000000

static int64_t
now_ms(void)
{
    return (int64_t)(uv_hrtime() / NS_IN_MS);
}

static void
on_waits(void *data, json_t *measured)
{
    struct agent *agent = data;
    struct api_board *board = agent->activity.board;
    const struct pulse_pressure *pressure = pg_watch_pressure(agent->postgres);
    struct contention_refusal refusals[PULSE_LIMITS_MAX];
    struct contention_sample sample = {.measured = measured,
                                       .address = agent->core.config.address,
                                       .refusals = refusals,
                                       .now_ms = now_ms()};

    if (json_object_get(measured, "error") != NULL) {
        return;
    }
    for (size_t i = 0; i < PULSE_LIMITS_MAX; i++) {
        const struct pulse_limit *limit = &pressure->limits[i];

        if (limit->refused_ns != 0) {
            refusals[sample.n_refusals++] =
                (struct contention_refusal){.is_database = limit->role == 0,
                                            .oid = limit->role == 0 ? limit->database : limit->role,
                                            .at_ms = (int64_t)(limit->refused_ns / NS_IN_MS),
                                            .n_resting = (int64_t)limit->n_resting};
        }
    }
    json_t *next = contention_next(board->contention, &sample);

    json_decref(board->contention);
    board->contention = next;
    agent->activity.measured_ms = sample.now_ms;
}

static bool
has_sign(const struct pulse_pressure *pressure, int64_t now)
{
    bool has_refused = false;

    for (size_t i = 0; i < PULSE_LIMITS_MAX; i++) {
        const int64_t at_ms = (int64_t)(pressure->limits[i].refused_ns / NS_IN_MS);

        has_refused |= at_ms != 0 && now - at_ms < CONTENTION_REFUSAL_MS;
    }
    return has_refused || pressure->is_lock_awaited != 0;
}

void
activity_follow(struct agent *agent, struct api_board *board)
{
    struct agent_activity *a = &agent->activity;
    const int64_t now = now_ms();

    if (agent->postgres == NULL) {
        return;
    }
    if (now - a->measured_ms > OUTDATED_MS || agent->core.pg.run != PG_RUN_UP) {
        (void)json_object_clear(board->contention);
    }
    if (now - a->asked_ms >= EVERY_MS && (json_object_size(board->contention) > 0 ||
                                          has_sign(pg_watch_pressure(agent->postgres), now))) {
        a->board = board;
        a->asked_ms = now;
        (void)pg_activity_measure(agent->postgres, PG_ACTIVITY_WAITS, "", on_waits, agent);
    }
}

/* `measured` is NULL on a witness. */
static void
render(const struct agent *agent,
       const json_t *measured,
       const char *application,
       struct api_answer *answer)
{
    json_t *servers = json_array();

    if (measured != NULL) {
        (void)json_array_append_new(
            servers,
            api_activity_json(
                measured, agent->core.config.name, agent->core.config.address, application));
    }
    api_answer_json(answer, 200, json_pack("{s:o}", "servers", servers));
}

/* Answers the first request, and all others for the same application. */
static void
answer_first(struct agent *agent, const json_t *measured)
{
    struct agent_activity *a = &agent->activity;
    const struct agent_activity_request first = a->requests[0];
    struct api_answer answer = {0};
    size_t n_left = 0;

    render(agent, measured, first.application, &answer);
    for (size_t i = 0; i < a->n; i++) {
        if (strcmp(a->requests[i].application, first.application) != 0) {
            a->requests[n_left++] = a->requests[i];
        } else if (agent->http != NULL) {
            (void)http_finish(agent->http, a->requests[i].ticket, &answer.http);
        }
    }
    api_answer_free(&answer);
    a->n = n_left;
}

static void on_measured(void *data, json_t *measured);

/* One measurement runs at a time, so that many requests cost the server no more than one. */
static void
measure_next(struct agent *agent)
{
    struct agent_activity *a = &agent->activity;

    while (a->n > 0 &&
           !pg_activity_measure(
               agent->postgres, PG_ACTIVITY_ALL, a->requests[0].application, on_measured, agent)) {
        json_t *failure = json_pack("{s:s}", "error", "PostgreSQL does not accept connections");

        answer_first(agent, failure);
        json_decref(failure);
    }
}

static void
on_measured(void *data, json_t *measured)
{
    answer_first(data, measured);
    measure_next(data);
}

void
activity_on_request(struct agent *agent,
                    const struct http_request *request,
                    struct http_exchange *exchange)
{
    struct agent_activity *a = &agent->activity;
    struct agent_activity_request waiting = {0};
    struct api_answer answer = {0};

    if (strstr(request->query, "name=") != NULL &&
        !http_query_get(request->query, "name", waiting.application, sizeof waiting.application)) {
        api_answer_error(
            &answer, 400, "the parameter name must be the name of a database or a role");
    } else if (a->n == HA_COUNT_OF(a->requests)) {
        api_reply_busy(
            REASON_BUSY, "too many requests are waiting for the activity; try again", &answer);
    } else if (agent->postgres == NULL) {
        render(agent, NULL, "", &answer);
    } else {
        waiting.ticket = http_defer(exchange);
        a->requests[a->n++] = waiting;
        if (a->n == 1) {
            measure_next(agent);
        }
        return;
    }
    api_answer_send(exchange, &answer);
}
