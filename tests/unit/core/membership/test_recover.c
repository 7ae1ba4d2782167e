/*
 * Goal:   an operator's force is refused while anything says that it is wrong; where it is not, one
 *         member goes on alone, its disk first; and whoever was left behind stops at once.
 * Method: n3 of the healthy picture, with n1 (the holder), n2 and w gone; one step a time. The
 *         command itself against a state.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/bootstrap/rules_found.h"
#include "agent/core/failover/governor.h"
#include "agent/core/membership/rules_recover.h"
#include "agent/core/rules_postgres.h"
#include "base/level.h"
#include "base/reason.h"
#include "store/commands/apply.h"
#include "tests/unit/core/governor_scenes.h"

static struct core core;
static struct effect_list fx;
static struct event force;

static void
name_dead(unsigned i)
{
    SCENE_TEXT(force.request.dead[force.request.n_dead], SCENE_IPS[i]);
    force.request.n_dead++;
}

static void
begin(void)
{
    scene_healthy(&core, N3);
    core.raft.leader = 0;
    core.is_raft_started = true;
    core.durable.nonce = 7;
    core.durable.boots = 1;
    core.durable.cluster_id = core.state.cluster_id;
    core.durable_saved = core.durable;
    core.config.random = 0x1234567;
    for (unsigned i = 0; i < 4; i++) {
        if (i != N3) {
            scene_peer(&core, i)->heard_at = mono_ms(core.now.ms - 5000);
        }
    }
    memset(&force, 0, sizeof force);
    force.type = EVENT_REQUEST;
    force.request.type = REQUEST_RECOVER;
    force.request.token = 3;
    force.request.is_failover = true;
    name_dead(N1);
    name_dead(N2);
    name_dead(W);
    fx.n = 0;
}

static const struct effect *
effect_of(uint8_t type)
{
    for (uint32_t i = 0; i < fx.n; i++) {
        if (fx.at[i].type == type) {
            return &fx.at[i];
        }
    }
    return NULL;
}

static const struct effect *
the(uint8_t type)
{
    const struct effect *e = effect_of(type);

    if (e == NULL) {
        fail();
        abort();
    }
    return e;
}

static void
assert_refused(enum reason reason, const char *member)
{
    fx.n = 0;
    recover_on_request(&core, &fx, &force);
    assert_int_equal(the(EFFECT_REPLY)->reply.rc, HA_EREFUSED);
    assert_string_equal(reason_code(the(EFFECT_REPLY)->reply.reason), reason_code(reason));
    assert_non_null(strstr(the(EFFECT_REPLY)->reply.text, member));
    assert_false(core.durable.is_recovering);
    assert_int_equal(core.durable.era, 0);
}

static void
it_is_refused_while_anything_says_that_it_is_wrong(void **state)
{
    (void)state;
    begin();
    core.raft.leader = core.state.members[N2].id;
    assert_refused(REASON_MAJORITY_ALIVE, "");
    begin();
    scene_peer(&core, N1)->heard_at = mono_ms(core.now.ms - 4999);
    assert_refused(REASON_TOO_EARLY, "10.0.0.1");
    begin();
    scene_peer(&core, N1)->heard_at = core.now;
    assert_refused(REASON_MEMBER_ALIVE, "10.0.0.1");
    begin();
    force.request.n_dead = 2; /* nobody said anything of w */
    assert_refused(REASON_MEMBER_SILENT, "10.0.0.9");
    begin();
    force.request.n_dead = 2;
    scene_peer(&core, W)->heard_at = core.now;
    scene_peer(&core, W)->status.raft_applied = core.state_index + 1;
    assert_refused(REASON_BETTER_CANDIDATE, "10.0.0.9");
    begin();
    name_dead(N3);
    assert_refused(REASON_MEMBER_ALIVE, "10.0.0.3");
    begin();
    SCENE_TEXT(force.request.dead[3], "10.0.0.77");
    force.request.n_dead = 4;
    assert_refused(REASON_UNKNOWN_MEMBER, "10.0.0.77");
    begin();
    core.started_at = mono_ms(core.now.ms - 4999);
    assert_refused(REASON_TOO_EARLY, "");
    begin();
    core.state.declaration.lease_ms = 10000; /* a grant of the dead may still count */
    assert_refused(REASON_TOO_EARLY, "");
    begin();
    force.request.n_dead = 0;
    scene_peer(&core, N1)->heard_at = scene_peer(&core, N2)->heard_at =
        scene_peer(&core, W)->heard_at = core.now;
    assert_refused(REASON_MAJORITY_ALIVE, "");
    begin();
    core.config.kind = MEMBER_WITNESS;
    assert_refused(REASON_NO_DATABASE, "");
    begin();
    core.durable.id = 0;
    assert_refused(REASON_NO_CLUSTER, "");
}

/* Its agent lives, and is another member than the one that is dead. */
static void
one_that_lost_its_directory_is_dead_although_its_agent_speaks(void **state)
{
    (void)state;
    begin();
    scene_peer(&core, N1)->heard_at = core.now;
    scene_peer(&core, N1)->status.id = 0;
    recover_on_request(&core, &fx, &force);
    assert_null(effect_of(EFFECT_REPLY));
    assert_true(core.durable.is_recovering);
}

static void
the_disk_knows_first_then_raft_begins_alone_then_the_log_says_it(void **state)
{
    (void)state;
    begin();
    core.proposer.is_busy = true; /* to the Raft of before, which will not answer */
    core.proposer.command.type = COMMAND_PAUSE;
    core.proposer.token = 5; /* somebody waits for it */
    recover_on_request(&core, &fx, &force);
    assert_int_equal(core.durable.era >> 48, 1);
    rules_recover(&core, &fx);
    assert_null(effect_of(EFFECT_RAFT_START));
    core.durable_saved = core.durable;
    rules_recover(&core, &fx);
    assert_true(the(EFFECT_RAFT_START)->raft_start.is_recovery);
    assert_int_equal(the(EFFECT_RAFT_START)->raft_start.era, core.durable.era);
    assert_int_equal(core.raft.leader, 0);
    assert_true(core.proposer.request.is_set); /* asked again of the new one */
    assert_int_equal(core.proposer.request.token, 5);
    assert_int_equal(core.proposer.request.command.type, COMMAND_PAUSE);
    assert_int_equal(core.proposer.token, 0);
    fx.n = 0;
    rules_recover(&core, &fx);
    assert_int_equal(fx.n, 0); /* once */
    core.raft.is_ready = true;
    governor_step(&core, &fx); /* nothing is decided before the log has it */
    assert_null(effect_of(EFFECT_PROPOSE));
    rules_recover(&core, &fx);
    assert_int_equal(the(EFFECT_PROPOSE)->propose.type, COMMAND_RECOVER);
    assert_int_equal(the(EFFECT_PROPOSE)->propose.recover.n_dead, 3);
    assert_true(the(EFFECT_PROPOSE)->propose.recover.is_failover);
    assert_int_equal(apply_command(&core.state, &the(EFFECT_PROPOSE)->propose), HA_OK);
    fx.n = 0;
    rules_recover(&core, &fx);
    assert_int_equal(the(EFFECT_REPLY)->reply.token, 3);
    assert_int_equal(the(EFFECT_REPLY)->reply.rc, HA_OK);
    assert_false(core.durable.is_recovering);
    assert_int_equal(core.durable.n_dead, 0);
}

/* Alone, Raft commits the whole log, also a list of members that the survivor had not applied. */
static void
a_force_ends_although_the_log_unlists_the_survivor(void **state)
{
    (void)state;
    begin();
    recover_on_request(&core, &fx, &force);
    core.durable_saved = core.durable;
    rules_recover(&core, &fx);
    SCENE_TEXT(core.state.declaration.members[N3].address, "10.0.0.77");
    core.raft.is_ready = true;
    rules_recover(&core, &fx);
    assert_int_equal(apply_command(&core.state, &the(EFFECT_PROPOSE)->propose), HA_OK);
    assert_string_equal(core.state.declaration.primary, SCENE_IPS[N1]);
    fx.n = 0;
    rules_recover(&core, &fx);
    assert_false(core.durable.is_recovering);
    assert_int_equal(the(EFFECT_REPLY)->reply.rc, HA_EREFUSED);
    assert_int_equal(the(EFFECT_REPLY)->reply.reason, REASON_NOT_ELIGIBLE);
}

/* The log refuses a survivor that is no member, so the force could never be recorded. */
static void
a_force_ends_although_the_log_removes_the_survivor(void **state)
{
    (void)state;
    begin();
    recover_on_request(&core, &fx, &force);
    core.durable_saved = core.durable;
    rules_recover(&core, &fx);
    core.state.members[N3] = (struct member){0};
    core.raft.is_ready = true;
    fx.n = 0;
    rules_recover(&core, &fx);
    assert_false(core.durable.is_recovering);
    assert_int_equal(core.durable.id, 0);
    assert_false(core.durable.must_copy);
    assert_int_equal(the(EFFECT_REPLY)->reply.reason, REASON_NO_CLUSTER);
}

/* The power went between the log's record and the disk's: "recovering" is all that it remembers. */
static void
what_the_log_has_is_not_forced_again(void **state)
{
    (void)state;
    begin();
    core.is_raft_started = false;
    core.durable.era = 1ULL << 48;
    core.durable.is_recovering = true;
    core.durable_saved = core.durable;
    rules_found(&core, &fx);
    assert_true(the(EFFECT_RAFT_START)->raft_start.is_recovery); /* the log knows nothing of it */
    core.is_raft_started = false;
    core.state.era = core.durable.era;
    fx.n = 0;
    rules_found(&core, &fx);
    assert_false(the(EFFECT_RAFT_START)->raft_start.is_recovery);
    assert_false(core.is_raft_alone);
    rules_recover(&core, &fx);
    assert_false(core.durable.is_recovering);
}

/* Its promise to the holder that is said to be dead still runs out first. */
static void
the_operators_word_frees_no_promise(void **state)
{
    struct lease_request rq = {.lease_ms = 2000, .seq = 5, .level = LEVEL_LOWEST};
    struct command c = {.type = COMMAND_RECOVER};

    (void)state;
    begin();
    core.promise.reign = core.state.reign;
    core.promise.holder = core.state.holder;
    core.promise.until = mono_ms(core.now.ms + 1500);
    c.recover.era = 1;
    c.recover.survivor = core.durable.id;
    assert_int_equal(apply_command(&core.state, &c), HA_OK);
    core.state.reign++;
    core.state.holder = core.durable.id;
    core.state.is_vacant = false;
    rq.reign = core.state.reign;
    rq.holder = core.durable.id;
    rq.members_generation = core.state.members_generation;
    assert_non_null(
        promise_refusal(&core.promise, &core.state, &core.durable, &rq, core.promise.quiet_until));
    assert_null(promise_refusal(
        &core.promise, &core.state, &core.durable, &rq, mono_ms(core.now.ms + 1500)));
}

/* n1 was named dead and lives: with the first word of the newer era its lease is over. */
static void
whoever_was_left_behind_stops_at_once_and_copies_anew(void **state)
{
    struct message m = {.type = MESSAGE_STATUS};
    struct event e = {.type = EVENT_MESSAGE, .now = {SCENE_NOW_MS}};

    (void)state;
    scene_healthy(&core, N1);
    core.is_raft_started = true;
    core.durable.nonce = 7;
    core.config.random = 9;
    core.durable.cluster_id = core.state.cluster_id;
    core.durable_saved = core.durable;
    assert_true(core_has_lease(&core));
    m.status = scene_status(&core, N3);
    m.status.era = 0; /* of the same: nothing is wrong */
    e.message.from = SCENE_IPS[N3];
    e.message.message = &m;
    decide_step(&core, &e, &fx);
    assert_true(core_has_lease(&core));
    assert_null(effect_of(EFFECT_PG_KILL));
    m.status.era = 1ULL << 48;
    decide_step(&core, &e, &fx);
    assert_false(core_has_lease(&core));
    assert_non_null(effect_of(EFFECT_PG_KILL));
    assert_int_equal(the(EFFECT_LEASE)->lease.deadline.ms, 0);
    assert_int_equal(core.rule, 142);
    assert_int_equal(core.durable.id, 0);
    assert_true(core.durable.must_copy);
    m.status.era = 1; /* an older one is not even heard */
    core.durable.era = 1ULL << 48;
    scene_peer(&core, N3)->heard_at = mono_ms(0);
    decide_step(&core, &e, &fx);
    assert_int_equal(scene_peer(&core, N3)->heard_at.ms, 0);
}

/* The holder hears a status of a newer era; true when its lease is over. */
static bool
ends_lease(unsigned from, uint64_t nonce, uint64_t era, int64_t after_ms)
{
    struct message m = {.type = MESSAGE_STATUS};
    struct event e = {.type = EVENT_MESSAGE};

    m.status = scene_status(&core, from);
    m.status.nonce = nonce;
    m.status.era = era;
    e.now = mono_ms(core.now.ms + after_ms);
    e.message.from = SCENE_IPS[from];
    e.message.message = &m;
    decide_step(&core, &e, &fx);
    return !core_has_lease(&core);
}

static void
begin_as_holder(void)
{
    scene_healthy(&core, N1);
    core.is_raft_started = true;
    core.durable.nonce = 7;
    core.config.random = 9;
    core.durable.cluster_id = core.state.cluster_id;
    core.durable_saved = core.durable;
    for (unsigned i = 0; i < 4; i++) {
        core.state.members[i].nonce = 100 + i;
    }
}

static void
an_era_that_no_operator_can_have_made_is_not_followed(void **state)
{
    static const uint64_t eras[] = {UINT64_MAX, 1000ULL << 48, 66ULL << 48};

    (void)state;
    begin_as_holder();
    for (size_t i = 0; i < HA_COUNT_OF(eras); i++) {
        for (int k = 0; k < 10; k++) {
            assert_false(ends_lease(N3, 100 + N3, eras[i], 100));
            assert_null(effect_of(EFFECT_PG_KILL));
            core.lease.deadline = mono_ms(core.now.ms + 1800);
        }
    }
    assert_int_not_equal(core.durable.id, 0);
    assert_false(core.durable.must_copy);
    assert_true(ends_lease(N3, 100 + N3, 3ULL << 48, 100)); /* three forces were missed */
}

/* It joined the newer history later, or lies. */
static void
who_is_not_known_is_asked_back(void **state)
{
    struct message m = {.type = MESSAGE_PROBE_ANSWER};
    struct event e = {.type = EVENT_MESSAGE};
    const uint64_t era = 1ULL << 48;

    (void)state;
    begin_as_holder();
    assert_false(ends_lease(N3, 555, era, 10));
    assert_int_not_equal(core.durable.id, 0);
    bool is_asked = false;
    for (uint32_t i = 0; i < fx.n; i++) {
        is_asked = is_asked ||
                   (fx.at[i].type == EFFECT_SEND && fx.at[i].send.message.type == MESSAGE_PROBE &&
                    strcmp(fx.at[i].send.to, SCENE_IPS[N3]) == 0);
    }
    assert_true(is_asked);
    m.probe_answer.cluster_id = core.durable.cluster_id;
    m.probe_answer.era = era;
    m.probe_answer.asked = core.durable.nonce;
    e.now = mono_ms(core.now.ms + 2);
    e.message.from = SCENE_IPS[N3];
    e.message.message = &m;
    decide_step(&core, &e, &fx);
    assert_false(core_has_lease(&core));
    assert_int_equal(core.durable.id, 0);

    begin_as_holder(); /* an answer that nobody asked for */
    e.now = core.now;
    decide_step(&core, &e, &fx);
    assert_true(core_has_lease(&core));

    begin_as_holder(); /* what is sent to it gets lost, and it goes on saying so */
    assert_false(ends_lease(N3, 555, era, 10));
    assert_false(ends_lease(N3, 555, era, 100));
    assert_false(ends_lease(N3, 555, era, 100));
    assert_true(ends_lease(N3, 555, era, 100));

    begin_as_holder(); /* once, and once much later */
    core.lease.deadline = mono_ms(core.now.ms + 90000);
    assert_false(ends_lease(N3, 555, era, 10));
    for (int i = 0; i < 5; i++) {
        e.type = EVENT_TICK;
        e.now = mono_ms(core.now.ms + 500);
        decide_step(&core, &e, &fx);
    }
    assert_false(ends_lease(N3, 555, era, 100));
}

/* Who has the cluster's secret can speak in the name of a member that is away; but what is sent to
 * that one's address does not reach it, so it can neither answer nor know the member's nonce. */
static void
nobody_ends_a_reign_from_another_address(void **state)
{
    struct message answer = {.type = MESSAGE_PROBE_ANSWER};
    struct message status = {.type = MESSAGE_STATUS};
    struct event e = {.type = EVENT_MESSAGE};
    const uint64_t eras[] = {0, 1ULL << 48};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(eras); i++) {
        begin_as_holder();
        core.lease.deadline = mono_ms(core.now.ms + 90000);
        answer.probe_answer.cluster_id = core.durable.cluster_id;
        answer.probe_answer.era = eras[i];
        answer.probe_answer.members_generation = UINT64_MAX; /* "you were removed" */
        status.status = scene_status(&core, N3);
        status.status.era = eras[i];
        e.message.from = SCENE_IPS[N3];
        e.message.source = "10.0.0.14";
        for (int k = 0; k < 20; k++) {
            e.now = mono_ms(core.now.ms + 50);
            e.message.message = k % 2 == 0 ? &status : &answer;
            decide_step(&core, &e, &fx);
            assert_true(core_has_lease(&core));
            assert_int_not_equal(core.durable.id, 0);
        }
    }
}

static void
a_copy_is_due_until_it_was_made(void **state)
{
    struct durable d = {.nonce = 1, .boots = 1, .must_copy = true, .cluster_id = 5};

    (void)state;
    begin();
    core_init(&core, &core.config, &d, NULL, 0, mono_ms(1000));
    assert_true(core.rebuild.machine.state == REBUILD_DUE);
    core.server.op = PG_OP_CLONE;
    postgres_on_done(&core, &fx, PG_OP_CLONE, HA_EIO, "");
    assert_true(core.durable.must_copy);
    core.server.op = PG_OP_CLONE;
    postgres_on_done(&core, &fx, PG_OP_CLONE, HA_OK, "");
    assert_false(core.durable.must_copy);
    assert_false(core.rebuild.machine.state == REBUILD_DUE);
}

/* ---- the command ---- */

static void
the_command_leaves_one_member_and_ends_the_reign_of_another(void **state)
{
    struct state s;
    struct command c = {.type = COMMAND_RECOVER};
    const struct reign_row *row;

    (void)state;
    begin();
    s = core.state;
    c.recover.era = 1ULL << 48;
    c.recover.survivor = s.members[N3].id;
    c.recover.is_failover = true;
    c.recover.n_dead = 2;
    SCENE_TEXT(c.recover.dead[0], SCENE_IPS[N1]);
    SCENE_TEXT(c.recover.dead[1], SCENE_IPS[N2]);
    s.is_paused = true;
    assert_int_equal(apply_command(&s, &c), HA_OK);
    assert_int_equal(s.era, 1ULL << 48);
    assert_int_equal(s.members_generation, 2);
    assert_int_equal(s.settled_generation, 2);
    for (unsigned i = 0; i < HA_MEMBER_SLOTS; i++) {
        assert_int_equal(s.members[i].id != 0, i == N3);
    }
    assert_true(s.is_vacant);
    assert_int_equal(s.holder, 0);
    assert_true(s.reign > 2 + 100); /* what was appointed meanwhile keeps its numbers */
    assert_string_equal(s.declaration.primary, SCENE_IPS[N3]);
    assert_string_equal(s.declared_by, "hactl failover");
    assert_int_equal(s.generation, 4);
    assert_false(s.is_paused);
    row = &s.history[s.n_history - 1];
    assert_string_equal(row->why, "forced, named dead: 10.0.0.1 10.0.0.2");
    assert_int_equal(apply_command(&s, &c), HA_EREFUSED); /* the same era again */
    c.recover.era++;
    c.recover.survivor = 4711;
    assert_int_equal(apply_command(&s, &c), HA_EREFUSED);
}

static void
the_command_leaves_a_holder_that_survives_its_reign(void **state)
{
    struct state s;
    struct command c = {.type = COMMAND_RECOVER};

    (void)state;
    begin();
    s = core.state;
    c.recover.era = 1;
    c.recover.survivor = s.holder;
    assert_int_equal(apply_command(&s, &c), HA_OK);
    assert_int_equal(s.reign, 2);
    assert_int_equal(s.holder, s.members[N1].id);
    assert_false(s.is_vacant);
    assert_string_equal(s.declaration.primary, SCENE_IPS[N1]);
    assert_int_equal(s.generation, 3);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_refused_while_anything_says_that_it_is_wrong),
        cmocka_unit_test(one_that_lost_its_directory_is_dead_although_its_agent_speaks),
        cmocka_unit_test(the_disk_knows_first_then_raft_begins_alone_then_the_log_says_it),
        cmocka_unit_test(a_force_ends_although_the_log_unlists_the_survivor),
        cmocka_unit_test(a_force_ends_although_the_log_removes_the_survivor),
        cmocka_unit_test(what_the_log_has_is_not_forced_again),
        cmocka_unit_test(the_operators_word_frees_no_promise),
        cmocka_unit_test(whoever_was_left_behind_stops_at_once_and_copies_anew),
        cmocka_unit_test(an_era_that_no_operator_can_have_made_is_not_followed),
        cmocka_unit_test(who_is_not_known_is_asked_back),
        cmocka_unit_test(nobody_ends_a_reign_from_another_address),
        cmocka_unit_test(a_copy_is_due_until_it_was_made),
        cmocka_unit_test(the_command_leaves_one_member_and_ends_the_reign_of_another),
        cmocka_unit_test(the_command_leaves_a_holder_that_survives_its_reign),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
