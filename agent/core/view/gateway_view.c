#include "agent/core/view/gateway_view.h"

#include <string.h>

#include "agent/core/io/rules.h"

static const struct gateway_target *
find_target(const struct gateways_view *all, const char *address)
{
    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        if (all->targets[i].address[0] != 0 && strcmp(all->targets[i].address, address) == 0) {
            return &all->targets[i];
        }
    }
    return NULL;
}

static uint8_t
gateways_want(const struct gateways_view *all, const char *address)
{
    const struct gateway_target *t = find_target(all, address);

    return t == NULL ? GATEWAY_WANT_AWAY : t->want; /* no member of this cluster */
}

struct gateway_wish
gateways_wish(const struct gateways_view *all, const struct gateway_facts *view)
{
    struct gateway_wish wish = {.is_expecting = all->is_expecting,
                                .is_handed_over = all->is_handed_over};

    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        wish.has_primary |= all->targets[i].want == GATEWAY_WANT_PRIMARY;
    }
    for (uint32_t i = 0; i < view->n_nodes; i++) {
        const struct gateway_target *t = find_target(all, view->nodes[i].host);

        wish.nodes[i].want = gateways_want(all, view->nodes[i].host);
        wish.nodes[i].is_suspect = t == NULL || t->bad_since.ms != 0;
    }
    return wish;
}

uint8_t
gateways_want_now(const struct gateways_view *all, const char *address)
{
    const struct gateway_target *t = find_target(all, address);
    const bool is_held = t != NULL && t->want == GATEWAY_WANT_AWAY && all->is_expecting;

    return t == NULL || is_held ? GATEWAY_WANT_KEEP : t->want;
}

bool
gateway_node_is_right(const struct gateway_node *node, uint8_t want)
{
    const bool is_up = node->state == GATEWAY_NODE_UP;

    switch ((enum gateway_want)want) {
    case GATEWAY_WANT_PRIMARY:
        return is_up && node->is_primary;
    case GATEWAY_WANT_STANDBY:
        return is_up && !node->is_primary;
    case GATEWAY_WANT_AWAY:
        return !is_up;
    case GATEWAY_WANT_KEEP:
    default:
        return true;
    }
}

bool
gateway_is_right(const struct gateway_view *gateway)
{
    return gateway->has_view && gateway->rule == RULE_GATEWAY_AGREES;
}

bool
gateway_is_serving(const struct gateways_view *all, const struct gateway_view *gateway)
{
    bool has_server = false;

    for (uint32_t i = 0; gateway->has_view && i < gateway->view.n_nodes; i++) {
        const struct gateway_node *node = &gateway->view.nodes[i];
        const uint8_t want = gateways_want(all, node->host);

        if (want == GATEWAY_WANT_PRIMARY) {
            return gateway_node_is_right(node, want);
        }
        has_server |= node->state == GATEWAY_NODE_UP && want != GATEWAY_WANT_AWAY;
    }
    return has_server;
}

bool
gateway_is_full(const struct gateway_view *gateway)
{
    const struct gateway_facts *view = &gateway->view;

    return gateway->has_view && view->max_sessions > 0 && view->n_sessions >= view->max_sessions;
}
