/*
 * governor_scenes_members.h - the governor's conditions when members come, go or lose their disks.
 *
 * As in governor_scenes.h, whose picture they change.
 */
#ifndef HA_TESTS_UNIT_GOVERNOR_SCENES_MEMBERS_H
#define HA_TESTS_UNIT_GOVERNOR_SCENES_MEMBERS_H

#include "tests/unit/core/governor_scenes.h"

/* ---- a lost disk ---- */

static inline void
n3_comes_empty(struct core *core)
{
    struct peer_view *p = scene_peer(core, N3);

    for (unsigned i = 0; i < 4; i++) {
        core->state.members[i].nonce = 100 + i;
    }
    p->has_probed = true;
    p->probe.level_highest = LEVEL_HIGHEST;
    p->probed_at = core->now;
    p->probe.nonce = 999;
    p->has_answered = true; /* it lives at that address */
    p->answered_at = core->now;
    p->answer.nonce = 999;
}

static inline void
n3_comes_empty_during_a_change(struct core *core)
{
    n3_comes_empty(core);
    core->state.members_generation++;
}

static inline void
n3_came_empty_a_while_ago(struct core *core)
{
    n3_comes_empty(core);
    scene_peer(core, N3)->probed_at = mono_ms(core->now.ms - 1001);
}

static inline void
n3_asks_with_its_own_directory(struct core *core)
{
    n3_comes_empty(core);
    scene_peer(core, N3)->probe.nonce = core->state.members[N3].nonce;
}

static inline void
n3_rebuilds(struct core *core)
{
    core->state.members[N3].rebuild = core->state.reign;
    core->state.members[N3].rebuild_rung = REBUILD_COPY;
    core->leader_since = mono_ms(core->now.ms - 60000);
}

static inline void
n3_rebuilds_and_is_silent(struct core *core)
{
    n3_rebuilds(core);
    scene_peer(core, N3)->heard_at = mono_ms(core->now.ms - 30000);
}

static inline void
n3_rebuilds_and_is_silent_for_a_moment(struct core *core)
{
    n3_rebuilds(core);
    scene_peer(core, N3)->heard_at = mono_ms(core->now.ms - 29999);
}

static inline void
n3_rebuilds_and_the_leader_is_new(struct core *core)
{
    n3_rebuilds_and_is_silent(core);
    core->leader_since = mono_ms(core->now.ms - 29999);
}

/* ---- members ---- */

/* All the others have a voice in Raft. */
static inline void
n4_is_declared_and_asks(struct core *core)
{
    struct declaration *d = &core->state.declaration;
    struct peer_view *p = core_peer_at(core, "10.0.0.4");

    SCENE_TEXT(d->members[d->n_members++].address, "10.0.0.4");
    p->has_probed = true;
    p->probe.level_highest = LEVEL_HIGHEST;
    p->probed_at = core->now;
    p->has_answered = true;
    p->answered_at = core->now;
}

static inline void
n4_is_declared_and_away(struct core *core)
{
    n4_is_declared_and_asks(core);
    core_peer_at(core, "10.0.0.4")->has_probed = false;
}

static inline void
w_is_no_longer_declared(struct core *core)
{
    core->state.declaration.n_members--; /* the last one */
}

static inline void
w_is_no_longer_declared_since_a_moment(struct core *core)
{
    w_is_no_longer_declared(core);
    core->state.acted_generation = ++core->state.generation;
}

/* ---- a database that is to be removed ---- */

static inline void
undeclare(struct core *core, unsigned i)
{
    struct declaration *d = &core->state.declaration;

    for (unsigned k = 0; k < d->n_members; k++) {
        if (strcmp(d->members[k].address, SCENE_IPS[i]) == 0) {
            memmove(
                &d->members[k], &d->members[k + 1], (--d->n_members - k) * sizeof d->members[k]);
            memset(&d->members[d->n_members], 0, sizeof d->members[0]);
        }
    }
}

static inline void
lost_and_best_is_to_go(struct core *core)
{
    lost(core);
    undeclare(core, N2);
}

static inline void
lost_and_best_is_to_go_and_n3_has_as_much(struct core *core)
{
    a_tie(core);
    undeclare(core, N2);
}

static inline void
lost_and_best_is_to_go_and_n3_cannot_fetch(struct core *core)
{
    lost_and_best_is_to_go(core);
    core->governor.freeze_reign = core->state.reign;
    core->governor.freeze_at = mono_ms(core->now.ms - 30000);
}

static inline void
lost_and_only_one_that_is_to_go_is_fit(struct core *core)
{
    lost_and_best_is_to_go(core);
    status_of(core, N3)->pg.run = PG_RUN_STOPPED;
}

static inline void
stopped_and_who_is_to_go_has_it_all_too(struct core *core)
{
    stopped_and_somebody_has_it_all(core);
    status_of(core, N2)->pg.replay_lsn = 0x5000101;
    undeclare(core, N2);
}

/* n1 took over when n3 was away. */
static inline void
holder_is_to_go(struct core *core)
{
    another_by_failover(core);
    undeclare(core, N1);
}

static inline void
holder_is_to_go_and_the_declared_is_sick(struct core *core)
{
    holder_is_to_go(core);
    status_of(core, N3)->health = HEALTH_DISK_LOW;
}

static inline void
holder_is_to_go_and_hands_over_to_n2(struct core *core)
{
    holder_is_to_go_and_the_declared_is_sick(core);
    core->state.handover = core->state.members[N2].id;
    status_of(core, N2)->pg.is_streaming = false; /* n1 is stopping */
}

static inline void
holder_is_to_go_and_the_declared_comes(struct core *core)
{
    holder_is_to_go(core);
    core->state.generation++;
    status_of(core, N3)->pg.is_streaming = false;
}

static inline void
holder_is_to_go_and_the_declared_does_not_come(struct core *core)
{
    holder_is_to_go_and_the_declared_comes(core);
    core->leader_since = mono_ms(core->now.ms - 60000);
    scene_peer(core, N3)->heard_at = mono_ms(core->now.ms - 60000);
}

static inline void
the_leader_was_removed(struct core *core)
{
    core->state.members[N2].left = core->state.members_generation = 2;
}

#endif
