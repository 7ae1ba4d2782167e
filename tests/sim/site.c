/*
 * Histories with a second site (--sites). The other site is one server without an agent, which
 * fails over, vanishes, and changes roles with this cluster while the usual faults go on here.
 */
#include <stdio.h>
#include <string.h>

#include "agent/core/io/rules.h"
#include "tests/sim/faults.h"

#define TICK_US (100 * SIM_MS)
#define SETTLE_US (150000LL * SIM_MS)
#define OTHER_ADDRESS "198.51.100.1"

enum phase {
    FOLLOWING = 0,
    PROMOTING, /* the other site has stopped; the operator types promote-cluster until it is done */
    WRITING,
    DEMOTING,
    REJOINING, /* both have written, and this cluster is demoted: it must wait for --force */
};

struct story {
    struct sim *sim;
    struct sim_node *other;
    enum phase phase;
    unsigned n_ticks;
    uint64_t index;     /* of the newest state that the operator has seen */
    uint64_t after_lsn; /* the other site's last record; 0 = it has vanished */
    bool is_split;      /* it was promoted by force while this cluster took writes, */
    uint64_t n_acks;    /* after so many of them */
};

static bool
happens(const struct story *y, unsigned once_in_ticks)
{
    return !y->sim->is_calm && sim_below(y->sim, once_in_ticks) == 0;
}

static bool
is_awake(const struct sim_node *n)
{
    return n->is_on && n->agent_frozen_until <= n->sim->now && n->node_frozen_until <= n->sim->now;
}

/* The agent that has applied most, or NULL. */
static struct sim_node *
newest(struct sim *sim)
{
    struct sim_node *best = NULL;

    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (is_awake(n) && n->core.raft.leader != 0 &&
            (best == NULL || n->core.state_index > best->core.state_index)) {
            best = n;
        }
    }
    return best;
}

/* As hactl finds it: of the newest reign, with a lease and a server that runs. */
static struct sim_node *
standby_leader(struct sim *sim, const struct state *s)
{
    const struct member *m = state_member(s, s->holder);
    struct sim_node *n = m == NULL ? NULL : sim_node_at(sim, m->address);

    return n != NULL && is_awake(n) && n->core.state.reign == s->reign && s->is_opened &&
                   core_is_standby_leader(&n->core) && core_has_lease(&n->core) &&
                   n->pg.run == PG_RUN_UP
               ? n
               : NULL;
}

static void
type(const struct story *y, struct sim_node *at, uint8_t request, bool is_forced)
{
    struct event e = {.type = EVENT_REQUEST};

    if (at == NULL || y->n_ticks % 5 != 0) {
        return;
    }
    e.request.token = 1;
    e.request.type = request;
    e.request.is_forced = is_forced;
    if (request == REQUEST_PROMOTE && !is_forced) {
        e.request.timeline = y->sim->branches[y->other->pg.branch].timeline;
        e.request.number = y->after_lsn;
    }
    sim_trace(y->sim,
              at,
              "THE OPERATOR TYPES hactl %s-cluster%s",
              request == REQUEST_PROMOTE ? "promote" : "demote",
              is_forced ? " --force" : "");
    agent_give(at, &e);
}

/* What agent/postgres/site/pg_site.c reports. */
static void
answer(const struct story *y, struct sim_node *n)
{
    const struct sim_pg *there = &y->other->pg;
    const bool is_ahead =
        n->pg.data != PG_DATA_STANDBY || !there->is_in_recovery ||
        !postgres_is_prefix(y->sim, n->pg.branch, n->pg.lsn, there->branch, there->lsn);
    struct event e = {.type = EVENT_SITE};

    if (there->run == PG_RUN_UP && is_ahead) {
        (void)snprintf(e.site.address, sizeof e.site.address, "%s", OTHER_ADDRESS);
        e.site.is_primary = !there->is_in_recovery;
        e.site.lsn = there->lsn;
        postgres_history(y->other, &e.site.history);
    } else if (n->pg.data == PG_DATA_STANDBY) {
        e.site.lsn = n->pg.lsn;
        postgres_history(n, &e.site.history);
    }
    agent_give(n, &e);
}

static void
enter(struct story *y, enum phase phase)
{
    y->phase = phase;
    sim_trace(y->sim, NULL, "---- the sites are in phase %d", phase);
}

static void
follow(struct story *y, const struct state *s)
{
    struct sim_pg *there = &y->other->pg;

    for (struct sim_node *n = y->sim->nodes; n < y->sim->nodes + y->sim->n; n++) {
        if (is_awake(n) && n->core.rule == RULE_SITE_WENT_BACK) {
            type(y, n, REQUEST_DEMOTE, true);
        }
    }
    if (there->run != PG_RUN_UP) {
        there->run = happens(y, 1) && sim_below(y->sim, 30) != 0 ? PG_RUN_STOPPED : PG_RUN_UP;
    } else if (happens(y, 80)) {
        postgres_other_promote(y->other, 1 + sim_below(y->sim, 2), sim_below(y->sim, 2) == 0);
    } else if (happens(y, 200)) {
        there->run = PG_RUN_STOPPED;
    } else if (happens(y, 40) && standby_leader(y->sim, s) != NULL) {
        y->after_lsn = sim_below(y->sim, 2) == 0 ? there->lsn : 0;
        postgres_other_write(y->other, 0x78);
        there->is_in_recovery = true;
        there->run = y->after_lsn != 0 ? PG_RUN_UP : PG_RUN_STOPPED;
        y->sim->site_last.branch = there->branch;
        y->sim->site_last.lsn = y->after_lsn == 0 ? 0 : there->lsn;
        y->sim->may_write = true;
        enter(y, PROMOTING);
    }
}

/* Each member with a database has answered that its data cannot be promoted. */
static bool
is_other_site_needed(const struct sim *sim)
{
    for (const struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (sim->is_member[n->self] && n->config.kind == MEMBER_DATABASE &&
            strstr(n->answer, "or promote the other site again") == NULL) {
            return false;
        }
    }
    return true;
}

/* A standby leader that was being rewound or copied needs the other site's primary once more. */
static void
promote(struct story *y, struct sim_node *asked)
{
    struct sim *sim = y->sim;
    struct sim_node *leader = standby_leader(sim, &asked->core.state);
    struct sim_node *any = &sim->nodes[sim_below(sim, sim->n)];
    struct sim_node *at = leader != NULL ? leader : is_awake(any) ? any : NULL;

    if (asked->core.state.site.follows_from == 0) {
        y->is_split = false;
        enter(y, WRITING);
    } else if (y->after_lsn != 0 && sim->is_calm && y->n_ticks % 400 == 0) {
        y->after_lsn = sim->site_last.lsn = 0;
    } else if (sim->is_calm && y->n_ticks % 400 == 0 && is_other_site_needed(sim)) {
        sim->may_write = false;
        postgres_other_promote(y->other, 1, false);
        enter(y, FOLLOWING);
    } else {
        type(y, at, REQUEST_PROMOTE, y->after_lsn == 0);
    }
}

static void
write_here(struct story *y)
{
    struct sim *sim = y->sim;

    if (sim->live_node < 0) {
        return;
    }
    if (!y->is_split) {
        postgres_other_copy(y->other, &sim->nodes[sim->live_node]);
    }
    if (!y->is_split && sim->nodes[sim->live_node].core.state.is_opened && happens(y, 60)) {
        postgres_other_promote(y->other, 2 + SITE_TIMELINE_GAP, false);
        y->is_split = true;
        y->n_acks = sim->n_acks;
    } else if (happens(y, 40) || (y->is_split && sim->is_calm)) {
        enter(y, DEMOTING);
    }
}

static void
demote(struct story *y, struct sim_node *asked)
{
    struct sim *sim = y->sim;
    const struct state *s = &asked->core.state;
    const struct sim_node *leader = standby_leader(sim, s);

    if (s->site.follows_from == 0) {
        type(y, asked, REQUEST_DEMOTE, false);
    }
    if (leader == NULL) {
        return;
    }
    sim->may_write = false; /* hactl demote-cluster has ended */
    if (y->is_split) {
        enter(y, REJOINING);
        return;
    }
    const bool is_planned = s->site.last_lsn != 0 && site_wrote_last(s) &&
                            leader->core.pg.timeline == s->timeline &&
                            leader->pg.lsn > s->site.last_lsn;

    if (is_planned) {
        postgres_other_copy(y->other, leader);
    }
    if (is_planned && sim->acked_reign == s->site.follows_from - 1 &&
        !postgres_is_prefix(sim,
                            leader->pg.branch,
                            leader->pg.lsn,
                            sim->last_ack[sim->acked_reign].branch,
                            sim->last_ack[sim->acked_reign].lsn)) {
        sim_violation(sim, leader, "a write was acknowledged after the demotion's last record");
    }
    postgres_other_promote(y->other, is_planned ? 1 : 2 + SITE_TIMELINE_GAP, false);
    y->n_acks = sim->n_acks;
    enter(y, is_planned ? FOLLOWING : REJOINING);
}

static void
rejoin(struct story *y, struct sim_node *asked)
{
    const struct state *s = &asked->core.state;
    struct sim_node *leader = standby_leader(y->sim, s);
    const bool has_own_writes = y->n_acks != y->sim->n_acks && !y->sim->has_hidden_pauses;

    if (s->site.is_forced || !site_wrote_last(s)) {
        if (has_own_writes && !site_wrote_last(s) && !y->sim->is_site_forced) {
            sim_violation(y->sim, asked, "its writes are given up without an operator's force");
        }
        y->sim->is_site_forced = false;
        enter(y, FOLLOWING);
    } else if (leader != NULL && leader->core.rule == RULE_SITE_LACKS_WRITES) {
        y->sim->is_site_forced = true;
        type(y, leader, REQUEST_DEMOTE, true);
    }
}

static void
tick(struct story *y)
{
    struct sim *sim = y->sim;
    struct sim_node *asked = newest(sim);

    y->n_ticks++;
    if (y->other->pg.run == PG_RUN_UP && !y->other->pg.is_in_recovery) {
        postgres_other_write(y->other, 0x100);
    }
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (is_awake(n) && n->core.site.wish.is_asked && sim_below(sim, 5) == 0) {
            answer(y, n);
        }
        /* Once there are data, a member may start with any day's environment. */
        if (asked != NULL && asked->core.state.sysid != 0 && happens(y, 50)) {
            n->config.is_standby_of = !n->config.is_standby_of;
        }
    }
    if (asked == NULL || asked->core.state_index < y->index) {
        return;
    }
    y->index = asked->core.state_index;
    if (y->phase == FOLLOWING) {
        follow(y, &asked->core.state);
    } else if (y->phase == PROMOTING) {
        promote(y, asked);
    } else if (y->phase == WRITING) {
        write_here(y);
    } else if (y->phase == DEMOTING) {
        demote(y, asked);
    } else {
        rejoin(y, asked);
    }
}

static bool
all_follow(const struct story *y, char why[160])
{
    struct sim *sim = y->sim;
    struct sim_node *asked = newest(sim);
    const struct sim_node *leader = asked == NULL ? NULL : standby_leader(sim, &asked->core.state);

    (void)snprintf(why, 160, "phase %d, and no standby leader", y->phase);
    for (const struct sim_node *n = sim->nodes; leader != NULL && n < sim->nodes + sim->n; n++) {
        if (sim->is_member[n->self] && n->config.kind == MEMBER_DATABASE &&
            (y->phase != FOLLOWING || !n->pg.is_streaming || n->pg.branch != y->other->pg.branch ||
             strcmp(n->pg.upstream, n == leader ? OTHER_ADDRESS : leader->address) != 0)) {
            (void)snprintf(
                why, 160, "phase %d, node%u: %.120s", y->phase, n->self + 1U, n->core.why);
            return false;
        }
    }
    return leader != NULL;
}

bool
site_run(struct sim *sim, int64_t faults_end_at)
{
    struct story y = {.sim = sim, .other = &sim->nodes[sim->n]};
    struct person person = {0};
    char why[160] = "";

    REQUIRE(sim->n < SIM_NODES_MAX, "there is a place for the other site");
    sim->other_site = y.other;
    y.other->sim = sim;
    y.other->self = sim->n;
    (void)snprintf(y.other->address, sizeof y.other->address, "%s", OTHER_ADDRESS);
    postgres_other_begin(y.other);
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        n->config.is_standby_of = n->config.has_other_site = true;
    }
    while (sim->now < faults_end_at && sim_run(sim, sim->now + TICK_US)) {
        tick(&y);
    }
    faults_end(sim);
    while (sim->now < faults_end_at + SETTLE_US + 3 * sim->hangs_us &&
           sim_run(sim, sim->now + TICK_US)) {
        tick(&y);
        (void)operator_look(sim, &person, true);
        if (y.phase == WRITING && !y.is_split) {
            return true;
        }
        if (all_follow(&y, why)) {
            return false;
        }
    }
    sim_violation(sim, NULL, "the cluster does not follow the other site: %s", why);
    return false;
}
