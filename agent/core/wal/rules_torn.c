#include "agent/core/wal/rules_torn.h"

#include "agent/core/replication/rejoin.h"
#include "agent/core/wal/rules_mile.h"
#include "base/err.h"

/* The primary's fence counts no standby with a gap, so only the time to a commit rests on these. */
#define JOB_PATIENCE_MS 2000
#define STUCK_MS 3000

uint64_t
torn_whole_lsn(const struct core *core)
{
    const struct torn *t = &core->torn;

    return t->lsn == core->pg.lsn && t->timeline == core->pg.timeline ? t->whole_lsn : 0;
}

bool
torn_is_read(struct core *core, struct effect_list *fx)
{
    const struct pg_facts *pg = &core->pg;

    if (pg_lsn_ends_record(pg->lsn) || pg->replay_lsn >= pg->lsn || torn_whole_lsn(core) != 0) {
        return true;
    }
    const struct mile_job job = {.kind = MILE_JOB_TAIL,
                                 .timeline = pg->timeline,
                                 .from_lsn = pg->replay_lsn,
                                 .to_lsn = pg->lsn};

    if (mile_try_job(core, fx, job)) {
        core->torn = (struct torn){.timeline = pg->timeline, .lsn = pg->lsn};
    }
    return false;
}

/* A server that has asked for the new timeline by itself reads no older file any more. Such a
 * server counts as diverged after a while, and is restarted. */
bool
torn_has_diverged(const struct core *core)
{
    const struct pg_facts whole = {
        .timeline = core->pg.timeline, .lineage = core->pg.lineage, .lsn = torn_whole_lsn(core)};
    const struct mono since = core->torn.at_fork_since;

    return mile_has_diverged(core) && (whole.lsn == 0 || core->mile.taken.lsn > core->pg.lsn ||
                                       rejoin_has_diverged(&core->state, &whole) ||
                                       (since.ms != 0 && mono_sub(core->now, since) >= STUCK_MS));
}

/* The control file may name an older timeline than the WAL has, so each later fork is looked at. */
bool
torn_allows_stream(struct core *core, struct effect_list *fx)
{
    struct torn *t = &core->torn;
    const uint32_t own = rejoin_timeline(&core->state, &core->pg);
    const uint32_t timeline = own > t->voided_up_to ? own : t->voided_up_to;
    const struct reign_row *next = own == 0 ? NULL : rejoin_next_reign(&core->state, timeline);

    if (next != NULL && mile_try_job(core,
                                     fx,
                                     (struct mile_job){.kind = MILE_JOB_VOID,
                                                       .timeline = timeline,
                                                       .from_lsn = next->fork_lsn})) {
        t->voided_up_to = next->timeline;
    }
    if (next != NULL || core->mile.job == MILE_JOB_VOID) {
        return mono_sub(core->now, core->mile.job_at) >= JOB_PATIENCE_MS;
    }
    if (t->at_fork_since.ms == 0 && mile_has_diverged(core) &&
        core->pg.replay_lsn >= t->whole_lsn) {
        t->at_fork_since = core->now;
    }
    return true;
}

/* WAL that cannot be read is not known to be torn, so all of that WAL is demanded. */
void
torn_on_result(struct core *core, const struct mile_result *result)
{
    if (core->mile.job == MILE_JOB_TAIL) {
        core->torn.whole_lsn = result->rc == HA_OK ? result->end_lsn : core->torn.lsn;
    }
}

void
torn_on_stopped(struct core *core)
{
    core->torn = (struct torn){0};
}
