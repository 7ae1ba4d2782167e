#include "agent/core/advice/standstill.h"

#include "agent/core/io/rules.h"
#include "store/state/upgrade.h"

static const struct status *
status_of(const struct core *core, uint64_t id)
{
    const struct peer_view *p = core_peer(core, id);

    if (id == core->durable.id) {
        return &core->status;
    }
    return peer_is_fresh(core, p) ? &p->status : NULL;
}

/* The phase may be taken by a withdrawn guarantee, and the rule by a switchover. */
bool
standstill_do_commits_wait(const struct status *primary)
{
    return primary->sync == SYNC_PHASE_WAITING || primary->rule == RULE_COMMITS_WAIT;
}

static bool
takes_writes(const struct core *core)
{
    const struct status *st = status_of(core, core->state.holder);

    return st != NULL && st->lease_left_ms > 0 && core_suits_holder(core, &st->pg) &&
           !st->is_closed && !standstill_do_commits_wait(st);
}

/* A primary's WAL grows also with commits that wait. A recovery that stands still is ended. */
static bool
has_advanced(const struct status *st, struct furthest *most)
{
    const struct pg_facts *pg = &st->pg;
    const uint64_t sum = (pg->is_in_recovery ? pg->lsn + pg->replay_lsn : 0) + st->mile_taken.bytes;
    const bool is_further = sum > most->wal || pg->clone_done_bytes > most->copied;

    most->wal = sum > most->wal ? sum : most->wal;
    most->copied = pg->clone_done_bytes > most->copied ? pg->clone_done_bytes : most->copied;
    return is_further || st->rule == RULE_REPLAYING_AT_START || st->is_working;
}

void
standstill_watch(struct core *core)
{
    const struct state *s = &core->state;
    struct standstill *standstill = &core->standstill;

    if (takes_writes(core) || upgrade_is_live(s)) {
        if (standstill->since.ms != 0) {
            *standstill = (struct standstill){0};
        }
        return;
    }
    if (standstill->since.ms == 0) {
        standstill->since = core->now;
    }
    for (size_t i = 0; i < state_slots(s); i++) {
        const struct status *st = s->members[i].id == 0 ? NULL : status_of(core, s->members[i].id);

        if (st != NULL && has_advanced(st, &standstill->of[i])) {
            standstill->since = core->now;
        }
    }
}

int64_t
standstill_ms(const struct core *core)
{
    return core->standstill.since.ms == 0 ? 0 : mono_sub(core->now, core->standstill.since);
}
