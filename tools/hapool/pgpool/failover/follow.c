/*
 * Beside Pgpool: what it sees is compared with what the agents say, and repaired when none of them
 * does. What to tell it is decided where the agents decide it: agent/core/view/gateway_plan.c.
 */
#include "base/system/clock.h"
#include "tools/hapool/pgpool/pgpool.h"

#include <stdio.h>
#include <string.h>

#include "agent/pcp/pcp_facts.h"

#define LOOK_MS 1000
#define LOOK_CLOSELY_MS 300 /* when nobody else does, or something is wrong */
#define LOOK_CLOSED_MS 20   /* clients wait for a primary that Pgpool is about to get */

/* An agent sees a change within 0.1 s, and Pgpool does what it is told within a second or so. Who
 * is told by nobody waits for a second look alone. */
static const int64_t PATIENCE_MS[] = {
    [HAPOOL_REACH_UNKNOWN] = 1500,
    [HAPOOL_REACH_NOT] = 200,
    [HAPOOL_REACH_YES] = 5000,
};

static uint8_t
want_of(const struct hapool_fact *fact, unsigned node, const char *address)
{
    if (strcmp(address, fact->primary) == 0) {
        return GATEWAY_WANT_PRIMARY;
    }
    if (fact->is_harmful[node] || fact->is_away[node]) {
        return GATEWAY_WANT_AWAY;
    }
    return fact->is_standby[node] ? GATEWAY_WANT_STANDBY : GATEWAY_WANT_KEEP;
}

/* How Pgpool should see its nodes. */
static struct gateway_wish
wish_for(const struct hapool_config *config,
         const struct hapool_fact *fact,
         const struct gateway_facts *view)
{
    /* Pgpool begins new children when it has done all that waits: a writer would wait for the
     * standbys, a second in all. */
    struct gateway_wish wish = {.has_primary = fact->primary[0] != 0, .is_one_by_one = true};

    for (uint32_t i = 0; i < view->n_nodes; i++) {
        for (unsigned k = 0; k < config->n_nodes; k++) {
            if (strcmp(config->nodes[k], view->nodes[i].host) == 0) {
                wish.nodes[i].want = want_of(fact, k, config->nodes[k]);
                wish.nodes[i].is_suspect =
                    view->is_one_server && (fact->has_left[k] || fact->is_unheard[k]);
                wish.has_member = true;
            }
        }
    }
    return wish;
}

/* Remembers the view; true when it is not the one before. */
static bool
has_moved(struct hapool_patience *p, const struct gateway_facts *view)
{
    bool has = false;

    for (uint32_t i = 0; i < view->n_nodes; i++) {
        const bool is_up = view->nodes[i].state != GATEWAY_NODE_DOWN;

        has |= p->is_up[i] != is_up || p->is_primary[i] != view->nodes[i].is_primary;
        p->is_up[i] = is_up;
        p->is_primary[i] = view->nodes[i].is_primary;
    }
    return has;
}

/* It was told all of this a moment ago: Pgpool may still have it before it. */
static bool
is_queued(const struct hapool_patience *p, const struct gateway_plan *plan, int64_t now)
{
    bool is_it = p->told_at != 0 && now - p->told_at < GATEWAY_TELL_AGAIN_MS;

    for (uint32_t i = 0; is_it && i < plan->n; i++) {
        is_it = false;
        for (uint32_t k = 0; k < p->told.n; k++) {
            is_it |= plan->ops[i].verb == p->told.ops[k].verb &&
                     plan->ops[i].node == p->told.ops[k].node;
        }
    }
    return is_it;
}

/* Who leads Raft since a moment ago has looked at no gateway yet: that is not being alone. */
static int64_t
patience_of(struct hapool_patience *p, enum hapool_reach reach, int64_t now)
{
    if (reach != HAPOOL_REACH_NOT) {
        p->alone_since = 0;
        return PATIENCE_MS[reach];
    }
    if (p->alone_since == 0) {
        p->alone_since = now;
    }
    return PATIENCE_MS[now - p->alone_since < PATIENCE_MS[HAPOOL_REACH_NOT] ? HAPOOL_REACH_UNKNOWN
                                                                            : HAPOOL_REACH_NOT];
}

/* True when it is ours to tell it now. */
static bool
is_due(struct hapool_patience *p,
       enum hapool_reach reach,
       const struct gateway_facts *view,
       const struct gateway_plan *plan,
       int64_t now)
{
    const int64_t patience = patience_of(p, reach, now);

    if (has_moved(p, view) || p->since == 0) {
        p->since = now;
    }
    if (plan->n == 0) {
        p->since = 0;
        return false;
    }
    return now - p->since >= patience && !is_queued(p, plan, now);
}

bool
hapool_next(struct hapool_patience *p,
            const struct hapool_config *config,
            const struct hapool_fact *fact,
            const struct gateway_facts *view,
            int64_t now,
            struct gateway_plan *plan)
{
    struct gateway_wish wish = wish_for(config, fact, view);
    struct gateway_tries tries;
    bool is_it;

    if (p->reign != fact->reign) {
        p->reign = fact->reign;
        memset(&p->tries, 0, sizeof p->tries);
    }
    wish.is_handed_over = p->is_handed_over;
    tries = p->tries;
    gateway_make_plan(&wish, view, &tries, mono_ms(now), plan);
    is_it = is_due(p, fact->reach, view, plan, now);
    if (is_it) {
        p->since = now;
        p->told_at = now;
        p->told = *plan;
    }
    if (is_it || plan->n == 0) { /* what is planned and not told was no try */
        p->tries = tries;
    }
    return is_it;
}

static void
tell(const struct hapool_config *config,
     const struct hapool_fact *fact,
     const struct gateway_plan *plan,
     char *text,
     size_t size)
{
    static struct pcp_session session;
    struct pcp_op ops[GATEWAY_OPS_MAX];
    int rc;

    pcp_ops(plan->ops, plan->n, ops);
    rc = hapool_pcp(config, ops, plan->n, &session);
    (void)snprintf(text,
                   size,
                   "reign %llu: %s%s%s",
                   (unsigned long long)fact->reign,
                   plan->why,
                   rc == HA_OK      ? ""
                   : rc == HA_EAUTH ? ": it still has an older PCP password: "
                                    : ": ",
                   rc == HA_OK ? "" : session.err.text);
}

/* Pgpool has the primary attached, and has finished its search for it. NULL stands for any. */
static bool
has_primary(const struct gateway_facts *view, const char *primary)
{
    for (uint32_t i = 0; i < view->n_nodes; i++) {
        if ((primary == NULL || strcmp(view->nodes[i].host, primary) == 0) &&
            view->nodes[i].state == GATEWAY_NODE_UP && view->nodes[i].is_primary) {
            return true;
        }
    }
    return false;
}

/* Pgpool logs in at every attached server, so the one that has stopped must be detached too. */
static bool
is_settled(const struct gateway_facts *view, const char *primary)
{
    unsigned n_up = 0;

    for (uint32_t i = 0; i < view->n_nodes; i++) {
        n_up += view->nodes[i].state == GATEWAY_NODE_UP;
    }
    return has_primary(view, primary) && (n_up == 1 || !view->is_one_server);
}

/* An agent that is cut off knows no primary either, so that takes the word of Raft's leader.
 * Without that word Pgpool's own view decides, which the agents may still steer. */
static bool
lacks_primary(const struct hapool_fact *fact, const struct gateway_facts *view)
{
    static bool is_standby_cluster; /* as it was last heard */

    if (fact->primary[0] != 0) {
        is_standby_cluster = false;
        return view->has_nodes && !has_primary(view, fact->primary);
    }
    is_standby_cluster = fact->has_standby_leader || (is_standby_cluster && fact->led_term == 0);
    return !is_standby_cluster &&
           (fact->led_term != 0 || (view->has_nodes && !has_primary(view, NULL)));
}

/* Closes the usual port while it leads to no primary, so that no writer gets a standby. In any
 * doubt it is open: the fence keeps a wrong server from acknowledging writes. */
static bool
close_without_primary(const struct hapool_fact *fact,
                      const struct gateway_facts *view,
                      struct admission *admission)
{
    const bool is_lacking = lacks_primary(fact, view);

    /* That cluster's agents tell Pgpool of their own primary, and its fence is open. */
    if (fact->foreign != 0 && (fact->primary[0] == 0 || is_lacking)) {
        admission_close(admission,
                        "a database server belongs to another cluster, so the gateway refuses "
                        "connections; run \"hactl status\" to see which one");
        return true;
    }
    admission_close(admission,
                    is_lacking ? "the cluster has no primary database server at the moment; try "
                                 "again, or run \"hactl status\" to see why"
                               : NULL);
    return is_lacking;
}

static bool
read_view(const struct hapool_config *config, const struct table *table, struct gateway_facts *view)
{
    const struct pcp_op look = {.verb = PCP_NODE_INFO};
    const struct table_sets sets = table->sets;
    static struct pcp_session session;

    if (!table_is_in_force(table) && hapool_pcp(config, &look, 1, &session) != HA_OK) {
        return false;
    }
    for (uint32_t i = 0; i < table->n_nodes && i < HA_COUNT_OF(session.nodes); i++) {
        session.nodes[i].status = (sets.attached >> i & 1) != 0 ? PCP_STATUS_UP : PCP_STATUS_DOWN;
        session.nodes[i].role = (sets.primary >> i & 1) != 0 ? PCP_ROLE_PRIMARY : PCP_ROLE_STANDBY;
        memcpy(session.nodes[i].host, table->nodes[i], TABLE_ADDRESS_MAX);
        session.n_nodes = i + 1;
    }
    pcp_take_nodes(&session, view);
    return true;
}

int64_t
hapool_follow(const struct hapool_config *config,
              struct hapool_patience *patience,
              const struct hapool_fact *fact,
              struct admission *admission,
              char *text,
              size_t size)
{
    struct gateway_facts view = {0};
    struct gateway_plan plan;

    text[0] = 0;
    patience->is_settled = false;
    if (!read_view(config, &admission->page->table, &view) ||
        (fact->primary[0] == 0 && fact->led_term == 0)) {
        (void)close_without_primary(fact, &view, admission);
        patience->since = 0;
        return LOOK_MS;
    }
    view.is_one_server = !config->is_balancing;
    patience->is_settled = is_settled(&view, fact->primary);
    if (hapool_next(patience, config, fact, &view, clock_ms(), &plan)) {
        tell(config, fact, &plan, text, size);
    }
    if (close_without_primary(fact, &view, admission) && fact->primary[0] != 0) {
        return clock_ms() - patience->since < GATEWAY_TELL_AGAIN_MS ? LOOK_CLOSED_MS
                                                                    : LOOK_CLOSELY_MS;
    }
    return plan.n > 0 || fact->reach == HAPOOL_REACH_NOT ? LOOK_CLOSELY_MS : LOOK_MS;
}
