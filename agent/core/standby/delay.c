#include "agent/core/standby/delay.h"

#include "agent/core/replication/rejoin.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/tags.h"
#include "store/state/sync.h"

#define ELECTION_MS 5000 /* an election that can do without this member is over by then */

/* PostgreSQL knows how much WAL it has only when it has replayed all of it or has received more. An
 * election can need that of a member of the recorded set, or of the last holder (INV-9). */
static bool
owes_its_position(const struct core *core)
{
    const struct state *s = &core->state;
    const struct peer_view *leader = core_peer(core, core->raft.leader);
    const bool is_election = core->governor.freeze_reign != 0 ||
                             (peer_is_fresh(core, leader) && leader->status.freeze_reign != 0);

    return is_election && s->sync_count != 0 &&
           ((s->sync_set & sync_bit(s, core->durable.id)) != 0 || s->holder == core->durable.id);
}

const char *
delay_why_not(const struct core *core)
{
    const struct member *self = core_self(core);

    if (core->config.delay_ms == 0) {
        return NULL;
    }
    if (core_is_holder(core)) {
        return "it is the primary";
    }
    /* A rebuild ends when the data stream, and other members wait for their turn until then. */
    if ((self != NULL && self->rebuild_rung != REBUILD_NONE) || core->pg.has_old ||
        (core->pg.run == PG_RUN_UP && rejoin_has_diverged(&core->state, &core->pg))) {
        return "its data is being replaced";
    }
    if (core->delay.asked_since.ms != 0 &&
        mono_sub(core->now, core->delay.asked_since) >= ELECTION_MS) {
        return "a failover needs to know how much WAL it has";
    }
    return NULL;
}

void
delay_step(struct core *core, struct effect_list *fx)
{
    struct delay *d = &core->delay;

    if (!core->pg.has_unread_wal || !owes_its_position(core)) {
        d->asked_since = (struct mono){0};
    } else if (d->asked_since.ms == 0) {
        d->asked_since = core->now;
    }
    const char *why = delay_why_not(core);
    const uint32_t delay_ms = why == NULL ? core->config.delay_ms : 0;
    const bool is_aside = tags_stand_aside(&core->config);

    if (delay_ms == d->told_ms && is_aside == d->told_aside) {
        return;
    }
    if (why != NULL && d->told_ms != 0) {
        effect_log_rule(fx, "delay", RULE_DELAY_SUSPENDED, why);
    }
    d->told_ms = delay_ms;
    d->told_aside = is_aside;
    struct effect *e = effect_push(fx, EFFECT_PG_REPLAY);

    e->pg_replay.delay_ms = delay_ms;
    e->pg_replay.is_aside = is_aside;
}
