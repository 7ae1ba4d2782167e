/*
 * A standby whose replay has paused because a setting is lower than its primary's was: a promotion
 * would end its server. It is started again with the greater value, which loses nothing; while a
 * primary serves one standby after the other, for commits and readers may need them.
 */
#include "agent/core/settings/rules_settings.h"

#include <string.h>

#include "agent/core/bootstrap/rules_rebuild.h"
#include "agent/core/replication/sync_wish.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/server.h"
#include "base/require.h"

#define WORD_MS 300     /* by then every standby that waits as well has said so */
#define RELOAD_MS 10000 /* one that takes effect needs a restartpoint at most */
#define TURNS_MS 20000  /* nobody is waited for longer */

/* Another standby is on its way, or goes first. */
static bool
is_anothers_turn(const struct core *core)
{
    const int64_t for_ms = mono_sub(core->now, core->settings.held_since);

    if (!rebuild_sees_primary(core) || for_ms > TURNS_MS) {
        return false;
    }
    for (size_t i = 0; i < core->n_peers; i++) {
        const struct peer_view *p = &core->peers[i];
        const struct member *m = state_member(&core->state, p->status.id);

        if (p->address[0] == 0 || !peer_is_fresh(core, p) || m == NULL ||
            m->kind != MEMBER_DATABASE || m->id == core->state.holder) {
            continue;
        }
        if (p->status.pg.run != PG_RUN_UP || p->status.rule == RULE_REPLAY_PAUSED_RESTARTS ||
            (p->status.rule == RULE_REPLAY_PAUSED_WAITS &&
             strcmp(p->address, core->config.address) < 0)) {
            return true;
        }
    }
    return for_ms < WORD_MS;
}

bool
settings_standby_step(struct core *core, struct effect_list *fx)
{
    if (!core->pg.is_held) {
        core->settings.held_since = (struct mono){0};
        return false;
    }
    if (core->settings.held_since.ms == 0) {
        core->settings.held_since = core->now;
    }
    if (is_anothers_turn(core)) {
        core_explain(core, fx, RULE_REPLAY_PAUSED_WAITS);
    } else {
        core_explain(core, fx, RULE_REPLAY_PAUSED_RESTARTS);
        (void)effect_pg(core, fx, PG_OP_STOP_FAST, NULL);
    }
    return true;
}

/* That a reload has put synchronous_standby_names in force shows only in a session, and a standby
 * may let nobody in. A start puts it in force without one. */
static bool
waits_for_reload_in_vain(struct core *core)
{
    struct mono *since = &core->settings.unapplied_since;

    if (core->rule != RULE_SYNC_SET_UNCONFIRMED || sync_is_applied(core)) {
        *since = (struct mono){0};
        return false;
    }
    if (since->ms == 0) {
        *since = core->now;
    }
    return mono_sub(core->now, *since) > (core->pg.lacks_snapshot ? WORD_MS : RELOAD_MS);
}

bool
settings_holder_step(struct core *core, struct effect_list *fx)
{
    REQUIRE(core->pg.is_in_recovery, "no primary is restarted for a setting unasked");
    if (!core->pg.is_held && !waits_for_reload_in_vain(core)) {
        return false;
    }
    core_explain(core,
                 fx,
                 RULE_RESTART_TO_PROMOTE,
                 core->pg.is_held
                     ? "WAL replay is paused, because a setting is lower than on the primary"
                     : "it has not confirmed that its settings were applied");
    (void)effect_pg(core, fx, PG_OP_STOP_FAST, NULL);
    return true;
}

/* While the primary restarts it says nothing of its settings, and its last word holds. */
void
settings_watch_primary(struct core *core, struct effect_list *fx)
{
    const struct peer_view *primary = core_peer(core, core->state.holder);
    uint8_t imposed = core->settings.imposed;

    if (core_is_holder(core)) {
        imposed = 0;
    } else if (primary != NULL && primary->status.pg.settings.is_read) {
        imposed = primary->status.pg.settings.altered;
    }
    if (imposed != core->settings.imposed) {
        core->settings.imposed = imposed;
        effect_push(fx, EFFECT_PG_IMPOSED)->pg_imposed = imposed;
    }
}
