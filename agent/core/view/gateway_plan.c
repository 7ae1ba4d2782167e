#include "agent/core/view/gateway_plan.h"

#include "base/require.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define ATTACH_PAUSE_MS 5000 /* each attach disturbs busy sessions */
#define ATTACH_PAUSE_MAX_MS 60000
#define ATTACH_FORGET_MS 180000
#define SEARCH_MS 2000

static void
add(struct gateway_plan *plan, uint8_t verb, uint32_t node)
{
    if (plan->n < GATEWAY_OPS_MAX) {
        plan->ops[plan->n++] = (struct gateway_op){.verb = verb, .node = (uint8_t)node};
    }
}

void
gateway_say(struct gateway_plan *plan, uint16_t rule, const char *fmt, ...)
{
    va_list args;

    if (plan->rule == 0) { /* the first reason is the weightiest */
        plan->rule = rule;
        va_start(args, fmt);
        (void)vsnprintf(plan->why, sizeof plan->why, fmt, args);
        va_end(args);
    }
}

/* Pgpool searches for a primary: it must not come upon a black hole. */
static bool
makes_a_search(const struct gateway_wish *wish, const struct gateway_facts *view, bool is_attaching)
{
    for (uint32_t i = 0; i < view->n_nodes && !is_attaching; i++) {
        const struct gateway_node *node = &view->nodes[i];

        is_attaching = node->state == GATEWAY_NODE_UP && node->is_primary &&
                       wish->nodes[i].want == GATEWAY_WANT_AWAY;
    }
    return is_attaching;
}

/*
 * Detaches all that shall be away, the one that Pgpool takes as primary last, and before a search
 * all that may be a black hole by now. At least one node stays attached: without any, Pgpool
 * serves nobody and finds nobody. While a primary is about to open nothing is detached: Pgpool
 * would be busy with that when it is to be told of the primary, which ends with them anyway.
 */
static void
add_detaches(const struct gateway_wish *wish,
             const struct gateway_facts *view,
             bool is_attaching,
             struct gateway_plan *plan)
{
    const bool is_searching = makes_a_search(wish, view, is_attaching);
    uint32_t n_up = 0;
    bool was_serving;

    if (wish->is_expecting) {
        return;
    }

    for (uint32_t i = 0; i < view->n_nodes; i++) {
        n_up += view->nodes[i].state == GATEWAY_NODE_UP;
    }
    was_serving = n_up > 0;
    for (unsigned primaries = 0; primaries < 2; primaries++) {
        for (uint32_t i = 0; i < view->n_nodes; i++) {
            const struct gateway_node *node = &view->nodes[i];

            /* After a demotion. It comes back as a standby. */
            const bool is_demoted = !wish->has_primary && node->is_primary &&
                                    wish->nodes[i].want == GATEWAY_WANT_STANDBY;
            const bool is_away = wish->nodes[i].want == GATEWAY_WANT_AWAY || is_demoted ||
                                 (is_searching && wish->nodes[i].is_suspect);

            if (node->state == GATEWAY_NODE_UP && node->is_primary == (primaries == 1) && is_away &&
                n_up > 1) {
                n_up--;
                add(plan, GATEWAY_DETACH, i);
                gateway_explain(plan, RULE_GATEWAY_DETACH, node->host);
            }
        }
    }
    ENSURE(n_up > 0 || !was_serving, "a gateway that has a node keeps one");
}

/* Each attach and each promotion cuts sessions: when one does not help, the next waits longer. */
static bool
take_turn(struct gateway_try *a, struct mono now)
{
    const int64_t since = mono_sub(now, a->tried_at);

    if (a->pause_ms != 0 && since < a->pause_ms) {
        return false;
    }
    if (a->pause_ms == 0 || since > ATTACH_FORGET_MS) {
        a->pause_ms = ATTACH_PAUSE_MS;
    } else {
        a->pause_ms = a->pause_ms * 2 < ATTACH_PAUSE_MAX_MS ? a->pause_ms * 2 : ATTACH_PAUSE_MAX_MS;
    }
    a->tried_at = now;
    return true;
}

static void
forget(struct gateway_try *a, struct mono now)
{
    if (mono_sub(now, a->tried_at) >= ATTACH_PAUSE_MS) {
        a->pause_ms = 0;
    }
}

/* The primary was told, a server attached, and it stayed so: that helped, and what comes is another
 * matter. */
static void
forget_what_helped(const struct gateway_facts *view, struct gateway_tries *tries, struct mono now)
{
    forget(&tries->promote, now);
    for (uint32_t i = 0; i < view->n_nodes; i++) {
        if (view->nodes[i].state == GATEWAY_NODE_UP) {
            forget(&tries->attach[i], now);
        }
    }
}

bool
gateway_is_on_probation(const struct gateway_facts *view, const struct gateway_tries *tries)
{
    bool is_it = tries->promote.pause_ms != 0;

    for (uint32_t i = 0; i < view->n_nodes; i++) {
        is_it |= view->nodes[i].state == GATEWAY_NODE_UP && tries->attach[i].pause_ms != 0;
    }
    return is_it;
}

/* The clients of a hold log in right after a handover, so the standbys wait. During any attach,
 * Pgpool 4.3.5 ends each login, and later versions delay it by a second. */
static void
add_attaches(const struct gateway_wish *wish,
             const struct gateway_facts *view,
             struct gateway_tries *tries,
             struct mono now,
             bool all_are_down,
             struct gateway_plan *plan)
{
    const struct gateway_node *waiting = NULL;

    if (wish->is_handed_over && wish->has_primary) {
        return;
    }
    for (uint32_t i = 0; i < view->n_nodes; i++) {
        const struct gateway_node *node = &view->nodes[i];

        if (wish->nodes[i].want != GATEWAY_WANT_STANDBY ||
            (node->state == GATEWAY_NODE_UP && !all_are_down)) {
            continue;
        }
        if (take_turn(&tries->attach[i], now)) {
            add(plan, GATEWAY_ATTACH, i);
            gateway_explain(plan, RULE_GATEWAY_ATTACH, node->host);
        } else {
            waiting = node;
        }
    }
    if (waiting != NULL) { /* of what is done, the deeds are said first */
        gateway_explain(plan, RULE_GATEWAY_RETRIES_LATER, waiting->host, "attached");
    }
}

static int
find_primary(const struct gateway_wish *wish, const struct gateway_facts *view)
{
    for (uint32_t i = 0; i < view->n_nodes; i++) {
        if (wish->nodes[i].want == GATEWAY_WANT_PRIMARY) {
            return (int)i;
        }
    }
    return -1;
}

/* The gateway takes this node, and no other that clients can reach, as the primary. */
static bool
is_primary_alone(const struct gateway_facts *view, uint32_t primary)
{
    for (uint32_t i = 0; i < view->n_nodes; i++) {
        const struct gateway_node *node = &view->nodes[i];

        if (i != primary && node->state == GATEWAY_NODE_UP && node->is_primary) {
            return false;
        }
    }
    return view->nodes[primary].is_primary;
}

/* Another node passes for the primary. */
static void
add_promotion(const struct gateway_wish *wish,
              const struct gateway_facts *view,
              struct gateway_tries *tries,
              struct mono now,
              uint32_t primary,
              struct gateway_plan *plan)
{
    const char *host = view->nodes[primary].host;

    if (!take_turn(&tries->promote, now)) {
        gateway_explain(plan, RULE_GATEWAY_RETRIES_LATER, host, "as the primary");
        return;
    }
    gateway_explain(plan, RULE_GATEWAY_PRIMARY, host);
    memset(tries->attach, 0, sizeof tries->attach);
    add(plan, GATEWAY_PROMOTE, primary);
    if (!wish->is_one_by_one) {
        add_attaches(wish, view, tries, now, true, plan);
    }
}

/* Without a primary, a server that still serves stays. Otherwise a standby takes its place, but
 * only a standby cluster wants one then. Returns the node, or -1. */
static int
choose_one_server(const struct gateway_wish *wish, const struct gateway_facts *view)
{
    int standby = -1;

    if (wish->has_primary) {
        return find_primary(wish, view);
    }
    for (uint32_t i = 0; i < view->n_nodes; i++) {
        const uint8_t want = wish->nodes[i].want;

        if (view->nodes[i].state == GATEWAY_NODE_UP && want != GATEWAY_WANT_AWAY) {
            return (int)i;
        }
        if (standby < 0 && want == GATEWAY_WANT_STANDBY) {
            standby = (int)i;
        }
    }
    return standby;
}

void
gateway_narrow_wish(struct gateway_wish *wish, const struct gateway_facts *view)
{
    const int chosen = choose_one_server(wish, view);

    for (uint32_t i = 0; view->is_one_server && i < view->n_nodes; i++) {
        if ((int)i != chosen) {
            wish->nodes[i].want = GATEWAY_WANT_AWAY;
        } else if (!wish->has_primary && view->nodes[i].is_primary) {
            wish->nodes[i].want = GATEWAY_WANT_KEEP; /* alone, its label changes nothing */
        }
    }
}

/* The others are detached first, the former primary last, so that no search meets a lost server.
 * That makes Pgpool replace all its children twice. After a planned stop the successor is attached
 * first instead: the former primary is then detached as a standby, and no child is ended. */
static void
plan_one_server(const struct gateway_wish *wish,
                const struct gateway_facts *view,
                struct gateway_tries *tries,
                struct mono now,
                struct gateway_plan *plan)
{
    const int chosen = choose_one_server(wish, view);
    const struct gateway_node *node = chosen < 0 ? NULL : &view->nodes[chosen];
    const bool is_missing = node != NULL && node->state != GATEWAY_NODE_UP;

    if (wish->is_expecting) {
        return;
    }
    if (wish->has_primary && node == NULL) {
        gateway_explain(plan, RULE_GATEWAY_LACKS_PRIMARY);
    } else if (wish->has_primary && is_missing) {
        gateway_explain(plan, RULE_GATEWAY_PRIMARY, node->host);
    } else if (wish->has_primary && !is_primary_alone(view, (uint32_t)chosen)) {
        const struct gateway_wish alone = {.is_one_by_one = true};

        add_promotion(&alone, view, tries, now, (uint32_t)chosen, plan);
        return;
    } else if (is_missing) {
        gateway_explain(plan, RULE_GATEWAY_READS_ONLY, node->host);
    }
    const bool is_attached_first = is_missing && wish->has_primary && wish->is_handed_over;

    forget_what_helped(view, tries, now);
    if (is_attached_first) {
        add(plan, GATEWAY_ATTACH, (uint32_t)chosen);
    }
    for (unsigned primaries = 0; primaries < 2; primaries++) {
        for (uint32_t i = 0; i < view->n_nodes; i++) {
            const struct gateway_node *other = &view->nodes[i];

            if (other != node && other->state == GATEWAY_NODE_UP &&
                other->is_primary == (primaries == 1)) {
                add(plan, GATEWAY_DETACH, i);
                gateway_explain(plan, RULE_GATEWAY_DETACH, other->host);
            }
        }
    }
    if (is_missing && !is_attached_first) {
        add(plan, GATEWAY_ATTACH, (uint32_t)chosen);
    }
    /* During Pgpool's search the node is attached, and not yet its primary. A promotion sent then
     * would end the first sessions there. */
    if (is_missing && wish->has_primary) {
        tries->promote = (struct gateway_try){.tried_at = now, .pause_ms = SEARCH_MS};
    }
}

void
gateway_make_plan(const struct gateway_wish *wish,
                  const struct gateway_facts *view,
                  struct gateway_tries *tries,
                  struct mono now,
                  struct gateway_plan *plan)
{
    const int primary = find_primary(wish, view);

    REQUIRE(view->n_nodes <= GATEWAY_NODES_MAX, "agent/pcp reports no more nodes than are kept");
    memset(plan, 0, sizeof *plan);
    if (!wish->has_member) {
        gateway_explain(plan, RULE_GATEWAY_KNOWS_NOBODY);
        return;
    }
    if (view->is_one_server) {
        plan_one_server(wish, view, tries, now, plan);
    } else if (primary < 0) {
        add_detaches(wish, view, false, plan);
        if (wish->has_primary) {
            gateway_explain(plan, RULE_GATEWAY_LACKS_PRIMARY);
        } else { /* only a standby cluster has standbys that are wanted without a primary */
            forget_what_helped(view, tries, now);
            add_attaches(wish, view, tries, now, false, plan);
        }
    } else if (view->nodes[primary].state != GATEWAY_NODE_UP) {
        add_detaches(wish, view, true, plan);
        plan->rule = 0;
        gateway_explain(plan, RULE_GATEWAY_PRIMARY, view->nodes[primary].host);
        add(plan, GATEWAY_ATTACH, (uint32_t)primary);
    } else if (!is_primary_alone(view, (uint32_t)primary)) {
        add_promotion(wish, view, tries, now, (uint32_t)primary, plan);
    } else {
        forget_what_helped(view, tries, now);
        add_detaches(wish, view, false, plan);
        add_attaches(wish, view, tries, now, false, plan);
    }
    gateway_explain(plan,
                    RULE_GATEWAY_AGREES,
                    wish->is_expecting ? "a primary is about to accept writes"
                    : primary < 0      ? "there is no primary"
                                       : "the gateway's configuration matches the cluster");
}
