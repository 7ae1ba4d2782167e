/*
 * Goal:   a member whose state directory was put back to an earlier copy is a member with a lost
 *         disk: it comes back as a new one, whatever it was, and the cluster is whole again. Where
 *         the others could not take it in again it stays, and is not silenced.
 * Method: real cores on virtual time (tests/lib/corelab.h); the copy is made, two lives go by.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/corelab.h"

static struct lab lab;

static void
begin(unsigned n)
{
    lab_init(&lab, n, 0, FAILOVER_AUTO);
    for (unsigned i = 0; i < n; i++) {
        lab_power_on(&lab, i);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    lab_run(&lab, 5000);
}

/* It is off now, and has been the primary in two lives since the copy was made. */
static struct fs_mem *
copy_of_before(unsigned i)
{
    struct fs_mem *copy = NULL;

    for (unsigned life = 0; life < 3; life++) {
        lab_power_off(&lab, i);
        if (copy == NULL) {
            copy = lab_copy_disk(&lab, i);
        }
        if (life < 2) {
            lab_power_on(&lab, i);
            assert_true(lab_run_until_healthy(&lab, -1, 60000));
            lab_request_declare(&lab, i, i);
            assert_true(lab_run_until_healthy(&lab, (int)i, 60000));
        }
    }
    return copy;
}

/* Whoever ends to begin again is started, as its shell does. */
static void
run_all(int64_t ms)
{
    for (const int64_t end = lab.now_ms + ms; lab.now_ms < end;) {
        lab_run(&lab, 100);
        for (unsigned i = 0; i < lab.sim->n; i++) {
            if (!lab.nodes[i].is_on) {
                assert_int_equal(lab.nodes[i].exit_status, 0);
                lab_power_on(&lab, i);
            }
        }
    }
}

static uint64_t
id_of(unsigned i)
{
    return lab.nodes[i].core.durable.id;
}

static void
one_that_was_put_back_rejoins_as_a_new_member(void **unused)
{
    (void)unused;
    for (unsigned i = 0; i < 3; i++) {
        struct fs_mem *copy;
        uint64_t id;

        begin(3);
        id = id_of(i);
        copy = copy_of_before(i);
        lab_run(&lab, i == 1 ? 0 : 10000); /* also one that still reigns, by all that is known */
        lab_restore_disk(&lab, i, copy);
        lab_power_on(&lab, i);
        run_all(30000);
        assert_true(lab_run_until_healthy(&lab, -1, 60000));
        assert_int_not_equal(id_of(i), id);
        assert_int_not_equal(id_of(i), 0);
        assert_int_equal(lab.violations, 0);
    }
}

/* All at once they would leave one that can decide nothing. */
static void
of_two_that_were_put_back_one_goes_at_a_time(void **unused)
{
    struct fs_mem *copies[2];
    uint64_t ids[2];

    (void)unused;
    begin(3);
    for (unsigned i = 0; i < 2; i++) {
        ids[i] = id_of(i);
        copies[i] = copy_of_before(i);
        lab_power_on(&lab, i);
        assert_true(lab_run_until_healthy(&lab, -1, 60000));
    }
    for (unsigned i = 0; i < 2; i++) {
        lab_power_off(&lab, i);
        lab_restore_disk(&lab, i, copies[i]);
    }
    for (unsigned i = 0; i < 2; i++) {
        lab_power_on(&lab, i);
    }
    /* The two are a majority. If they meet first, they elect a leader from their old logs. */
    lab.sim->cut[0][1] = lab.sim->cut[1][0] = 1;
    run_all(8000);
    lab.sim->cut[0][1] = lab.sim->cut[1][0] = 0;
    run_all(60000);
    assert_true(lab_run_until_healthy(&lab, -1, 60000));
    assert_int_not_equal(id_of(0), ids[0]);
    assert_int_not_equal(id_of(1), ids[1]);
}

static void
one_of_two_stays_and_is_heard(void **unused)
{
    struct fs_mem *copy;
    uint64_t id;

    (void)unused;
    begin(2);
    id = id_of(1);
    copy = copy_of_before(1);
    lab_restore_disk(&lab, 1, copy);
    lab_power_on(&lab, 1);
    run_all(20000);
    assert_int_equal(id_of(1), id);
    lab_request_declare(&lab, 1, 0);
    assert_true(lab_run_until_healthy(&lab, 0, 60000));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_that_was_put_back_rejoins_as_a_new_member),
        cmocka_unit_test(of_two_that_were_put_back_one_goes_at_a_time),
        cmocka_unit_test(one_of_two_stays_and_is_heard),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
