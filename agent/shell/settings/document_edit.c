#include "agent/shell/settings/document_edit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_answer.h"
#include "agent/api/patroni/patroni_config.h"
#include "agent/api/settings/api_document.h"
#include "agent/shell/http/audit.h"
#include "agent/shell/settings/document.h"
#include "base/command_name.h"
#include "base/memory.h"
#include "base/system/clock.h"

struct agent_edit {
    struct agent_asked asked;
    struct http_ticket ticket;
    bool is_config;                       /* it came as Patroni's /config, and is answered so */
    document_verdict done;                /* NULL unless the agent itself makes the change */
    const struct document_consumer *next; /* to judge it */
    char warning[2 * HA_ERR_TEXT_MAX];
    struct command command;
    struct api_edit change; /* last, so that its unused pages are never touched */
};

static void
answer_client(struct agent *agent, const struct err *outcome)
{
    struct agent_edit *edit = agent->edit;
    struct api_answer answer = {0};

    if (outcome->code == HA_OK) {
        api_edit_done(&edit->change, edit->warning, &answer);
    } else {
        api_edit_refuse(outcome, &answer);
    }
    audit_answered(agent, &edit->asked, &answer);
    if (edit->is_config && outcome->code == HA_OK) {
        api_answer_free(&answer);
        patroni_config_done(&agent->core.state, &edit->change.candidate, edit->warning, &answer);
    }
    if (agent->http != NULL) {
        (void)http_finish(agent->http, edit->ticket, &answer.http);
    }
    api_answer_free(&answer);
}

static void
finish(struct agent *agent, const struct err *outcome)
{
    struct agent_edit *edit = agent->edit;

    if (edit->done == NULL) {
        answer_client(agent, outcome);
    } else {
        if (outcome->code == HA_OK) {
            audit_act(agent, "cluster", "agent", edit->asked.record.what, "done");
        }
        edit->done(agent, outcome);
    }
    agent->edit = NULL;
    free(edit);
}

static void
propose(struct agent *agent)
{
    struct agent_edit *edit = agent->edit;
    const struct audit_record *by = &edit->asked.record;
    struct command *c = &edit->command;
    struct event event = {.type = EVENT_REQUEST};

    c->type = COMMAND_DOCUMENT;
    c->document.replaces = edit->change.before.version;
    c->document.wall_ms = clock_wall_ms();
    c->document.bytes = edit->change.candidate.bytes;
    c->document.len = edit->change.candidate.len;
    memcpy(c->document.note, edit->change.note, sizeof c->document.note);
    (void)snprintf(c->document.who,
                   sizeof c->document.who,
                   "%.10s%s%.64s at %.47s",
                   by->who,
                   by->certificate[0] == 0 ? "" : " ",
                   document_text_is_printable(by->certificate) ? by->certificate : "?",
                   by->address);
    event.request.type = REQUEST_DOCUMENT;
    event.request.token = AGENT_TOKEN_DOCUMENT;
    event.request.command = c;
    agent_event(agent, &event);
}

static bool
is_concerned(const struct document_consumer *consumer, const struct agent_edit *edit)
{
    const struct api_edit *change = &edit->change;

    for (unsigned section = 0; section < DOCUMENT_SECTION_COUNT; section++) {
        if (consumer->judge != NULL && (consumer->sections & DOCUMENT_BIT(section)) != 0 &&
            (edit->done == NULL || section != DOCUMENT_TAG) &&
            document_section_differs(&change->before, &change->candidate, (uint8_t)section)) {
            return true;
        }
    }
    return false;
}

/* The verdict of one judge, which asks the next; after the last one the change is proposed. */
static void
on_verdict(struct agent *agent, const struct err *verdict)
{
    static const struct err STOPPING = {.code = HA_EBUSY, .text = "this agent is stopping"};
    struct agent_edit *edit = agent->edit;
    const char *text = verdict->text;

    REQUIRE(edit != NULL, "a judge gives one verdict");
    if (verdict->code != HA_OK || agent->is_ending) {
        finish(agent, verdict->code != HA_OK ? verdict : &STOPPING);
        return;
    }
    if (text[0] != 0) {
        const size_t len = strlen(edit->warning);

        (void)snprintf(
            edit->warning + len, sizeof edit->warning - len, "%s%s", len > 0 ? "; " : "", text);
    }
    while (edit->next->sections != 0) {
        const struct document_consumer *consumer = edit->next++;

        if (is_concerned(consumer, edit)) {
            consumer->judge(agent, &edit->change.before, &edit->change.candidate, on_verdict);
            return;
        }
    }
    if (edit->change.is_dry_run) {
        finish(agent, verdict);
    } else {
        propose(agent);
    }
}

void
document_on_reply(struct agent *agent, const struct err *outcome)
{
    struct err overtaken = {0};

    (void)err_set(&overtaken,
                  HA_EBUSY,
                  "another change was made at the same time, or this agent is not a member; check "
                  "with hactl status, and try again");
    REQUIRE(agent->edit != NULL, "the core answers what it was asked");
    /* Asked again, this agent knows by then whose change came first. */
    finish(agent, outcome->code == HA_EREFUSED ? &overtaken : outcome);
}

void
document_edit_as_agent(struct agent *agent,
                       const struct document *candidate,
                       const char *note,
                       document_verdict done)
{
    struct agent_edit *edit = MUST(malloc(sizeof *edit));
    struct audit_record *record = &edit->asked.record;
    struct err err = {0};

    REQUIRE(agent->edit == NULL, "an agent works on one change at a time");
    memset(edit, 0, offsetof(struct agent_edit, change));
    document_copy(&edit->change.before, agent_document(agent));
    document_copy(&edit->change.candidate, candidate);
    edit->change.candidate.version++;
    edit->change.is_dry_run = false;
    edit->change.has_stored_rules = true;
    memset(edit->change.note, 0, sizeof edit->change.note);
    (void)snprintf(edit->change.note, sizeof edit->change.note, "%s", note);
    record->who = "agent";
    (void)snprintf(record->address, sizeof record->address, "%s", agent->config.core.address);
    api_edit_summarize(&edit->change, note, record->what, sizeof record->what);
    edit->done = done;
    edit->next = agent_document_consumers(agent);
    agent->edit = edit;
    err.code = document_check_size(candidate->bytes, candidate->len, agent->core.state.level, &err);
    on_verdict(agent, &err);
}

bool
document_edit_has_stored_rules(const struct agent *agent)
{
    return agent->edit->change.has_stored_rules;
}

/* False: `answer` says why this agent does not work on the request. */
static bool
may_edit(const struct agent *agent, struct api_answer *answer)
{
    if (agent->postgres == NULL) {
        api_reply_busy(REASON_NO_DATABASE,
                       "this agent has no PostgreSQL to check the change with; send it to a member "
                       "with a database",
                       answer);
    } else if (agent->edit != NULL) {
        api_reply_busy(
            REASON_BUSY,
            agent->edit->command.type == COMMAND_DOCUMENT
                ? named_text("an earlier change is still waiting for a majority of the members to "
                             "confirm it; check with hactl status, and try again")
                : "another change is being checked; try again in a moment",
            answer);
    }
    return answer->http.status == 0;
}

/* True when the answer comes later. */
static bool
begin_edit(struct agent *agent,
           const struct http_request *request,
           struct http_exchange *exchange,
           struct api_answer *answer)
{
    struct agent_edit *edit = MUST(malloc(sizeof *edit));

    memset(edit, 0, offsetof(struct agent_edit, change));
    const bool is_new = api_edit_parse(
        &agent->core.state, agent_document_store(agent), request, &edit->change, answer);
    struct audit_record *record = &agent->asked.record;
    char asked[32];

    (void)snprintf(asked, sizeof asked, "%s %s", request->method_text, request->path);
    api_edit_summarize(&edit->change, asked, record->what, sizeof record->what);
    if (!is_new) {
        free(edit);
        return false;
    }
    audit_received(agent, &agent->asked);
    edit->asked = agent->asked;
    edit->is_config = strcmp(request->path, PATRONI_CONFIG_PATH) == 0;
    edit->ticket = http_defer(exchange);
    edit->next = agent_document_consumers(agent);
    agent->edit = edit;
    on_verdict(agent, &(struct err){0});
    return true;
}

void
document_on_config(struct agent *agent,
                   const struct http_request *request,
                   const char *changes,
                   struct http_exchange *exchange)
{
    struct http_request translated = *request;
    struct api_answer answer = {0};

    translated.body = changes;
    translated.body_len = strlen(changes);
    if (may_edit(agent, &answer) && begin_edit(agent, &translated, exchange, &answer)) {
        return;
    }
    audit_answered(agent, &agent->asked, &answer);
    if (answer.http.status == 200) { /* nothing changes */
        api_answer_free(&answer);
        patroni_config_done(&agent->core.state, agent_document(agent), "", &answer);
    }
    api_answer_send(exchange, &answer);
}

void
document_on_read(struct agent *agent,
                 const struct http_request *request,
                 struct http_exchange *exchange)
{
    struct api_answer answer = {0};

    api_document_page(agent_document_store(agent), request, &answer);
    api_answer_send(exchange, &answer);
}

void
document_on_change(struct agent *agent,
                   const struct http_request *request,
                   struct http_exchange *exchange)
{
    struct api_answer answer = {0};

    if (may_edit(agent, &answer) && begin_edit(agent, request, exchange, &answer)) {
        return;
    }
    audit_and_send(agent, exchange, &answer);
}
