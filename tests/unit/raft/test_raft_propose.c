/*
 * Goal:   members of two versions take each other's proposals, and the answers to them.
 * Method: one node, and the test speaks for the others. What the node sends is compared with what
 *         the first program of level 1 sent; what it hears is longer than it knows.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "agent/net/peer/peer.h"
#include "base/codec.h"
#include "base/level.h"
#include "raft/compat.h"
#include "tests/lib/raft_alone.h"
#include "tests/unit/golden.h"

#define IP2 "10.0.0.2"
#define ID2 (ALONE_ID + 1)
#define REQUEST 77

static const struct alone_sent *
last_sent(const struct alone *a, uint8_t type)
{
    for (size_t i = a->n_sent; i > 0; i--) {
        if (a->sent[i - 1].type == type && strcmp(a->sent[i - 1].to, IP2) == 0) {
            return &a->sent[i - 1];
        }
    }
    fail_msg("no message of type %u was sent", type);
    return NULL;
}

/* The block of a message of a later version: it says one thing more. */
static void
put_longer_block(struct codec_writer *w, uint64_t request, int64_t rc)
{
    const size_t begin = codec_begin_block(w);

    codec_put_u64(w, ID2);
    codec_put_u64(w, ALONE_ID);
    codec_put_u64(w, request);
    if (rc != HA_OK) {
        codec_put_i64(w, rc);
        codec_put_u64(w, 0);
    }
    codec_put_u64(w, UINT64_MAX);
    codec_end_block(w, begin);
}

static void
hear_proposal(struct alone *a, const struct command *c)
{
    uint8_t body[64 + COMMAND_BYTES_MAX];
    uint8_t bytes[COMMAND_BYTES_MAX];
    struct codec_writer w;
    const size_t len = command_encode(c, LEVEL_LOWEST, bytes, sizeof bytes);

    codec_writer_init(&w, body, sizeof body);
    put_longer_block(&w, REQUEST, HA_OK);
    codec_put_u32(&w, (uint32_t)len);
    codec_put_bytes(&w, bytes, len);
    assert_false(w.failed);
    raft_node_receive(a->node, IP2, (uint8_t)PEER_PROPOSE, body, w.len);
    alone_settle(a);
}

static void
a_leader_takes_a_longer_proposal(void **state)
{
    struct alone *a = alone_new(0);
    struct command c = {.type = COMMAND_PAUSE};
    struct raft_view before;
    struct raft_view after;

    (void)state;
    const uint64_t term = alone_win(a);
    raft_node_get_view(a->node, &before);
    alone_hear_success(a, 2, term, before.last_index);
    hear_proposal(a, &c);
    raft_node_get_view(a->node, &after);
    assert_int_equal(after.last_index, before.last_index + 1);
    /* And answers: the refusal of what no member may propose comes at once. */
    c.type = COMMAND_RECOVER;
    hear_proposal(a, &c);
    const struct alone_sent *s = last_sent(a, PEER_PROPOSED);
    golden_check_level(1, "raft_proposed", s->body, s->len);
    alone_free(a);
}

static void
note_rc(void *data, int rc)
{
    *(int *)data = rc;
}

static void
a_follower_takes_a_longer_answer(void **state)
{
    struct alone *a = alone_new(0);
    const struct command c = {.type = COMMAND_PAUSE};
    uint8_t body[64];
    struct codec_writer w;
    int rc = 1;

    (void)state;
    alone_hear_entries(
        a,
        2,
        (struct raft_append_entries){.term = 2, .prev_log_index = 1, .prev_log_term = 1},
        NULL);
    assert_int_equal(raft_node_propose(a->node, &c, note_rc, &rc), HA_OK);
    alone_settle(a);
    const struct alone_sent *s = last_sent(a, PEER_PROPOSE);
    golden_check_level(1, "raft_propose", s->body, s->len);
    assert_int_equal(rc, 1);
    codec_writer_init(&w, body, sizeof body);
    put_longer_block(&w, (uint64_t)7 << 32 | 1, HA_EREFUSED);
    raft_node_receive(a->node, IP2, (uint8_t)PEER_PROPOSED, body, w.len);
    alone_settle(a);
    assert_int_equal(rc, HA_EREFUSED);
    alone_free(a);
}

/* libraft 0.22 takes a follower for unreachable after one tick without a message from it. */
static void
a_proposal_in_a_quiet_group_waits_for_no_heartbeat(void **state)
{
    struct alone *a = alone_new(0);
    struct command c = {.type = COMMAND_PAUSE};
    struct raft_view view;
    struct raft_message m;

    (void)state;
    const uint64_t term = alone_win(a);

    raft_node_get_view(a->node, &view);
    alone_hear_success(a, 2, term, view.last_index);
    for (int i = 0; i < 3; i++) {
        alone_hear_success(a, 3, term, view.last_index);
        alone_wait(a, a->tick_ms);
    }
    alone_forget_sent(a);
    assert_int_equal(raft_node_propose(a->node, &c, NULL, NULL), HA_OK);
    alone_settle(a);
    assert_true(alone_last_sent(a, 2, RAFT_IO_APPEND_ENTRIES, &m));
    assert_int_equal(m.append_entries.n_entries, 1);
    alone_free(a);
}

int
main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leader_takes_a_longer_proposal),
        cmocka_unit_test(a_follower_takes_a_longer_answer),
        cmocka_unit_test(a_proposal_in_a_quiet_group_waits_for_no_heartbeat),
    };

    golden_init(argc, argv);
#ifdef HA_TEST_NEXT_LEVEL
    level_pretend(1);
#endif
    return cmocka_run_group_tests(tests, NULL, NULL);
}
