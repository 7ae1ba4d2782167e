#include "agent/core/membership/other_cluster.h"

#include "agent/core/view/effects.h"

#define RECENT_MS 5000

bool
other_cluster_is_at(const struct core *core, const struct peer_view *peer)
{
    return peer->other_cluster != 0 && mono_sub(core->now, peer->other_cluster_at) <= RECENT_MS;
}

void
other_cluster_on_message(struct core *core, struct effect_list *fx, const struct event *event)
{
    const struct message *m = event->message.message;
    const uint64_t own = core->durable.cluster_id;

    if (m->type != MESSAGE_STATUS || own == 0 || m->status.cluster_id == 0 ||
        m->status.cluster_id == own || event->message.claim.place == CLAIM_ELSEWHERE) {
        return;
    }
    const struct peer_view *p = core_peer_at(core, event->message.from);

    if (p != NULL && !other_cluster_is_at(core, p)) {
        effect_log_rule(fx, "other_cluster", RULE_OTHER_CLUSTER, p->address);
    }
    peer_note_other_cluster(core, event->message.from, m->status.cluster_id);
}
