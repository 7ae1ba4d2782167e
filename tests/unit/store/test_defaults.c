/*
 * Goal:   where the owner has chosen neither HA_SYNC nor HA_FAILOVER, both follow the members and
 *         their tags. A choice ends that, and a member that is down weakens nothing.
 * Method: commands of a cluster whose files leave both variables out, at level 10 and from level 9.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/level.h"
#include "store/state/defaults.h"
#include "store/state/pins.h"
#include "tests/unit/cluster_state.h"

#define ASSERT_POLICY(sync_, failover_)                                                            \
    do {                                                                                           \
        assert_int_equal(s.declaration.sync, sync_);                                               \
        assert_int_equal(s.declaration.failover, failover_);                                       \
    } while (0)

static const char *const ALL[] = {IP_A, IP_B, IP_C};
static const struct pins NOTHING = {0};
static const struct pins ASYNCHRONOUS = {.mask = PINS_OF_SYNC, .sync = SYNC_OFF};
static struct state s;

static struct declaration
only(size_t n_databases)
{
    struct declaration d = wish(IP_A);

    memset(&d.members[n_databases], 0, (d.n_members - n_databases) * sizeof d.members[0]);
    d.n_members = (uint8_t)n_databases;
    return d;
}

static struct command
boot(const char *member, struct declaration d, struct pins file)
{
    struct command c = declare(member, d);

    pins_lay_over(&file, &c.declare.declaration);
    c.declare.unset = PINS_ALL & (uint8_t)~file.mask;
    return c;
}

static void
boot_all(struct pins file)
{
    for (size_t i = 0; i < HA_COUNT_OF(ALL); i++) {
        SAID(&s, boot(ALL[i], wish(IP_A), file));
    }
}

static void
register_member(const char *address, bool is_nosync)
{
    struct command c = member_register(address, 7);

    c.member_register.level = LEVEL_DEFAULTS;
    c.member_register.is_nosync = is_nosync;
    SAID(&s, c);
}

static void
start(uint8_t level, struct declaration d, struct pins file)
{
    const struct command first = boot(IP_A, d, file);
    struct command c = found(first.declare.declaration);

    c.level = level;
    c.found.unset = first.declare.unset;
    state_init(&s);
    assert_int_equal(apply_command(&s, &c), HA_OK);
    for (size_t i = 0; i < d.n_members; i++) {
        register_member(d.members[i].address, false);
        SAID(&s, boot(d.members[i].address, d, file));
    }
    SAID(&s, appoint(1, s.members[0].id));
    SAID(&s, opened(1, s.holder, 1));
}

static void
record_standbys(uint64_t set)
{
    struct command c = command_of(COMMAND_SYNC);

    c.sync.reign = s.reign;
    c.sync.generation = s.members_generation;
    c.sync.epoch = s.sync_epoch;
    c.sync.set = set;
    c.sync.count = set != 0;
    SAID(&s, c);
}

static void
add_member(const char *address)
{
    SAID(&s, members_change(COMMAND_MEMBER_ADD, s.members_generation, address));
    SAID(&s, settle(s.members_generation, s.holder));
}

static void
pin(struct pins pins)
{
    struct command c = command_of(COMMAND_PINS);

    c.pins = pins;
    SAID(&s, c);
}

static void
raise_level(void)
{
    struct command c = command_of(COMMAND_LEVEL);

    c.to_level = LEVEL_DEFAULTS;
    SAID(&s, c);
}

static void
each_size_gets_the_strongest_mode_that_survives_a_failure(void **unused)
{
    static const struct {
        struct member_counts counts;
        uint8_t sync;
    } SIZES[] = {{{1, 1, 0}, SYNC_OFF},
                 {{2, 2, 0}, SYNC_OFF},
                 {{3, 1, 0}, SYNC_OFF},
                 {{3, 2, 0}, SYNC_ON},
                 {{3, 3, 1}, SYNC_ON},
                 {{3, 3, 3}, SYNC_ON},
                 {{5, 3, 0}, SYNC_ON},
                 {{3, 3, 0}, SYNC_QUORUM},
                 {{4, 3, 0}, SYNC_QUORUM},
                 {{5, 5, 1}, SYNC_QUORUM}};

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(SIZES); i++) {
        assert_int_equal(defaults_sync(SIZES[i].counts), SIZES[i].sync);
    }
    assert_int_equal(defaults_failover(SIZES[1].counts, SYNC_ON), FAILOVER_DECLARED);
}

static void
commits_begin_to_wait_when_a_standby_has_caught_up(void **unused)
{
    (void)unused;
    start(LEVEL_DEFAULTS, wish(IP_A), NOTHING);
    ASSERT_POLICY(SYNC_ON, FAILOVER_AUTO);
    record_standbys(2);
    ASSERT_POLICY(SYNC_QUORUM, FAILOVER_AUTO);
    assert_int_equal(s.generation, 1);

    record_standbys(0);
    SAID(&s, member_replace(s.members_generation, IP_B, 8));
    ASSERT_POLICY(SYNC_QUORUM, FAILOVER_AUTO);
}

static void
a_cluster_that_grows_becomes_safe_and_can_shrink_again(void **unused)
{
    (void)unused;
    start(LEVEL_DEFAULTS, only(1), NOTHING);
    ASSERT_POLICY(SYNC_OFF, FAILOVER_DECLARED);
    SAID(&s, boot(IP_A, only(3), NOTHING));
    add_member(IP_B);
    record_standbys(2);
    ASSERT_POLICY(SYNC_ON, FAILOVER_AUTO); /* the third member still copies the data */
    add_member(IP_C);
    ASSERT_POLICY(SYNC_QUORUM, FAILOVER_AUTO);
    SAID(&s, boot(IP_A, only(1), NOTHING));
    ASSERT_POLICY(SYNC_OFF, FAILOVER_DECLARED);
}

static void
asynchronous_commits_alone_are_no_consent_to_an_automatic_failover(void **unused)
{
    (void)unused;
    start(LEVEL_DEFAULTS, wish(IP_A), ASYNCHRONOUS);
    ASSERT_POLICY(SYNC_OFF, FAILOVER_DECLARED);
    boot_all(NOTHING);
    record_standbys(6);
    ASSERT_POLICY(SYNC_QUORUM, FAILOVER_AUTO);
    pin(ASYNCHRONOUS);
    ASSERT_POLICY(SYNC_OFF, FAILOVER_DECLARED);
    pin((struct pins){.mask = PINS_OF_SYNC | PIN_BIT(PIN_FAILOVER), .failover = FAILOVER_AUTO});
    ASSERT_POLICY(SYNC_OFF, FAILOVER_AUTO);
    pin(NOTHING);
    ASSERT_POLICY(SYNC_QUORUM, FAILOVER_AUTO);
}

static void
one_old_file_does_not_end_the_default(void **unused)
{
    (void)unused;
    start(LEVEL_DEFAULTS, wish(IP_A), ASYNCHRONOUS);
    boot_all(NOTHING);
    record_standbys(6);
    SAID(&s, boot(IP_B, wish(IP_A), ASYNCHRONOUS));
    ASSERT_POLICY(SYNC_QUORUM, FAILOVER_AUTO);
    SAID(&s, boot(IP_C, wish(IP_A), ASYNCHRONOUS));
    ASSERT_POLICY(SYNC_OFF, FAILOVER_DECLARED);
}

static void
tags_count_and_no_file_can_block_all_commits(void **unused)
{
    const struct pins strict = {.mask = PINS_OF_SYNC, .sync = SYNC_STRICT};

    (void)unused;
    start(LEVEL_DEFAULTS, wish(IP_A), NOTHING);
    record_standbys(6);
    register_member(IP_B, true);
    ASSERT_POLICY(SYNC_ON, FAILOVER_AUTO);
    register_member(IP_C, true);
    REFUSED(&s, boot(IP_A, wish(IP_A), strict));
    register_member(IP_B, false);
    register_member(IP_C, false);
    ASSERT_POLICY(SYNC_QUORUM, FAILOVER_AUTO);
}

static void
level_10_brings_the_defaults_only_where_nobody_has_chosen(void **unused)
{
    const struct pins manual = {.mask = PIN_BIT(PIN_FAILOVER), .failover = FAILOVER_DECLARED};
    const struct pins stack_file = {.mask = PINS_OF_SYNC | PIN_BIT(PIN_FAILOVER)};

    (void)unused;
    start(LEVEL_EDITS, wish(IP_A), stack_file); /* the stack of 0.6.0 passed both variables */
    boot_all(NOTHING);
    ASSERT_POLICY(SYNC_OFF, FAILOVER_DECLARED);
    raise_level();
    ASSERT_POLICY(SYNC_ON, FAILOVER_AUTO);

    start(LEVEL_EDITS, wish(IP_A), manual);
    raise_level();
    ASSERT_POLICY(SYNC_ON, FAILOVER_DECLARED);

    start(LEVEL_EDITS, wish(IP_A), ASYNCHRONOUS);
    raise_level();
    ASSERT_POLICY(SYNC_OFF, FAILOVER_DECLARED);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_size_gets_the_strongest_mode_that_survives_a_failure),
        cmocka_unit_test(commits_begin_to_wait_when_a_standby_has_caught_up),
        cmocka_unit_test(a_cluster_that_grows_becomes_safe_and_can_shrink_again),
        cmocka_unit_test(asynchronous_commits_alone_are_no_consent_to_an_automatic_failover),
        cmocka_unit_test(one_old_file_does_not_end_the_default),
        cmocka_unit_test(tags_count_and_no_file_can_block_all_commits),
        cmocka_unit_test(level_10_brings_the_defaults_only_where_nobody_has_chosen),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
