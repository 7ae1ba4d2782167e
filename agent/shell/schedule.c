#include "agent/shell/schedule.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/schedule/schedule_pages.h"
#include "agent/core/schedule/schedule_step.h"
#include "agent/shell/http/audit.h"
#include "base/command_name.h"
#include "base/memory.h"
#include "base/system/clock.h"

#define BUSY_MS 100      /* between two looks while something is due, or a request waits */
#define IDLE_MS 10000    /* otherwise, because the wall clock may be set */
#define REQUEST_MS 10000 /* hactl waits 15 s for an answer */

/* The one request that waits for its answer. */
struct waiting {
    struct schedule_change change; /* SCHEDULE_NO_CHANGE = there is none */
    struct agent_asked asked;
    struct http_ticket ticket;
    struct mono deadline;
    bool was_proposed;
    uint64_t version; /* of the document that has the change; 0 = it is not committed */
};

struct agent_schedule {
    uv_timer_t timer;
    struct schedule_memory memory;
    struct waiting request;
    bool is_asking_restart; /* an answer that comes meanwhile is a refusal to begin */

    /* The one proposal in flight. The core borrows the command, and that the candidate. */
    bool is_proposing;
    struct schedule_step step; /* of no kind: it is a request's */
    struct command command;
    struct document candidate;
};

static void on_timer(uv_timer_t *timer);

static void
look_in(struct agent_schedule *s, uint64_t ms)
{
    (void)uv_timer_start(&s->timer, on_timer, ms, 0);
}

static struct agent_schedule *
schedule_of(struct agent *agent)
{
    if (agent->schedule == NULL) {
        agent->schedule = MUST(calloc(1, sizeof *agent->schedule));
        REQUIRE(uv_timer_init(&agent->loop, &agent->schedule->timer) == 0, "a timer can be made");
        agent->schedule->timer.data = agent;
    }
    return agent->schedule;
}

/* ---- proposals ---- */

static void
propose(struct agent *agent, struct event *event)
{
    agent->schedule->is_proposing = true;
    event->type = EVENT_REQUEST;
    event->request.token = AGENT_TOKEN_SCHEDULE;
    agent_event(agent, event);
}

static void
propose_candidate(struct agent *agent, const char *who, const char *address)
{
    struct agent_schedule *s = agent->schedule;
    struct event event = {.request = {.type = REQUEST_DOCUMENT, .command = &s->command}};

    s->command = (struct command){.type = COMMAND_DOCUMENT};
    s->command.document.replaces = s->candidate.version;
    s->command.document.wall_ms = clock_wall_ms();
    s->command.document.bytes = s->candidate.bytes;
    s->command.document.len = s->candidate.len;
    (void)snprintf(s->command.document.note, sizeof s->command.document.note, "schedule");
    (void)snprintf(
        s->command.document.who, sizeof s->command.document.who, "%.10s at %.47s", who, address);
    propose(agent, &event);
}

/* A step that the cluster has committed goes into the audit, and so into the log. */
static void
report(struct agent *agent, const struct schedule_step *step)
{
    const struct api_view view = agent->streams.view(agent);
    const struct schedule *s = &step->schedule;
    const bool is_removed = step->kind == SCHEDULE_STEP_REMOVE;
    char what[SCHEDULE_TEXT_MAX + 16] = "scheduled ";
    char outcome[HA_ERR_TEXT_MAX + 16];
    struct picture picture;

    picture_make(&picture, &view);
    schedule_describe(&picture, s, what + strlen(what));
    (void)snprintf(outcome,
                   sizeof outcome,
                   "%s%s%s",
                   !is_removed         ? schedule_phase_name(s->phase)
                   : s->why[0] == '\0' ? "done"
                                       : "skipped",
                   s->why[0] == '\0' ? "" : ": ",
                   s->why);
    audit_act(agent, "cluster", "agent", what, outcome);
    if (s->phase == SCHEDULE_MISSED) {
        log_write(LOG_LEVEL_WARN,
                  "schedule",
                  "the %s was missed: %s. Schedule it again if you still need it",
                  what,
                  s->why);
    }
}

void
agent_schedule_on_proposed(struct agent *agent, int rc)
{
    struct agent_schedule *s = agent->schedule;

    REQUIRE(s->is_proposing, "the core answers what it was asked");
    s->is_proposing = false;
    if (rc != HA_OK) { /* the next look decides again, from the document as it is then */
        return;
    }
    if (s->step.kind == SCHEDULE_STEP_DECLARE) {
        s->memory.declared_at_s = s->step.schedule.at_s;
    } else if (s->step.kind != SCHEDULE_STEP_NONE) {
        report(agent, &s->step);
    } else if (s->request.was_proposed) {
        s->request.version = s->command.document.replaces + 1;
    }
    look_in(s, 1);
}

/* ---- what is due ---- */

static void
restart(struct agent *agent, int64_t at_s)
{
    struct agent_schedule *s = agent->schedule;
    const struct event event = {
        .type = EVENT_REQUEST,
        .request = {.type = REQUEST_RESTART, .token = AGENT_TOKEN_SCHEDULED_RESTART}};

    s->memory.is_restarting = true;
    s->memory.restarted_at_s = at_s;
    s->is_asking_restart = true;
    agent_event(agent, &event);
    s->is_asking_restart = false;
}

void
agent_schedule_on_restarted(struct agent *agent, int rc, const char *text)
{
    struct agent_schedule *s = agent->schedule;

    s->memory.is_restarting = false;
    s->memory.restart.code = rc;
    (void)snprintf(s->memory.restart.text, sizeof s->memory.restart.text, "%s", text);
    if (s->is_asking_restart && rc == HA_EREFUSED) {
        s->memory.restarted_at_s = 0; /* nothing was touched, so it is asked again */
    }
}

static void
take_step(struct agent *agent, const struct api_view *view)
{
    struct agent_schedule *s = agent->schedule;
    const struct schedule *schedule = &s->step.schedule;
    struct picture picture;

    picture_make(&picture, view);
    s->step = schedule_step_of(&picture, view->document, view->server.version, &s->memory);
    if (s->step.kind == SCHEDULE_STEP_RESTART) {
        restart(agent, schedule->at_s);
    } else if (s->step.kind == SCHEDULE_STEP_DECLARE) {
        struct event event = {
            .request = {.type = REQUEST_DECLARE, .is_anew = true, .is_planned = true}};

        memcpy(event.request.primary, schedule->candidate, HA_ADDRESS_MAX);
        propose(agent, &event);
    } else if (s->step.kind != SCHEDULE_STEP_NONE) {
        struct err err = {0};

        document_copy(&s->candidate, view->document);
        if (s->step.kind == SCHEDULE_STEP_RECORD &&
            (schedule_store(&s->candidate, schedule, &err) != HA_OK ||
             document_check_size(
                 s->candidate.bytes, s->candidate.len, agent->core.state.level, &err) != HA_OK)) {
            /* The document is full. Only the log can say so. */
            s->step.kind = SCHEDULE_STEP_REMOVE;
            s->step.schedule.phase = SCHEDULE_MISSED;
            memcpy(s->step.schedule.why, err.text, sizeof err.text);
        }
        if (s->step.kind == SCHEDULE_STEP_REMOVE) {
            schedule_remove(&s->candidate, schedule);
        }
        propose_candidate(agent, "agent", agent->core.config.address);
    }
}

/* ---- requests ---- */

/* It is answered when this agent has the change itself, so that its pages show it. */
static void
serve(struct agent *agent, const struct api_view *view)
{
    struct agent_schedule *s = agent->schedule;
    struct waiting *r = &s->request;
    const bool is_over = mono_reached(view->now, r->deadline);
    struct api_answer answer = {0};

    if (r->version != 0 && (view->document->version >= r->version || is_over)) {
        schedule_change_done(&r->change, &answer);
    } else if (is_over) {
        schedule_change_refuse(
            &r->change,
            r->was_proposed ? 504 : 503,
            r->was_proposed ? REASON_OUTCOME_UNKNOWN : REASON_NO_MAJORITY,
            r->was_proposed
                ? named_text("a majority of the members has not confirmed the change, but it may "
                             "still take effect; run hactl status")
                : named_text("an earlier change is still waiting for a majority of the members to "
                             "confirm it; check with hactl status, and try again"),
            &answer);
    } else if (r->version != 0 || s->is_proposing) {
        return;
    } else {
        document_copy(&s->candidate, view->document);
        if (schedule_change_make(view, &r->change, r->was_proposed, &s->candidate, &answer)) {
            r->was_proposed = true;
            s->step.kind = SCHEDULE_STEP_NONE;
            propose_candidate(agent, r->asked.record.who, r->asked.record.address);
            return;
        }
    }
    audit_answered(agent, &r->asked, &answer);
    (void)http_finish(agent->http, r->ticket, &answer.http);
    api_answer_free(&answer);
    *r = (struct waiting){0};
}

void
agent_schedule_on_request(struct agent *agent,
                          const struct schedule_change *change,
                          struct http_exchange *exchange)
{
    struct agent_schedule *s = schedule_of(agent);
    struct api_answer answer = {0};

    if (s->request.change.kind != SCHEDULE_NO_CHANGE) {
        schedule_change_refuse(change,
                               503,
                               REASON_BUSY,
                               "another schedule is being changed; try again in a moment",
                               &answer);
    } else {
        const struct api_view view = agent->streams.view(agent);
        struct document *trial = MUST(malloc(sizeof *trial));

        document_copy(trial, view.document);
        if (schedule_change_make(&view, change, false, trial, &answer)) {
            audit_received(agent, &agent->asked);
            s->request = (struct waiting){.change = *change,
                                          .asked = agent->asked,
                                          .ticket = http_defer(exchange),
                                          .deadline = mono_add(view.now, REQUEST_MS)};
            look_in(s, 1);
        }
        free(trial);
    }
    if (answer.http.status != 0) {
        audit_answered(agent, &agent->asked, &answer);
        http_answer(exchange, &answer.http);
        api_answer_free(&answer);
    }
}

/* ---- the timer ---- */

/* Until the next look; -1 = none is needed. */
static int64_t
wait_ms(const struct agent_schedule *s, const struct api_view *view)
{
    int64_t least = s->request.change.kind != SCHEDULE_NO_CHANGE ? BUSY_MS : -1;
    struct schedule schedule;

    for (size_t at = 0; schedule_next(view->document, &at, &schedule);) {
        const int64_t left = schedule.at_s * 1000 - (int64_t)view->wall_ms;
        const int64_t ms = left <= 0 || schedule.phase == SCHEDULE_BEGUN ? BUSY_MS
                           : left < IDLE_MS                              ? left
                                                                         : IDLE_MS;

        if (schedule.phase != SCHEDULE_MISSED && (least < 0 || ms < least)) {
            least = ms;
        }
    }
    return least;
}

static void
on_timer(uv_timer_t *timer)
{
    struct agent *agent = timer->data;
    struct agent_schedule *s = agent->schedule;

    if (agent->is_ending) {
        return;
    }
    const struct api_view view = agent->streams.view(agent);
    const int64_t ms = wait_ms(s, &view);

    if (ms >= 0) { /* first, because what follows may want an earlier look */
        look_in(s, (uint64_t)ms);
    }
    if (s->request.change.kind != SCHEDULE_NO_CHANGE) {
        serve(agent, &view);
    } else if (!s->is_proposing && !core_is_stopping(&agent->core)) {
        take_step(agent, &view);
    }
}

void
agent_schedule_follow(struct agent *agent, const struct document *doc, struct document_place place)
{
    struct schedule first;
    size_t at = 0;

    (void)place;
    if (agent->schedule != NULL || schedule_next(doc, &at, &first)) {
        look_in(schedule_of(agent), 1);
    }
}
