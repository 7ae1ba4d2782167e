/*
 * Goal:   only an operator changes the role of a cluster (INV-13), a planned promotion has the
 *         other site's last record, and the record of timelines decides whom a cluster follows.
 * Method: the store's commands; then real cores on virtual time, with a server that plays the
 *         other site. Faults at random moments are the simulator's (sim --sites).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "agent/core/io/rules.h"
#include "agent/core/site/site.h"
#include "base/level.h"
#include "tests/lib/corelab.h"
#include "tests/unit/cluster_state.h"

#define OTHER_ADDRESS "198.51.100.1"

/* ---- the store ---- */

/* Timeline 1, and those that left it and each other at these positions; 0 ends the list. */
static struct site_history
history(uint32_t step, uint64_t first_fork, uint64_t second_fork)
{
    const uint64_t forks[] = {first_fork, second_fork, 0};
    struct site_history h = {
        .sysid = 77, .n = 1, .at = {{.timeline = 1, .lineage = lineage_of(1)}}};

    for (; forks[h.n - 1] != 0; h.n++) {
        const struct site_timeline *t = &h.at[h.n - 1];

        h.at[h.n] = (struct site_timeline){
            .timeline = t->timeline + step,
            .fork_lsn = forks[h.n - 1],
            .lineage = lineage_extend(t->lineage, t->timeline, forks[h.n - 1])};
    }
    return h;
}

static struct command
role(const struct state *s, enum site_change change, bool is_forced)
{
    struct command c = command_of(COMMAND_SITE);

    c.site.change = (uint8_t)change;
    c.site.changes = s->site.changes;
    c.site.reign = s->reign;
    c.site.member = id_of(s, IP_A);
    c.site.data = (struct site_timeline){s->fork_lsn, s->lineage, s->timeline};
    c.site.after_lsn = is_forced ? 0 : 0x9000;
    c.site.is_forced = is_forced;
    return c;
}

static struct command
followed(const struct state *s, struct site_history h, bool is_primary)
{
    struct command c = command_of(COMMAND_FOLLOWED);

    c.followed.reign = s->reign;
    c.followed.holder = s->holder;
    c.followed.history = h;
    c.followed.is_primary = is_primary;
    return c;
}

static void
raise_level(struct state *s)
{
    s->level = LEVEL_LIFE;
}

/* A follows timeline 2 of the other site, in reign 1. */
static void
cluster_following(struct state *s)
{
    cluster_founded(s);
    raise_level(s);
    SAID(s, role(s, SITE_FOUND, false));
    SAID(s, appoint(1, id_of(s, IP_A)));
    SAID(s, followed(s, history(1, 0x4000, 0), true));
}

/* A has written timeline 1 up to 0x5000, and is the standby leader now. */
static void
cluster_demoted(struct state *s, bool is_clean)
{
    cluster_reigned(s);
    raise_level(s);
    SAID(s, role(s, SITE_DEMOTE, false));
    assert_true(state_is_demoting(s) && !state_is_following(s));
    REFUSED(s, role(s, SITE_PROMOTE, true));
    if (is_clean) {
        SAID(s, vacate(1, id_of(s, IP_A)));
    }
    SAID(s, appoint(2, id_of(s, IP_A)));
    SAID(s, followed(s, (struct site_history){0}, false));
    assert_true(state_is_following(s) && site_wrote_last(s));
}

static void
an_environment_decides_only_for_a_cluster_without_a_past(void **unused)
{
    struct state s;

    (void)unused;
    cluster_reigned(&s);
    raise_level(&s);
    REFUSED(&s, role(&s, SITE_FOUND, false));
    REFUSED(&s, followed(&s, history(1, 0x6000, 0), true));
    cluster_following(&s);
    SAID(&s, declare(IP_B, wish(IP_B)));
    assert_true(state_is_following(&s));
    SAID(&s, role(&s, SITE_PROMOTE, false));
    REFUSED(&s, role(&s, SITE_FOUND, false));
}

static void
a_reign_that_follows_is_never_opened_for_writes(void **unused)
{
    struct state s;

    (void)unused;
    cluster_following(&s);
    SAID(&s, appoint(2, id_of(&s, IP_B)));
    REFUSED(&s, opened(2, id_of(&s, IP_B), 3));
    REFUSED(&s, role(&s, SITE_PROMOTE, false));
    SAID(&s, role(&s, SITE_PROMOTE, true));
    assert_int_equal(s.holder, 0);
    assert_true(s.reign >= 2 + SITE_TIMELINE_GAP && !state_is_following(&s));
}

/* The vacancy is forgotten with the first appointment, whose holder may die before it opens. */
static void
a_promotion_requires_the_last_record_of_every_successor(void **unused)
{
    struct state s;

    (void)unused;
    cluster_following(&s);
    s.level = LEVEL_CONSENT;
    SAID(&s, role(&s, SITE_PROMOTE, false));
    assert_int_equal(s.position.required_lsn, 0x9001);
}

static void
a_late_command_changes_no_role(void **unused)
{
    struct state s;
    struct command late;

    (void)unused;
    cluster_following(&s);
    late = role(&s, SITE_DEMOTE, true);
    SAID(&s, role(&s, SITE_PROMOTE, false));
    assert_true(s.is_vacant && s.final_lsn == 0x9000);
    REFUSED(&s, late);

    cluster_following(&s);
    late = role(&s, SITE_PROMOTE, false);
    SAID(&s, followed(&s, history(1, 0x4000, 0x6000), true));
    REFUSED(&s, late);
}

static void
assert_verdict(const struct state *s, struct site_history h, bool is_primary, enum site_verdict v)
{
    struct state copy = *s;

    assert_true(site_history_is_valid(&h));
    assert_int_equal(site_judge(s, &h, is_primary), v);
    assert_int_equal(say(&copy, followed(s, h, is_primary)), v == SITE_NEWS ? HA_OK : HA_EREFUSED);
    assert_true(v != SITE_NEWS || (copy.lineage == h.at[h.n - 1].lineage && !copy.site.is_forced));
}

static void
a_standby_cluster_follows_forward_only(void **unused)
{
    struct site_history foreign = history(1, 0x4000, 0x6000);
    struct state s;

    (void)unused;
    foreign.sysid++;
    cluster_following(&s);
    assert_verdict(&s, history(1, 0x4000, 0), true, SITE_KNOWN);
    assert_verdict(&s, history(1, 0x4000, 0x6000), true, SITE_NEWS);
    assert_verdict(&s, history(1, 0x4000, 0x6000), false, SITE_NEWS);
    assert_verdict(&s, history(2, 0x3000, 0), true, SITE_NEWS); /* a failover that skipped 2 */
    assert_verdict(&s, history(2, 0x3000, 0), false, SITE_OLDER);
    assert_verdict(&s, history(1, 0, 0), true, SITE_OLDER);
    assert_verdict(&s, history(1, 0x3000, 0), true, SITE_OLDER);
    assert_verdict(&s, foreign, true, SITE_FOREIGN);
    SAID(&s, role(&s, SITE_DEMOTE, true));
    assert_verdict(&s, history(1, 0, 0), true, SITE_NEWS);
    assert_verdict(&s, foreign, true, SITE_FOREIGN);
}

static void
own_writes_are_given_up_by_force_only(void **unused)
{
    struct state s;

    (void)unused;
    cluster_demoted(&s, true);
    assert_int_equal(s.site.last_lsn, 0x5000);
    assert_verdict(&s, history(1, 0, 0), false, SITE_KNOWN);
    assert_verdict(&s, history(1, 0, 0), true, SITE_COLLIDES);
    assert_verdict(&s, history(1, 0x5078, 0), true, SITE_NEWS);
    assert_verdict(&s, history(1, 0x5000, 0), true, SITE_DROPS_WRITES);
    assert_verdict(&s, history(1, 0x4000, 0x6000), true, SITE_DROPS_WRITES);

    cluster_demoted(&s, false);
    assert_verdict(&s, history(1, 0x5078, 0), true, SITE_DROPS_WRITES);
    SAID(&s, role(&s, SITE_DEMOTE, true));
    assert_verdict(&s, history(1, 0x4000, 0), false, SITE_DROPS_WRITES);
    assert_verdict(&s, history(1, 0x4000, 0), true, SITE_NEWS);
}

static void
two_forced_promotions_begin_different_timelines(void **unused)
{
    struct state demoted;
    struct state follower;

    (void)unused;
    cluster_demoted(&demoted, true);
    cluster_founded(&follower);
    raise_level(&follower);
    SAID(&follower, role(&follower, SITE_FOUND, false));
    SAID(&follower, appoint(1, id_of(&follower, IP_A)));
    SAID(&follower, followed(&follower, history(1, 0, 0), true));
    SAID(&demoted, role(&demoted, SITE_PROMOTE, true));
    SAID(&follower, role(&follower, SITE_PROMOTE, true));
    assert_true(state_next_timeline(&demoted) >=
                state_next_timeline(&follower) + SITE_TIMELINE_GAP);
}

/* ---- the cores ---- */

static struct lab lab;
static struct sim_node *other;

static void
run(int64_t ms)
{
    for (; ms > 0; ms -= 500) {
        for (struct sim_node *n = lab.nodes; n < other; n++) {
            struct event e = {.type = EVENT_SITE};

            if (other->pg.run == PG_RUN_UP) {
                (void)snprintf(e.site.address, sizeof e.site.address, "%s", OTHER_ADDRESS);
                e.site.is_primary = !other->pg.is_in_recovery;
                e.site.lsn = other->pg.lsn;
                postgres_history(other, &e.site.history);
            }
            if (n->is_on) {
                agent_give(n, &e);
            }
        }
        lab_run(&lab, 500);
    }
    assert_int_equal(lab.violations, 0);
}

static void
begin(void)
{
    lab_init(&lab, 3, 0, FAILOVER_AUTO);
    other = lab.sim->other_site = &lab.nodes[3];
    other->sim = lab.sim;
    other->self = 3;
    (void)snprintf(other->address, sizeof other->address, "%s", OTHER_ADDRESS);
    postgres_other_begin(other);
}

static void
restart_all(bool is_standby_of, bool has_other_site)
{
    for (unsigned i = 0; i < 3; i++) {
        lab_power_off(&lab, i);
        lab.nodes[i].config.is_standby_of = is_standby_of;
        lab.nodes[i].config.has_other_site = has_other_site;
    }
    for (unsigned i = 0; i < 3; i++) {
        lab_power_on(&lab, i);
    }
    run(60000);
}

static void
begin_following(void)
{
    begin();
    restart_all(true, true);
    assert_int_equal(lab.nodes[0].core.rule, RULE_SITE_FOLLOWS);
}

static struct sim_node *
holder(void)
{
    const struct state *s = &lab.nodes[0].core.state;

    assert_non_null(state_member(s, s->holder));
    return sim_node_at(lab.sim, state_member(s, s->holder)->address);
}

static int
type(uint8_t request, bool is_forced, uint64_t after_lsn)
{
    struct event e = {.type = EVENT_REQUEST};
    struct sim_node *at = holder();

    e.request.token = 1;
    e.request.type = request;
    e.request.is_forced = is_forced;
    e.request.timeline = after_lsn != 0;
    e.request.number = after_lsn;
    at->last_reply_rc = HA_EINVAL;
    agent_give(at, &e);
    run(500);
    return at->last_reply_rc;
}

static void
a_planned_promotion_waits_for_the_last_record(void **unused)
{
    uint64_t last;

    (void)unused;
    begin_following();
    assert_int_equal(type(REQUEST_PROMOTE, true, 0), HA_EREFUSED);
    postgres_other_write(other, 0x1000);
    run(2000);
    assert_int_equal(type(REQUEST_PROMOTE, false, other->pg.lsn - 0x78), HA_EBUSY);
    last = other->pg.lsn;
    other->pg.is_in_recovery = true;
    run(2000);
    assert_int_equal(type(REQUEST_PROMOTE, false, last - 0x800), HA_EREFUSED);
    assert_int_equal(type(REQUEST_PROMOTE, false, last), HA_EBUSY);
    postgres_other_write(other, 0x78);
    run(2000);
    lab.sim->may_write = true;
    assert_int_equal(type(REQUEST_PROMOTE, false, last), HA_OK);
    run(500); /* with that of type(), less than is left of any promise to the standby leader */
    assert_true(lab_primary(&lab) >= 0);
}

static void
a_demoted_site_refuses_its_own_last_record(void **unused)
{
    (void)unused;
    begin();
    other->pg.run = PG_RUN_STOPPED;
    lab.sim->may_write = true;
    restart_all(false, true);
    assert_int_equal(type(REQUEST_DEMOTE, false, 0), HA_OK);
    run(30000);
    const uint64_t last = holder()->core.state.site.last_lsn;

    assert_int_not_equal(last, 0);
    assert_int_equal(type(REQUEST_PROMOTE, false, last), HA_EREFUSED);
    assert_true(state_is_following(&holder()->core.state));
}

static void
no_environment_changes_the_role(void **unused)
{
    (void)unused;
    begin_following();
    other->pg.run = PG_RUN_STOPPED;
    restart_all(false, false);
    assert_int_equal(holder()->core.rule, RULE_SITE_UNNAMED);
    restart_all(true, false);
    assert_int_equal(holder()->core.rule, RULE_SITE_REPLAYS_ARCHIVE);
    assert_int_equal(type(REQUEST_PROMOTE, false, 0), HA_EREFUSED);
    lab.sim->may_write = true;
    assert_int_equal(type(REQUEST_PROMOTE, true, 0), HA_OK);
    run(15000);
    restart_all(true, true);
    assert_true(lab_primary(&lab) >= 0);
}

/* As after a promotion and the loss of all state directories. */
static void
a_primarys_data_are_not_replaced_for_an_environment(void **unused)
{
    (void)unused;
    for (unsigned last_primary = 0; last_primary < 2; last_primary++) {
        begin();
        for (struct sim_node *n = lab.nodes; n < other; n++) {
            postgres_other_copy(n, other);
            n->pg.data = n->self == last_primary ? PG_DATA_PRIMARY : PG_DATA_STANDBY;
            n->pg.is_in_recovery = false;
            n->pg.run = PG_RUN_STOPPED;
        }
        restart_all(true, true);
        assert_false(state_is_following(&lab.nodes[0].core.state));
        assert_int_equal(lab.nodes[last_primary].pg.data, PG_DATA_PRIMARY);
        assert_true(last_primary != 0 || holder()->core.rule == RULE_SITE_UNDECIDED);
    }
}

static void
a_site_that_is_not_followed_is_explained(void **unused)
{
    struct sim_pg before;

    (void)unused;
    begin_following();
    before = other->pg;
    postgres_other_promote(other, 1, false);
    run(10000);
    assert_int_equal(holder()->core.state.timeline, 2);
    other->pg = before;
    run(10000);
    assert_int_equal(holder()->core.rule, RULE_SITE_WENT_BACK);
    postgres_other_begin(other);
    run(10000);
    assert_int_equal(holder()->core.rule, RULE_SITE_UNRELATED);
}

static void
a_restore_at_the_other_site_takes_no_data_unasked(void **unused)
{
    uint64_t lsn;

    (void)unused;
    begin_following();
    postgres_other_write(other, 0x100);
    run(5000);
    lsn = holder()->pg.lsn;
    postgres_other_promote(other, 1, true);
    run(60000);
    assert_int_equal(holder()->core.rule, RULE_SITE_WENT_BACK);
    assert_true(holder()->pg.lsn == lsn && holder()->core.state.timeline == 1);
    assert_int_equal(type(REQUEST_DEMOTE, true, 0), HA_OK);
    run(60000);
    assert_int_equal(holder()->core.rule, RULE_SITE_FOLLOWS);
}

static void
wal_beyond_the_fork_needs_no_consent_if_nothing_is_undone(void **unused)
{
    static struct core core;
    struct site_facts seen = {.address = OTHER_ADDRESS, .is_primary = true};

    (void)unused;
    begin_following();
    core = holder()->core;
    postgres_other_promote(other, 1, false);
    postgres_history(other, &seen.history);
    core.pg.replay_lsn = seen.history.at[1].fork_lsn;
    core.pg.lsn = core.pg.replay_lsn + 100;
    core.pg.is_replay_at_end = false;
    assert_int_equal(site_verdict_of(&core, &seen), SITE_OLDER);
    core.pg.is_replay_at_end = true; /* so the rest is a torn record */
    assert_int_equal(site_verdict_of(&core, &seen), SITE_NEWS);
    core.pg.replay_lsn = core.pg.lsn;
    assert_int_equal(site_verdict_of(&core, &seen), SITE_OLDER);
    core.pg.timeline = seen.history.at[1].timeline; /* it has streamed through the promotion */
    core.pg.lineage = seen.history.at[1].lineage;
    assert_int_equal(site_verdict_of(&core, &seen), SITE_NEWS);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_environment_decides_only_for_a_cluster_without_a_past),
        cmocka_unit_test(a_reign_that_follows_is_never_opened_for_writes),
        cmocka_unit_test(a_promotion_requires_the_last_record_of_every_successor),
        cmocka_unit_test(a_late_command_changes_no_role),
        cmocka_unit_test(a_standby_cluster_follows_forward_only),
        cmocka_unit_test(own_writes_are_given_up_by_force_only),
        cmocka_unit_test(two_forced_promotions_begin_different_timelines),
        cmocka_unit_test(a_planned_promotion_waits_for_the_last_record),
        cmocka_unit_test(a_demoted_site_refuses_its_own_last_record),
        cmocka_unit_test(no_environment_changes_the_role),
        cmocka_unit_test(a_primarys_data_are_not_replaced_for_an_environment),
        cmocka_unit_test(a_site_that_is_not_followed_is_explained),
        cmocka_unit_test(a_restore_at_the_other_site_takes_no_data_unasked),
        cmocka_unit_test(wal_beyond_the_fork_needs_no_consent_if_nothing_is_undone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
