/*
 * Goal:   a machine with a copied NODE_IP changes nothing for the member whose address that is, nor
 *         for anybody else, and is told of once; a member that lost its disk is replaced as ever.
 * Method: n2 leads the healthy picture and hears messages in the name of n3, or of n1, which
 *         reigns: from the member, and from another machine. Nothing else happens.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/membership/rules_double.h"
#include "base/level.h"
#include "store/state/pins.h"
#include "tests/unit/core/governor_scenes.h"

#define ELSEWHERE "10.0.0.14"
#define NONCE_OTHER 77

static struct core core;
static struct effect_list fx;
static int64_t now_ms;

static struct {
    unsigned n_replaced;
    unsigned n_told;
    unsigned n_answered; /* questions of who asks to be let in */
    unsigned n_asked;
    uint64_t nonce;
    char text[240];
} seen;

static void
begin(void)
{
    scene_healthy(&core, N2);
    for (unsigned i = 0; i < 4; i++) {
        struct member *m = &core.state.members[i];

        m->nonce = 100 + i;
        core.raft.servers[i].id = m->id;
        core.raft.servers[i].is_voter = true;
        SCENE_TEXT(core.raft.servers[i].address, m->address);
        if (i != N2) {
            scene_peer(&core, i)->status.nonce = 100 + i;
        }
    }
    core.raft.n_servers = 4;
    core.durable.nonce = 100 + N2;
    core.durable.boots = 1;
    core.seq = 1ULL << 32;
    core.durable.cluster_id = core.state.cluster_id;
    core.durable.promised_reign = core.state.reign;
    core.durable.promised_holder = core.state.holder;
    core.durable.promised_ms = 60000;
    core.durable_saved = core.durable;
    core.state.members[N2].declared = declaration_digest(&core.config.declaration);
    core.state.members[N2].settings = pins_take(&core.config.declaration, PINS_ALL);
    core.is_raft_started = true;
    now_ms = SCENE_NOW_MS;
    memset(&seen, 0, sizeof seen);
}

static void
look(void)
{
    for (uint32_t i = 0; i < fx.n; i++) {
        const struct effect *e = &fx.at[i];

        if (e->type == EFFECT_PROPOSE) {
            core.proposer.is_busy = false; /* the next may come */
            if (e->propose.type == COMMAND_MEMBER_REPLACE) {
                seen.n_replaced++;
                seen.nonce = e->propose.members.nonce;
            }
        } else if (e->type == EFFECT_LOG && e->log.rule == 147) {
            seen.n_told++;
            memcpy(seen.text, e->log.text, sizeof seen.text);
        } else if (e->type == EFFECT_SEND && e->send.to[0] != 0) {
            seen.n_answered += e->send.message.type == MESSAGE_PROBE_ANSWER;
            seen.n_asked += e->send.message.type == MESSAGE_PROBE;
        }
    }
}

static void
hear(unsigned i, const char *source, const struct message *m)
{
    struct event e = {.type = EVENT_MESSAGE};

    now_ms += 10;
    e.now = mono_ms(now_ms);
    e.message.from = SCENE_IPS[i];
    e.message.source = source;
    e.message.message = m;
    decide_step(&core, &e, &fx);
    look();
}

/* The member itself, and the others, as each 100 ms. */
static void
hear_members(unsigned except)
{
    for (unsigned i = 0; i < 4; i++) {
        struct message m = {.type = MESSAGE_STATUS};

        if (i == N2 || i == except) {
            continue;
        }
        m.status = scene_status(&core, i);
        m.status.cluster_id = core.durable.cluster_id;
        m.status.nonce = 100 + i;
        hear(i, SCENE_IPS[i], &m);
    }
}

/* An agent with an empty disk: it has no id, and asks to be let in. */
static void
hear_empty(unsigned i, const char *source)
{
    struct message status = {.type = MESSAGE_STATUS};
    struct message probe = {.type = MESSAGE_PROBE};

    status.status.nonce = NONCE_OTHER;
    probe.probe.nonce = NONCE_OTHER;
    probe.probe.level_highest = LEVEL_HIGHEST;
    hear(i, source, &status);
    hear(i, source, &probe);
}

/* It is there: what was sent to the address reached it. */
static void
hear_answer(unsigned i, uint64_t nonce)
{
    struct message m = {.type = MESSAGE_PROBE_ANSWER};

    m.probe_answer.asked = core.durable.nonce;
    m.probe_answer.nonce = nonce;
    m.probe_answer.is_empty = true;
    hear(i, SCENE_IPS[i], &m);
}

static void
assert_left_alone(unsigned i, const char *source)
{
    begin();
    hear_members(N2);
    for (unsigned k = 0; k < 100; k++) {
        hear_empty(i, source);
        hear_members(N2);
        assert_true(scene_peer(&core, i)->status.id == core.state.members[i].id);
        assert_true(peer_is_fresh(&core, scene_peer(&core, i)));
    }
    assert_int_equal(seen.n_replaced, 0);
    assert_int_equal(seen.n_answered, 0);
    assert_int_equal(seen.n_told, 1);
    assert_non_null(strstr(seen.text, "NODE_IP"));
    assert_non_null(strstr(seen.text, SCENE_IPS[i]));
    assert_non_null(strstr(seen.text, source));
    assert_true(peer_has_double(&core, scene_peer(&core, i)));
}

static void
a_member_that_is_heard_of_is_not_replaced(void **state)
{
    (void)state;
    assert_left_alone(N3, ELSEWHERE);
    assert_left_alone(N1, ELSEWHERE);     /* the primary */
    assert_left_alone(N1, SCENE_IPS[N1]); /* where all seem to come from one address */
}

/* While the member is down its double asks on; the member has its place when it is back. */
static void
a_member_that_is_away_keeps_its_place(void **state)
{
    (void)state;
    begin();
    hear_members(N2);
    for (unsigned k = 0; k < 300; k++) {
        hear_empty(N3, ELSEWHERE);
        hear_members(N3);
    }
    assert_int_equal(seen.n_replaced, 0);
    assert_true(seen.n_asked > 0);
    for (unsigned k = 0; k < 5; k++) {
        hear_members(N2);
        hear_empty(N3, ELSEWHERE);
    }
    assert_int_equal(scene_peer(&core, N3)->status.id, core.state.members[N3].id);
    assert_int_equal(seen.n_told, 1);
}

static void
a_member_that_lost_its_disk_is_replaced_soon(void **state)
{
    (void)state;
    begin();
    hear_members(N2);
    const int64_t begun_ms = now_ms;
    while (seen.n_replaced == 0 && now_ms < begun_ms + 1500) {
        hear_empty(N3, SCENE_IPS[N3]);
        hear_answer(N3, NONCE_OTHER);
        hear_members(N3);
    }
    assert_true(seen.n_replaced > 0);
    assert_int_equal(seen.nonce, NONCE_OTHER);
    assert_int_equal(seen.n_told, 0);
}

/* The state directory was copied, too: who comes from the address is the member. */
static void
a_copied_machine_is_not_heard(void **state)
{
    struct message m = {.type = MESSAGE_STATUS};

    (void)state;
    begin();
    for (unsigned k = 0; k < 30; k++) {
        hear_members(N2);
        m.status = scene_status(&core, N3);
        m.status.cluster_id = core.durable.cluster_id;
        m.status.nonce = 100 + N3;
        m.status.raft_applied = 7;
        hear(N3, ELSEWHERE, &m);
        assert_int_equal(scene_peer(&core, N3)->status.raft_applied, 42);
    }
    assert_int_equal(seen.n_told, 1);
}

/* A copy of the primary is stopped: what it releases is not its to release. */
static void
a_copy_releases_no_promise(void **state)
{
    struct message m = {.type = MESSAGE_STATUS};

    (void)state;
    begin();
    core.promise.reign = core.state.reign;
    core.promise.holder = core.state.holder;
    core.promise.until = mono_ms(now_ms + 60000);
    hear_members(N2);
    m.status = scene_status(&core, N1);
    m.status.cluster_id = core.durable.cluster_id;
    m.status.nonce = 100 + N1;
    hear(N1, ELSEWHERE, &m);
    m = (struct message){.type = MESSAGE_RELEASE};
    m.release.reign = core.state.reign;
    m.release.holder = core.state.holder;
    m.release.seq = UINT64_MAX;
    m.release.level = LEVEL_LOWEST;
    hear(N1, ELSEWHERE, &m);
    assert_int_equal(core.promise.until.ms, SCENE_NOW_MS + 60000);
    hear(N1, SCENE_IPS[N1], &m);
    assert_true(core.promise.until.ms <= now_ms);
}

/* What says nothing of who says it is not heard from elsewhere either, be it the first word. */
static void
nobody_speaks_for_a_member_that_is_here(void **state)
{
    struct message m = {.type = MESSAGE_RELEASE};

    (void)state;
    begin();
    core.promise.reign = core.state.reign;
    core.promise.holder = core.state.holder;
    core.promise.until = mono_ms(now_ms + 60000);
    hear_members(N2);
    m.release.reign = core.state.reign;
    m.release.holder = core.state.holder;
    m.release.seq = UINT64_MAX;
    m.release.level = LEVEL_LOWEST;
    hear(N1, ELSEWHERE, &m);
    assert_int_equal(core.promise.until.ms, SCENE_NOW_MS + 60000);
    assert_false(core_hears(&core, SCENE_IPS[N1], ELSEWHERE)); /* Raft's messages */
    assert_true(core_hears(&core, SCENE_IPS[N1], SCENE_IPS[N1]));
    m = (struct message){.type = MESSAGE_STATUS};
    m.status = scene_status(&core, N1);
    m.status.cluster_id = core.durable.cluster_id;
    m.status.nonce = 100 + N1;
    m.status.era = 1ULL << 48;
    hear(N1, ELSEWHERE, &m);
    assert_int_not_equal(core.durable.id, 0);
    for (unsigned k = 0; k < 60; k++) {
        hear_members(N1);
    }
    assert_true(core_hears(&core, SCENE_IPS[N1], ELSEWHERE)); /* it may have moved */
}

static void
machines_that_are_long_gone_leave_room_for_new_ones(void **state)
{
    char address[HA_ADDRESS_MAX];
    const struct probe probe = {.nonce = NONCE_OTHER};

    (void)state;
    begin();
    for (unsigned i = 0; i < CORE_PEERS_MAX; i++) {
        (void)snprintf(address, sizeof address, "10.0.1.%u", i);
        peer_note_probe(&core, address, &probe);
    }
    assert_null(core_peer_at(&core, ELSEWHERE));
    core.now = mono_add(core.now, 61000);
    assert_false(core_peer_at(&core, ELSEWHERE)->has_probed);
    assert_int_equal(core_peer_at(&core, SCENE_IPS[N1])->status.nonce, 100 + N1);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_that_is_heard_of_is_not_replaced),
        cmocka_unit_test(a_member_that_is_away_keeps_its_place),
        cmocka_unit_test(a_member_that_lost_its_disk_is_replaced_soon),
        cmocka_unit_test(a_copied_machine_is_not_heard),
        cmocka_unit_test(a_copy_releases_no_promise),
        cmocka_unit_test(nobody_speaks_for_a_member_that_is_here),
        cmocka_unit_test(machines_that_are_long_gone_leave_room_for_new_ones),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
