#include "agent/core/failover/governor_position.h"

#include <string.h>

#include "agent/core/failover/loss.h"
#include "agent/core/replication/copies.h"
#include "agent/core/replication/max_lag.h"
#include "agent/core/view/effects.h"
#include "agent/core/wal/governor_mile.h"
#include "base/level.h"

#define WAL_PAGE_BYTES 8192
#define WAL_PAGE_HEADER_BYTES 40 /* the longer of the two */

static bool
is_declared_since(const struct core *core, const struct candidate *to, uint64_t generation)
{
    return core->state.generation > generation &&
           strcmp(to->member->address, core->state.declaration.primary) == 0;
}

bool
governor_is_accepted(const struct core *core, const struct candidate *to)
{
    return core->state.holder == 0 && is_declared_since(core, to, core->state.acted_generation);
}

/* HA_SYNC=on has gone on without a standby. Who is appointed in place of a successor that failed
 * must have what that one had. */
static bool
lacks_lone_commits(const struct core *core, const struct candidate *to)
{
    const struct state *s = &core->state;

    if (s->declaration.sync != SYNC_ON || s->sync_count != 0 || s->holder == 0 ||
        to->member->id == state_timeline_writer(s) || copies_is_complete(core, to)) {
        return false;
    }
    return s->is_opened || governor_mile_lsn(core, to) < s->position.written_lsn;
}

/* Who declares it afterwards takes it as it is. Below level 6 only the vacancy tells. */
static uint64_t
required_lsn(const struct core *core, const struct candidate *to)
{
    const struct state *s = &core->state;

    if (s->position.required_lsn != 0) {
        return is_declared_since(core, to, s->position.generation) ? 0 : s->position.required_lsn;
    }
    return s->level < LEVEL_POSITION && s->is_opened && s->final_lsn != 0 &&
                   !is_declared_since(core, to, s->acted_generation)
               ? s->final_lsn + 1
               : 0;
}

static bool
lags(struct core *core, struct effect_list *fx, const struct candidate *to)
{
    const struct state *s = &core->state;
    const uint64_t most = max_lag_written_lsn(core);
    const uint64_t own = governor_mile_lsn(core, to);

    /* Who declares it after the primary is lost takes it as it is; who did before did not know. */
    if (s->declaration.failover != FAILOVER_AUTO || s->declaration.max_lag == 0 ||
        s->sync_count != 0 ||
        (s->generation != s->acted_generation &&
         is_declared_since(core, to, core->governor.freeze_generation))) {
        return false;
    }
    if (most == 0 && s->holder != 0 && !state_is_following(s) && !copies_is_complete(core, to)) {
        governor_explain(core, fx, RULE_LAG_UNKNOWN, to->member->address);
        return true;
    }
    if (most <= own || most - own <= s->declaration.max_lag) {
        return false;
    }
    governor_explain(
        core, fx, RULE_LAGS_TOO_MUCH, to->member->address, (unsigned long long)(most - own));
    return true;
}

bool
governor_is_short(struct core *core, struct effect_list *fx, const struct candidate *to)
{
    const bool has_written = !state_is_following(&core->state);
    const uint64_t required = has_written ? required_lsn(core, to) : 0;
    const uint64_t own = governor_mile_lsn(core, to);

    if (governor_is_accepted(core, to)) {
        return false;
    }
    if (has_written && lacks_lone_commits(core, to)) {
        governor_explain(core, fx, RULE_COMMITTED_ALONE);
        return true;
    }
    if (has_written && loss_lacks_confirmed_wal(core, to)) {
        governor_explain(core, fx, RULE_CONFIRMED_WAL_LOST);
        return true;
    }
    if (lags(core, fx, to)) {
        return true;
    }
    if (own < required) {
        governor_explain(core,
                         fx,
                         RULE_LAST_RECORD_MISSING,
                         to->member->address,
                         (unsigned long long)(required - own));
    }
    return own < required;
}

/* PostgreSQL flushes and sends WAL up to the end of a record or of a page. At the end of a page
 * only what some standby has replayed is known to be whole. */
uint64_t
governor_whole_lsn(const struct core *core, const struct candidate *to)
{
    struct candidate all[HA_MEMBER_SLOTS];
    const struct state *s = &core->state;
    const struct pg_facts *pg = &to->status->pg;
    const uint64_t own = governor_mile_lsn(core, to);
    uint64_t whole = pg->replay_lsn;

    if (s->opened_reign == 0 || s->site.follows_from != 0 || to->unfit != NULL) {
        return 0;
    }
    if (own == governor_mile_end(core)) {
        return own;
    }
    if (pg->lsn % WAL_PAGE_BYTES > WAL_PAGE_HEADER_BYTES) {
        return pg->lsn;
    }
    const size_t n = candidates_list_all(core, all);

    for (const struct candidate *c = all; c < all + n; c++) {
        if (candidate_can_send(core, c) && c->status->pg.replay_lsn <= own &&
            c->status->pg.replay_lsn > whole) {
            whole = c->status->pg.replay_lsn;
        }
    }
    return whole;
}
