/*
 * Goal:   two versions understand each other. What a later one says more is skipped, what only it
 *         can say reads as not known, and what the first program of level 1 wrote is read for ever.
 * Method: one message of each kind. It is compared with tests/golden/levels/1/, made longer, cut,
 *         and given values and kinds that are in no list. In a build with test_next_level both
 *         versions are here: each reads what the other one writes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/io/message.h"
#include "base/next_level.h"
#include "base/raft_role.h"
#include "tests/unit/core/governor_scenes.h"
#include "tests/unit/golden.h"

#define SYSID 0x1122334455667788u
#define LATER 200 /* a value that no enum of ours has */

static const char *const NAMES[MESSAGE_TYPE_COUNT] = {
    [MESSAGE_STATUS] = "message_status",
    [MESSAGE_PROBE] = "message_probe",
    [MESSAGE_PROBE_ANSWER] = "message_probe_answer",
    [MESSAGE_LEASE_REQUEST] = "message_lease_request",
    [MESSAGE_LEASE_GRANT] = "message_lease_grant",
    [MESSAGE_RELEASE] = "message_release",
    [MESSAGE_MILE_ASK] = "message_mile_ask",
    [MESSAGE_MILE_PIECE] = "message_mile_piece",
};

/* Where a message has grown since: the file of what is written today. */
static const char *const NEWEST[MESSAGE_TYPE_COUNT] = {
    [MESSAGE_STATUS] = "message_status_26",
    [MESSAGE_LEASE_REQUEST] = "message_lease_request_2",
};

/* As the program before the made-up level, in a build that has it. */
static void
speak_level_1(void)
{
#ifdef HA_TEST_NEXT_LEVEL
    level_pretend(1);
#endif
}

static const struct scrub_facts SCRUB = {.passed_s = 88,
                                         .done_bytes = 89,
                                         .total_bytes = 90,
                                         .orphan_bytes = 91,
                                         .has_unchecked_orphans = true,
                                         .lacks_checksums = true,
                                         .has_read_cache = true,
                                         .awaits_checkpoint = true,
                                         .failure = "it lags"};

static void
set_flags(struct status *s)
{
    s->cannot_connect = s->was_unreachable = s->stands_back = true;
    s->is_scrubbing = s->is_damage_accepted = s->is_fresh_by_env = true;
}

static struct status
a_status(void)
{
    struct status s = {.cluster_id = 1,
                       .era = 2,
                       .id = 3,
                       .nonce = 4,
                       .uptime_ms = 5,
                       .name = "node-1",
                       .generation = 6,
                       .members_generation = 7,
                       .reign = 8,
                       .holder = 9,
                       .lapsed_reign = 10,
                       .lease_left_ms = 11,
                       .frozen_reign = 12,
                       .frozen_epoch = 13,
                       .raft_term = 14,
                       .raft_leader = 15,
                       .raft_applied = 16,
                       .raft_role = RAFT_ROLE_FOLLOWER,
                       .freeze_reign = 17,
                       .fetch_member = 18,
                       .fetch_from = 19,
                       .fetch_lsn = 20,
                       .declared = 21,
                       .is_nosync = true,
                       .priority = 22,
                       .sync = SYNC_PHASE_HELD,
                       .n_sync = 1,
                       .is_leaving = true,
                       .health = HEALTH_WELL,
                       .n_stuck = 23,
                       .commit_us = 24,
                       .disk_free = 25,
                       .rule = 26,
                       .why = "it follows the primary",
                       .version = "0.1.0",
                       .level_lowest = 1,
                       .level_highest = 1,
                       .level = 1,
                       .is_quiet = true,
                       .vacated_lsn = 27,
                       .is_state_disk_low = true,
                       .is_clonefrom = true,
                       .is_cascaded = true,
                       .delay_ms = 28,
                       .upstream_id = 61,
                       .depth = 62,
                       .readers_lsn = 63,
                       .expects_lapse = true,
                       .awaits_turn = true,
                       .has_lost_wal = true};

    s.pg = (struct pg_facts){.run = PG_RUN_STARTING,
                             .data = PG_DATA_STANDBY,
                             .sysid = SYSID,
                             .is_in_recovery = true,
                             .is_streaming = true,
                             .has_receiver = true,
                             .upstream = "10.0.0.2",
                             .timeline = 30,
                             .lsn = 31,
                             .replay_lsn = 32,
                             .timeline_before = 33,
                             .fork_lsn = 34,
                             .lineage = 35,
                             .control_timeline = 36,
                             .checkpoint_lsn = 37,
                             .min_recovery_lsn = 38,
                             .exit_status = -9,
                             .version = 15,
                             .has_old = true,
                             .clone_done_bytes = 39,
                             .clone_total_bytes = 40,
                             .clone_rate = 41,
                             .replay = PG_REPLAY_DELAYED,
                             .lacks_snapshot = true,
                             .rejects_clients = true,
                             .has_only_member_slots = true,
                             .slots_sum = 77,
                             .prepares_gateways = true,
                             .diverged = {.n_cases = 81, .n_unsaved = 82, .n_commits = 83},
                             .logical_slots = "orders",
                             .has_unlogged_rows = true,
                             .unlogged = {88, "hen", "egg", 89, 0},
                             .lost_slots = {.n = 84, .names = "feed", .are_given_up = true},
                             .filling_slots = "forgotten",
                             .reads = PG_READS_REFUSED,
                             .data_beside = "/srv/18/docker",
                             .lacks = "hstore.so",
                             .n_warnings = 85,
                             .is_reading_wal = true,
                             .reset_lsn = 86,
                             .n_slots_uncopied = 87,
                             .damage = "invalid block 3 of base/5/16384",
                             .scrub = SCRUB,
                             .room.needs_checkpoint = true,
                             .trial = {.is_made = true, .reached = 6},
                             .unarchived = {.lsn = 42, .timeline = 43},
                             .settings = {.version = 44,
                                          .is_read = true,
                                          .fault = PG_SETTINGS_UNSAFE,
                                          .faulty = "fsync",
                                          .pending = "shared_buffers"}};
    s.mile_offer = (struct mile_offer){70, 71, 72, 73, 74, true, 100};
    s.mile_order = (struct mile_order){75, 76};
    s.mile_taken = (struct mile_taken){77, 78, 79};
    s.heard_reign = s.hears = 92;
    s.heard_lsn = 93;
    s.wal_digest = (struct wal_digest){94, 95, 96, true};
    s.unasked = 97;
    s.unasked_lsn = 98;
    s.answered_lsn = 99;
    s.scrub_need = SCRUB_NEED_HEALING;
    s.scrub_turn = 91;
    s.heal = HEAL_FAILED;
    s.linked = 93;
    s.heir = 94;
    s.backup_sum = 95;
    s.pg.settings.altered = 17;
    set_flags(&s);
    return s;
}

static struct message
a_message(uint8_t type)
{
    struct message m;

    memset(&m, 0, sizeof m); /* whole messages are compared, with what lies between their fields */
    m.type = type;
    switch (type) {
    case MESSAGE_STATUS:
        m.status = a_status();
        break;
    case MESSAGE_PROBE:
        m.probe = (struct probe){1, 2, 3, "node-1", "0.1.0", 1};
        break;
    case MESSAGE_PROBE_ANSWER:
        m.probe_answer =
            (struct probe_answer){1, 2, 3, 4, false, true, 5, 6, 7, 8, 9, true, "0.1.0", 1};
        break;
    case MESSAGE_LEASE_REQUEST:
        m.lease_request = (struct lease_request){1, 2, 3, 4, 2000, 1, {{5, [31] = 6}}};
        break;
    case MESSAGE_LEASE_GRANT:
        m.lease_grant = (struct lease_grant){1, 2, 3, 4, 1};
        break;
    case MESSAGE_MILE_ASK:
        m.mile_ask = (struct mile_ask){1, 2, 3, 4};
        break;
    case MESSAGE_MILE_PIECE:
        m.mile_piece = (struct mile_piece){1, 2, 3, true, (const uint8_t *)"some WAL", 8};
        break;
    default:
        m.release = (struct release){1, 2, 3, 1};
        break;
    }
    return m;
}

/* Two messages say the same when they are written the same. */
static void
assert_same(const struct message *a, const struct message *b)
{
    uint8_t bytes[2][MESSAGE_BYTES_MAX];
    const size_t len = agent_message_encode(a, bytes[0], sizeof bytes[0]);

    assert_in_range(len, 1, sizeof bytes[0]);
    assert_int_equal(a->type, b->type);
    assert_int_equal(agent_message_encode(b, bytes[1], sizeof bytes[1]), len);
    assert_memory_equal(bytes[0], bytes[1], len);
}

static void
level_1_is_written_and_read_as_ever(void **state)
{
    (void)state;
    speak_level_1();
    for (uint8_t type = MESSAGE_STATUS; type < MESSAGE_TYPE_COUNT; type++) {
        const struct message m = a_message(type);
        struct message got;
        uint8_t bytes[MESSAGE_BYTES_MAX];
        const size_t len = agent_message_encode(&m, bytes, sizeof bytes);

        golden_check_level(1, NEWEST[type] != NULL ? NEWEST[type] : NAMES[type], bytes, len);
        assert_int_equal(agent_message_decode(&got, type, bytes, len), HA_OK);
        assert_same(&m, &got);
    }
}

/* The first form of a message is the shortest: what it does not say has its default. */
static void
what_the_first_version_wrote_is_read(void **state)
{
    (void)state;
    for (uint8_t type = MESSAGE_STATUS; type < MESSAGE_TYPE_COUNT; type++) {
        struct message m = a_message(type);
        struct message got;
        uint8_t bytes[MESSAGE_BYTES_MAX];
        const size_t len = golden_read_level(1, NAMES[type], bytes, sizeof bytes);

        if (type == MESSAGE_LEASE_REQUEST) {
            m.lease_request.seal = (struct death_seal){0};
        }
        if (type == MESSAGE_STATUS) {
            m.status.pg.replay = PG_REPLAY_RUNS;
            m.status.pg.lacks_snapshot = false;
            m.status.pg.rejects_clients = false;
            m.status.pg.has_only_member_slots = false;
            m.status.pg.slots_sum = 0;
            m.status.pg.prepares_gateways = false;
            m.status.pg.diverged = (struct pg_diverged_facts){0};
            m.status.pg.logical_slots[0] = 0;
            m.status.pg.has_unlogged_rows = false;
            m.status.pg.unlogged = (struct unlogged_facts){0};
            m.status.pg.reads = PG_READS_ANY;
            m.status.pg.lost_slots = (struct pg_lost_slots){0};
            m.status.pg.unarchived = (struct pg_unarchived){0};
            m.status.pg.settings = (struct pg_settings_facts){0};
            m.status.is_quiet = false;
            m.status.vacated_lsn = 0;
            m.status.is_state_disk_low = false;
            m.status.is_clonefrom = m.status.is_cascaded = false;
            m.status.delay_ms = 0;
            m.status.upstream_id = m.status.readers_lsn = m.status.depth = 0;
            m.status.expects_lapse = m.status.awaits_turn = false;
            m.status.pg.data_beside[0] = 0;
            m.status.pg.lacks[0] = 0;
            m.status.pg.is_reading_wal = m.status.has_lost_wal = false;
            m.status.pg.reset_lsn = 0;
            m.status.pg.n_warnings = m.status.pg.n_slots_uncopied = 0;
            m.status.pg.damage[0] = m.status.pg.filling_slots[0] = 0;
            m.status.pg.room.needs_checkpoint = false;
            m.status.pg.trial = (struct pg_trial_facts){0};
            m.status.pg.scrub = (struct scrub_facts){0};
            m.status.scrub_turn = m.status.scrub_need = m.status.heal = 0;
            m.status.is_scrubbing = m.status.is_damage_accepted = false;
            m.status.hears = m.status.linked = m.status.heir = 0;
            m.status.cannot_connect = m.status.was_unreachable = m.status.stands_back = false;
            m.status.is_fresh_by_env = false;
            m.status.backup_sum = 0;
            m.status.pg.settings.altered = 0;
            m.status.heard_reign = m.status.heard_lsn = 0;
            m.status.wal_digest = (struct wal_digest){0};
            m.status.unasked = m.status.unasked_lsn = m.status.answered_lsn = 0;
            m.status.mile_offer = (struct mile_offer){0};
            m.status.mile_order = (struct mile_order){0};
            m.status.mile_taken = (struct mile_taken){0};
        }
        assert_int_equal(agent_message_decode(&got, type, bytes, len), HA_OK);
        assert_same(&m, &got);
        for (size_t cut = 0; cut < len; cut++) {
            assert_int_equal(agent_message_decode(&got, type, bytes, cut), HA_ECORRUPT);
        }
    }
}

/* Each of these ends at a MAY_END, or its facts of PostgreSQL do. */
static void
every_status_that_was_ever_written_is_read(void **state)
{
    (void)state;
    for (unsigned form = 2; form <= 25; form++) {
        struct message got;
        uint8_t bytes[MESSAGE_BYTES_MAX];
        char name[32];

        (void)snprintf(name, sizeof name, "message_status_%u", form);
        const size_t len = golden_read_level(1, name, bytes, sizeof bytes);
        assert_int_equal(agent_message_decode(&got, MESSAGE_STATUS, bytes, len), HA_OK);
        assert_int_equal(got.status.pg.sysid, SYSID);
        assert_string_equal(got.status.version, "0.1.0");
    }
}

static void
what_a_later_version_adds_is_skipped(void **state)
{
    (void)state;
    speak_level_1();
    for (uint8_t type = MESSAGE_STATUS; type < MESSAGE_TYPE_COUNT; type++) {
        const struct message m = a_message(type);
        struct message got;
        uint8_t bytes[2 * MESSAGE_BYTES_MAX];
        const size_t len = agent_message_encode(&m, bytes, MESSAGE_BYTES_MAX);

        memset(bytes + len, 0xee, sizeof bytes - len);
        for (size_t more = 1; more <= MESSAGE_BYTES_MAX; more += more < 20 ? 1 : 300) {
            assert_int_equal(agent_message_decode(&got, type, bytes, len + more), HA_OK);
            assert_same(&m, &got);
        }
    }
}

/* The facts of PostgreSQL stand in the middle of a status: they grow in their block. */
static void
what_a_later_version_adds_to_a_block_is_skipped(void **state)
{
    const struct message m = a_message(MESSAGE_STATUS);
    static const uint8_t sysid[8] = {0x88, 0x77, 0x66, 0x55, 0x44, 0x33, 0x22, 0x11};
    struct message got;
    uint8_t bytes[MESSAGE_BYTES_MAX];
    uint8_t *block;

    (void)state;
    speak_level_1();
    const size_t len = agent_message_encode(&m, bytes, sizeof bytes);
    block = memmem(bytes, len, sysid, sizeof sysid);
    assert_non_null(block);
    block -= 4; /* its length, and two enums */
    const size_t block_len = (size_t)(block[0] | block[1] << 8);
    uint8_t *const end = block + 2 + block_len;
    memmove(end + 5, end, (size_t)(bytes + len - end));
    memset(end, 0xee, 5);
    block[0] = (uint8_t)(block_len + 5);
    block[1] = (uint8_t)((block_len + 5) >> 8);
    assert_int_equal(agent_message_decode(&got, MESSAGE_STATUS, bytes, len + 5), HA_OK);
    assert_same(&m, &got);
}

static void
a_value_of_a_later_version_is_not_known(void **state)
{
    struct message m = a_message(MESSAGE_STATUS);
    struct message got;
    uint8_t bytes[MESSAGE_BYTES_MAX];

    (void)state;
    speak_level_1();
    m.status.raft_role = LATER;
    m.status.sync = LATER;
    m.status.health = LATER;
    m.status.pg.run = LATER;
    m.status.pg.data = LATER;
    m.status.pg.replay = LATER;
    const size_t len = agent_message_encode(&m, bytes, sizeof bytes);
    assert_int_equal(agent_message_decode(&got, MESSAGE_STATUS, bytes, len), HA_OK);
    assert_int_equal(got.status.raft_role, RAFT_ROLE_UNCLEAR);
    assert_int_equal(got.status.sync, SYNC_PHASE_UNCLEAR);
    assert_int_equal(got.status.health, HEALTH_UNCLEAR);
    assert_int_equal(got.status.pg.run, PG_RUN_UNKNOWN);
    assert_int_equal(got.status.pg.data, PG_DATA_UNCLEAR);
    assert_int_equal(got.status.pg.replay, PG_REPLAY_UNCLEAR);
    assert_false(health_serves(got.status.health));
    assert_true(got.status.health > HEALTH_WELL);
}

static void
a_kind_of_a_later_version_is_no_damage(void **state)
{
    struct message got;

    (void)state;
    speak_level_1();
    for (unsigned type = 0; type <= UINT8_MAX; type++) {
        if (type == 0 || type >= MESSAGE_TYPE_COUNT) {
            assert_int_equal(agent_message_decode(&got, (uint8_t)type, "what it says", 12), HA_OK);
            assert_int_equal(got.type, MESSAGE_UNKNOWN);
        }
    }
}

/* Texts go into JSON, which takes no half of a character. */
static void
a_longer_text_is_cut_between_two_characters(void **state)
{
    struct message m = a_message(MESSAGE_PROBE);
    struct message got;
    uint8_t bytes[MESSAGE_BYTES_MAX];
    uint8_t *text;

    (void)state;
    speak_level_1();
    (void)snprintf(m.probe.version, sizeof m.probe.version, "12345678901234567890123");
    const size_t len = agent_message_encode(&m, bytes, sizeof bytes);
    text = memmem(bytes, len, m.probe.version, 23);
    assert_non_null(text);
    memmove(text + 25, text + 23, (size_t)(bytes + len - text - 23));
    memcpy(text + 21, "\xe2\x82\xac!", 4); /* the euro sign, one byte of which finds no room */
    text[-2] = 25;
    assert_int_equal(agent_message_decode(&got, MESSAGE_PROBE, bytes, len + 2), HA_OK);
    assert_string_equal(got.probe.version, "123456789012345678901");
    assert_int_equal(got.probe.level_highest, 1);
}

/* A newer member may say such a thing ten times a second, for as long as an update is paused. */
static void
a_kind_of_a_later_version_is_counted_and_told_once(void **state)
{
    static struct core core;
    static struct effect_list fx;
    const struct message m = {.type = MESSAGE_UNKNOWN};
    struct event e = {.type = EVENT_MESSAGE};
    unsigned n_told = 0;

    (void)state;
    scene_healthy(&core, N2);
    core.durable.boots = 1;
    core.seq = 1ULL << 32;
    core.durable.cluster_id = core.state.cluster_id;
    core.durable.promised_reign = core.state.reign;
    core.durable.promised_holder = core.state.holder;
    core.durable.promised_ms = 60000;
    core.durable_saved = core.durable;
    core.state.members[N2].declared = declaration_digest(&core.config.declaration);
    e.message.source = "";
    e.message.message = &m;
    for (unsigned i = 0; i < 6; i++) {
        e.now = mono_ms(SCENE_NOW_MS + i);
        e.message.from = SCENE_IPS[i % 2 == 0 ? N1 : N3];
        decide_step(&core, &e, &fx);
        for (uint32_t k = 0; k < fx.n; k++) {
            n_told +=
                fx.at[k].type == EFFECT_LOG && strcmp(fx.at[k].log.event, "unknown_message") == 0;
        }
    }
    assert_int_equal(n_told, 2);
    assert_int_equal(core_peer_at(&core, SCENE_IPS[N1])->n_unknown, 3);
    assert_int_equal(core_peer_at(&core, SCENE_IPS[N3])->n_unknown, 3);
}

#ifdef HA_TEST_NEXT_LEVEL
static void
two_versions_read_each_other(void **state)
{
    (void)state;
    for (uint8_t type = MESSAGE_STATUS; type < MESSAGE_TYPE_COUNT; type++) {
        struct message m = a_message(type);
        struct message got;
        uint8_t old[MESSAGE_BYTES_MAX];
        uint8_t new[MESSAGE_BYTES_MAX];

        level_pretend(1);
        const size_t old_len = agent_message_encode(&m, old, sizeof old);
        level_pretend(LEVEL_HIGHEST);
        const size_t new_len = agent_message_encode(&m, new, sizeof new);
        assert_true(new_len >= old_len + 8);
        assert_int_equal(agent_message_decode(&got, type, old, old_len), HA_OK);
        assert_same(&m, &got);
        assert_int_equal(agent_message_decode(&got, type, new, new_len), HA_OK);
        assert_same(&m, &got);
        new[new_len - 1] ^= 1;
        assert_int_equal(agent_message_decode(&got, type, new, new_len), HA_ECORRUPT);
        level_pretend(1);
        assert_int_equal(agent_message_decode(&got, type, new, new_len), HA_OK);
        if (type == MESSAGE_STATUS) { /* the value that level 1 does not know */
            assert_int_equal(got.status.pg.run, PG_RUN_UNKNOWN);
            m.status.pg.run = PG_RUN_UNKNOWN;
        }
        assert_same(&m, &got);
    }
    level_pretend(LEVEL_HIGHEST);
}
#endif

int
main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_the_first_version_wrote_is_read),
        cmocka_unit_test(level_1_is_written_and_read_as_ever),
        cmocka_unit_test(every_status_that_was_ever_written_is_read),
        cmocka_unit_test(what_a_later_version_adds_is_skipped),
        cmocka_unit_test(what_a_later_version_adds_to_a_block_is_skipped),
        cmocka_unit_test(a_value_of_a_later_version_is_not_known),
        cmocka_unit_test(a_kind_of_a_later_version_is_no_damage),
        cmocka_unit_test(a_kind_of_a_later_version_is_counted_and_told_once),
        cmocka_unit_test(a_longer_text_is_cut_between_two_characters),
#ifdef HA_TEST_NEXT_LEVEL
        cmocka_unit_test(two_versions_read_each_other),
#endif
    };

    golden_init(argc, argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
