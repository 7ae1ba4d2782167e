#include "agent/core/view/readers.h"

#include <string.h>

#include "store/state/listing.h"
#include "store/state/voters.h"

#define ADRIFT_MS 2000 /* without a leader: longer than an election */

bool
core_is_reader_at(const struct core *core, const char *address)
{
    const struct state *s = &core->state;
    const struct member *m = state_member_at(s, address);

    if (m != NULL) {
        return member_only_reads(m);
    }
    for (size_t i = 0; i < state_slots(s); i++) {
        if (s->members[i].left != 0 && strcmp(s->members[i].address, address) == 0) {
            return false; /* a voter on its way out */
        }
    }
    return declaration_lists_reader(listing_in_force(s, &core->config.declaration), address);
}

bool
core_is_reader(const struct core *core)
{
    const struct member *self = core_self(core);

    return self != NULL ? member_only_reads(self)
                        : declaration_lists_reader(&core->config.declaration, core->config.address);
}

static const struct peer_view *
fresh_at(const struct core *core, const char *address)
{
    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (strcmp(p->address, address) == 0) {
            return peer_is_fresh(core, p) ? p : NULL;
        }
    }
    return NULL;
}

/* It does not know who leads. Then every voter may need its word: to let it in, or for a force. */
static bool
is_adrift(const struct core *core)
{
    if (core_self(core) == NULL) {
        return true;
    }
    return core->raft.leader == 0 ? mono_sub(core->now, core->led_at) >= ADRIFT_MS
                                  : state_member(&core->state, core->raft.leader) == NULL;
}

static bool
is_at(const struct core *core, uint64_t id, const char *address)
{
    const struct member *m = state_member(&core->state, id);

    return m != NULL && strcmp(m->address, address) == 0;
}

bool
core_tells(const struct core *core, const struct message *message, const char *address)
{
    if (message->type == MESSAGE_LEASE_REQUEST || message->type == MESSAGE_RELEASE) {
        return !core_is_reader_at(core, address);
    }
    if (!core_is_reader(core) || core->raft.role == RAFT_ROLE_LEADER) {
        return true;
    }
    if (core->durable.id == 0 && core->durable.cluster_id != 0) {
        return true; /* it begins again, and a force may have left a former reader alone */
    }
    const struct peer_view *p = fresh_at(core, address);

    /* A reader that speaks unasked may have become a voter meanwhile. */
    if ((message->type != MESSAGE_STATUS || is_adrift(core)) &&
        (p != NULL || !core_is_reader_at(core, address))) {
        return true;
    }
    return is_at(core, core->state.holder, address) || is_at(core, core->raft.leader, address) ||
           strcmp(core->config.upstream, address) == 0 ||
           (p != NULL && p->status.upstream_id != 0 && p->status.upstream_id == core->durable.id);
}

bool
core_watches(const struct core *core, const struct member *member)
{
    return !member_only_reads(member) || member->id == core->durable.id ||
           core->state.holder == core->durable.id || core->raft.role == RAFT_ROLE_LEADER;
}
