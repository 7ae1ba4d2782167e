/*
 * Goal:   no rule's text and no advice is cut off, even with the longest addresses and names, and a
 *         long text does not keep an agent of an earlier release from reading a status.
 * Method: fills in every entry of rules.def with the longest values, and follows it into the log
 *         and through a status message. Asks for advice in many states of a cluster whose
 *         addresses, names and rule texts are as long as they can be.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/advice/advice.h"
#include "agent/core/failover/readiness.h"
#include "agent/core/view/effects.h"
#include "base/codec.h"
#include "tests/unit/core/governor_scenes.h"

#define LONGEST_NUMBER 20 /* the digits of UINT64_MAX */
/* The scenes have four voters. Advice can list this many more bytes of unreachable ones. */
#define MORE_VOTERS_BYTES ((HA_VOTERS_MAX - 4) * HA_ADDRESS_MAX)

static const uint16_t RULES[] = {
#define RULE(name, number, level, text, to_do) name,
#include "agent/core/io/rules.def"
#undef RULE
};

static struct core core;

static void
fill(void *field, size_t size)
{
    memset(field, 'x', size - 1);
    ((char *)field)[size - 1] = 0;
}

/* The last value of a text can be a cause. Every other %s is an address, a name or a short list. */
static size_t
longest_value(const char *text, const char *percent, const char *end)
{
    if (end[-1] != 's') {
        return LONGEST_NUMBER;
    }
    const bool is_cause = strchr(end, '%') == NULL &&
                          (percent == text || strchr(":;", percent[-2]) != NULL || strlen(end) < 2);

    return is_cause ? RULE_CAUSE_MAX - 1 : HA_NAME_MAX - 1;
}

static void
fill_in(uint16_t rule, char *out, size_t size)
{
    const char *text = rule_text(rule);
    size_t len = 0;

    for (const char *at = text; *at != 0;) {
        const char *end = *at == '%' ? at + 2 + strspn(at + 1, ".0123456789l") : at + 1;
        const size_t n = *at == '%' ? longest_value(text, at, end) : 1;

        if (*at == '%' && at[1] == '.') {
            fail_msg("rule %u shortens a value with a precision", rule);
        }
        assert_true(len + n < size);
        memset(out + len, *at == '%' ? 'x' : *at, n);
        len += n;
        at = end;
    }
    out[len] = 0;
}

static void
every_rule_reaches_the_log_and_other_members_completely(void **unused)
{
    static struct effect_list fx;
    static struct message sent;
    static struct message got;
    uint8_t bytes[MESSAGE_BYTES_MAX];
    char text[4 * RULE_TEXT_MAX];

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(RULES); i++) {
        scene_healthy(&core, N2);
        core.rule = core.governor_rule = RULE_NONE;
        fx.n = 0;
        fill_in(RULES[i], text, sizeof text);
        core_say(&core, &fx, RULES[i], "%s", text);
        governor_say(&core, &fx, RULES[i], "%s", text);
        effect_log_text(&fx, "test", RULES[i], "%s", text);
        assert_string_equal(core.why, text);
        assert_string_equal(core.governor_why, text);
        assert_int_equal(fx.n, 3);
        for (uint32_t k = 0; k < fx.n; k++) {
            assert_string_equal(fx.at[k].log.text, text);
        }
        sent.type = MESSAGE_STATUS;
        SCENE_TEXT(sent.status.why, core.why);
        const size_t len = agent_message_encode(&sent, bytes, sizeof bytes);

        assert_int_equal(agent_message_decode(&got, MESSAGE_STATUS, bytes, len), HA_OK);
        assert_string_equal(got.status.why, text);
        if (strlen(rule_to_do(RULES[i])) >= RULE_TO_DO_MAX) {
            fail_msg("the advice of rule %u is too long", RULES[i]);
        }
    }
}

static void
leave(void *field, size_t size)
{
    (void)field;
    (void)size;
}

#define FILL_IF_TEXT(field)                                                                        \
    _Generic((field), char * : fill, default : leave)(&(field), sizeof(field));

static void
a_status_with_the_longest_texts_fits_a_message(void **unused)
{
    static struct message m = {.type = MESSAGE_STATUS};
    uint8_t bytes[MESSAGE_BYTES_MAX];

    (void)unused;
#define MAY_END
#define FIELD(type, name, wire, json) INNER(name, wire, json)
#define INNER(name, wire, json) FILL_IF_TEXT(m.status.name)
#include "agent/core/io/status_fields.def"
#undef INNER
#define INNER(name, wire, json) FILL_IF_TEXT(m.status.pg.name)
#include "agent/core/io/pg_fields.def"
#undef INNER
#undef FIELD
#undef MAY_END
    assert_int_not_equal(agent_message_encode(&m, bytes, sizeof bytes), 0);
}

/* Every release since 0.1.0 reads this field as a block of any length, keeps what fits its buffer,
 * and continues behind the block. So a longer text must change nothing but that block. */
static void
earlier_releases_find_the_fields_behind_a_long_text(void **unused)
{
    static struct message m = {.type = MESSAGE_STATUS};
    uint8_t older[MESSAGE_BYTES_MAX];
    uint8_t newer[MESSAGE_BYTES_MAX];
    struct codec_reader r;

    (void)unused;
    scene_healthy(&core, N2);
    m.status = core.status;
    fill(m.status.why, RULE_TEXT_OLDER_MAX);
    const size_t older_len = agent_message_encode(&m, older, sizeof older);
    const uint8_t *text = memmem(older, older_len, m.status.why, RULE_TEXT_OLDER_MAX - 1);

    assert_non_null(text);
    const uint8_t *behind = text + RULE_TEXT_OLDER_MAX - 1;
    const size_t before = (size_t)(text - older) - sizeof(uint16_t);

    fill(m.status.why, RULE_TEXT_MAX);
    const size_t newer_len = agent_message_encode(&m, newer, sizeof newer);

    assert_memory_equal(newer, older, before);
    codec_reader_init(&r, newer + before, newer_len - before);
    assert_int_equal(codec_get_block(&r).left, RULE_TEXT_MAX - 1);
    assert_int_equal(r.left, older + older_len - behind);
    assert_memory_equal(r.at, behind, r.left);
}

/* Keeps the addresses different, and in the same order. */
static void
lengthen(char address[HA_ADDRESS_MAX])
{
    const size_t len = strlen(address);

    if (len != 0) {
        fill(address + len, HA_ADDRESS_MAX - len);
    }
}

static void
scene_longest(uint16_t rule, unsigned unreachable)
{
    struct state *s = &core.state;

    scene_sync(&core, SYNC_PHASE_WAITING);
    s->declaration.sync = SYNC_STRICT;
    for (unsigned i = N1; i <= W; i++) {
        struct status *st = status_of(&core, i);

        st->rule = i == N1 ? rule : st->rule;
        st->pg.is_streaming = false;
        fill(st->why, sizeof st->why);
        fill(st->name, sizeof st->name);
        fill(st->pg.logical_slots, sizeof st->pg.logical_slots);
        st->pg.has_unlogged_rows = true;
        fill(s->members[i].name, sizeof s->members[i].name);
        if (i != N2 && (unreachable >> i & 1) != 0) {
            silence(&core, i);
        }
    }
    core.pg = core.status.pg;
    core.governor_rule = rule;
    fill(core.governor_why, sizeof core.governor_why);
    fill(core.why, sizeof core.why);
    fill(core.config.name, sizeof core.config.name);
    for (unsigned i = N1; i <= W; i++) {
        lengthen(s->members[i].address);
        lengthen(s->declaration.members[i].address);
        lengthen(s->history[i].holder_address);
        lengthen(core.peers[i].address);
    }
    lengthen(s->declaration.primary);
    lengthen(core.config.address);
    core.config.declaration = s->declaration;
}

static size_t
longest_text_of_advice(void)
{
    static struct picture picture;
    static struct advice advice;
    static struct readiness readiness;

    picture_of_core(&picture, &core, core.now, core.wall_ms);
    core_advise(&picture, false, &advice);
    core_readiness(&core, &readiness);
    assert_int_not_equal(advice.problem, PROBLEM_NONE);
    assert_true(strlen(readiness.text) + 1 < sizeof readiness.text);

    const char *texts[3 + ADVICE_STEPS_MAX] = {advice.why, advice.risk, advice.command};
    size_t longest = 0;

    for (size_t i = 0; i < advice.n_steps; i++) {
        texts[3 + i] = advice.steps[i].text;
    }
    for (size_t i = 0; i < 3 + advice.n_steps; i++) {
        longest = strlen(texts[i]) > longest ? strlen(texts[i]) : longest;
    }
    return longest;
}

static void
no_advice_is_cut_off(void **unused)
{
    size_t longest = 0;

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(RULES); i++) {
        for (unsigned state = 0; state < 32; state++) {
            scene_longest(RULES[i], state % 16);
            if (state >= 16) {
                core.peers[0].status.lease_left_ms = 0; /* n1 is there, but accepts no writes */
            }
            const size_t len = longest_text_of_advice();

            longest = len > longest ? len : longest;
        }
    }
    assert_in_range(longest, RULE_TEXT_MAX, ADVICE_TEXT_MAX - 2 - MORE_VOTERS_BYTES);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_rule_reaches_the_log_and_other_members_completely),
        cmocka_unit_test(a_status_with_the_longest_texts_fits_a_message),
        cmocka_unit_test(earlier_releases_find_the_fields_behind_a_long_text),
        cmocka_unit_test(no_advice_is_cut_off),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
