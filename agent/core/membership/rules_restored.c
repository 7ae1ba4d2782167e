/*
 * A state directory that was put back to an earlier copy (a snapshot of the volume or of the whole
 * machine) has forgotten votes and promises that others rely on. The log shows it: it has proposals
 * of this member that are later than any that the disk knows of. That is a lost disk: what may have
 * been promised is written down at once, and the member begins again as a new one.
 *
 * It goes only where the others can take it in again: all of them are here, and are a majority
 * without it. Where several were put back, one goes at a time, the holder first, for its PostgreSQL
 * may lack commits that it had acknowledged. Until then it continues behind the counters that the
 * log knows (proposer.c).
 */
#include "agent/core/membership/rules_restored.h"

#include "agent/core/membership/rules_removed.h"
#include "agent/core/view/durable.h"
#include "agent/core/view/effects.h"

#define STARTS_MISSED_MAX 100000 /* no copy is that old: somebody used this member's name */
#define TURN_MS 3000             /* for one that goes to be missed by the others */

static bool
is_restored(const struct core *core)
{
    const struct member *self = core_self(core);
    const uint64_t ahead = self == NULL ? 0 : self->last_counter - core->seq;

    return (int64_t)ahead > 0 && ahead >> 32 <= STARTS_MISSED_MAX;
}

/* Raft's other voters are here, and settled; *turn: how many of them come before this member. */
static bool
is_everybody_here(const struct core *core, unsigned *turn)
{
    unsigned n = 0;

    *turn = core_is_holder(core) ? 0 : 1;
    for (uint32_t i = 0; i < core->raft.n_servers; i++) {
        const uint64_t id = core->raft.servers[i].id;
        const struct peer_view *p = core_peer(core, id);

        if (id == core->durable.id || core->raft.servers[i].is_reader) {
            continue;
        }
        if (!core->raft.servers[i].is_voter || !peer_is_fresh(core, p) || p->status.id != id ||
            p->status.raft_applied == 0) {
            return false;
        }
        n++;
        *turn += !core_is_holder(core) && id < core->durable.id ? 1 : 0;
    }
    return n >= 2 && core->raft.leader != 0 && !core->raft.is_changing &&
           !core->raft.is_uncommitted &&
           core->state.settled_generation == core->state.members_generation;
}

void
rules_restored(struct core *core, struct effect_list *fx)
{
    unsigned turn;

    if (core->is_forgetting || core_is_stopping(core) || !is_restored(core)) {
        return;
    }
    if (!core->restored.is_told) {
        core->restored.is_told = true;
        effect_log_rule(fx, "restored", RULE_RESTORED);
    }
    durable_promise_anything(core);
    if (!is_everybody_here(core, &turn)) {
        core->restored.since = (struct mono){0};
        return;
    }
    if (core->restored.since.ms == 0) {
        core->restored.since = core->now;
    }
    if (mono_sub(core->now, core->restored.since) >= (int64_t)turn * TURN_MS) {
        core_explain(core, fx, RULE_RESTORED);
        removed_forget(core);
    }
}
