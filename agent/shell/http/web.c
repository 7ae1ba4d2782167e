/*
 * The HTTP port: reads are answered from the core's picture, changes are checked
 * for their sender's role, given to the core, and answered when it replies.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/api/api.h"
#include "agent/api/api_answer.h"
#include "agent/api/membership/api_certificate.h"
#include "agent/api/patroni/patroni_config.h"
#include "agent/api/status/api_public.h"
#include "agent/api/upgrade/api_upgrade.h"
#include "agent/core/backup/backup_record.h"
#include "agent/log/log.h"
#include "agent/log/log_recent.h"
#include "agent/net/http/liveness.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/health/pg_outlook.h"
#include "agent/postgres/health/pg_watch.h"
#include "agent/postgres/settings/pg_running.h"
#include "agent/postgres/upgrade/pg_upgrade.h"
#include "agent/shell/agent.h"
#include "agent/shell/backup/backup.h"
#include "agent/shell/backup/backup_open.h"
#include "agent/shell/failover/at_risk.h"
#include "agent/shell/failover/diverged.h"
#include "agent/shell/findings/activity.h"
#include "agent/shell/findings/firewall.h"
#include "agent/shell/findings/reports.h"
#include "agent/shell/http/access.h"
#include "agent/shell/http/audit.h"
#include "agent/shell/http/stream.h"
#include "agent/shell/http/watch.h"
#include "agent/shell/journal.h"
#include "agent/shell/membership/certificates.h"
#include "agent/shell/membership/move_http.h"
#include "agent/shell/schedule.h"
#include "agent/shell/settings/declared.h"
#include "agent/shell/settings/document.h"
#include "agent/shell/settings/document_edit.h"
#include "agent/shell/settings/settings.h"
#include "agent/ui/ui.h"
#include "base/path.h"
#include "base/system/clock.h"
#include "base/system/span.h"
#include "trust/requests/http_access.h"

#define RESTART_NOTE_S 120

static struct api_server
server_now(const struct agent *agent)
{
    if (agent->postgres == NULL) {
        return (struct api_server){0};
    }
    const struct pulse_about about = pg_watch_about(agent->postgres);
    const struct pg_pulse_figures pulse = pg_watch_figures(agent->postgres);

    return (struct api_server){.started_us = about.started_us,
                               .replayed_us = about.replayed_us,
                               .version = about.version,
                               .has_restore_command = about.has_restore_command != 0,
                               .has_pulse = pulse.is_expected,
                               .pulse_age_us = pulse.age_us,
                               .n_refused = pulse.fenced.n_refused,
                               .n_cut = pulse.fenced.n_cut,
                               .n_read_waits = pulse.reads.n_waits,
                               .read_waits_us = pulse.reads.waited_us,
                               .n_reads_refused = pulse.reads.n_refused};
}

static unsigned
count_waiting(const struct agent *agent)
{
    unsigned n = 0;

    for (size_t i = 0; i < AGENT_REPLIES_MAX; i++) {
        n += agent->replies[i].is_used;
    }
    return n;
}

static struct api_hooks
hooks_now(const struct agent *agent)
{
    if (agent->hooks == NULL) {
        return (struct api_hooks){0};
    }
    const struct hooks_figures figures = hooks_get_figures(agent->hooks);
    const char *veto = agent->promotion.problem;

    return (struct api_hooks){.problem = veto[0] != 0 ? veto : figures.problem,
                              .n_failures = figures.n_failures,
                              .n_waiting = figures.n_waiting};
}

/* hawser-node writes this file again and again while it waits; an old one is of a killed script. */
static const char *
restart_waits(const struct agent *agent)
{
    static char why[200];
    char path[CONFIG_PATH_MAX + 16];
    char *text = NULL;
    struct stat st;

    (void)PATH_FORMAT(path, "%s/restart-waits", agent->config.run_dir);
    if (lstat(path, &st) != 0 || st.st_uid != 0 ||
        (int64_t)(clock_wall_ms() / 1000) - st.st_mtime > RESTART_NOTE_S ||
        pg_file_read(path, &text, NULL) != HA_OK) {
        return NULL;
    }
    backup_text_copy(why, sizeof why, text);
    free(text);
    return why;
}

static struct api_view
view_now(const struct agent *agent)
{
    const char *problem = agent_certificates_problem(agent);
    const struct agent_tuning *tuning = &agent->tuning;
    const char *untuned = tuning->problem[0] != '\0' ? tuning->problem : tuning->file_problem;
    const struct http_demands *demands = &agent->config.http_demands;
    const struct outlook *outlook =
        agent->postgres != NULL ? pg_outlook_get(agent->postgres) : NULL;
    struct raft_view raft = {0};
    struct log_figures figures;

    if (agent->consensus != NULL) {
        consensus_get_view(agent->consensus, &raft);
    }
    log_get_figures(&figures);
    return (struct api_view){.core = &agent->core,
                             .outlook = outlook,
                             .fit = outlook != NULL ? pg_running_fit(agent->postgres) : NULL,
                             .board = reports_board(agent),
                             .now = clock_mono(),
                             .wall_ms = clock_wall_ms(),
                             .authorities = api_certificate_authorities(&agent->trust),
                             .port_database = agent->config.port_database,
                             .port_http = agent->config.port_http,
                             .needs_tls = demands->needs_tls || demands->needs_certificate,
                             .scope = agent->config.scope,
                             .command_name = agent->config.command_name,
                             .replication_user = agent->config.replication_user,
                             .server = server_now(agent),
                             .http = agent->http,
                             .certificate_expiry_s = (uint64_t)trust_keeper_expiry(&agent->trust),
                             .certificate_problem = problem[0] != '\0' ? problem : NULL,
                             .secrets_rotating = secrets_rotating(&agent->config.secrets),
                             .secrets_fault =
                                 agent->rotation.fault[0] == 0 ? NULL : agent->rotation.fault,
                             .audit_problem = agent->audit_problem,
                             .restart_waits = restart_waits(agent),
                             .restore_failure = agent_backup_restore_failure(agent),
                             .restore_phase = agent_backup_restore_phase(agent),
                             .backup_copy = agent_backup_copy(agent),
                             .backups_open_at = backup_open_time(agent),
                             .missing_passphrase = agent_backup_missing_passphrase(agent),
                             .stall = agent_backup_stall(agent),
                             .declared = agent_declared_view(agent),
                             .document = agent_document(agent),
                             .settings_problem = untuned[0] != '\0' ? untuned : NULL,
                             .raft_appended = raft.last_index,
                             .raft_committed = raft.commit_index,
                             .n_waiting = count_waiting(agent),
                             .figures = &agent->figures,
                             .hooks = hooks_now(agent),
                             .firewall = firewall_view(&agent->config),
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
ask_core(struct agent *agent,
         struct event *event,
         const struct patroni_asked *patroni,
         struct http_exchange *exchange)
{
    const int place = free_place(agent);
    struct api_answer answer = {0};

    if (place < 0) {
        api_reply_busy(
            REASON_BUSY, "too many requests are waiting for a response; try again", &answer);
        audit_and_send(agent, exchange, &answer);
        return;
    }
    audit_received(agent, &agent->asked);
    agent->replies[place] = (struct agent_reply){.asked = agent->asked,
                                                 .is_used = true,
                                                 .ticket = http_defer(exchange),
                                                 .patroni = *patroni};
    event->request.token = (uint64_t)place + 1;
    (void)snprintf(event->request.who,
                   sizeof event->request.who,
                   "%.10s at %.47s",
                   agent->asked.record.who,
                   agent->asked.record.address);
    agent_event(agent, event);
}

static void
change_config(struct agent *agent,
              const struct http_request *request,
              struct http_exchange *exchange)
{
    struct patroni_change wanted;
    struct api_answer answer = {0};

    if (!patroni_config_read(
            &agent->core.state, agent_document(agent), request, &wanted, &answer)) {
        audit_and_send(agent, exchange, &answer);
    } else if (wanted.changes != NULL) {
        document_on_config(agent, request, wanted.changes, exchange);
        free(wanted.changes);
    } else {
        const struct patroni_asked asked = {.verb = PATRONI_PAUSE, .is_pause = wanted.is_pause};
        struct event event = {.type = EVENT_REQUEST};

        event.request.type = wanted.is_pause ? REQUEST_PAUSE : REQUEST_RESUME;
        audit_record_set_request(&agent->asked.record,
                                 request->method_text,
                                 request->path,
                                 wanted.is_pause ? "{\"pause\":true}" : "{\"pause\":false}");
        ask_core(agent, &event, &asked, exchange);
    }
}

/* ---- the handlers of trust/requests/routes.def that have no other home ---- */

static bool
has_logged_in(const struct agent *agent)
{
    return http_role_includes(agent->asked.role, HTTP_ROLE_OBSERVER);
}

static void
serve_request(struct agent *agent,
              const struct http_request *request,
              struct http_exchange *exchange)
{
    const struct api_view view = view_now(agent);
    struct api_answer refusal = {0};
    struct event event;

    if (api_parse_request(&view, request, &event, &refusal)) {
        ask_core(agent, &event, &(struct patroni_asked){0}, exchange);
    } else {
        audit_and_send(agent, exchange, &refusal);
    }
}

static void
serve_patroni_verb(struct agent *agent,
                   const struct http_request *request,
                   struct http_exchange *exchange)
{
    const struct api_view view = view_now(agent);
    struct patroni_asked asked = {0};
    struct api_answer refusal = {0};
    struct event event;

    if (!patroni_verb_read(&view, request, &event, &asked, &refusal)) {
        audit_and_send(agent, exchange, &refusal);
    } else if (asked.change.kind != SCHEDULE_NO_CHANGE) {
        agent_schedule_on_request(agent, &asked.change, exchange);
    } else {
        ask_core(agent, &event, &asked, exchange);
    }
}

static void
serve_schedule(struct agent *agent,
               const struct http_request *request,
               struct http_exchange *exchange)
{
    const struct api_view view = view_now(agent);
    struct schedule_change change;
    struct api_answer refusal = {0};

    if (schedule_change_parse(&view, request, &change, &refusal)) {
        agent_schedule_on_request(agent, &change, exchange);
    } else {
        audit_and_send(agent, exchange, &refusal);
    }
}

static void
serve_plan(struct agent *agent, const struct http_request *request, struct http_exchange *exchange)
{
    const struct api_view view = view_now(agent);
    struct api_answer answer = {0};

    api_plan(&view, request, &answer);
    api_answer_send(exchange, &answer);
}

_Static_assert(LOG_RECENT_PAGE_MAX <= HTTP_ANSWER_MAX, "all recent lines are one answer");

static void
send_log(const struct agent *agent,
         const char *query,
         bool with_postgres,
         struct http_exchange *exchange)
{
    struct api_answer answer = {0};
    char after[HTTP_TARGET_MAX] = "";

    if (query[0] != 0 && !http_query_get(query, "after", after, sizeof after)) {
        api_answer_error(
            &answer,
            400,
            "invalid query. Use ?after= with cursors from earlier responses, or no query");
    } else {
        api_answer_text(&answer,
                        200,
                        "application/json",
                        log_recent_page(agent->config.core.name, after, with_postgres));
    }
    api_answer_send(exchange, &answer);
}

static void
serve_log(struct agent *agent, const struct http_request *request, struct http_exchange *exchange)
{
    send_log(agent, request->query, false, exchange);
}

static void
serve_whole_log(struct agent *agent,
                const struct http_request *request,
                struct http_exchange *exchange)
{
    send_log(agent, request->query, true, exchange);
}

static void
serve_audit(struct agent *agent, const struct http_request *request, struct http_exchange *exchange)
{
    struct api_answer answer = {0};

    audit_page_of(agent->audit, agent->core.config.address, request->query, &answer);
    api_answer_send(exchange, &answer);
}

static void
serve_events(struct agent *agent,
             const struct http_request *request,
             struct http_exchange *exchange)
{
    struct api_answer answer = {0};

    journal_page(agent, request->query, &answer);
    if (answer.http.status == 200 && !has_logged_in(agent)) {
        json_t *page = json_loads(answer.memory, 0, NULL);

        api_public_events(page);
        api_answer_free(&answer);
        api_answer_json(&answer, 200, page != NULL ? page : json_object());
    }
    api_answer_send(exchange, &answer);
}

static void
serve_upgrade_report(struct agent *agent,
                     const struct http_request *request,
                     struct http_exchange *exchange)
{
    struct api_answer answer = {0};
    uint64_t number = 0;
    const char *lines = agent->postgres == NULL ? "" : pg_upgrade_report(agent->postgres, &number);

    (void)request;
    api_upgrade_report(lines, number, &answer);
    api_answer_send(exchange, &answer);
}

static void
serve_certificate(struct agent *agent,
                  const struct http_request *request,
                  struct http_exchange *exchange)
{
    struct api_answer answer = {0};

    api_certificate(&agent->trust, request, (time_t)(clock_wall_ms() / 1000), &answer);
    audit_and_send(agent, exchange, &answer);
}

/* Only what anybody may read passes the cache. */
static void
serve_page(struct agent *agent, const struct http_request *request, struct http_exchange *exchange)
{
    struct api_view view = view_now(agent);
    struct api_answer answer = {0};

    if (has_logged_in(agent)) {
        api_handle(&view, request, &answer);
        api_answer_send(exchange, &answer);
        return;
    }
    api_public_view(&view);
    http_answer(exchange, api_cache_get(&agent->pages, &view, request));
}

static void
serve_config(struct agent *agent,
             const struct http_request *request,
             struct http_exchange *exchange)
{
    struct api_answer answer = {0};

    if (!has_logged_in(agent)) {
        serve_page(agent, request, exchange);
        return;
    }
    api_answer_json(
        &answer, 200, patroni_config_json(&agent->core.state, agent_document(agent), true));
    api_answer_send(exchange, &answer);
}

static void
serve_file(struct agent *agent, const struct http_request *request, struct http_exchange *exchange)
{
    const struct http_answer file = ui_answer(request->path);

    (void)agent;
    http_answer(exchange, &file);
}

static void
serve_unknown(struct agent *agent,
              const struct http_request *request,
              struct http_exchange *exchange)
{
    size_t row;
    const struct http_route *other = http_route_find(NULL, request->path, &row);
    struct api_answer answer = {0};

    if (!api_is_change(request)) {
        api_answer_error(
            &answer, 404, "no such page; try /hawser/status, /hawser/history or /hawser/explain");
        api_answer_send(exchange, &answer);
        return;
    }
    if (other != NULL) {
        api_answer_error(&answer, 405, "wrong HTTP method. Use %s %s", other->method, other->path);
    } else {
        api_answer_error(&answer, 404, "no such request; see docs/reference/http-api.md");
    }
    audit_and_send(agent, exchange, &answer);
}

static void (*const HANDLERS[])(struct agent *,
                                const struct http_request *,
                                struct http_exchange *) = {
#define ROUTE(method, path, role, handler) handler,
#define PAGE(method, path, role, render) serve_page,
#define REQUEST(method, path, role, type) serve_request,
#include "trust/requests/routes.def"
};

/* ---- every request ---- */

/* False when the request has been answered, because its connection is not good enough. */
static bool
meets_demands(struct agent *agent,
              const struct http_request *request,
              struct http_exchange *exchange)
{
    struct api_answer answer = {0};
    struct err err;

    if (http_demands_check(&agent->config.http_demands, request, &err) == HA_OK) {
        return true;
    }
    if (log_limit_passes(&agent->http_refused, uv_now(&agent->loop))) {
        log_write(LOG_LEVEL_WARN, "http_refused", "from %s: %s", request->remote, err.text);
    }
    api_answer_refuse(&answer, 403, reason_of(&err), "%s", err.text);
    if (api_is_change(request)) {
        audit_identify(agent, request, NULL, false);
        audit_answered(agent, &agent->asked, &answer);
    }
    api_answer_send(exchange, &answer);
    return false;
}

static void
serve(struct agent *agent, const struct http_request *request, struct http_exchange *exchange)
{
    const bool is_change = api_is_change(request);
    size_t row;
    const struct http_route *route =
        http_route_find(is_change ? request->method_text : "GET", request->path, &row);
    const enum http_role role = route != NULL ? route->role : http_access_role(request->path, true);

    if (meets_demands(agent, request, exchange) && access_admit(agent, role, request, exchange)) {
        (route != NULL ? HANDLERS[row] : serve_unknown)(agent, request, exchange);
    }
}

static void
on_request(void *data, const struct http_request *request, struct http_exchange *exchange)
{
    const int64_t begun = span_begin();
    char remote[HTTP_ADDRESS_MAX];

    memcpy(remote, request->remote, sizeof remote); /* the answer may end the connection */
    serve(data, request, exchange);
    span_end(begun, "an HTTP request from %s", remote);
}

static void
on_stream_closed(void *data, struct http_ticket ticket)
{
    stream_on_closed(data, ticket);
    watch_on_closed(data, ticket);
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
                                       .on_stream_closed = on_stream_closed,
                                       .on_log = on_log};

    agent->streams.view = view_now;
    access_open(agent);
    const int rc = http_open(&config, &agent->http, err);

    return rc == HA_OK ? liveness_pin(c->run_dir, agent->trust.http.cert, err) : rc;
}

static void
finish(struct agent *agent, struct agent_reply *reply, struct api_answer *take_answer)
{
    reply->is_used = false;
    audit_answered(agent, &reply->asked, take_answer);
    (void)http_finish(agent->http, reply->ticket, &take_answer->http);
    api_answer_free(take_answer);
}

void
agent_web_reply(struct agent *agent, uint64_t token, const struct err *outcome)
{
    struct api_answer answer = {0};
    struct agent_reply *reply;

    REQUIRE(token >= 1 && token <= AGENT_REPLIES_MAX, "a token is one that we gave");
    reply = &agent->replies[token - 1];
    if (!reply->is_used || agent->http == NULL) {
        return;
    }
    if (reply->patroni.verb == PATRONI_NONE) {
        api_reply(outcome, &answer);
    } else {
        const struct api_view view = view_now(agent);

        if (!patroni_verb_reply(&view, &reply->patroni, outcome->code, outcome->text, &answer)) {
            return;
        }
    }
    finish(agent, reply, &answer);
}

void
agent_web_follow(struct agent *agent)
{
    for (size_t i = 0; i < AGENT_REPLIES_MAX && agent->http != NULL; i++) {
        struct agent_reply *reply = &agent->replies[i];

        if (reply->is_used && reply->patroni.is_declared) {
            const struct api_view view = view_now(agent);
            struct api_answer answer = {0};

            if (patroni_verb_follow(&view, &reply->patroni, &answer)) {
                finish(agent, reply, &answer);
            }
        }
    }
}
