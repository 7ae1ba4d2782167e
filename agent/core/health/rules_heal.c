#include "agent/core/health/rules_heal.h"

#include <string.h>

#include "agent/core/bootstrap/rules_rebuild.h"
#include "agent/core/replication/candidate.h"
#include "agent/core/replication/sound.h"
#include "agent/core/view/damage.h"
#include "agent/core/view/effects.h"
#include "store/state/sync.h"
#include "store/state/upgrade.h"

#define PASS_COUNTS_MS 86400000
#define RETRY_MS 3600000 /* each try stops the standby */
#define ACCEPT_MS 60000  /* for the declaration that follows the request */

/* An operator's word holds while this member is the primary or is about to be. */
static void
keep_acceptance(struct core *core)
{
    const struct state *s = &core->state;
    const bool is_awaited = s->generation != s->acted_generation &&
                            strcmp(s->declaration.primary, core->config.address) == 0;

    if (!damage_is_known(&core->pg)) {
        core->heal.accepted_until = (struct mono){0};
    } else if (damage_is_accepted(core) && (core_is_holder(core) || is_awaited)) {
        core->heal.accepted_until = mono_add(core->now, ACCEPT_MS);
    }
}

/* A pass is new when its date changes, so the clocks of two machines are never compared. */
static void
watch_source(struct core *core)
{
    struct heal *h = &core->heal;

    if (!damage_is_known(&core->pg) || damage_is_at_holder(core) || h->reign != core->state.reign) {
        h->reign = 0;
        h->passed_at = (struct mono){0};
    }
    if (!damage_is_known(&core->pg) || core_is_holder(core) || !rebuild_sees_primary(core)) {
        return;
    }
    const uint64_t passed_s = core_peer(core, core->state.holder)->status.pg.scrub.passed_s;

    if (h->reign != 0 && passed_s != h->source_scrub_s) {
        h->passed_at = core->now;
        h->lsn = core->pg.lsn;
    }
    h->reign = core->state.reign;
    h->source_scrub_s = passed_s;
}

/* The holder has the WAL of this standby. So do as many other standbys as a commit needs, and they
 * stream: the copy then neither holds up commits nor takes a copy from their guarantee. */
static bool
is_spared(const struct core *core)
{
    const struct state *s = &core->state;
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(core, list);
    const struct candidate *holder = candidate_find(list, n, s->holder);
    uint32_t n_others = 0;

    if (holder == NULL || !holder->is_fresh || holder->status->pg.lsn < core->heal.lsn) {
        return false;
    }
    if ((s->sync_set & sync_bit(s, core->durable.id)) == 0) {
        return true;
    }
    for (const struct candidate *c = list; c < list + n; c++) {
        n_others += c != holder && c->member->id != core->durable.id &&
                    (s->sync_set & sync_bit(s, c->member->id)) != 0 &&
                    candidate_can_send(core, c) && c->status->pg.is_streaming &&
                    c->status->pg.lsn >= core->heal.lsn;
    }
    return n_others >= s->sync_count;
}

/* A delayed standby is left to an operator, because a copy would lose the past that it keeps. */
static bool
is_wanted(const struct core *core)
{
    const struct state *s = &core->state;

    return sound_guards_data(core) && !damage_is_accepted(core) && !core_is_holder(core) &&
           core->config.delay_ms == 0 && !s->is_paused && s->handover == 0 && !upgrade_is_live(s);
}

static enum heal_phase
phase_of(const struct core *core)
{
    const struct heal *h = &core->heal;

    if (!is_wanted(core)) {
        return HEAL_NONE;
    }
    /* A further copy would push out the first data, and the disk would damage that one too. */
    if (sound_keeps_old(core) || !mono_reached(core->now, h->retry_at)) {
        return core->rebuild.lacks_room ? HEAL_NO_ROOM : HEAL_FAILED;
    }
    if (h->passed_at.ms == 0 || mono_sub(core->now, h->passed_at) >= PASS_COUNTS_MS) {
        return HEAL_AWAITS_SOURCE;
    }
    return is_spared(core) ? HEAL_COPIES : HEAL_NOT_SPARED;
}

/* Until the copy has begun, the rebuild is called off as soon as one of its conditions fails. */
void
heal_step(struct core *core, struct effect_list *fx)
{
    struct heal *h = &core->heal;

    keep_acceptance(core);
    watch_source(core);
    if (core->server.op == PG_OP_CLONE) {
        return;
    }
    if (h->is_due && core->rebuild.failures > h->failures) {
        h->retry_at = mono_add(core->now, RETRY_MS);
    }
    h->phase = (uint8_t)phase_of(core);
    if (h->is_due && (h->phase != HEAL_COPIES || core->rebuild.machine.state != REBUILD_DUE)) {
        h->is_due = false;
        rebuild_put_off(core, fx);
    } else if (h->phase == HEAL_COPIES && core->rebuild.machine.state == REBUILD_IDLE) {
        h->is_due = true;
        h->failures = core->rebuild.failures;
        effect_log_rule(fx, "heal", RULE_HEALING);
        rebuild_make_due(core, fx, "its data is damaged");
    }
}

void
heal_on_accept(struct core *core, struct effect_list *fx, uint64_t token)
{
    core->heal.accepted_until = mono_add(core->now, ACCEPT_MS);
    effect_reply_text(fx, token, HA_OK, REASON_NONE, "done");
}
