/*
 * Goal:   term and vote are written by the worker, and nobody sees anything that rests on them
 *         before they are on disk, wherever the power goes (INV-8).
 * Method: one node; the test is the other two members and the disk (tests/lib/raft_alone.h).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "raft/message.h"
#include "tests/lib/raft_alone.h"

static const struct raft_append_entries ENTRY = {
    .term = 2, .prev_log_index = 1, .prev_log_term = 1, .leader_commit = 1, .n_entries = 1};

static struct raft_view
view_of(struct alone *a)
{
    struct raft_view view;

    raft_node_get_view(a->node, &view);
    return view;
}

static struct alone *
with_a_slow_disk(void)
{
    struct alone *a = alone_new(0);

    a->is_disk_slow = true;
    a->is_vote_slow = true;
    return a;
}

static void
ask(struct alone *a, int from, uint64_t term)
{
    struct raft_message m = {.type = RAFT_IO_REQUEST_VOTE};

    m.request_vote.term = term;
    m.request_vote.candidate_id = ALONE_ID + (uint64_t)from - 1;
    m.request_vote.last_log_index = 5;
    m.request_vote.last_log_term = 5;
    m.request_vote.disrupt_leader = true;
    alone_hear(a, from, &m);
}

static bool
has_voted_for(struct alone *a, int to)
{
    struct raft_message m;

    return alone_last_sent(a, to, RAFT_IO_REQUEST_VOTE_RESULT, &m) &&
           m.request_vote_result.vote_granted;
}

static void
a_vote_leaves_after_one_write_of_the_worker(void **unused)
{
    struct alone *a = with_a_slow_disk();
    const uint64_t operations = fs_mem_operations(a->disk);

    (void)unused;
    ask(a, 2, 9);
    ask(a, 2, 9); /* for this one libraft asks for no write */
    ask(a, 3, 9);
    alone_wait(a, 2000);
    assert_int_equal(fs_mem_operations(a->disk), operations);
    assert_int_equal(a->n_sent, 0);
    alone_disk(a);
    assert_null(a->job);
    assert_true(has_voted_for(a, 2));
    assert_false(has_voted_for(a, 3));
    alone_free(a);
}

/* The worker has the term alone when the vote is given. */
static void
a_vote_does_not_leave_with_the_write_before_it(void **unused)
{
    struct alone *a = with_a_slow_disk();
    struct raft_append_entries heartbeat = ENTRY;

    (void)unused;
    heartbeat.n_entries = 0;
    alone_hear_entries(a, 3, heartbeat, NULL);
    ask(a, 2, 9);
    alone_disk(a);
    assert_false(has_voted_for(a, 2));
    alone_disk(a);
    assert_true(has_voted_for(a, 2));
    alone_free(a);
}

static void
a_term_has_one_vote_wherever_the_power_goes(void **unused)
{
    bool has_voted = false;

    (void)unused;
    for (uint64_t k = 1; !has_voted; k++) {
        assert_true(k < 100);
        for (int loss = 0; loss < FS_MEM_LOSS_COUNT; loss++) {
            struct alone *a = with_a_slow_disk();

            alone_hear_entries(a, 3, ENTRY, NULL);
            ask(a, 2, 9);
            fs_mem_power_off_at(a->disk, k);
            a->is_disk_slow = false;
            a->is_vote_slow = false;
            alone_settle(a);
            has_voted = has_voted_for(a, 2);
            assert_true(has_voted != a->has_failed);

            alone_restart_with(a, (enum fs_mem_loss)loss);
            assert_true(view_of(a).last_index == 1 || view_of(a).term >= ENTRY.term);
            ask(a, 3, 9);
            assert_false(a->has_failed);
            assert_false(has_voted && has_voted_for(a, 3));
            alone_free(a);
        }
    }
}

static void
what_waits_is_dropped_when_the_node_is_closed(void **unused)
{
    struct alone *a = with_a_slow_disk();

    (void)unused;
    for (int i = 0; i < 200; i++) { /* more than may wait */
        ask(a, 2, 9);
    }
    alone_restart(a);
    assert_int_equal(a->n_sent, 0);
    assert_int_equal(view_of(a).term, 1);
    alone_free(a);
}

static void
a_candidate_with_a_slow_disk_asks_late_and_is_elected(void **unused)
{
    struct alone *a = with_a_slow_disk();
    struct raft_message yes = {.type = RAFT_IO_REQUEST_VOTE_RESULT};
    struct raft_message m;

    (void)unused;
    alone_wait(a, 400);
    yes.request_vote_result.term = 1;
    yes.request_vote_result.vote_granted = true;
    compat_set_pre_vote(&yes.request_vote_result, PRE_VOTE_YES);
    alone_forget_sent(a);
    alone_hear(a, 2, &yes);
    alone_wait(a, 5000);
    assert_int_equal(a->n_sent, 0);

    alone_disk(a);
    alone_wait(a, 200);
    assert_true(alone_last_sent(a, 2, RAFT_IO_REQUEST_VOTE, &m));
    assert_false(m.request_vote.pre_vote);
    assert_int_equal(m.request_vote.term, 2);
    yes.request_vote_result.term = 2;
    compat_set_pre_vote(&yes.request_vote_result, PRE_VOTE_NO);
    alone_hear(a, 2, &yes);
    assert_int_equal(view_of(a).role, RAFT_ROLE_LEADER);
    alone_free(a);
}

static void
a_single_voter_leads_when_its_term_is_on_disk(void **unused)
{
    struct alone *a = alone_new(0);
    struct raft_configuration conf;

    (void)unused;
    raft_configuration_init(&conf);
    assert_int_equal(raft_configuration_add(&conf, ALONE_ID, "10.0.0.1", RAFT_VOTER), 0);
    alone_hear_entries(a, 2, ENTRY, &conf);
    raft_configuration_close(&conf);
    a->is_vote_slow = true;
    alone_wait(a, 5000);
    assert_int_equal(view_of(a).role, RAFT_ROLE_FOLLOWER);
    assert_int_equal(view_of(a).commit_index, 1);
    alone_disk(a);
    alone_wait(a, 1000);
    assert_true(view_of(a).is_ready);
    assert_int_equal(view_of(a).term, 3);
    alone_free(a);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_vote_leaves_after_one_write_of_the_worker),
        cmocka_unit_test(a_vote_does_not_leave_with_the_write_before_it),
        cmocka_unit_test(a_term_has_one_vote_wherever_the_power_goes),
        cmocka_unit_test(what_waits_is_dropped_when_the_node_is_closed),
        cmocka_unit_test(a_candidate_with_a_slow_disk_asks_late_and_is_elected),
        cmocka_unit_test(a_single_voter_leads_when_its_term_is_on_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
