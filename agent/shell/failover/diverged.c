#include "agent/shell/failover/diverged.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_answer.h"
#include "agent/api/api_json.h"
#include "agent/postgres/bootstrap/pg_diverged.h"
#include "agent/shell/backup/backup_run.h"
#include "agent/shell/http/audit.h"
#include "agent/shell/journal.h"
#include "base/command_name.h"
#include "base/memory.h"

#define ID_MAX 16
#define ARCHIVE_PAUSE_MS 2000
#define ARCHIVE_PAUSE_MAX_MS 600000

struct agent_diverged {
    /* One request at a time waits for habackup. */
    bool is_waiting;
    bool is_change;
    struct http_ticket ticket;
    struct agent_asked asked;
    char id[ID_MAX];

    struct backup_run job; /* shows or discards */
    struct backup_run server;
    char open_id[ID_MAX];
    bool is_opening;
    bool is_closing;

    struct pg_diverged_facts told;

    struct backup_run archiver;
    uint32_t n_saved;       /* cases, when they were last counted */
    uint64_t archive_at_ms; /* 0 = nothing waits for the archive */
    uint64_t archive_pause_ms;
};

static struct agent_diverged *
state_of(struct agent *agent)
{
    if (agent->diverged == NULL) {
        agent->diverged = MUST(calloc(1, sizeof *agent->diverged));
    }
    return agent->diverged;
}

static json_t *
list_cases(struct agent *agent)
{
    const struct agent_diverged *d = state_of(agent);
    json_t *list = agent->postgres == NULL ? json_array() : pg_diverged_list(agent->postgres);

    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *c = json_array_get(list, i);

        put_text(c, "node", agent->core.config.name);
        put_bool(
            c, "is_open", d->server.child != NULL && strcmp(get_text(c, "id"), d->open_id) == 0);
    }
    return list;
}

/* To be released; NULL if this member has none of that id. */
static json_t *
find_case(struct agent *agent, const char *id)
{
    json_t *list = list_cases(agent);
    json_t *found = NULL;

    for (size_t i = 0; found == NULL && i < json_array_size(list); i++) {
        if (strcmp(get_text(json_array_get(list, i), "id"), id) == 0) {
            found = json_incref(json_array_get(list, i));
        }
    }
    json_decref(list);
    return found;
}

/* ---- answers ---- */

/* With NULL the run has failed. */
static void
finish(struct agent *agent, const struct backup_run *run, json_t *take_page)
{
    struct agent_diverged *d = agent->diverged;
    struct api_answer answer = {0};

    if (take_page != NULL) {
        api_answer_json(&answer, 200, take_page);
    } else {
        api_answer_refuse(&answer, 409, REASON_FAILED, "%s", run->said);
    }
    if (d->is_change) {
        audit_answered(agent, &d->asked, &answer);
    }
    if (agent->http != NULL) {
        (void)http_finish(agent->http, d->ticket, &answer.http);
    }
    api_answer_free(&answer);
    d->is_waiting = false;
}

static void
on_shown(struct agent *agent, int status)
{
    const struct agent_diverged *d = agent->diverged;
    json_t *page = status == 0 ? find_case(agent, d->id) : NULL;
    json_t *transactions = json_array();
    json_t *relations = json_array();
    char *text = NULL;

    REQUIRE(asprintf(&text, "[%s]", d->job.rows.data == NULL ? "" : d->job.rows.data) >= 0,
            "there is memory");
    json_t *rows = json_loads(text, 0, NULL);

    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);

        (void)json_array_append(json_object_get(row, "xid") != NULL ? transactions : relations,
                                row);
    }
    put_text(page, "directory", d->job.said);
    (void)json_object_set_new(page, "relations", relations);
    (void)json_object_set_new(page, "transactions", transactions);
    json_decref(rows);
    free(text);
    finish(agent, &d->job, page);
}

static void
on_discarded(struct agent *agent, int status)
{
    const struct backup_run *job = &agent->diverged->job;

    json_decref(list_cases(agent));
    finish(agent, job, status == 0 ? json_pack("{s:s}", "text", job->said) : NULL);
}

static void
on_opened(struct agent *agent)
{
    struct agent_diverged *d = agent->diverged;

    if (d->is_opening && d->server.rows.data != NULL) {
        d->is_opening = false;
        finish(agent, &d->server, json_loads(d->server.rows.data, 0, NULL));
    }
}

static void
on_server_gone(struct agent *agent, int status)
{
    struct agent_diverged *d = agent->diverged;

    (void)status;
    if (d->is_opening || d->is_closing) {
        finish(agent, &d->server, d->is_closing ? json_pack("{s:s}", "text", "closed") : NULL);
    }
    d->is_opening = d->is_closing = false;
}

/* ---- requests ---- */

static void
begin(struct agent *agent, const char *action)
{
    struct agent_diverged *d = agent->diverged;
    struct backup_order order = {.argument = d->id};

    if (strcmp(action, "close") == 0) {
        d->is_closing = true;
        backup_run_kill(&d->server);
    } else if (strcmp(action, "open") == 0 && d->server.child != NULL) {
        d->is_opening = true;
        on_opened(agent);
    } else if (strcmp(action, "open") == 0) {
        order.verb = "diverged-open";
        order.on_row = on_opened;
        memcpy(d->open_id, d->id, sizeof d->open_id);
        d->is_opening = true;
        backup_run_start(&d->server, agent, &order, on_server_gone);
    } else {
        order.verb = d->is_change ? "diverged-discard" : "diverged-show";
        backup_run_start(&d->job, agent, &order, d->is_change ? on_discarded : on_shown);
    }
}

/* False: `refusal` is the answer. Only the id of a case that exists ever becomes a path. */
static bool
may_begin(struct agent *agent, const char *action, const char *id, struct api_answer *refusal)
{
    const struct agent_diverged *d = state_of(agent);
    const bool is_open = d->server.child != NULL;
    const bool is_this_open = is_open && strcmp(id, d->open_id) == 0;
    json_t *found = id[strspn(id, "0123456789abcdef")] == '\0' ? find_case(agent, id) : NULL;

    json_decref(found);
    if (found == NULL) {
        api_answer_refuse(refusal,
                          409,
                          REASON_NOT_FOUND,
                          "this member has no such case (a set of commits that a failover left "
                          "behind); to list the IDs of the saved sets, run: hactl diverged");
    } else if (d->is_waiting) {
        api_answer_refuse(refusal,
                          503,
                          REASON_BUSY,
                          "this agent is still working on the saved commits with the ID %s; try "
                          "again in a moment",
                          d->id);
    } else if ((is_open && !is_this_open && strcmp(action, "open") == 0) ||
               (is_this_open && strcmp(action, "discard") == 0)) {
        api_answer_refuse(refusal,
                          409,
                          REASON_CASE_OPEN,
                          "a temporary server with saved commits is still running. To stop it, "
                          "run: hactl diverged close %s",
                          d->open_id);
    } else if (!is_this_open && strcmp(action, "close") == 0) {
        api_answer_refuse(refusal,
                          409,
                          REASON_CASE_NOT_OPEN,
                          "there is nothing to close: no temporary server is running for the saved "
                          "commits with the ID %s",
                          id);
    } else {
        return true;
    }
    return false;
}

/* Returns "list", "show", the action of a change, or NULL for a wrong request. */
static const char *
read_request(const struct http_request *request, char id[ID_MAX])
{
    static const char *const ACTIONS[] = {"discard", "open", "close"};
    const char *action = NULL;

    if (!api_is_change(request)) {
        return request->query[0] == '\0'                          ? "list"
               : http_query_get(request->query, "id", id, ID_MAX) ? "show"
                                                                  : NULL;
    }
    json_t *body = api_request_object(request);

    for (size_t i = 0; json_object_size(body) == 2 && i < HA_COUNT_OF(ACTIONS); i++) {
        action = strcmp(get_text(body, "action"), ACTIONS[i]) == 0 ? ACTIONS[i] : action;
    }
    (void)snprintf(id, ID_MAX, "%s", get_text(body, "id"));
    json_decref(body);
    return action;
}

void
agent_diverged_on_request(struct agent *agent,
                          const struct http_request *request,
                          struct http_exchange *exchange)
{
    struct agent_diverged *d = state_of(agent);
    struct api_answer answer = {0};
    char id[ID_MAX] = "";
    const char *action = read_request(request, id);

    /* A server that never gets ready must not keep its own end from being asked for. */
    if (d->is_opening && action != NULL && strcmp(action, "close") == 0 &&
        strcmp(id, d->open_id) == 0) {
        d->is_opening = false;
        finish(agent, &d->server, NULL);
    }
    if (action == NULL) {
        api_answer_error(&answer,
                         400,
                         "the request is invalid. Use GET, GET ?id=ID, or POST {\"action\": "
                         "discard, open or close, \"id\": ID}");
    } else if (strcmp(action, "list") == 0) {
        api_answer_json(&answer, 200, json_pack("{s:o}", "cases", list_cases(agent)));
    } else if (may_begin(agent, action, id, &answer)) {
        d->is_waiting = true;
        d->is_change = api_is_change(request);
        d->ticket = http_defer(exchange);
        memcpy(d->id, id, sizeof d->id);
        if (d->is_change) {
            audit_received(agent, &agent->asked);
            d->asked = agent->asked;
        }
        begin(agent, action);
        return;
    }
    if (api_is_change(request)) {
        audit_answered(agent, &agent->asked, &answer);
    }
    api_answer_send(exchange, &answer);
}

/* ---- the archive ---- */

static void
on_archived(struct agent *agent, int status)
{
    struct agent_diverged *d = agent->diverged;
    json_t *list = list_cases(agent);

    if (status != 0) {
        log_write(LOG_LEVEL_WARN,
                  "diverged",
                  "commits that a failover left behind are saved on this member, but not copied to "
                  "the backup storage yet: %s. Hawser retries automatically",
                  d->archiver.said);
    }
    d->archive_at_ms = 0;
    d->archive_pause_ms *= d->archive_pause_ms < ARCHIVE_PAUSE_MAX_MS / 2 ? 2 : 1;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *c = json_array_get(list, i);

        if (get_text(c, "archive_after")[0] != '\0' &&
            json_is_false(json_object_get(c, "is_archived"))) {
            d->archive_at_ms = uv_now(&agent->loop) + d->archive_pause_ms;
        }
    }
    json_decref(list);
}

/* ---- news ---- */

static void
announce(struct agent *agent, const struct pg_diverged_facts *facts)
{
    const struct core *core = &agent->core;
    struct pg_diverged_facts *told = &state_of(agent)->told;
    struct cluster_event e = {.kind = HAPPENED_DIVERGED,
                              .rule = RULE_DIVERGED_KEPT,
                              .reign = core->state.reign,
                              .wall_ms = core->wall_ms,
                              .is_announced_here = true};

    if (facts->n_unsaved > told->n_unsaved) {
        log_write_rule(LOG_LEVEL_ERROR,
                       RULE_DIVERGED_UNSAVED,
                       "commits_unsaved",
                       "this member has commits that the cluster does not have, and cannot save "
                       "them; run hactl diverged");
    } else if (facts->n_cases - facts->n_unsaved > told->n_cases - told->n_unsaved) {
        log_write_rule(
            LOG_LEVEL_WARN,
            RULE_DIVERGED_KEPT,
            "commits_kept",
            "this member has saved %llu commits that the cluster does not have; run hactl diverged",
            (unsigned long long)facts->n_commits);
    }
    if (facts->newest[0] != '\0' && strcmp(facts->newest, told->newest) != 0) {
        (void)snprintf(e.subject, sizeof e.subject, "%s", core->config.name);
        named_snprintf(e.text,
                       sizeof e.text,
                       "%s has commits that the cluster does not have (%llu in total). To see "
                       "them, run: hactl diverged show %s",
                       core->config.name,
                       (unsigned long long)facts->newest_commits,
                       facts->newest);
        journal_add(agent, &e);
    }
    *told = *facts;
}

void
agent_diverged_follow(struct agent *agent)
{
    const struct pg_diverged_facts *facts = &agent->core.pg.diverged;
    const uint32_t n_saved = facts->n_cases - facts->n_unsaved;

    if (facts->n_cases == 0 && agent->diverged == NULL) {
        return;
    }
    announce(agent, facts);
    if (agent->config.backup.repository[0] == '\0' || agent->core.state.cluster_id == 0 ||
        agent->postgres == NULL || agent->is_ending) {
        return;
    }
    struct agent_diverged *d = state_of(agent);
    const uint64_t now = uv_now(&agent->loop);

    if (n_saved > d->n_saved) {
        d->archive_pause_ms = ARCHIVE_PAUSE_MS;
        d->archive_at_ms = now + ARCHIVE_PAUSE_MS;
    }
    d->n_saved = n_saved;
    /* pgBackRest reads the control file, which a rewind takes away for a while. */
    if (d->archive_at_ms != 0 && now >= d->archive_at_ms && d->archiver.child == NULL &&
        agent->core.pg.run == PG_RUN_UP) {
        backup_run_start(
            &d->archiver, agent, &(struct backup_order){.verb = "diverged-archive"}, on_archived);
    }
}
