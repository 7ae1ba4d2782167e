/*
 * Goal:   no message can take a group to a term behind which there is no other, and nobody is heard
 *         as a server that it cannot be; who was away, or comes new, is not kept out by that.
 * Method: one node, and the test speaks for the others: hostile messages, then honest ones.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "agent/net/peer/peer.h"
#include "base/codec.h"
#include "base/level.h"
#include "raft/message.h"
#include "store/commands/snapshot.h"
#include "tests/lib/raft_alone.h"

#define IP2 "10.0.0.2"
#define ID2 (ALONE_ID + 1)
#define LEAP ((uint64_t)1 << 20)
#define TERM_END_OF_BEFORE (((uint64_t)1 << 48) - 1)

static uint64_t
term_of(const struct alone *a)
{
    struct raft_view view;

    raft_node_get_view(a->node, &view);
    return view.term;
}

static void
hear_as(struct alone *a, uint64_t id, const struct raft_message *m)
{
    static uint8_t body[MESSAGE_BYTES_MAX];
    unsigned n = 0;
    const size_t len = message_encode(m, id, ALONE_ID, body, sizeof body, &n);

    assert_true(len > 0);
    raft_node_receive(a->node, IP2, (uint8_t)PEER_RAFT, body, len);
    alone_settle(a);
}

static struct raft_message
heartbeat(uint64_t term)
{
    struct raft_message m = {.type = RAFT_IO_APPEND_ENTRIES};

    m.append_entries.term = term;
    m.append_entries.prev_log_index = 1;
    m.append_entries.prev_log_term = 1;
    return m;
}

static struct raft_message
question(uint64_t id, uint64_t term)
{
    struct raft_message m = {.type = RAFT_IO_REQUEST_VOTE};

    m.request_vote.term = term;
    m.request_vote.candidate_id = id;
    m.request_vote.last_log_index = 100;
    m.request_vote.last_log_term = 1;
    m.request_vote.disrupt_leader = true;
    return m;
}

/* Of an empty state, or of other bytes. */
static struct raft_message
snapshot_of(uint64_t term, uint64_t index, const void *data, size_t len)
{
    static uint8_t empty[SNAPSHOT_BYTES_MAX];
    struct raft_message m = {.type = RAFT_IO_INSTALL_SNAPSHOT};
    struct raft_install_snapshot *args = &m.install_snapshot;
    struct state state;

    state_init(&state);
    args->term = term;
    args->last_index = index;
    args->last_term = term;
    args->conf_index = 1;
    args->data.len = data != NULL ? len : snapshot_encode(&state, empty, sizeof empty);
    args->data.base = data != NULL ? (void *)(uintptr_t)data : empty;
    raft_configuration_init(&args->conf);
    assert_int_equal(raft_configuration_add(&args->conf, ALONE_ID, "10.0.0.1", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_add(&args->conf, ID2, IP2, RAFT_VOTER), 0);
    return m;
}

static void
free_snapshot(struct raft_message *m)
{
    raft_configuration_close(&m->install_snapshot.conf);
}

static void
a_term_out_of_reach_is_ignored(void **state)
{
    struct alone *a = alone_new(0);
    struct raft_message results[] = {{.type = RAFT_IO_APPEND_ENTRIES_RESULT},
                                     {.type = RAFT_IO_REQUEST_VOTE_RESULT},
                                     {.type = RAFT_IO_TIMEOUT_NOW}};
    struct raft_message m = heartbeat(TERM_END_OF_BEFORE);
    const uint64_t term = term_of(a);

    (void)state;
    hear_as(a, ID2, &m);
    m = question(ID2, TERM_END_OF_BEFORE);
    hear_as(a, ID2, &m);
    results[0].append_entries_result.term = TERM_END_OF_BEFORE;
    results[1].request_vote_result.term = TERM_END_OF_BEFORE;
    results[2].timeout_now.term = TERM_END_OF_BEFORE;
    for (int i = 0; i < 3; i++) {
        hear_as(a, ID2, &results[i]);
    }
    assert_int_equal(term_of(a), term);
    assert_true(alone_win(a) > term_of(a) - 1); /* the group goes on */
    alone_free(a);
}

static void
a_term_far_ahead_is_followed_by_one_step_a_message(void **state)
{
    struct alone *a = alone_new(0);
    const uint64_t term = term_of(a);
    const struct raft_message m = heartbeat(term + 1000 * LEAP);

    (void)state;
    for (uint64_t steps = 1; steps <= 2; steps++) {
        hear_as(a, ID2, &m);
        assert_int_equal(term_of(a), term + steps * LEAP);
    }
    alone_free(a);
}

/* Two that are further apart than one step find each other: else some messages of a liar would
 * part a group for good, each of its members in a term that no other follows. */
static void
members_that_leaps_have_parted_meet_again(void **state)
{
    struct alone *a = alone_new(0);
    const uint64_t term = term_of(a) + 3 * LEAP + 5;
    struct raft_message m = heartbeat(term);

    (void)state;
    for (int i = 0; i < 4; i++) {
        hear_as(a, ID2, &m);
    }
    assert_int_equal(term_of(a), term);
    alone_free(a);
}

/* libraft would take the leader's memory for a follower's. */
static void
a_leader_hears_no_other_one_of_its_term(void **state)
{
    struct alone *a = alone_new(0);
    const uint64_t term = alone_win(a);
    struct raft_message m = heartbeat(term);
    struct raft_view view;

    (void)state;
    hear_as(a, ID2, &m);
    m = snapshot_of(term, 50, NULL, 0);
    hear_as(a, ID2, &m);
    free_snapshot(&m);
    alone_wait(a, 100);
    raft_node_get_view(a->node, &view);
    assert_int_equal(view.role, RAFT_ROLE_LEADER);
    assert_int_equal(view.leader, ALONE_ID);
    alone_free(a);
}

/* It would be on the disk, and end the agent at each start. */
static void
a_snapshot_that_cannot_be_is_not_written(void **state)
{
    static const uint64_t rubbish[] = {1, 2, 3, 4};
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];
    static struct state impossible;
    struct alone *a = alone_new(0);
    const uint64_t term = term_of(a) + 1;
    struct raft_message m = snapshot_of(term, 50, rubbish, sizeof rubbish);
    struct raft_view view;

    (void)state;
    hear_as(a, ID2, &m);
    free_snapshot(&m);
    assert_false(a->has_failed);
    alone_restart(a);
    state_init(&impossible);
    impossible.sync_count = 1; /* of nobody */
    m = snapshot_of(term, 50, bytes, snapshot_encode(&impossible, bytes, sizeof bytes));
    hear_as(a, ID2, &m);
    free_snapshot(&m);
    m = snapshot_of(term, ((uint64_t)1 << 48) - 1, NULL, 0); /* no entry fits behind it */
    hear_as(a, ID2, &m);
    free_snapshot(&m);
    raft_node_get_view(a->node, &view);
    assert_true(view.last_index < 10);
    m = snapshot_of(term, 50, NULL, 0); /* an honest one */
    hear_as(a, ID2, &m);
    free_snapshot(&m);
    raft_node_get_view(a->node, &view);
    assert_int_equal(view.last_index, 50);
    alone_free(a);
}

/* Who is forced leads itself, alone: of a healthy group one such message would leave one member. */
static void
nobody_forces_a_group_from_outside(void **state)
{
    struct alone *a = alone_new(0);
    struct command c = {.type = COMMAND_RECOVER};
    uint8_t body[48 + COMMAND_BYTES_MAX];
    struct codec_writer w;
    struct raft_view before;
    struct raft_view after;

    (void)state;
    const uint64_t term = alone_win(a);
    raft_node_get_view(a->node, &before);
    alone_hear_success(a, 2, term, before.last_index);
    c.recover.era = UINT64_MAX;
    c.recover.survivor = ID2;
    codec_writer_init(&w, body, sizeof body);
    const size_t begin = codec_begin_block(&w);
    codec_put_u64(&w, ID2);
    codec_put_u64(&w, ALONE_ID);
    codec_put_u64(&w, 77);
    codec_end_block(&w, begin);
    const size_t len = command_encode(&c, LEVEL_LOWEST, body + 30, sizeof body - 30);
    codec_put_u32(&w, (uint32_t)len);
    raft_node_receive(a->node, IP2, (uint8_t)PEER_PROPOSE, body, 30 + len);
    alone_settle(a);
    raft_node_get_view(a->node, &after);
    assert_int_equal(after.last_index, before.last_index);
    alone_free(a);
}

static void
who_was_away_for_long_follows(void **state)
{
    struct alone *a = alone_new(0);
    const uint64_t term = term_of(a) + LEAP;
    struct raft_message m = heartbeat(term);

    (void)state;
    hear_as(a, ID2, &m);
    assert_int_equal(term_of(a), term);
    alone_free(a);
}

/* One that was brought there by an older version elects on: no term is the last one. */
static void
behind_the_last_term_of_before_there_is_another(void **state)
{
    struct raft_message m = question(ID2, TERM_END_OF_BEFORE + 1);
    struct raft_message decoded;
    uint8_t body[256];
    uint64_t to = 0;
    unsigned n = 0;
    const size_t len = message_encode(&m, ID2, ALONE_ID, body, sizeof body, &n);

    (void)state;
    assert_int_equal(message_decode(&decoded, &to, body, len), HA_OK);
    assert_int_equal(decoded.request_vote.term, TERM_END_OF_BEFORE + 1);
}

static void
a_server_that_nobody_can_be_is_not_heard(void **state)
{
    struct alone *a = alone_new(0);
    const uint64_t term = term_of(a);
    struct raft_message m = heartbeat(term + 1);

    (void)state;
    hear_as(a, 0x1234, &m);
    assert_int_equal(term_of(a), term);
    m = question(0x1234, term + 1);
    hear_as(a, 0x1234, &m);
    assert_int_equal(term_of(a), term);
    hear_as(a, member_id("10.0.0.3", 7), &m); /* another address's */
    assert_int_equal(term_of(a), term);
    alone_free(a);
}

/* The group may consist of members that came while this one was away, and need its vote. */
static void
one_that_came_meanwhile_is_heard(void **state)
{
    struct alone *a = alone_new(0);
    const uint64_t term = term_of(a);
    const uint64_t id = member_id(IP2, 7);
    struct raft_message m = question(id, term + 1);

    (void)state;
    hear_as(a, id, &m);
    assert_int_equal(term_of(a), term + 1);
    m = heartbeat(term + 2);
    hear_as(a, id, &m);
    assert_int_equal(term_of(a), term + 2);
    alone_free(a);
}

static void
beside_a_leader_only_the_configuration_is_heard(void **state)
{
    struct alone *a = alone_new(0);
    uint64_t term = term_of(a) + 1;
    const uint64_t id = member_id(IP2, 7);
    struct raft_message m = heartbeat(term);

    (void)state;
    hear_as(a, ID2, &m);
    for (int is_leader = 0; is_leader < 2; is_leader++) {
        term = is_leader ? alone_win(a) : term;
        m = question(id, term + 1);
        hear_as(a, id, &m);
        m = heartbeat(term + 1);
        hear_as(a, id, &m);
        assert_int_equal(term_of(a), term);
    }
    alone_free(a);
}

static void
many_steps_make_no_leap(void **state)
{
    struct alone *a = alone_new(0);

    (void)state;
    for (int i = 0; i < 100; i++) {
        const struct raft_message m = heartbeat(term_of(a) + LEAP);

        hear_as(a, ID2, &m);
    }
    assert_in_range(term_of(a), LEAP, 10 * LEAP);
    alone_free(a);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_term_out_of_reach_is_ignored),
        cmocka_unit_test(a_term_far_ahead_is_followed_by_one_step_a_message),
        cmocka_unit_test(members_that_leaps_have_parted_meet_again),
        cmocka_unit_test(a_leader_hears_no_other_one_of_its_term),
        cmocka_unit_test(a_snapshot_that_cannot_be_is_not_written),
        cmocka_unit_test(nobody_forces_a_group_from_outside),
        cmocka_unit_test(who_was_away_for_long_follows),
        cmocka_unit_test(behind_the_last_term_of_before_there_is_another),
        cmocka_unit_test(a_server_that_nobody_can_be_is_not_heard),
        cmocka_unit_test(one_that_came_meanwhile_is_heard),
        cmocka_unit_test(beside_a_leader_only_the_configuration_is_heard),
        cmocka_unit_test(many_steps_make_no_leap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
