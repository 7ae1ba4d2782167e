#include "agent/core/switchover/stop_turn.h"

#include "store/state/voters.h"

/* For so long a silent member is expected back. If all others are told to stop as well, the whole
 * cluster may be going down; nothing tells that from an update but that nobody returns. */
#define RETURN_MS 30000
#define RETURN_AT_SHUTDOWN_MS 15000

/* The other voters. */
struct others {
    unsigned n_here;       /* they answer, and do not stop yet */
    unsigned n_staying;    /* they would be here and vote after this member has gone */
    unsigned n_expected;   /* they answer, or may soon again */
    unsigned n_successors; /* they stay, and could take over */
    unsigned n_hoped;      /* they are expected, and may take over when they stream */
    bool is_primary_leaving;
};

static bool
could_take_over(const struct status *st)
{
    return !st->is_nofailover && st->pg.run == PG_RUN_UP && st->pg.is_streaming;
}

/* The primary goes last, so that its role moves once. */
static bool
goes_first(const struct core *core, const struct status *st)
{
    return st->awaits_turn && st->id != core->state.holder &&
           (core_is_holder(core) || st->id < core->durable.id);
}

static bool
is_shutdown(const struct core *core)
{
    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (peer_is_fresh(core, p) && !p->status.awaits_turn && !p->status.is_stopping) {
            return false;
        }
    }
    return true;
}

static void
count(const struct core *core, const struct member *m, int64_t return_ms, struct others *others)
{
    const struct peer_view *p = core_peer(core, m->id);
    const bool is_heard = p != NULL && p->is_heard;
    const bool is_here = peer_is_fresh(core, p) && !p->status.is_stopping && !p->status.is_leaving;
    const bool stays = is_here && !p->status.is_quiet && !goes_first(core, &p->status);
    const bool is_expected = mono_sub(core->now, core->stop.machine.since) < return_ms ||
                             (is_heard && mono_sub(core->now, p->heard_at) < return_ms);

    others->n_here += is_here;
    others->n_staying += stays;
    others->n_expected += is_expected;
    if (m->id == core->state.holder) {
        others->is_primary_leaving = peer_is_fresh(core, p) && p->status.is_leaving;
    } else if (m->kind == MEMBER_DATABASE) {
        others->n_successors += stays && could_take_over(&p->status);
        others->n_hoped += is_expected && !(is_heard && p->status.is_nofailover);
    }
}

static bool
lacks_successors(const struct others *others, unsigned wanted)
{
    return others->n_successors < wanted && others->n_successors < others->n_hoped;
}

const char *
stop_turn_obstacle(const struct core *core)
{
    const struct state *s = &core->state;
    const int64_t return_ms = is_shutdown(core) ? RETURN_AT_SHUTDOWN_MS : RETURN_MS;
    const unsigned majority = core_majority(core);
    const struct member *self = core_self(core);
    struct others others = {0};

    if (self == NULL || !member_votes(self) || s->sysid == 0) {
        return NULL;
    }
    for (const struct member *m = s->members; m < s->members + HA_MEMBER_SLOTS; m++) {
        if (m != self && member_is_current(m) && member_votes(m)) {
            count(core, m, return_ms, &others);
        }
    }
    /* The majority is lost already. One of two does without it. */
    if (others.n_here + 1 < majority && state_count_voters(s) > 2) {
        return NULL;
    }
    if (others.n_staying < majority && others.n_expected >= majority) {
        return "the other members would have no majority";
    }
    if (core_is_holder(core)) {
        const bool hands_over =
            core->config.on_stop == ON_STOP_HANDOVER && !s->is_paused && core->pg.run == PG_RUN_UP;

        return hands_over && lacks_successors(&others, 1U + s->sync_count)
                   ? "too few standbys stream for a switchover"
                   : NULL;
    }
    if (s->handover == self->id ||
        (could_take_over(&core->status) &&
         (lacks_successors(&others, s->sync_count > 1 ? s->sync_count : 1U) ||
          (others.is_primary_leaving && others.n_successors == 0)))) {
        return "the primary cannot spare this standby";
    }
    return NULL;
}
