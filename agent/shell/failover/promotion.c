#include "agent/shell/failover/promotion.h"

#include <stdio.h>

#include "agent/core/replication/successor.h"
#include "agent/shell/journal.h"
#include "agent/shell/settings/tuning.h"
#include "base/command_name.h"
#include "base/quote.h"
#include "base/system/clock.h"

/* After a veto the member stands aside, and twice as long after each further one, because each
 * appointment uses up the number of a timeline. */
#define ASIDE_FIRST_MS 30000U
#define ASIDE_DOUBLINGS 5
/* A holder that keeps its reign asks again. With the longest HA_HOOK_TIMEOUT_MS this stays below
 * the 40 s that the core gives a promotion. */
#define ASK_AGAIN_MS 5000

static void
finish(struct agent *agent, int rc, const char *text)
{
    const struct event done = {.type = EVENT_PG_DONE,
                               .pg_done = {.op = PG_OP_PROMOTE, .rc = rc, .text = text}};

    agent->promotion.state = PROMOTION_NONE;
    agent_event(agent, &done);
}

static struct cluster_event
event_here(const struct agent *agent, uint8_t kind)
{
    struct cluster_event e = {.kind = kind,
                              .reign = agent->core.state.reign,
                              .wall_ms = clock_wall_ms(),
                              .is_announced_here = true};

    (void)snprintf(e.subject, sizeof e.subject, "%s", agent->config.core.name);
    return e;
}

static void
stand_aside(struct agent *agent, bool is_aside)
{
    if (agent->promotion.is_aside != is_aside) {
        agent->promotion.is_aside = is_aside;
        tuning_tell_core(agent);
    }
}

static void
announce_veto(struct agent *agent)
{
    struct cluster_event e = event_here(agent, HAPPENED_PROMOTION_VETOED);

    (void)snprintf(e.text, sizeof e.text, "%.400s", agent->promotion.problem);
    journal_add(agent, &e);
}

/* Nobody would take the reign, so the promotion does not fail: that would only restart the server,
 * and cut off its readers. */
static void
ask_again(struct agent *agent, const char *fault, bool is_news)
{
    struct agent_promotion *p = &agent->promotion;

    (void)snprintf(p->problem,
                   sizeof p->problem,
                   "the pre_promote hook refused the promotion (%.40s), and no other member can "
                   "take over. Fix the cause; %s runs the hook again every %d s",
                   fault,
                   agent->config.core.name,
                   ASK_AGAIN_MS / 1000);
    p->state = PROMOTION_DUE;
    if (is_news) {
        announce_veto(agent);
    }
}

static void
step_back(struct agent *agent, const char *fault)
{
    struct agent_promotion *p = &agent->promotion;
    const char *name = agent->config.core.name;
    const unsigned aside_ms = ASIDE_FIRST_MS << p->n_vetoes;

    p->n_vetoes += p->n_vetoes < ASIDE_DOUBLINGS;
    p->aside_until = mono_add(p->vetoed_at, aside_ms);
    named_snprintf(p->problem,
                   sizeof p->problem,
                   "the pre_promote hook refused the promotion (%.40s), so %s is not eligible for "
                   "a failover for %u s. Fix the cause, then run: hactl reload %s",
                   fault,
                   name,
                   aside_ms / 1000,
                   quote_shell(name).text);
    announce_veto(agent);
    stand_aside(agent, true);
    finish(agent, HA_EREFUSED, "the pre_promote hook refused the promotion");
}

static void
veto(struct agent *agent, const char *fault)
{
    struct agent_promotion *p = &agent->promotion;
    const struct core *core = &agent->core;
    const bool is_news = p->vetoed_reign != core->state.reign;

    p->vetoed_at = clock_mono();
    p->vetoed_reign = core->state.reign;
    if (core->state.is_paused || !core_has_successor(core)) {
        ask_again(agent, fault, is_news);
    } else {
        step_back(agent, fault);
    }
}

static void
on_verdict(void *data, const char *fault)
{
    struct agent *agent = data;
    struct agent_promotion *p = &agent->promotion;

    /* This process may have been frozen since the last step. If the lease ran out meanwhile, the
     * core kills PostgreSQL now, which cancels the promotion. */
    agent_tick(agent);
    if (p->state != PROMOTION_ASKING || agent->postgres == NULL) {
        return;
    }
    if (fault != NULL) {
        veto(agent, fault);
        return;
    }
    p->state = PROMOTION_NONE;
    const int rc = postgres_promote(agent->postgres, p->timeline, p->next);

    if (rc != HA_OK) {
        finish(agent, rc, "the operation could not be started");
    }
}

static void
ask(struct agent *agent)
{
    const struct cluster_event_source source = journal_source(agent);
    struct cluster_event e = event_here(agent, HAPPENED_PRE_PROMOTE);
    struct err err = {0};

    (void)snprintf(e.text, sizeof e.text, "%s is about to be promoted", e.subject);
    agent->promotion.state = PROMOTION_ASKING;
    if (hooks_ask_pre_promote(agent->hooks, &e, &source, on_verdict, agent, &err) != HA_OK) {
        veto(agent, err.text);
    }
}

int
promotion_begin(struct agent *agent, uint32_t timeline, uint32_t next)
{
    struct agent_promotion *p = &agent->promotion;

    if (!hooks_have_pre_promote(agent->hooks)) {
        return postgres_promote(agent->postgres, timeline, next);
    }
    REQUIRE(p->state == PROMOTION_NONE, "the core has one operation at a time");
    p->timeline = timeline;
    p->next = next;
    p->state = PROMOTION_DUE;
    return HA_OK;
}

void
promotion_cancel(struct agent *agent)
{
    if (agent->promotion.state != PROMOTION_NONE) {
        hooks_cancel_pre_promote(agent->hooks);
        finish(agent, HA_ECANCELED, "interrupted");
    }
}

void
promotion_forgive(struct agent *agent)
{
    agent->promotion.n_vetoes = 0;
    agent->promotion.vetoed_reign = 0;
    agent->promotion.problem[0] = 0;
    stand_aside(agent, false);
}

void
promotion_follow(struct agent *agent)
{
    struct agent_promotion *p = &agent->promotion;
    const struct core *core = &agent->core;

    if (agent->is_ending) {
        return;
    }
    if (p->vetoed_reign != 0 && core->state.opened_reign >= p->vetoed_reign) {
        promotion_forgive(agent); /* there is a primary again */
    } else if (p->is_aside && mono_reached(core->now, p->aside_until)) {
        p->problem[0] = 0;
        stand_aside(agent, false);
    }
    if (p->state == PROMOTION_DUE && (p->vetoed_reign != core->state.reign ||
                                      mono_sub(core->now, p->vetoed_at) >= ASK_AGAIN_MS)) {
        ask(agent);
    }
}
