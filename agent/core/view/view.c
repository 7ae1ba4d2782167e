#include "agent/core/view/view.h"

#include <string.h>

#include "base/require.h"
#include "store/state/listing.h"
#include "store/state/voters.h"

const struct member *
core_self(const struct core *core)
{
    return state_member(&core->state, core->durable.id);
}

const struct peer_view *
core_peer(const struct core *core, uint64_t id)
{
    const struct member *m = state_member(&core->state, id);
    const struct peer_view *const end = core->peers + core->n_peers;

    if (m == NULL) {
        return NULL;
    }
    /* Asked many times in each step. Most peers have named their id, which is cheap to compare. */
    for (const struct peer_view *p = core->peers; p < end; p++) {
        if (p->status.id == id && strcmp(p->address, m->address) == 0) {
            return p;
        }
    }
    for (const struct peer_view *p = core->peers; p < end; p++) {
        if (strcmp(p->address, m->address) == 0) {
            return p;
        }
    }
    return NULL;
}

uint64_t
core_founder_nonce(const struct core *core, const char *address)
{
    for (uint32_t i = 0; i < core->durable.n_founders; i++) {
        if (strcmp(core->durable.founders[i].address, address) == 0) {
            return core->durable.founders[i].nonce;
        }
    }
    return 0;
}

bool
peer_is_fresh(const struct core *core, const struct peer_view *peer)
{
    return peer != NULL && peer->is_heard && !peer->is_dead &&
           mono_sub(core->now, peer->heard_at) <= STATUS_FRESH_MS;
}

bool
core_is_holder(const struct core *core)
{
    const struct state *s = &core->state;

    return core->durable.id != 0 && s->reign != 0 && s->holder == core->durable.id &&
           !s->is_vacant && core->durable.released_reign < s->reign;
}

bool
core_is_standby_leader(const struct core *core)
{
    return state_is_following(&core->state) && core_is_holder(core);
}

bool
core_suits_holder(const struct core *core, const struct pg_facts *pg)
{
    return pg->run == PG_RUN_UP && pg->is_in_recovery == state_is_following(&core->state);
}

bool
core_has_lease(const struct core *core)
{
    return core_is_holder(core) && core->lease.reign == core->state.reign &&
           core->durable_saved.opened_reign == core->state.reign &&
           mono_before(core->now, core->lease.deadline);
}

bool
core_is_in_lapse(const struct core *core)
{
    const bool is_left_alone =
        (core->server.op == PG_OP_NONE || core->server.op == PG_OP_START_PRIMARY) &&
        core->handover.machine.state == HANDOVER_NONE && !core_is_stopping(core);

    return core_is_holder(core) && core->state.is_opened &&
           core->lease.reign == core->state.reign && core->lease.deadline.ms != 0 &&
           mono_reached(core->now, core->lease.deadline) &&
           mono_sub(core->now, core->lease.deadline) < core->config.lapse_ms && is_left_alone &&
           !core->server.is_page_revoked;
}

unsigned
core_majority(const struct core *core)
{
    return (unsigned)state_count_voters(&core->state) / 2 + 1;
}

bool
core_is_stopping(const struct core *core)
{
    return core->stop.machine.state > STOP_TURN;
}

const struct status *
core_election(const struct core *core)
{
    const struct peer_view *p = core_peer(core, core->raft.leader);

    if (core->governor.freeze_reign != 0) {
        return &core->status; /* this member leads itself */
    }
    if (core->raft.leader == 0 || !peer_is_fresh(core, p) || p->status.freeze_reign == 0 ||
        p->status.freeze_reign != core->state.reign) {
        return NULL;
    }
    return &p->status;
}

bool
core_is_witness(const struct core *core, const char *address)
{
    const struct declaration *d = listing_in_force(&core->state, &core->config.declaration);
    const struct member *m = state_member_at(&core->state, address);

    for (size_t i = 0; m == NULL && i < d->n_members; i++) {
        if (strcmp(d->members[i].address, address) == 0) {
            return d->members[i].kind == MEMBER_WITNESS;
        }
    }
    return m != NULL && m->kind == MEMBER_WITNESS;
}
