/*
 * Goal:   a command of a level means the same to every later program: the same answer, and the same
 *         state. Else two versions that apply one log would differ without knowing it.
 * Method: tests/golden/levels/N/history.bin has commands, accepted and refused ones, each with its
 *         answer and the checksum of the snapshot after it. --rewrite makes it if it is missing.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/codec.h"
#include "base/level.h"
#include "store/commands/apply.h"
#include "store/commands/snapshot.h"
#include "store/state/pins.h"
#include "tests/unit/fuzz/story.h"
#include "tests/unit/golden.h"

#define CRC_BYTES 4

static uint8_t history[256 * 1024];
static uint8_t level; /* of that history */

static uint32_t
checksum_of(const struct state *s)
{
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];
    const size_t len = snapshot_encode(s, bytes, sizeof bytes);
    struct codec_reader r;

    codec_reader_init(&r, bytes + len - CRC_BYTES, CRC_BYTES);
    return codec_get_u32(&r);
}

/* One that is not `is_kept` is applied to a copy of the state. */
static void
put_step(struct codec_writer *w, struct state *s, const struct command *c, bool is_kept)
{
    uint8_t bytes[COMMAND_BYTES_MAX];
    const size_t len = command_encode(c, level, bytes, sizeof bytes);
    struct state after = *s;

    codec_put_u16(w, (uint16_t)len);
    codec_put_bytes(w, bytes, len);
    codec_put_bool(w, apply_bytes(&after, bytes, len) == HA_OK);
    codec_put_u32(w, checksum_of(&after));
    codec_put_bool(w, is_kept);
    *s = is_kept ? after : *s;
}

static void
put_admission(struct codec_writer *w, struct state *s, unsigned n)
{
    const struct member *m = &s->members[n % 4];
    struct command c = {.type = COMMAND_KEY, .origin = m->id, .key = {{(uint8_t)n}}};

    put_step(w, s, &c, true);
    c.type = COMMAND_EXPEL;
    memcpy(c.address, m->address, sizeof c.address);
    put_step(w, s, &c, true);
    c.type = COMMAND_READMIT;
    put_step(w, s, &c, n % 3 != 0);
}

static void
put_pins(struct codec_writer *w, struct state *s, unsigned n)
{
    const struct declaration values = {.lease_ms = 7000,
                                       .max_lag = n,
                                       .failover = FAILOVER_AUTO,
                                       .sync = SYNC_QUORUM,
                                       .sync_count = (uint8_t)(n % 5)};
    const struct command c = {.type = COMMAND_PINS, .pins = pins_take(&values, (uint8_t)(n * 7))};

    put_step(w, s, &c, true);
}

/* Every step, in the phase that the one before has left. */
static void
put_upgrade(struct codec_writer *w, struct state *s, unsigned n)
{
    struct command c = {.type = COMMAND_UPGRADE, .origin = s->holder};

    c.upgrade = (struct upgrade_command){.number = s->upgrade.number + 1,
                                         .reign = s->reign,
                                         .sysid = n + 1,
                                         .plan = {.from = 15, .to = 17}};
    for (c.upgrade.step = 0; c.upgrade.step < UPGRADE_STEP_COUNT; c.upgrade.step++) {
        const bool is_switch = c.upgrade.step == UPGRADE_STEP_SWITCH;

        put_step(w, s, &c, !is_switch); /* the story goes on with the old system */
    }
}

/* A higher one, a required one that is lower, and one of another timeline. */
static void
put_position(struct codec_writer *w, struct state *s, unsigned n)
{
    struct command c = {.type = COMMAND_POSITION};

    c.position.reign = s->reign;
    c.position.sysid = s->sysid;
    c.position.timeline = s->timeline;
    c.position.lsn = s->fork_lsn + 100 * n;
    put_step(w, s, &c, true);
    c.position.lsn -= n;
    c.position.confirmed_lsn = c.position.lsn;
    c.position.has_lost_wal = n % 3 == 0;
    c.position.is_required = true;
    put_step(w, s, &c, n % 2 == 0);
    c.position.timeline++;
    put_step(w, s, &c, false);
}

/* A figure, a late repeat of it, and a primary that serves. */
static void
put_consent(struct codec_writer *w, struct state *s, unsigned n)
{
    struct command c = {.type = COMMAND_LOSS};

    c.consent.reign = s->reign;
    c.consent.generation = s->generation;
    c.consent.changes = s->consent.changes;
    c.consent.lsn = s->fork_lsn + 100 * n;
    c.consent.bytes = n;
    put_step(w, s, &c, true);
    put_step(w, s, &c, false);
    c.type = COMMAND_SERVING;
    c.consent.changes = s->consent.changes;
    put_step(w, s, &c, n % 3 == 0);
}

/* In each state of the story, every command of it is tried. */
static void
write_history(FILE *file)
{
    struct codec_writer w;
    struct command c;
    struct state s;
    unsigned pick;

    codec_writer_init(&w, history, sizeof history);
    state_init(&s);
    for (unsigned n = 0; story_command(n, &c, &pick); n++) {
        struct command other;
        unsigned other_pick;

        for (unsigned k = 0; story_command(k, &other, &other_pick); k++) {
            story_fit(&other, &s, k == n ? STORY_MEMBER : STORY_ALL, other_pick);
            put_step(&w, &s, &other, false);
        }
        story_fit(&c, &s, STORY_ALL, pick);
        put_step(&w, &s, &c, true);
        put_admission(&w, &s, n);
        if (s.level >= LEVEL_DOCUMENT) {
            put_pins(&w, &s, n);
        }
        if (s.level >= LEVEL_LIFE) {
            put_upgrade(&w, &s, n);
        }
        if (s.level >= LEVEL_POSITION) {
            put_position(&w, &s, n);
        }
        if (s.level >= LEVEL_CONSENT) {
            put_consent(&w, &s, n);
        }
    }
    assert_int_equal(fwrite(history, 1, w.len, file), w.len);
    assert_int_equal(fclose(file), 0);
}

static void
check_history(void)
{
    char path[512];
    FILE *file;
    unsigned n_by_answer[2] = {0};
    struct codec_reader r;
    struct state s;

    (void)snprintf(path, sizeof path, "%s/levels/%u/history.bin", GOLDEN_DIR, level);
    file = golden_is_rewriting ? fopen(path, "wxe") : NULL;
    if (file != NULL) {
        write_history(file);
    }
    codec_reader_init(&r, history, golden_read_level(level, "history", history, sizeof history));
    state_init(&s);
    while (codec_has_more(&r)) {
        uint8_t bytes[COMMAND_BYTES_MAX];
        const size_t len = codec_get_u16(&r);
        struct state after = s;
        bool is_accepted;

        assert_in_range(len, 1, sizeof bytes);
        codec_get_bytes(&r, bytes, len);
        is_accepted = codec_get_bool(&r);
        assert_int_equal(apply_bytes(&after, bytes, len), is_accepted ? HA_OK : HA_EREFUSED);
        assert_int_equal(checksum_of(&after), codec_get_u32(&r));
        s = codec_get_bool(&r) ? after : s;
        n_by_answer[is_accepted]++;
    }
    print_message("%u accepted, %u refused\n", n_by_answer[true], n_by_answer[false]);
    assert_true(n_by_answer[true] > 100 && n_by_answer[false] > 100);
}

static void
the_commands_of_each_level_keep_their_meaning(void **unused)
{
    (void)unused;
    for (level = LEVEL_LOWEST; level <= LEVEL_CURRENT; level++) {
        check_history();
    }
}

int
main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_commands_of_each_level_keep_their_meaning),
    };

    golden_init(argc, argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
