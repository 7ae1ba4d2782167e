/* Networks in which many links are missing: rings, also with one-way links, and random ones. The
 * primary is then lost, crashes, is stopped, or is asked to switch over. Nobody may be appointed
 * who cannot reach a majority. In a ring of five databases, a successor must also serve within
 * seconds, which it does only if it gets its WAL over links that work. */
#include <string.h>

#include "tests/sim/faults.h"

#define SECOND (1000LL * SIM_MS)
#define LOOK_US (50LL * SIM_MS)
#define RING 5
#define SLOW_LEASE_MS 4000   /* the reports of links have changed when such a lease has run out */
#define DEAF_US (5 * SECOND) /* the governor waits so long for a standby that does not hear it */
#define ELECTION_US (3 * SECOND)
#define RETURN_US (4 * SECOND) /* less than a stalled fetch, or a failed appointment, would take */

enum blow { BLOW_LOSS = 0, BLOW_CRASH, BLOW_STOP, BLOW_SWITCHOVER, BLOW_COUNT };

static bool
is_ring(const struct sim *sim)
{
    return sim->seed % 2 == 0;
}

static bool
has_one_way_links(const struct sim *sim)
{
    return sim->seed % 4 != 0;
}

static bool
is_database(const struct sim_node *n)
{
    return n->config.kind == MEMBER_DATABASE;
}

/* ---- the oracle ---- */

static bool
reaches_majority(const struct sim *sim, unsigned a)
{
    unsigned n = 0;

    for (unsigned b = 0; b < sim->n; b++) {
        n += !sim->nodes[b].is_gone && sim_reaches_agent(sim, a, b) && sim_reaches_agent(sim, b, a);
    }
    return 2 * n > sim->n;
}

static const struct state *
newest_state(const struct sim *sim)
{
    const struct state *s = &sim->nodes[0].core.state;

    for (const struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        s = n->core.state.reign > s->reign ? &n->core.state : s;
    }
    return s;
}

/* A holder may appoint itself again after a restart, which is no choice of the governor. */
static void
watch(struct sim *sim, int64_t us)
{
    for (const int64_t end = sim->now + us; sim->now < end && !sim->is_broken;) {
        const uint64_t before = newest_state(sim)->holder;

        (void)sim_run(sim, sim->now + LOOK_US);
        const struct state *s = newest_state(sim);
        const struct member *m = s->holder == before ? NULL : state_member(s, s->holder);
        const struct sim_node *n = m == NULL ? NULL : sim_node_at(sim, m->address);

        if (n != NULL && !reaches_majority(sim, n->self)) {
            sim_violation(sim, n, "is appointed, but cannot reach a majority");
        }
    }
}

/* Synchronous commits may then still wait for a standby that has to be rewound. */
static void
expect_primary(struct sim *sim, int64_t within_us)
{
    for (const int64_t end = sim->now + within_us; sim->live_node < 0 && !sim->is_broken;) {
        watch(sim, LOOK_US);
        if (sim->now > end) {
            sim_violation(sim, NULL, "a ring has no primary for %lld s", within_us / SECOND);
        }
    }
}

/* ---- the faults ---- */

static void
cut(struct sim *sim, unsigned a, unsigned b)
{
    static const char *const WORDS[] = {
        "loses its link with", "loses its packets to", "cannot call the agent of"};
    const unsigned kind = sim_below(sim, !is_ring(sim) ? 3 : has_one_way_links(sim) ? 2 : 1);

    sim_trace(sim, &sim->nodes[a], "---- %s %s", WORDS[kind], sim->nodes[b].address);
    sim->cut[a][b] |= kind != 2;
    sim->cut[b][a] |= kind == 0;
    sim->is_agent_shut[a][b] |= kind == 2;
}

static void
cut_links(struct sim *sim)
{
    unsigned order[SIM_NODES_MAX] = {0};

    for (unsigned i = 0; i < sim->n; i++) {
        const unsigned k = sim_below(sim, i + 1);

        order[i] = order[k];
        order[k] = i;
    }
    for (unsigned i = 0; i < sim->n; i++) {
        for (unsigned k = i + 1; k < sim->n; k++) {
            const bool are_neighbours = k - i == 1 || k - i == sim->n - 1U;

            if (is_ring(sim) ? !are_neighbours : sim_below(sim, 3) == 0) {
                const bool is_forward = sim_below(sim, 2) == 0;

                cut(sim, order[is_forward ? i : k], order[is_forward ? k : i]);
            }
        }
    }
}

static struct sim_node *
find_leader(struct sim *sim)
{
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (n->is_on && n->core.raft.is_ready) {
            return n;
        }
    }
    return NULL;
}

/* In a ring, the operator names one of the two members that still have both neighbours. */
static void
name_a_primary(struct sim *sim, bool must_reach_majority)
{
    struct sim_node *leader = find_leader(sim);
    const unsigned first = sim_below(sim, sim->n);

    for (unsigned i = 0; leader != NULL && i < sim->n; i++) {
        const struct sim_node *n = &sim->nodes[(first + i) % sim->n];

        if (is_database(n) && !n->is_gone &&
            (!must_reach_majority || reaches_majority(sim, n->self))) {
            operator_switch_over(leader, n);
            return;
        }
    }
}

static void
lose_primary(struct sim *sim, struct sim_node *primary)
{
    const int64_t lease_us = (int64_t)sim->declaration.lease_ms * SIM_MS;

    lasting_lose(primary);
    watch(sim, lease_us);
    if (sim->declaration.failover == FAILOVER_DECLARED) {
        watch(sim, 10 * SECOND);
        name_a_primary(sim, is_ring(sim));
    }
    if (is_ring(sim)) {
        expect_primary(sim,
                       RETURN_US + (has_one_way_links(sim) ? DEAF_US : 0) +
                           (sim->declaration.failover == FAILOVER_AUTO ? ELECTION_US : 0));
    }
}

static void
strike(struct sim *sim, struct sim_node *primary)
{
    switch (is_ring(sim) && sim_below(sim, 2) == 0 ? BLOW_LOSS : sim_below(sim, BLOW_COUNT)) {
    case BLOW_LOSS:
        lose_primary(sim, primary);
        break;
    case BLOW_CRASH:
        postgres_write(primary, 3);
        postgres_stop_dirty(primary, -11, true);
        break;
    case BLOW_STOP:
        faults_stop_softly(primary);
        break;
    default:
        name_a_primary(sim, false);
        break;
    }
}

/* ---- a history ---- */

bool
sparse_run(struct sim *sim)
{
    (void)sim_run(sim, 15 * SECOND);
    for (unsigned i = 0; i < 60 && !faults_is_whole(sim); i++) {
        (void)sim_run(sim, sim->now + SECOND);
    }
    cut_links(sim);
    sim->commits.cuts_stay_since = sim->now;
    watch(sim, sim_between(sim, 8 * SECOND, 20 * SECOND));
    if (sim->live_node >= 0) {
        strike(sim, &sim->nodes[sim->live_node]);
    }
    watch(sim, 20 * SECOND);
    if (sim->live_node < 0 && !sim->is_broken) {
        operator_type_advice(sim);
        watch(sim, 10 * SECOND);
    }
    memset(sim->cut, 0, sizeof sim->cut);
    memset(sim->is_agent_shut, 0, sizeof sim->is_agent_shut);
    sim->commits.cuts_stay_since = 0;
    (void)lasting_bring_back(sim);
    return !sim->is_broken;
}

struct sim *
sparse_new(uint64_t seed)
{
    static const uint8_t SIZES[] = {3, 4, 5, 5, 5, 7};
    static const uint8_t MODES[] = {SYNC_OFF, SYNC_QUORUM, SYNC_ON, SYNC_STRICT};
    struct sim *sim = sim_make(seed);
    struct declaration *d = &sim->declaration;

    sim->on_fault = faults_on_event;
    sim->n = is_ring(sim) ? RING : SIZES[sim_below(sim, HA_COUNT_OF(SIZES))];
    sim->delay_max = 2 * SIM_MS;
    sim->has_guardian = sim->has_link_lists = true;
    d->lease_ms = is_ring(sim) && sim_below(sim, 2) == 0 ? 1000 : SLOW_LEASE_MS;
    d->failover = sim_below(sim, 3) != 0 ? FAILOVER_AUTO : FAILOVER_DECLARED;
    /* Under the last two modes, an election in a ring does not hear enough members (INV-9). */
    d->sync = MODES[sim_below(sim, is_ring(sim) ? 2 : HA_COUNT_OF(MODES))];
    const unsigned n_witnesses = is_ring(sim) ? 0 : sim_below(sim, (sim->n + 1U) / 2);

    for (unsigned i = 0; i < sim->n; i++) {
        struct sim_node *n = &sim->nodes[i];

        sim_init_node(sim, i);
        sim->is_member[i] = n->is_wanted = false;
        n->config.kind = i >= sim->n - n_witnesses ? MEMBER_WITNESS : MEMBER_DATABASE;
        n->config.lapse_ms = 20000;
        n->config.mile_bytes = SIM_MILE_ALL;
        n->config.mile_ms = 2000;
        faults_add_member(sim, n);
    }
    memcpy(d->primary, sim->nodes[0].address, HA_ADDRESS_MAX);
    return sim;
}
