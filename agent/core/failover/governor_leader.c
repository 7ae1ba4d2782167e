#include "agent/core/failover/governor_leader.h"

#include <stdio.h>

#include "agent/core/membership/links.h"
#include "agent/core/view/effects.h"
#include "store/state/sync.h"
#include "store/state/voters.h"

#define TRANSFER_EVERY_MS 5000
#define LEASE_FIRST_MS 1000
#define BETTER_MS 1000 /* the others notice within this time that a member has gone */

static bool
is_voting_member(const struct core *core, uint64_t id)
{
    const struct member *m = state_member(&core->state, id);

    return m != NULL && member_votes(m);
}

bool
governor_leader_votes(const struct core *core)
{
    return is_voting_member(core, core->durable.id);
}

/* A member grants a lease only for a reign that it has learned of from the leader. So a new holder
 * needs a majority whose members reach the leader too. Once the reign is open, the leadership must
 * leave again: in a ring, the loss of a holder that leads leaves nobody who can win an election. */
static bool
shares_majority_with_holder(const struct core *core, uint64_t linked)
{
    const struct state *s = &core->state;
    const struct peer_view *p = core_peer(core, s->holder);
    const uint64_t of_holder = s->holder == core->durable.id ? core->links.linked
                               : peer_is_fresh(core, p)      ? links_possible(core, &p->status)
                                                             : 0;

    return !s->is_opened && !s->is_vacant && sync_size(linked & of_holder) >= core_majority(core);
}

/* Only members with a link to the leader can use the log, and the holder needs it most, unless it
 * has given up its reign and cannot get another one. Without a majority nobody can lead. */
static unsigned
worth_of(const struct core *core, uint64_t linked)
{
    const struct state *s = &core->state;
    const bool has_holder = (linked & sync_bit(s, s->holder)) != 0 &&
                            (!s->is_vacant || links_may_reach_majority(core, s->holder));

    if (sync_size(linked) < core_majority(core)) {
        return 0;
    }
    if (!has_holder) {
        return sync_size(linked);
    }
    return sync_size(linked) +
           (shares_majority_with_holder(core, linked) ? 2U : 1U) * HA_MEMBER_SLOTS;
}

/* Never one that is leaving: its successor would wait for an election to hear that its reign is
 * open. */
static const struct peer_view *
best_linked(const struct core *core, uint64_t least_applied, unsigned *worth)
{
    const struct peer_view *best = NULL;

    for (uint32_t i = 0; i < core->raft.n_servers; i++) {
        const uint64_t id = core->raft.servers[i].id;
        const struct peer_view *p = core_peer(core, id);

        if (id == core->durable.id || !core->raft.servers[i].is_voter ||
            !is_voting_member(core, id) || !peer_is_fresh(core, p) || p->status.id != id ||
            p->status.is_leaving || p->status.raft_applied < least_applied ||
            links_is_deaf(core, &p->status)) {
            continue;
        }
        const unsigned its = worth_of(core, links_of(core, &p->status));

        if (best == NULL || its > *worth) {
            best = p;
            *worth = its;
        }
    }
    return best;
}

/* Each such move gains a link, so the moves end while a fault stays as it is. */
static bool
is_badly_placed(struct core *core, unsigned own)
{
    struct leadership *l = &core->leadership;
    unsigned worth = 0;

    if (best_linked(core, 1, &worth) == NULL || worth <= own ||
        mono_before(l->outdone_since, core->leader_since)) {
        l->outdone_since = core->now;
    }
    return mono_sub(core->now, l->outdone_since) >= BETTER_MS;
}

/* Losing the primary should cost no election, nor should the end of an agent. One that was removed
 * cannot take itself out of Raft: another must lead for that. */
void
governor_leader_step(struct core *core, struct effect_list *fx)
{
    const bool is_removed = !governor_leader_votes(core);
    const unsigned own = worth_of(core, core->links.linked);
    const bool has_others = core_majority(core) >= 2;
    const bool must_go = is_removed || (core_is_stopping(core) && has_others);
    /* A switchover that finds Raft without a leader is called off. And the first lease of a reign
     * would wait for the disks behind the votes. */
    const bool is_holder = core_is_holder(core) && core->state.handover == 0 && has_others &&
                           mono_sub(core->now, core->reign_seen_at) >= LEASE_FIRST_MS;
    const bool is_outdone = is_badly_placed(core, own);
    /* A state's index may count barriers behind its last command, and then no other reaches it. */
    const bool is_overdue =
        (is_removed || is_outdone) && mono_sub(core->now, core->leader_since) >= TRANSFER_EVERY_MS;
    unsigned worth = 0;

    if (!(must_go || is_holder || is_outdone) || core->raft.is_changing ||
        mono_sub(core->now, core->leadership.transfer_at) < TRANSFER_EVERY_MS ||
        mono_sub(core->now, core->leader_since) < STATUS_FRESH_MS) {
        return;
    }
    const struct peer_view *to = best_linked(core, is_overdue ? 1 : core->state_index, &worth);

    if (to == NULL || !(must_go || worth > own || (is_holder && worth == own))) {
        return;
    }
    struct effect *e = effect_push(fx, EFFECT_RAFT_TRANSFER);

    core->leadership.transfer_at = core->now;
    e->raft_server.id = to->status.id;
    (void)snprintf(e->raft_server.address, HA_ADDRESS_MAX, "%s", to->address);
}
