/*
 * The HTTP port: reads are answered from the core's picture, changes are checked
 * for their signature, given to the core, and answered when it replies.
 */
#include <string.h>

#include "agent/net/api.h"
#include "agent/net/api_answer.h"
#include "agent/net/api_certificate.h"
#include "agent/net/liveness.h"
#include "agent/shell/access.h"
#include "agent/shell/agent.h"
#include "agent/shell/audit.h"
#include "agent/shell/certificates.h"
#include "agent/shell/clock.h"
#include "agent/shell/declared.h"
#include "agent/shell/document.h"
#include "agent/shell/document_edit.h"
#include "agent/shell/log.h"
#include "agent/shell/settings.h"
#include "agent/shell/stream.h"

static struct api_view
view_now(const struct agent *agent)
{
    const char *problem = agent_certificates_problem(agent);
    const struct agent_tuning *tuning = &agent->tuning;
    const char *untuned = tuning->problem[0] != '\0' ? tuning->problem : tuning->file_problem;
    struct log_figures figures;

    log_get_figures(&figures);
    return (struct api_view){.core = &agent->core,
                             .now = clock_mono(),
                             .wall_ms = clock_wall_ms(),
                             .authorities = api_certificate_authorities(&agent->trust),
                             .port_database = agent->config.port_database,
                             .port_http = agent->config.port_http,
                             .http = agent->http,
                             .certificate_expiry_s = (uint64_t)trust_keeper_expiry(&agent->trust),
                             .certificate_problem = problem[0] != '\0' ? problem : NULL,
                             .secrets_rotating = secrets_rotating(&agent->config.secrets),
                             .secrets_fault =
                                 agent->rotation.fault[0] == 0 ? NULL : agent->rotation.fault,
                             .audit_problem = agent->audit_problem,
                             .declared = agent_declared_view(agent),
                             .document = agent_document(agent),
                             .settings_problem = untuned[0] != '\0' ? untuned : NULL,
                             .log_queued = figures.n_queued,
                             .log_lost = figures.n_lost};
}

/* A place among those that wait for an answer, or -1. */
static int
free_place(const struct agent *agent)
{
    for (int i = 0; i < AGENT_REPLIES_MAX; i++) {
        if (!agent->replies[i].is_used) {
            return i;
        }
    }
    return -1;
}

static void
change(struct agent *agent, const struct http_request *request, struct http_exchange *exchange)
{
    const struct api_view view = view_now(agent);
    struct api_answer answer = {0};
    struct event event;
    const int place = free_place(agent);
    const bool is_plan = strcmp(request->path, "/hawser/plan") == 0;

    if (is_plan) {
        api_plan(&view, request, &answer);
    } else if (place < 0) {
        api_reply(HA_EBUSY, "too many requests wait for an answer", &answer);
    } else if (api_parse_request(&view, request, &event, &answer)) {
        audit_received(agent, &agent->asked);
        agent->replies[place].asked = agent->asked;
        agent->replies[place].is_used = true;
        agent->replies[place].ticket = http_defer(exchange);
        event.request.token = (uint64_t)place + 1;
        agent_event(agent, &event);
        return;
    }
    if (!is_plan) {
        audit_answered(agent, &agent->asked, &answer);
    }
    http_answer(exchange, &answer.http);
    api_answer_free(&answer);
}

/* False when the request has been answered, because its connection is not good enough. */
static bool
meets_demands(struct agent *agent,
              const struct http_request *request,
              struct http_exchange *exchange)
{
    const char *why = http_demands_unmet(&agent->config.http_demands, request);
    struct api_answer answer = {0};

    if (why == NULL) {
        return true;
    }
    if (log_limit_passes(&agent->http_refused, uv_now(&agent->loop))) {
        log_write(LOG_LEVEL_WARN, "http_refused", "from %s: %s", request->remote, why);
    }
    api_answer_error(&answer, 403, "%s", why);
    if (api_is_change(request)) {
        audit_identify(agent, request, NULL, false);
        audit_answered(agent, &agent->asked, &answer);
    }
    http_answer(exchange, &answer.http);
    api_answer_free(&answer);
    return false;
}

static void
on_request(void *data, const struct http_request *request, struct http_exchange *exchange)
{
    struct agent *agent = data;
    struct api_view view;

    if (!meets_demands(agent, request, exchange)) {
        return;
    }
    if (!access_admit(agent, request, exchange) || stream_on_request(agent, request, exchange) ||
        document_on_request(agent, request, exchange) ||
        settings_on_request(agent, request, exchange)) {
        return;
    }
    if (strcmp(request->path, "/hawser/certificate") == 0) {
        struct api_answer answer = {0};

        api_certificate(&agent->trust, request, (time_t)(clock_wall_ms() / 1000), &answer);
        audit_answered(agent, &agent->asked, &answer);
        http_answer(exchange, &answer.http);
        api_answer_free(&answer);
        return;
    }
    if (api_is_change(request)) {
        change(agent, request, exchange);
        return;
    }
    if (strcmp(request->path, "/hawser/audit") == 0) {
        struct api_answer answer = {0};

        audit_page(agent, request->query, &answer);
        http_answer(exchange, &answer.http);
        api_answer_free(&answer);
        return;
    }
    view = view_now(agent);
    http_answer(exchange, api_cache_get(&agent->pages, &view, request));
}

static bool
is_member(void *data, const char *address)
{
    const struct agent *agent = data;

    for (size_t i = 0; i < agent->n_members; i++) {
        if (strcmp(agent->members[i], address) == 0) {
            return true;
        }
    }
    return strcmp(agent->config.core.address, address) == 0;
}

static void
on_log(void *data, int level, const char *event, const char *text)
{
    (void)data;
    log_write((uint8_t)level, event, "%s", text);
}

int
agent_web_open(struct agent *agent, struct err *err)
{
    const struct config *c = &agent->config;
    const struct http_config config = {.loop = &agent->loop,
                                       .host = c->listen,
                                       .port = c->port_http,
                                       .tls = &agent->trust.http,
                                       .networks = c->http_networks,
                                       .data = agent,
                                       .is_member = is_member,
                                       .on_request = on_request,
                                       .on_stream_closed = stream_on_closed,
                                       .on_log = on_log};

    agent->streams.view = view_now;
    access_open(agent);
    const int rc = http_open(&config, &agent->http, err);

    return rc == HA_OK ? liveness_pin(c->run_dir, agent->trust.http.cert, err) : rc;
}

void
agent_web_reply(struct agent *agent, uint64_t token, int rc, const char *text)
{
    struct api_answer answer = {0};
    struct agent_reply *reply;

    REQUIRE(token >= 1 && token <= AGENT_REPLIES_MAX, "a token is one that we gave");
    reply = &agent->replies[token - 1];
    if (!reply->is_used || agent->http == NULL) {
        return;
    }
    reply->is_used = false;
    api_reply(rc, text, &answer);
    audit_answered(agent, &reply->asked, &answer);
    (void)http_finish(agent->http, reply->ticket, &answer.http);
    api_answer_free(&answer);
}
