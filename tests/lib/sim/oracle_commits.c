/*
 * S2 with true time. The oracle has every acknowledged commit and sees every disk. It judges each
 * appointment by what the others have, and each opened reign by what its holder was chosen for.
 * Whether a loss was agreed to is for tests/lib/ledger.h to say.
 */
#include "tests/lib/sim/sim.h"

#define LOOK_US (20 * SIM_MS)
#define HEARD_US (1500LL * SIM_MS) /* after so long everybody knows of a member */

static bool
has(const struct sim *sim, struct sim_place data, struct sim_place commit)
{
    return postgres_is_prefix(sim, data.branch, data.lsn, commit.branch, commit.lsn);
}

static struct sim_place
data_of(const struct sim_node *n)
{
    return n->pg.given.lsn > n->pg.lsn ? n->pg.given : (struct sim_place){n->pg.branch, n->pg.lsn};
}

/* The newest acknowledged commit in these data that is on the newest recorded timeline. */
static struct sim_place
newest_in(const struct sim *sim, const struct state *s, struct sim_place data)
{
    const struct sim_commits *c = &sim->commits;

    for (unsigned i = c->n; i > 0 && c->n - i < SIM_COMMITS_MAX; i--) {
        const struct sim_place commit = c->acked[(i - 1) % SIM_COMMITS_MAX];

        if (sim->branches[commit.branch].timeline == s->timeline && has(sim, data, commit)) {
            return commit;
        }
    }
    return (struct sim_place){0};
}

bool
commits_lacks(const struct sim_node *n, struct sim_place commit)
{
    return commit.lsn != 0 && !has(n->sim, data_of(n), commit);
}

static bool
is_disturbed(const struct sim *sim, const struct sim_node *n)
{
    for (unsigned k = 0; k < sim->n; k++) {
        if (!sim_reaches_agent(sim, n->self, k) || sim->is_postgres_shut[n->self][k]) {
            return true;
        }
    }
    return n->agent_frozen_until > sim->now || n->node_frozen_until > sim->now ||
           n->slow_disk_until > sim->now || n->n_disk_bad != 0;
}

void
commits_look(struct sim *sim)
{
    struct sim_commits *c = &sim->commits;
    bool is_any_on = false;

    if (sim->now - c->looked_at < LOOK_US) {
        return;
    }
    c->looked_at = sim->now;
    for (const struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (is_disturbed(sim, n) || sim->lose_percent != 0 || sim->delay_max > 10 * SIM_MS) {
            c->disturbed_at = sim->now;
        }
        is_any_on = is_any_on || n->is_on;
    }
    c->all_down_at = is_any_on ? c->all_down_at : sim->now;
}

void
commits_on_ack(struct sim_node *n, uint64_t lsn)
{
    struct sim_commits *c = &n->sim->commits;

    c->acked[c->n++ % SIM_COMMITS_MAX] = (struct sim_place){n->pg.branch, lsn};
}

/* Its WAL could be had: the governor hears it, and its server is a standby or can become one. */
static bool
is_reachable(const struct sim_node *governor, const struct sim_node *n)
{
    const struct sim *sim = n->sim;
    const struct member *m = state_member_at(&governor->core.state, n->address);

    return n->is_on && !n->is_ending && !core_is_stopping(&n->core) && m != NULL &&
           m->id == n->core.durable.id && n->pg.sysid == governor->core.state.sysid &&
           n->core.durable.era == sim->era &&
           mono_sub(n->core.now, n->core.started_at) * SIM_MS >= HEARD_US &&
           n->core.raft.leader == governor->core.durable.id &&
           sim->now - sim->commits.disturbed_at >= HEARD_US &&
           (n->pg.data == PG_DATA_PRIMARY || n->pg.data == PG_DATA_STANDBY) &&
           !n->ails[AIL_UNREADABLE] && n->core.server.start_failures == 0 && !n->is_kill_stuck &&
           !n->pg.has_unread_wal && !n->pg.is_fresh_copy && n->pg.bad_wal_lsn == 0 &&
           n->pg.reset_lsn == 0 && n->core.durable.parted_lsn == 0;
}

/* With HA_LAST_MILE an operator limits what a failover takes from a primary that has crashed. */
static bool
is_waived(const struct sim_node *n, const struct state *s)
{
    return n->core.durable.id == state_timeline_writer(s) && n->config.mile_bytes < SIM_MILE_ALL &&
           (n->pg.run != PG_RUN_UP || !n->pg.is_in_recovery ||
            n->sim->now - n->pg.delayed_at < HEARD_US);
}

static void
check_best_copy(struct sim_node *governor, const struct sim_node *to)
{
    struct sim *sim = governor->sim;
    const struct state *s = &governor->core.state;

    for (const struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (n != to && is_reachable(governor, n) && !is_waived(n, s) &&
            commits_lacks(to, newest_in(sim, s, (struct sim_place){n->pg.branch, n->pg.lsn}))) {
            sim_violation(sim,
                          governor,
                          "S2: appoints node%u, which lacks a commit that node%u has",
                          to->self + 1U,
                          n->self + 1U);
        }
    }
}

/* The whole cluster has been down, and the last primary still has time to return. */
static bool
is_yet_to_return(const struct sim_node *governor, struct sim_place commit)
{
    struct sim *sim = governor->sim;
    const struct state *s = &governor->core.state;
    const struct member *m = state_member(s, s->holder);
    const struct sim_node *last = m == NULL ? NULL : sim_node_at(sim, m->address);

    if (last == NULL || last->is_on || last->core.durable.id != m->id || !s->is_opened ||
        commits_lacks(last, commit) || last->booted_at > sim->commits.all_down_at) {
        return false;
    }
    return sim->now - sim->commits.all_down_at < governor->config.boot_grace_ms * SIM_MS / 2 &&
           sim->commits.disturbed_at < sim->commits.all_down_at;
}

static void
check_grace(const struct sim_node *governor, const struct sim_node *to)
{
    struct sim *sim = governor->sim;
    const uint64_t reign = governor->core.state.opened_reign;
    const struct sim_place last = {sim->last_ack[reign].branch, sim->last_ack[reign].lsn};

    if (commits_lacks(to, last) && is_yet_to_return(governor, last)) {
        sim_violation(sim, to, "S2: is appointed without a commit, within HA_BOOT_GRACE_MS");
    }
}

void
commits_on_appoint(struct sim_node *governor, const struct command *command)
{
    struct sim *sim = governor->sim;
    const struct state *s = &governor->core.state;
    const struct sim_node *to = sim_node_at(sim, state_member(s, command->appoint.holder)->address);

    /* What the log will refuse, or a member that has changed since its status, proves nothing. */
    if (s->opened_reign == 0 || s->site.changes != 0 || s->era != sim->era || to == NULL ||
        s->sync_epoch != sim->record.sync_epoch || to->pg.sysid != s->sysid ||
        to->pg.run != PG_RUN_UP || sim->live_node >= 0 || sim->has_hidden_pauses) {
        return;
    }
    if (!state_is_accepting(s)) {
        check_best_copy(governor, to);
    }
    if (command->appoint.consent == CONSENT_POLICY) {
        check_grace(governor, to);
    }
    sim->commits.owed = newest_in(sim, s, (struct sim_place){to->pg.branch, to->pg.lsn});
    sim->commits.owed_by = to->core.durable.id;
    sim->commits.owed_reign = command->appoint.reign;
}

void
commits_on_state(struct sim_node *n, const struct state *s)
{
    struct sim_commits *c = &n->sim->commits;

    if (s->holder == 0 && s->reign > c->accepted_reign) {
        c->accepted_reign = s->reign;
    }
    if (s->is_opened && s->reign == c->owed_reign && s->holder == c->owed_by &&
        s->fork_lsn < c->owed.lsn) {
        c->owed_by = 0;
        sim_violation(n->sim, n, "S2: a reign is opened short of what its holder was chosen for");
    }
}
