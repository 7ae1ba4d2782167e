/*
 * Goal:   whatever the log or another member's snapshot contains, apply.c keeps every row of
 *         store/state/state_check.c, so that no command ends an agent; and each row bites.
 * Method: random commands, half of them plausible, on states that grew so, and on snapshots with
 *         bytes changed that state_fault() still takes: apply_command() asserts after each. Then
 *         one broken state for each row.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/codec.h"
#include "base/crc32c.h"
#include "store/state/state_check.h"
#include "tests/unit/cluster_state.h"

#define LIVES 400
#define COMMANDS 300

static const char *const IPS[] = {IP_A, IP_B, IP_C, IP_W, "10.0.0.5", "10.0.0.6"};

static uint64_t seed = 88172645463325252ULL;

static uint64_t
any(uint64_t n)
{
    seed ^= seed << 13;
    seed ^= seed >> 7;
    seed ^= seed << 17;
    return seed % n;
}

/* The right number most of the time, one beside it, or one from the edges. */
static uint64_t
near(uint64_t right)
{
    static const uint64_t EDGES[] = {0, 1, UINT8_MAX, UINT32_MAX, UINT64_MAX, UINT64_MAX - 1};
    const uint64_t kind = any(16);

    return kind < 12 ? right : kind < 14 ? right + any(3) - 1 : EDGES[any(HA_COUNT_OF(EDGES))];
}

static const char *
any_ip(void)
{
    return IPS[any(HA_COUNT_OF(IPS))];
}

static uint64_t
any_member(const struct state *s)
{
    return any(8) == 0 ? any(3) : s->members[any(HA_FIRST_SLOTS)].id;
}

static uint64_t
holder_or_any(const struct state *s)
{
    return any(4) != 0 ? s->holder : any_member(s);
}

static struct declaration
any_wish(void)
{
    struct declaration d;

    memset(&d, 0, sizeof d);
    d.number = any(20) == 0 ? any(9) : 0;
    d.lease_ms = (uint32_t)near(HA_LEASE_MS_DEFAULT);
    d.failover = (uint8_t)any(2 + any(2));
    d.sync = (uint8_t)any(SYNC_MODE_COUNT);
    for (size_t i = 0; i < HA_COUNT_OF(IPS); i++) {
        if (any(3) != 0) {
            declaration_add(&d, IPS[i], any(4) == 0 ? MEMBER_WITNESS : MEMBER_DATABASE);
        }
    }
    SET_TEXT(d.primary, any_ip());
    return d;
}

static struct command
any_of_members(const struct state *s, enum command_type type)
{
    struct command c = members_change(type, near(s->members_generation), any_ip());

    c.members.nonce = any(5);
    c.members.spec.kind = (uint8_t)(any(4) == 0);
    return c;
}

static struct command
any_opened(const struct state *s)
{
    struct command c = opened(near(s->reign), holder_or_any(s), 1);

    c.opened.timeline = (uint32_t)near(s->opened_reign == 0 ? 1 : state_next_timeline(s));
    c.opened.fork_lsn = near(s->fork_lsn + any(0x1000));
    c.opened.lineage = lineage_extend(s->lineage, s->timeline, c.opened.fork_lsn);
    return c;
}

static struct command
any_sync(const struct state *s)
{
    struct command c = command_of(COMMAND_SYNC);

    c.sync.reign = near(s->reign);
    c.sync.generation = near(s->members_generation);
    c.sync.epoch = near(s->sync_epoch);
    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        c.sync.set |= (uint64_t)(s->members[i].id != 0 && any(2) == 0) << i;
    }
    c.sync.count = (uint8_t)any(4);
    c.sync.lost = (uint8_t)near(any(3));
    return c;
}

static struct command
any_rebuild(const struct state *s)
{
    struct command c = command_of(COMMAND_REBUILD);

    c.rebuild.member = any_member(s);
    c.rebuild.reign = near(s->reign);
    c.rebuild.sysid = near(s->sysid);
    c.rebuild.rung = (uint8_t)any(REBUILD_RUNG_COUNT + 1);
    return c;
}

static struct command
any_recover(const struct state *s)
{
    struct command c = command_of(COMMAND_RECOVER);

    c.recover.era = near(s->era + 1);
    c.recover.survivor = holder_or_any(s);
    c.recover.is_failover = any(2) == 0;
    c.recover.n_dead = 1;
    SET_TEXT(c.recover.dead[0], any_ip());
    return c;
}

static struct command
any_command(const struct state *s)
{
    struct command c;

    switch (any(20)) {
    case 0:
        return s->cluster_id != 0 && any(9) != 0 ? command_of(COMMAND_RESUME) : found(any_wish());
    case 1:
        return member_register(any_ip(), any(5));
    case 2:
        return declare(any_ip(), any_wish());
    case 3:
        return declare_by_job(any_ip(), any(3));
    case 4:
    case 5:
        return any_of_members(s, COMMAND_MEMBER_ADD);
    case 6:
        return any_of_members(s, COMMAND_MEMBER_REMOVE);
    case 7:
        return any_of_members(s, COMMAND_MEMBER_REPLACE);
    case 8:
    case 9:
        return settle(near(s->members_generation), any(2) == 0 ? 0 : holder_or_any(s));
    case 10:
    case 11:
        c = appoint(near(s->reign + 1), any_member(s));
        c.appoint.epoch = near(s->sync_epoch);
        return c;
    case 12:
        return handover(near(s->reign), any_member(s));
    case 13:
        return vacate(near(s->reign), holder_or_any(s));
    case 14:
    case 15:
        return any_opened(s);
    case 16:
        return any_sync(s);
    case 17:
        return any_rebuild(s);
    case 18:
        return any(8) == 0 ? any_recover(s) : command_of(COMMAND_RESUME);
    default:
        return any(4) == 0 ? command_of(COMMAND_PAUSE) : settings((uint32_t)near(3000), any(3), 2);
    }
}

static unsigned
live(struct state *s, unsigned n)
{
    unsigned n_applied = 0;

    for (unsigned i = 0; i < n; i++) {
        const struct command c = from(any_member(s), any(4) == 0 ? any(9) : 0, any_command(s));

        n_applied += apply_command(s, &c) == HA_OK;
    }
    return n_applied;
}

static void
no_command_breaks_a_whole_state(void **unused)
{
    unsigned n_applied = 0;
    unsigned n_opened = 0;
    struct state s;

    (void)unused;
    for (unsigned i = 0; i < LIVES; i++) {
        state_init(&s);
        n_applied += live(&s, COMMANDS);
        assert_null(state_fault(&s));
        n_opened += s.opened_reign != 0;
    }
    assert_in_range(n_applied, LIVES * COMMANDS / 10, LIVES * COMMANDS);
    assert_in_range(n_opened, LIVES / 2, LIVES);
}

/* As the snapshot of another program: some bytes changed, and a right checksum under them. */
static bool
change(struct state *s)
{
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];
    const size_t len = snapshot_encode(s, bytes, sizeof bytes);
    struct codec_writer w;

    for (uint64_t n = any(3) + 1; n > 0; n--) {
        bytes[12 + any(len - 16)] = (uint8_t)near(any(4));
    }
    codec_writer_init(&w, bytes + len - 4, 4);
    codec_put_u32(&w, crc32c(0, bytes, len - 4));
    return snapshot_decode(s, bytes, len) == HA_OK && state_fault(s) == NULL;
}

static void
no_command_breaks_a_state_of_elsewhere(void **unused)
{
    unsigned n_taken = 0;
    struct state s;

    (void)unused;
    for (unsigned i = 0; i < LIVES; i++) {
        state_init(&s);
        (void)live(&s, COMMANDS / 4);
        for (unsigned k = 0; k < COMMANDS / 10; k++) {
            struct state changed = s;

            if (change(&changed)) {
                n_taken++;
                (void)live(&changed, 10);
            }
        }
    }
    assert_in_range(n_taken, LIVES, LIVES * COMMANDS);
}

/* ---- each row ---- */

static void
assert_fault(const struct state *s, const char *text)
{
    const char *fault = state_fault(s);

    assert_non_null(fault);
    assert_string_equal(fault, text);
}

#define BROKEN(text, change)                                                                       \
    do {                                                                                           \
        struct state s = whole;                                                                    \
        change;                                                                                    \
        assert_fault(&s, text);                                                                    \
    } while (0)

static void
each_row_about_members_bites(void **unused)
{
    struct state whole;

    (void)unused;
    cluster_reigned(&whole);
    BROKEN("before a cluster is founded there is nothing", s.cluster_id = 0);
    BROKEN("a cluster has 1 to 9 voters in 32 members", memset(s.members, 0, sizeof s.members));
    BROKEN("no two members have one id or one address", s.members[2].id = s.members[0].id);
    BROKEN("no two members have one id or one address", SET_TEXT(s.members[1].address, IP_A));
    BROKEN("a member has an address and a kind", s.members[1].address[0] = 0);
    BROKEN("a member has an address and a kind", s.members[2].kind = MEMBER_KIND_COUNT);
    BROKEN("INV-6: members change one at a time", s.members_generation += 2);
    BROKEN("INV-6: members change one at a time", s.members[1].left = s.members_generation);
    BROKEN("INV-6: members change one at a time", s.members[1].joined = 9);
    BROKEN("the declaration is one that is accepted", SET_TEXT(s.declaration.primary, IP_W));
    BROKEN("what was acted upon was declared", s.acted_generation++);
    BROKEN("INV-9: the synchronous set names database members", s.sync_set = 1U << 5);
    BROKEN("INV-9: no more have a write than are in the set", (s.sync_set = 2, s.sync_count = 2));
    BROKEN("INV-9: no more have a write than are in the set", s.sync_lost = 1);
    BROKEN("INV-7: data are replaced under a reign", s.members[1].rebuild = 1);
    BROKEN("INV-7: data are replaced under a reign",
           (s.members[1].rebuild = 2, s.members[1].rebuild_rung = REBUILD_COPY));
    BROKEN("INV-7: the holder's data are not replaced",
           (s.members[0].rebuild = 1, s.members[0].rebuild_rung = REBUILD_COPY));
    BROKEN("a counter is near its end", s.members_generation = UINT64_MAX);
}

static void
each_row_about_reigns_bites(void **unused)
{
    struct state whole;

    (void)unused;
    cluster_reigned(&whole);
    SAID(&whole, vacate(1, id_of(&whole, IP_A)));
    SAID(&whole, appoint(2, id_of(&whole, IP_B)));
    SAID(&whole, opened(2, id_of(&whole, IP_B), 2));
    assert_null(state_fault(&whole));
    BROKEN("before the first reign there is no holder", s.reign = 0);
    BROKEN("INV-2: a reign has one holder, or is vacant", s.holder = 0);
    BROKEN("a switchover goes to another database member", s.handover = s.holder);
    BROKEN("a switchover goes to another database member", s.handover = 4711);
    BROKEN("only a vacant reign has a last position", s.final_lsn = 1);
    BROKEN("INV-3: no reign is opened before it begins", s.opened_reign = 3);
    BROKEN("INV-3: no reign is opened before it begins", s.is_opened = false);
    BROKEN("an opened reign has a timeline, and no other has", s.timeline = 0);
    BROKEN("an opened reign has a timeline, and no other has", s.sysid = 0);
    BROKEN("INV-3: reigns only grow", s.history[0].reign = 3);
    BROKEN("INV-3: reigns only grow", s.n_history = 1);
    BROKEN("INV-10: each reign has its own timeline", s.history[0].timeline = 2);
    BROKEN("INV-10: each reign has its own timeline", s.history[1].lineage++);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_command_breaks_a_whole_state),
        cmocka_unit_test(no_command_breaks_a_state_of_elsewhere),
        cmocka_unit_test(each_row_about_members_bites),
        cmocka_unit_test(each_row_about_reigns_bites),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
