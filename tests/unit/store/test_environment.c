/*
 * Goal:   an edit of the environments changes the policy, and a boot does not: neither with a
 *         variable left out, nor with an old file, nor of a new member.
 * Method: three members at level 8 declare their files, for each of the five settings.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/level.h"
#include "store/state/environment.h"
#include "store/state/pins.h"
#include "tests/unit/cluster_state.h"

static const char *const ALL[] = {IP_A, IP_B, IP_C};
static const struct pins MINIMAL = {0};
static const struct pins OLD = {
    .mask = PINS_ALL, .lease_ms = 3000, .max_lag = 1 << 20, .sync = SYNC_ON, .sync_count = 1};
static const struct pins NEW = {.mask = PINS_ALL,
                                .lease_ms = 4000,
                                .max_lag = 1 << 10,
                                .failover = FAILOVER_AUTO,
                                .sync = SYNC_QUORUM,
                                .sync_count = 2};
static struct state s;

static struct command
boot(const char *member, const char *primary, struct pins file)
{
    struct command c = declare(member, wish(primary));

    pins_lay_over(&file, &c.declare.declaration);
    c.declare.unset = PINS_ALL & (uint8_t)~file.mask;
    return c;
}

static void
assert_policy(struct pins wanted)
{
    const struct pins in_force = pins_take(&s.declaration, PINS_ALL);

    assert_true(pins_equal(&in_force, &wanted));
}

static void
boot_all(struct pins file)
{
    for (size_t i = 0; i < HA_COUNT_OF(ALL); i++) {
        SAID(&s, boot(ALL[i], IP_A, file));
    }
}

static int
set_up(void **unused)
{
    struct command c = found(boot(IP_A, IP_A, OLD).declare.declaration);

    (void)unused;
    c.level = LEVEL_ENVIRONMENT;
    state_init(&s);
    assert_int_equal(apply_command(&s, &c), HA_OK);
    SAID(&s, member_register(IP_C, 0xc));
    boot_all(OLD);
    assert_int_equal(s.generation, 1);
    return 0;
}

static void
an_edit_counts_at_its_first_restart(void **unused)
{
    (void)unused;
    SAID(&s, boot(IP_C, IP_A, NEW));
    assert_policy(NEW);
    boot_all(NEW);
    assert_int_equal(s.generation, 2);
}

static void
at_level_8_a_variable_that_is_left_out_changes_nothing(void **unused)
{
    (void)unused;
    boot_all(NEW);
    for (unsigned pin = 0; pin < PIN_COUNT; pin++) {
        const uint8_t gone = pin == PIN_SYNC ? PINS_OF_SYNC : PIN_BIT(pin);

        boot_all(pins_part(&NEW, (uint8_t)~gone));
        assert_policy(NEW);
    }
    boot_all(MINIMAL);
    assert_policy(NEW);
    const struct declaration expected = environment_expected(&s, state_member_at(&s, IP_C));

    assert_int_equal(declaration_digest(&expected), state_member_at(&s, IP_C)->declared);
}

static void
a_line_that_leaves_the_last_file_gives_the_default(void **unused)
{
    for (unsigned pin = 0; pin < PIN_SYNC_COUNT; pin++) {
        const uint8_t gone = pin == PIN_SYNC ? PINS_OF_SYNC : PIN_BIT(pin);
        const struct pins file = pins_part(&NEW, (uint8_t)~gone);
        const struct command last = boot(IP_C, IP_A, file);

        (void)set_up(unused);
        s.level = LEVEL_EDITS;
        boot_all(NEW);
        SAID(&s, boot(IP_A, IP_A, file));
        SAID(&s, boot(IP_B, IP_A, file));
        assert_policy(NEW);
        SAID(&s, last);
        assert_policy(pins_take(&last.declare.declaration, PINS_ALL));
        SAID(&s, boot(IP_A, IP_A, NEW)); /* this may be an old file */
        assert_policy(pins_take(&last.declare.declaration, PINS_ALL));
        SAID(&s, boot(IP_B, IP_A, NEW));
        assert_policy(NEW);
    }
}

static void
neither_a_reinstalled_member_nor_a_survivor_has_removed_a_line(void **unused)
{
    for (unsigned is_survivor = 0; is_survivor < 2; is_survivor++) {
        struct command c = boot(IP_C, IP_A, is_survivor ? NEW : MINIMAL);

        (void)set_up(unused);
        s.level = LEVEL_EDITS;
        boot_all(NEW);
        SAID(&s, boot(IP_A, IP_A, MINIMAL));
        SAID(&s, boot(IP_B, IP_A, MINIMAL));
        if (is_survivor) {
            c.declare.declaration.sync = SYNC_ON;
            c.declare.unset = PINS_OF_SYNC;
        } else {
            SAID(&s, member_replace(1, IP_C, 0xcc));
        }
        SAID(&s, c);
        assert_policy(NEW);
    }
}

/* Its digest is that of the minimal file. */
static void
a_default_that_is_written_out_is_a_wish(void **unused)
{
    (void)unused;
    SAID(&s, boot(IP_C, IP_A, MINIMAL));
    SAID(&s, boot(IP_C, IP_A, (struct pins){.mask = PIN_BIT(PIN_SYNC), .sync = SYNC_OFF}));
    assert_int_equal(s.declaration.sync, SYNC_OFF);
    assert_int_equal(s.declaration.lease_ms, OLD.lease_ms);
}

static void
an_old_file_counts_only_when_most_members_have_it(void **unused)
{
    (void)unused;
    boot_all(NEW);
    SAID(&s, boot(IP_C, IP_A, OLD));
    assert_policy(NEW);
    SAID(&s, boot(IP_B, IP_A, OLD));
    assert_policy(OLD);
}

static void
an_edit_of_one_line_brings_back_no_other(void **unused)
{
    (void)unused;
    SAID(&s, boot(IP_A, IP_A, NEW));
    SAID(&s, boot(IP_C, IP_B, OLD));
    assert_policy(NEW);
    assert_string_equal(s.declaration.primary, IP_B);
}

static void
a_higher_number_means_all_that_is_set(void **unused)
{
    struct command c = boot(IP_C, IP_A, pins_part(&OLD, PINS_OF_SYNC));

    (void)unused;
    boot_all(NEW);
    c.declare.declaration.number = 1;
    SAID(&s, c);
    assert_int_equal(s.declaration.sync, OLD.sync);
    assert_int_equal(s.declaration.failover, NEW.failover);
    assert_int_equal(s.declaration.number, 1);
}

static void
a_reinstalled_member_takes_the_policy_and_the_primary(void **unused)
{
    (void)unused;
    SAID(&s, member_replace(1, IP_C, 0xcc));
    SAID(&s, boot(IP_C, IP_B, NEW));
    assert_policy(OLD);
    assert_int_equal(s.generation, 1);
}

static void
too_few_members_end_synchronous_commits_only_if_the_file_says_so(void **unused)
{
    struct command c = boot(IP_A, IP_A, MINIMAL);

    (void)unused;
    boot_all(NEW);
    c.declare.declaration.n_members = 1;
    REFUSED(&s, c);
    c.declare.declaration.sync = OLD.sync;
    c.declare.unset &= (uint8_t)~PIN_BIT(PIN_SYNC);
    SAID(&s, c);
    assert_int_equal(s.declaration.sync, OLD.sync);
    assert_int_equal(s.declaration.sync_count, 0);
}

static void
the_job_consents_also_after_a_member_has_named_its_primary(void **unused)
{
    (void)unused;
    SAID(&s, boot(IP_C, IP_B, OLD));
    assert_int_equal(s.consent.given.source, CONSENT_NONE);
    SAID(&s, declare_by_job(IP_B, 0));
    assert_int_equal(s.consent.given.source, CONSENT_DEPLOYMENT);
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

int
main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_edit_counts_at_its_first_restart),
        TEST(at_level_8_a_variable_that_is_left_out_changes_nothing),
        TEST(a_line_that_leaves_the_last_file_gives_the_default),
        TEST(neither_a_reinstalled_member_nor_a_survivor_has_removed_a_line),
        TEST(a_default_that_is_written_out_is_a_wish),
        TEST(an_old_file_counts_only_when_most_members_have_it),
        TEST(an_edit_of_one_line_brings_back_no_other),
        TEST(a_higher_number_means_all_that_is_set),
        TEST(a_reinstalled_member_takes_the_policy_and_the_primary),
        TEST(too_few_members_end_synchronous_commits_only_if_the_file_says_so),
        TEST(the_job_consents_also_after_a_member_has_named_its_primary),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
