#include "tools/hactl/ui/relay.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/health/activity.h"

#define STATUS "/hawser/status"
#define ACTIVITY "/hawser/activity"

/* The stream /hawser/watch follows a single agent, so it is left out, and the page polls. */
static const struct {
    enum http_method method;
    const char *path;
} RELAYED[] = {
    {HTTP_METHOD_GET, STATUS},
    {HTTP_METHOD_GET, ACTIVITY},
    {HTTP_METHOD_GET, "/hawser/events"},
    {HTTP_METHOD_GET, "/hawser/document"},
    {HTTP_METHOD_GET, "/hawser/document/history"},
    {HTTP_METHOD_POST, "/hawser/plan"},
    {HTTP_METHOD_POST, "/hawser/declare"},
    {HTTP_METHOD_POST, "/hawser/pause"},
    {HTTP_METHOD_POST, "/hawser/resume"},
};

static bool
is_relayed(enum http_method method, const char *path)
{
    for (size_t i = 0; i < HA_COUNT_OF(RELAYED); i++) {
        if (RELAYED[i].method == method && strcmp(RELAYED[i].path, path) == 0) {
            return true;
        }
    }
    return false;
}

static void
send_json(struct http_exchange *exchange, int status, const json_t *json)
{
    char *text = MUST(json_dumps(json, JSON_COMPACT));
    const struct http_answer answer = {.status = status,
                                       .content_type = "application/json",
                                       .body = text,
                                       .body_len = strlen(text)};

    http_answer(exchange, &answer);
    free(text);
}

static void
send_error(struct http_exchange *exchange, int status, const char *text)
{
    json_t *json = MUST(json_pack("{s:s}", "text", text));

    send_json(exchange, status, json);
    json_decref(json);
}

/* On 504, the page warns that the request may still take effect. */
static void
send_answer(struct http_exchange *exchange, const struct answer *answer)
{
    if (answer->json != NULL) {
        send_json(exchange, (int)answer->status, answer->json);
    } else {
        send_error(exchange, answer->status == 0 ? 504 : 502, answer->error);
    }
}

/* All agents are asked, so that a member that has just failed does not hold up the page. */
static void
relay_read(struct relay *relay, const char *path, struct http_exchange *exchange)
{
    struct answers answers;

    client_ask_briefly(relay->agents, path, &answers);
    const json_t *best = strcmp(path, STATUS) == 0 ? picture_best(&answers) : NULL;
    size_t chosen = relay->shown;

    for (size_t i = 0; i < answers.n; i++) {
        if (best != NULL && answers.at[i].json == best) {
            const bool is_operator = client_can_operate(relay->agents);

            chosen = relay->shown = i;
            (void)json_object_set_new(answers.at[i].json,
                                      "relay_role",
                                      json_string(is_operator ? "operator" : "observer"));
        } else if (answers.at[chosen].status != 200 && answers.at[i].status != 0) {
            chosen = i;
        }
    }
    send_answer(exchange, &answers.at[chosen]);
    answers_free(&answers);
}

static void
relay_activity(const struct relay *relay, struct http_exchange *exchange)
{
    struct answers status;

    client_ask_all(relay->agents, STATUS, &status);
    json_t *activity = activity_collect(relay->agents, &status, "");

    send_json(exchange, 200, activity);
    json_decref(activity);
    answers_free(&status);
}

/* A change is never repeated at another agent, because the first one may have made it. */
static void
relay_change(const struct relay *relay,
             const char *path,
             const struct http_request *request,
             struct http_exchange *exchange)
{
    json_t *body = json_loadb(request->body, request->body_len, JSON_REJECT_DUPLICATES, NULL);
    struct answer answer;

    if (json_is_object(body)) {
        client_post(relay->agents, relay->shown, path, body, &answer);
        send_answer(exchange, &answer);
        answer_free(&answer);
    } else {
        send_error(exchange, 400, "the request's body must be a JSON object");
    }
    json_decref(body);
}

void
relay_request(struct relay *relay,
              const char *path,
              const struct http_request *request,
              struct http_exchange *exchange)
{
    if (!is_relayed(request->method, path)) {
        send_error(exchange, 404, named_text("hactl ui does not forward this request"));
    } else if (strcmp(path, ACTIVITY) == 0) {
        relay_activity(relay, exchange);
    } else if (request->method == HTTP_METHOD_GET) {
        relay_read(relay, path, exchange);
    } else {
        relay_change(relay, path, request, exchange);
    }
}
