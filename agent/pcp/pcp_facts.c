#include "agent/pcp/pcp_facts.h"

#include <stdio.h>
#include <string.h>

void
pcp_take_nodes(const struct pcp_session *session, struct gateway_facts *facts)
{
    facts->has_nodes = true;
    facts->n_nodes = 0;
    facts->is_balancing = session->is_balancing;
    facts->is_interpreting = session->is_interpreting;
    facts->is_one_server = !session->is_balancing;
    facts->read_port = session->read_port;
    if (session->n_children > GATEWAY_SPARE_CHILDREN) {
        facts->n_sessions = session->n_busy;
        facts->max_sessions = session->n_children - GATEWAY_SPARE_CHILDREN;
    }
    for (uint32_t i = 0; i < session->n_nodes && i < GATEWAY_NODES_MAX; i++) {
        const struct pcp_node *from = &session->nodes[i];
        struct gateway_node *node = &facts->nodes[facts->n_nodes++];

        if (strlen(from->host) < HA_ADDRESS_MAX) {
            (void)snprintf(node->host, HA_ADDRESS_MAX, "%.47s", from->host);
        }
        node->port = from->port;
        node->state = from->status == PCP_STATUS_DOWN     ? GATEWAY_NODE_DOWN
                      : from->status == PCP_STATUS_UNUSED ? GATEWAY_NODE_UNUSED
                                                          : GATEWAY_NODE_UP;
        node->is_primary = from->role == PCP_ROLE_PRIMARY;
    }
}

void
pcp_ops(const struct gateway_op *ops, uint32_t n, struct pcp_op *out)
{
    static const uint8_t verbs[GATEWAY_VERB_COUNT] = {[GATEWAY_LOOK] = PCP_NODE_INFO,
                                                      [GATEWAY_DETACH] = PCP_DETACH,
                                                      [GATEWAY_ATTACH] = PCP_ATTACH,
                                                      [GATEWAY_PROMOTE] = PCP_PROMOTE};

    for (uint32_t i = 0; i < n; i++) {
        out[i] = (struct pcp_op){.verb = verbs[ops[i].verb], .node = ops[i].node};
    }
}
