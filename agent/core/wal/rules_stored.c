#include "agent/core/wal/rules_stored.h"

#include "agent/core/io/rules.h"
#include "agent/core/wal/rules_mile.h"
#include "base/err.h"

/* The answer holds only while the primary is stopped, and so sends nothing. */
static bool
does_holder_compare(const struct core *core)
{
    const struct state *s = &core->state;
    const struct peer_view *p = core_peer(core, s->holder);

    return s->is_opened && !s->is_vacant && peer_is_fresh(core, p) && p->status.reign == s->reign &&
           p->status.pg.run == PG_RUN_STOPPED && p->status.rule == RULE_COMPARING_WAL;
}

static bool
replays_newest_timeline(const struct core *core)
{
    const struct state *s = &core->state;
    const struct pg_facts *pg = &core->pg;

    return (pg->run == PG_RUN_STARTING || (pg->run == PG_RUN_UP && pg->is_reading_wal)) &&
           pg->data == PG_DATA_STANDBY && !pg->was_primary && pg->sysid == s->sysid &&
           pg->control_timeline == s->timeline && pg->lineage == s->lineage;
}

void
stored_watch(struct core *core, struct effect_list *fx)
{
    const uint64_t checkpoint_lsn = core->pg.checkpoint_lsn;
    const uint64_t fork_lsn = core->state.fork_lsn;

    if (!replays_newest_timeline(core) || !does_holder_compare(core)) {
        core->stored = (struct stored){0};
    } else if (!core->stored.is_asked) {
        const struct mile_job job = {.kind = MILE_JOB_STORED,
                                     .from_lsn =
                                         checkpoint_lsn > fork_lsn ? checkpoint_lsn : fork_lsn};

        core->stored.is_asked = mile_try_job(core, fx, job);
    }
}

void
stored_on_result(struct core *core, const struct mile_result *result)
{
    if (core->mile.job == MILE_JOB_STORED && core->stored.is_asked && result->rc == HA_OK) {
        core->stored.lsn = result->end_lsn;
    }
}
