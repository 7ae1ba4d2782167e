#include "agent/core/upgrade/governor_level.h"

#include "agent/core/view/effects.h"
#include "agent/core/view/proposer.h"
#include "base/level.h"
#include "base/require.h"

uint8_t
core_common_level(const struct core *core)
{
    uint8_t common = level_highest();

    for (size_t i = 0; i < state_slots(&core->state); i++) {
        const struct member *m = &core->state.members[i];

        if (m->id != 0 && m->level < common) {
            common = m->level;
        }
    }
    return common;
}

/* One that is away may come back as the version before, and would be locked out. */
static bool
is_everybody_here(const struct core *core, uint8_t level)
{
    for (size_t i = 0; i < state_slots(&core->state); i++) {
        const struct member *m = &core->state.members[i];
        const struct peer_view *p = core_peer(core, m->id);

        if (m->id != 0 && m->id != core->durable.id &&
            !(peer_is_fresh(core, p) && p->status.id == m->id &&
              p->status.level_highest >= level)) {
            return false;
        }
    }
    return true;
}

#ifdef HA_TEST_NEXT_LEVEL
/* The made-up level has a command that says each reign once more. */
static void
speak_next_level(struct core *core, struct effect_list *fx)
{
    struct command c = {.type = COMMAND_NEXT, .next_reign = core->state.reign};

    if (core->state.level > LEVEL_CURRENT && core->state.next_said < core->state.reign) {
        (void)effect_propose(core, fx, &c);
    }
}
#endif

void
governor_level(struct core *core, struct effect_list *fx)
{
    const uint8_t common = core_common_level(core);
    const bool is_now = core->state.level_wish == LEVEL_WISH_NOW;
    struct command c = {.type = COMMAND_LEVEL, .to_level = common};

    REQUIRE(core->raft.is_ready,
            "INV-11: a level is raised by a leader that knows every registration");
#ifdef HA_TEST_NEXT_LEVEL
    speak_next_level(core, fx);
#endif
    if (common <= core->state.level || core->state.level_wish == LEVEL_WISH_HELD ||
        !is_everybody_here(core, common)) {
        core->level_since = (struct mono){0};
        return;
    }
    /* While another member led, this one did not look. */
    if (core->level_since.ms == 0 || mono_before(core->level_since, core->leader_since)) {
        core->level_since = core->now;
    }
    if ((is_now || mono_sub(core->now, core->level_since) >= core->config.level_pause_ms) &&
        effect_propose(core, fx, &c)) {
        effect_log_rule(fx, "level", RULE_LEVEL_RAISED, common);
    }
}
