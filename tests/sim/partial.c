/* Faults of single links and ports that stay. At a random moment only what a majority needs is
 * healed. Writes must then return, by themselves or by what the status offers, and the cluster must
 * come to rest. The primary is reset once more under the same faults, and at last it is lost for a
 * while, so that the ledger sees whether commits were given up. */
#include <string.h>

#include "store/state/sync.h"
#include "tests/sim/faults.h"

#define SECOND (1000LL * SIM_MS)
#define LOOK_US (100LL * SIM_MS)
#define LEASE_MS 2000
#define SICK_MS 10000
#define ONE_FAULT_US ((SICK_MS + 3LL * LEASE_MS) * SIM_MS)
#define OPERATOR_US (45 * SECOND) /* nobody types anything sooner */
#define COMMANDS_MAX 3
#define REST_FROM_US (60 * SECOND)

enum cut {
    CUT_LINK = 0,
    CUT_ONE_WAY,
    CUT_AGENT_LINK,
    CUT_AGENT_IN,
    CUT_AGENT_OUT,
    CUT_POSTGRES_LINK,
    CUT_POSTGRES_IN,
    CUT_POSTGRES_OUT,
    CUT_COUNT,
};

static const char *const CUTS[CUT_COUNT] = {
    [CUT_LINK] = "loses its link with",
    [CUT_ONE_WAY] = "loses its packets to",
    [CUT_AGENT_LINK] = "cannot call the agent of",
    [CUT_AGENT_IN] = "closes its agent's port",
    [CUT_AGENT_OUT] = "can call no agent",
    [CUT_POSTGRES_LINK] = "cannot call the PostgreSQL of",
    [CUT_POSTGRES_IN] = "closes PostgreSQL's port",
    [CUT_POSTGRES_OUT] = "can call no PostgreSQL",
};

static void
pass(struct sim *sim, int64_t us)
{
    (void)sim_run(sim, sim->now + us);
}

static bool
is_database(const struct sim *sim, unsigned i)
{
    return sim->nodes[i].config.kind == MEMBER_DATABASE;
}

/* ---- the faults ---- */

static void
cut(struct sim *sim, enum cut kind, unsigned a, unsigned b)
{
    const bool is_pair = kind == CUT_LINK || kind == CUT_ONE_WAY || kind == CUT_AGENT_LINK ||
                         kind == CUT_POSTGRES_LINK;

    sim_trace(sim, &sim->nodes[a], "---- %s %s", CUTS[kind], is_pair ? sim->nodes[b].address : "");
    sim->cut[a][b] |= kind == CUT_LINK || kind == CUT_ONE_WAY;
    sim->cut[b][a] |= kind == CUT_LINK;
    for (unsigned k = 0; k < sim->n; k++) {
        if (k != a) {
            sim->is_agent_shut[k][a] |= kind == CUT_AGENT_IN;
            sim->is_agent_shut[a][k] |= kind == CUT_AGENT_OUT || (kind == CUT_AGENT_LINK && k == b);
            sim->is_postgres_shut[k][a] |= kind == CUT_POSTGRES_IN;
            sim->is_postgres_shut[a][k] |=
                kind == CUT_POSTGRES_OUT || (kind == CUT_POSTGRES_LINK && k == b);
        }
    }
}

static int
leader_of(const struct sim *sim)
{
    int leader = -1;

    for (const struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (n->is_on && n->core.raft.is_ready &&
            (leader < 0 || n->core.raft.term > sim->nodes[leader].core.raft.term)) {
            leader = n->self;
        }
    }
    return leader;
}

/* The primary and Raft's leader are hit more often than the others. */
static unsigned
draw_node(struct sim *sim)
{
    const unsigned chance = sim_below(sim, 3);
    const int wanted = chance == 0 ? sim->live_node : chance == 1 ? leader_of(sim) : -1;

    return wanted >= 0 ? (unsigned)wanted : sim_below(sim, sim->n);
}

static void
draw_cut(struct sim *sim)
{
    const unsigned a = draw_node(sim);
    const unsigned b = draw_node(sim);

    cut(sim, (enum cut)sim_below(sim, CUT_COUNT), a, b != a ? b : (a + 1) % sim->n);
}

static void
heal(struct sim *sim, unsigned members)
{
    for (unsigned a = 0; a < sim->n; a++) {
        for (unsigned b = 0; b < sim->n; b++) {
            if ((members >> a & members >> b & 1) != 0) {
                sim->cut[a][b] = 0;
                sim->is_agent_shut[a][b] = sim->is_postgres_shut[a][b] = false;
            }
        }
    }
}

/* ---- what a majority is owed ---- */

static bool
is_sound(const struct sim *sim, unsigned members)
{
    for (unsigned a = 0; a < sim->n; a++) {
        for (unsigned b = 0; b < sim->n; b++) {
            if ((members >> a & members >> b & 1) != 0 &&
                (!sim_reaches_agent(sim, a, b) || (is_database(sim, a) && is_database(sim, b) &&
                                                   !sim_reaches_postgres(sim, a, b)))) {
                return false;
            }
        }
    }
    return true;
}

static bool
has_copies(const struct sim *sim, unsigned members)
{
    const uint8_t mode = sim->declaration.sync;
    unsigned n_all = 0;
    unsigned n = 0;

    for (unsigned i = 0; i < sim->n; i++) {
        n_all += is_database(sim, i);
        n += is_database(sim, i) && (members >> i & 1) != 0;
    }
    return 2 * sync_size(members) > sim->n && n >= (mode == SYNC_QUORUM   ? n_all / 2 + 1
                                                    : mode == SYNC_STRICT ? 2
                                                                          : 1);
}

static bool
are_writes_owed(const struct sim *sim)
{
    for (unsigned members = 1; members < 1U << sim->n; members++) {
        if (has_copies(sim, members) && is_sound(sim, members)) {
            return true;
        }
    }
    return false;
}

static void
heal_a_majority(struct sim *sim)
{
    unsigned members = 0;

    while (!has_copies(sim, members)) {
        members |= 1U << sim_below(sim, sim->n);
    }
    sim_trace(sim, NULL, "---- the members of the mask %#x reach each other", members);
    heal(sim, members);
}

/* A port that is closed to all members is closed to clients too. Only a standby that the primary
 * hears can report that. */
static bool
is_open_to_clients(const struct sim *sim, unsigned i)
{
    bool is_reported = false;

    for (unsigned k = 0; k < sim->n; k++) {
        if (k != i && !sim->is_postgres_shut[k][i]) {
            return true;
        }
        is_reported |= k != i && is_database(sim, k) && sim_reaches_agent(sim, k, i);
    }
    return !is_reported;
}

/* A successor is still in the synchronous set, and is out of reach with another member of it. The
 * two may alone have a commit (INV-9). */
static bool
may_two_have_committed(const struct sim *sim)
{
    const int leader = leader_of(sim);
    const struct state *s = leader < 0 ? NULL : &sim->nodes[leader].core.state;
    uint64_t cut_off = 0;

    for (unsigned i = 0; s != NULL && i < sim->n; i++) {
        if (!is_sound(sim, 1U << leader | 1U << i)) {
            cut_off |= sync_bit(s, sim->nodes[i].saved.id) & s->sync_set;
        }
    }
    return sync_size(cut_off) >= 2 && (cut_off & sync_bit(s, s->holder)) != 0;
}

/* Under such a policy no fault of the network needs a person. Of five members, several faults can
 * leave the primary some standbys, but too few: docs/limits.md. */
static bool
is_unattended(const struct sim *sim)
{
    const struct core *primary = sim->live_node < 0 ? NULL : &sim->nodes[sim->live_node].core;

    return sim->declaration.failover == FAILOVER_AUTO && sim->declaration.sync == SYNC_QUORUM &&
           !(sim->n == 5 &&
             (primary != NULL ? primary->sync.n_streaming == 1 : may_two_have_committed(sim)));
}

/* Runs until writes have worked for three leases on end, and returns how long they did not. */
static int64_t
await_writes(struct sim *sim, bool *was_helped)
{
    const int64_t begin = sim->now;
    int64_t failed_at = begin;
    int64_t helped_at = begin;
    unsigned n_commands = 0;

    while (!sim->is_broken && sim->now - failed_at < 3LL * LEASE_MS * SIM_MS) {
        const uint64_t n_acks = sim->n_acks;

        pass(sim, LOOK_US);
        if (sim->n_acks != n_acks && is_open_to_clients(sim, sim->acked_node)) {
            continue;
        }
        failed_at = sim->now;
        if (sim->now - helped_at < OPERATOR_US) {
            continue;
        }
        helped_at = sim->now;
        *was_helped = true;
        if (is_unattended(sim)) {
            sim_violation(sim, NULL, "writes do not return under auto and quorum");
        } else if (++n_commands > COMMANDS_MAX) {
            sim_violation(sim, NULL, "writes do not return by what the status offers");
        } else {
            operator_type_advice(sim);
        }
    }
    return failed_at - begin;
}

static void
expect_rest(struct sim *sim, int64_t from)
{
    (void)sim_run(sim, from > sim->now ? from : sim->now + SECOND);
    const int leader = leader_of(sim);
    const uint64_t term = leader < 0 ? 0 : sim->nodes[leader].core.raft.term;
    const uint64_t reign = sim->acked_reign;

    pass(sim, 25 * SECOND);
    if (leader < 0 || leader_of(sim) != leader || sim->nodes[leader].core.raft.term != term ||
        sim->acked_reign != reign) {
        sim_violation(sim, NULL, "the primary or Raft's leader still changes after a minute");
    }
}

/* ---- a history ---- */

static void
draw_many_faults(struct sim *sim)
{
    for (unsigned n = 2 + sim_below(sim, 4); n > 0; n--) {
        struct sim_node *node = &sim->nodes[draw_node(sim)];

        draw_cut(sim);
        if (sim_below(sim, 6) == 0 && node->is_on) {
            agent_die(node, true);
        }
        pass(sim, sim_between(sim, 0, 5 * SECOND));
    }
    heal_a_majority(sim);
}

static void
expect_progress(struct sim *sim, bool is_one_fault)
{
    const int64_t begin = sim->now;
    bool was_helped = false;
    const int64_t gap_us = await_writes(sim, &was_helped);

    if (is_one_fault && is_unattended(sim) && gap_us > ONE_FAULT_US) {
        sim_violation(sim, NULL, "one fault stops writes for %lld ms", (long long)gap_us / SIM_MS);
    }
    if (sim_below(sim, 4) == 0) {
        expect_rest(sim, (was_helped ? sim->now : begin) + REST_FROM_US);
    }
    if (sim->live_node >= 0 && sim_below(sim, 2) == 0) {
        agent_die(&sim->nodes[sim->live_node], true);
        (void)await_writes(sim, &was_helped);
    }
}

bool
partial_run(struct sim *sim)
{
    const bool is_one_fault = sim_below(sim, 3) != 0;

    pass(sim, 15 * SECOND);
    for (unsigned i = 0; i < 60 && !faults_is_whole(sim); i++) {
        pass(sim, SECOND);
    }
    if (is_one_fault) {
        draw_cut(sim);
    } else {
        draw_many_faults(sim);
    }
    sim->commits.cuts_stay_since = sim->now;
    if (are_writes_owed(sim)) {
        expect_progress(sim, is_one_fault);
    }
    if (sim->live_node >= 0 && sim_below(sim, 2) == 0) {
        pass(sim, 10 * SECOND);
        lasting_lose(&sim->nodes[sim->acked_node]);
        pass(sim, 10 * SECOND);
    }
    heal(sim, ~0U);
    sim->commits.cuts_stay_since = 0;
    (void)lasting_bring_back(sim);
    return !sim->is_broken;
}

struct sim *
partial_new(uint64_t seed)
{
    static const uint8_t MODES[] = {SYNC_OFF, SYNC_ON, SYNC_QUORUM, SYNC_QUORUM, SYNC_STRICT};
    struct sim *sim = sim_make(seed);
    struct declaration *d = &sim->declaration;

    sim->on_fault = faults_on_event;
    sim->n = sim_below(sim, 6) == 0 ? 5 : 3;
    sim->delay_max = 2 * SIM_MS;
    sim->has_guardian = sim->has_link_lists = true;
    d->lease_ms = LEASE_MS;
    d->failover = sim_below(sim, 3) != 0 ? FAILOVER_AUTO : FAILOVER_DECLARED;
    d->sync = MODES[sim_below(sim, HA_COUNT_OF(MODES))];
    d->max_lag = SIM_MAX_LAG;
    const bool has_witness = sim->n == 3 && sim_below(sim, 3) == 0;

    for (unsigned i = 0; i < sim->n; i++) {
        struct sim_node *n = &sim->nodes[i];

        sim_init_node(sim, i);
        sim->is_member[i] = n->is_wanted = false;
        n->config.kind = has_witness && i == 2 ? MEMBER_WITNESS : MEMBER_DATABASE;
        n->config.lapse_ms = 20000;
        n->config.sick_ms = SICK_MS;
        n->config.mile_bytes = SIM_MILE_ALL;
        n->config.mile_ms = 2000;
        faults_add_member(sim, n);
    }
    memcpy(d->primary, sim->nodes[0].address, HA_ADDRESS_MAX);
    return sim;
}
