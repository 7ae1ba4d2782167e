/*
 * What must hold, looked at with true time: S1, reigns, the log, the disk before the word, the
 * wipe interlock, and in the end one primary that all follow.
 */
#include <stdio.h>
#include <string.h>

#include "agent/core/view/damage.h"
#include "store/state/voters.h"
#include "tests/lib/sim/sim.h"

/* ---- eras ---- */

/* Until it meets the survivor of a force, nothing is guaranteed of it (docs/internals/protocol.md,
 * 7). */
static bool
is_left_out(const struct sim_node *n)
{
    return n->core.durable.era != n->sim->era;
}

void
oracle_on_force(struct sim_node *n)
{
    struct sim *sim = n->sim;

    sim->era = n->core.durable.era;
    memset(sim->entry_at, 0, sizeof sim->entry_at);
    memset(sim->state_at, 0, sizeof sim->state_at);
    memset(sim->leader_of, 0, sizeof sim->leader_of);
    memset(sim->holder_of, 0, sizeof sim->holder_of);
    memset(sim->last_ack, 0, sizeof sim->last_ack);
    memset(&sim->record, 0, sizeof sim->record);
    memset(sim->versions, 0, sizeof sim->versions);
    memset(&sim->commits, 0, sizeof sim->commits);
    sim->acked_version = 0;
    sim->sync_ack.lsn = 0;
    sim->acked_reign = 0;
    n->max_reign = 0;
}

/* ---- Raft ---- */

static uint64_t
hash(const void *bytes, size_t len)
{
    const uint8_t *at = bytes;
    uint64_t h = 0xcbf29ce484222325u;

    for (size_t i = 0; i < len; i += sizeof h) {
        uint64_t word = 0;

        if (len - i >= sizeof word) {
            memcpy(&word, at + i, sizeof word);
        } else {
            memcpy(&word, at + i, len - i);
        }
        h = (h ^ word) * 0x100000001b3u;
        h ^= h >> 32;
    }
    return h | 1;
}

void
oracle_on_apply(struct sim_node *n, uint64_t index, const void *bytes, size_t len)
{
    struct sim *sim = n->sim;
    const uint64_t h = hash(bytes, len);

    if (is_left_out(n)) {
        return;
    }
    REQUIRE(index < SIM_INDEX_MAX, "the table of entries is large enough");
    if (sim->entry_at[index] != 0 && sim->entry_at[index] != h) {
        sim_violation(sim,
                      n,
                      "applies another command at %llu than was applied there before",
                      (unsigned long long)index);
    }
    sim->entry_at[index] = h;
}

void
oracle_on_view(struct sim_node *n, const struct raft_view *view)
{
    struct sim *sim = n->sim;
    const uint64_t id = n->core.durable.id;

    /* A leader that begins again has dropped the id under which it leads. */
    if (view->role != RAFT_ROLE_LEADER || is_left_out(n) || n->core.is_forgetting) {
        return;
    }
    REQUIRE(view->term < SIM_TERMS_MAX, "the table of terms is large enough");
    if (sim->leader_of[view->term] != 0 && sim->leader_of[view->term] != id) {
        sim_violation(sim, n, "term %llu has two leaders", (unsigned long long)view->term);
    }
    if (sim->leader_of[view->term] == 0) {
        sim_trace(sim, n, "leads Raft in term %llu", (unsigned long long)view->term);
    }
    sim->leader_of[view->term] = id;
}

/* The replicated state is the same on every member behind the same entry, whatever its version. */
static void
check_equal(struct sim_node *n, const struct state *state, uint64_t index)
{
    const uint64_t h = hash(state, sizeof *state);

    REQUIRE(index < SIM_INDEX_MAX, "the table of entries is large enough");
    if (n->sim->state_at[index] != 0 && n->sim->state_at[index] != h) {
        sim_violation(
            n->sim, n, "has another state than others behind %llu", (unsigned long long)index);
    }
    n->sim->state_at[index] = h;
}

void
oracle_on_state(struct sim_node *n, const struct state *state, uint64_t index)
{
    struct sim *sim = n->sim;

    versions_on_state(n, state);
    if (is_left_out(n) || state->era != sim->era) {
        return;
    }
    check_equal(n, state, index);
    REQUIRE(state->reign < SIM_REIGNS_MAX, "the table of reigns is large enough");
    if (state->reign < n->max_reign) {
        sim_violation(sim,
                      n,
                      "reign %llu after reign %llu",
                      (unsigned long long)state->reign,
                      (unsigned long long)n->max_reign);
    }
    n->max_reign = state->reign;
    if (state->reign == 0) {
        return;
    }
    if (sim->holder_of[state->reign] != 0 && sim->holder_of[state->reign] != state->holder) {
        sim_violation(sim, n, "reign %llu has two holders", (unsigned long long)state->reign);
    }
    if (sim->holder_of[state->reign] == 0) {
        sim->sync_count_of[state->reign] = state->sync_count;
    }
    sim->holder_of[state->reign] = state->holder;
    oracle_on_record(n, state);
    commits_on_state(n, state);
    words_on_state(n, state);
}

/* ---- the disk before the word ---- */

void
oracle_on_load(struct sim_node *n, const struct durable *d)
{
    const struct durable *s = &n->saved;
    const bool has_forgotten = d->id == 0 && d->cluster_id != 0; /* it was removed */

    if (n->has_saved && d->era == s->era &&
        (d->promised_reign < s->promised_reign || d->opened_reign < s->opened_reign ||
         (d->nonce != s->nonce && !has_forgotten) || d->released_reign < s->released_reign ||
         d->boots < s->boots)) {
        sim_violation(n->sim, n, "the disk forgot what durable_save() said was safe");
    }
    /* Its clock may have begun again meanwhile: a millisecond is lost by rounding at either end. */
    if (n->has_saved &&
        sim_true_at(n, sim_local_ms(n) + d->promised_ms) + 2 * SIM_MS < n->promised_until) {
        sim_violation(n->sim, n, "INV-1: the quiet time after a start covers no promise of before");
    }
}

static void
check_send(struct sim_node *n, const struct message *m)
{
    const struct durable *disk = &n->saved;

    if (m->type == MESSAGE_LEASE_GRANT && (disk->promised_reign != m->lease_grant.reign ||
                                           disk->promised_holder != m->lease_grant.holder)) {
        sim_violation(n->sim,
                      n,
                      "grants reign %llu before its disk names it",
                      (unsigned long long)m->lease_grant.reign);
    }
    if (m->type == MESSAGE_STATUS) {
        mile_check_offer(n, &m->status.mile_offer);
    }
    if (m->type != MESSAGE_RELEASE) {
        return;
    }
    if (disk->released_reign < m->release.reign) {
        sim_violation(n->sim, n, "releases a reign before its disk says so");
    }
    if (n->pg.run != PG_RUN_STOPPED && n->pg.data == PG_DATA_PRIMARY) {
        sim_violation(n->sim, n, "INV-5: releases while PostgreSQL runs");
    }
}

/* The wipe interlock: another's reign was seen open, and its primary has served. */
static void
check_clone(struct sim_node *n, const char *from)
{
    struct sim *sim = n->sim;
    const struct state *s = &n->core.state;
    const struct member *holder = state_member(s, s->holder);
    const struct sim_node *source = sim_node_at(sim, from);

    if (n->pg.data == PG_DATA_EMPTY) {
        return;
    }
    if (state_is_following(s)) {
        if (!s->is_opened || s->is_vacant || core_self(&n->core)->rebuild != s->reign ||
            (source == sim->other_site) != core_is_holder(&n->core) || n->pg.sysid != s->sysid) {
            sim_violation(sim, n, "a standby cluster's data are copied over without the interlock");
        }
        return;
    }
    if (!s->is_opened || s->is_vacant || holder == NULL ||
        (strcmp(holder->address, from) != 0 &&
         (source == NULL || !(source->config.is_clonefrom || damage_is_at_holder(&n->core)))) ||
        s->holder == n->core.durable.id || s->reign >= SIM_REIGNS_MAX ||
        !sim->has_served[s->reign] || n->pg.run != PG_RUN_STOPPED || n->pg.sysid != s->sysid) {
        sim_violation(sim, n, "data are copied over without the conditions of the interlock");
    }
}

static void
check_pg(struct sim_node *n, const struct effect *e)
{
    const int64_t now = sim_local_ms(n);

    if (e->pg.op == PG_OP_CLONE) {
        check_clone(n, e->pg.from);
    }
    if (e->pg.op == PG_OP_FOLLOW || e->pg.op == PG_OP_START_STANDBY) {
        oracle_check_follow(n, e->pg.from);
    }
    if ((e->pg.op == PG_OP_START_PRIMARY || e->pg.op == PG_OP_PROMOTE) &&
        (n->pg.page_deadline_ms <= now || n->pg.page_reign != n->core.state.reign)) {
        sim_violation(n->sim, n, "INV-1: a primary is made without a lease in hand");
    }
    if (e->pg.op == PG_OP_INITDB && n->core.state.sysid != 0) {
        sim_violation(n->sim, n, "initdb in a cluster that has data");
    }
}

/* W, in true time: each promise that a lease rests on outlasts it by the time of a kill.
 * A promotion would hide an overlap of some hundred ms. */
static void
check_promises(struct sim_node *n, const struct effect *e)
{
    struct sim *sim = n->sim;
    const struct lease_question *q = lease_answered(&n->core.lease, &n->core.state, false);
    const int64_t end = sim_true_at(n, e->lease.deadline.ms) + LEASE_KILL_MS * SIM_MS;

    for (uint32_t k = 0; q != NULL && !sim->has_hidden_pauses && k < q->n_granted; k++) {
        for (const struct sim_node *g = sim->nodes; g < sim->nodes + sim->n; g++) {
            const struct promise *p = &g->core.promise;

            if (g->is_on && g->core.durable.id == q->granted[k] &&
                q->sent_at.ms == e->lease.sent_at.ms && sim_true_at(g, p->until.ms) < end &&
                sim_true_at(g, p->quiet_until.ms) < end) {
                sim_violation(sim, n, "S1: its lease outlasts the promise of node%u", g->self + 1U);
            }
        }
    }
}

/* Counted again, from the kinds alone: no lease rests on less than its share of the voters. */
static void
check_quorum(struct sim_node *n)
{
    const struct state *s = &n->core.state;
    const struct lease_question *q = lease_answered(&n->core.lease, s, false);
    unsigned n_voters = 0;
    unsigned n_granted = 0;

    for (const struct member *m = s->members; q != NULL && m < s->members + HA_MEMBER_SLOTS; m++) {
        const bool votes = m->id != 0 && m->left == 0 && m->kind != MEMBER_READER;

        n_voters += votes;
        n_granted += votes && lease_has_granted(q, m->id);
    }
    if (n_voters > 2 && 2 * n_granted <= n_voters) {
        sim_violation(n->sim, n, "S1: a lease rests on %u of %u voters", n_granted, n_voters);
    }
}

/* The agent learns of its server's death only with the next facts. */
static bool
is_kill_stuck_for_agent(const struct sim_node *n)
{
    return n->is_kill_stuck ||
           (n->core.ending.is_stuck && n->pg.run == PG_RUN_STOPPED && n->is_facts_due);
}

void
oracle_on_effect(struct sim_node *n, const struct effect *e)
{
    if (e->type == EFFECT_SEND) {
        check_send(n, &e->send.message);
    } else if (e->type == EFFECT_LEASE && e->lease.deadline.ms != 0) {
        if (n->saved.opened_reign != e->lease.reign) {
            sim_violation(n->sim, n, "a lease counts before its opening is on disk");
        }
        check_promises(n, e);
        if (n->sim->has_readers) {
            check_quorum(n);
        }
        if (state_is_following(&n->core.state)) {
            sim_violation(n->sim, n, "INV-13: the fence of a standby leader is opened");
        }
    } else if (e->type == EFFECT_PROPOSE && e->propose.type == COMMAND_APPOINT) {
        commits_on_appoint(n, &e->propose);
        words_on_appoint(n, &e->propose);
    } else if (e->type == EFFECT_LOG) {
        n->sim->has_fired[e->log.rule] = true;
    } else if (e->type == EFFECT_PG) {
        check_pg(n, e);
    } else if (e->type == EFFECT_EXIT && e->exit.status != 0 && !n->is_disk_hurt &&
               !is_kill_stuck_for_agent(n) && !versions_refuse(n)) {
        sim_violation(n->sim, n, "ends itself: %s", e->exit.why);
    }
}

/* ---- S1 ---- */

/* In true time acknowledgements only ever move on to a newer reign, and a reign has one node. */
static bool
is_ack_out_of_turn(const struct sim *sim, const struct sim_node *n, uint64_t reign)
{
    if (reign == sim->acked_reign) {
        return sim->acked_node != n->self;
    }
    /* A pause that no clock shows is survived by what was synchronous before. */
    return reign < sim->acked_reign &&
           (!sim->has_hidden_pauses || sim->sync_count_of[sim->acked_reign] != 0);
}

void
oracle_on_ack(struct sim_node *n, uint64_t lsn)
{
    struct sim *sim = n->sim;
    const uint64_t reign = n->pg.page_reign;

    if (is_left_out(n)) {
        return;
    }
    sim->n_acks++;
    upgrade_check_ack(n);
    if (sim->other_site != NULL && !sim->may_write && !sim->has_hidden_pauses) {
        sim_violation(sim, n, "INV-13: a cluster that follows acknowledges a write");
    }
    if (is_ack_out_of_turn(sim, n, reign)) {
        sim_violation(sim,
                      n,
                      "S1: a write is acknowledged under reign %llu after node%u did under %llu",
                      (unsigned long long)reign,
                      sim->acked_node + 1U,
                      (unsigned long long)sim->acked_reign);
    }
    REQUIRE(reign < SIM_REIGNS_MAX, "the table of reigns is large enough");
    sim->acked_reign = reign;
    sim->acked_node = n->self;
    sim->last_ack[reign].branch = n->pg.branch;
    sim->last_ack[reign].lsn = lsn;
    SIM_OBSERVE(sim, on_ack, n, lsn);
    commits_on_ack(n, lsn);
    if (sim->record.sync_count != 0) {
        sim->sync_ack.branch = n->pg.branch;
        sim->sync_ack.lsn = lsn;
        sim->n_sync_acks++;
        oracle_check_known(n);
    }
}

/* INV-9: who is chosen where commits were synchronous has every one that was acknowledged. A node
 * that was frozen in the middle of its promotion ends it under a reign that is over; that it
 * acknowledges nothing then, S1 watches. */
static void
check_synchronous(struct sim_node *n, const struct state *s)
{
    const struct sim *sim = n->sim;

    if (sim->acked_reign <= s->reign && sim->sync_count_of[s->reign] != 0 &&
        sim->sync_ack.lsn != 0 &&
        !postgres_is_prefix(
            sim, n->pg.branch, n->pg.lsn, sim->sync_ack.branch, sim->sync_ack.lsn)) {
        sim_violation(n->sim, n, "INV-9: is promoted without a write that was acknowledged");
    }
}

/* A successor by plan has every write that was acknowledged before. */
void
oracle_on_promoted(struct sim_node *n)
{
    struct sim *sim = n->sim;
    const struct state *s = &n->core.state;
    const struct reign_row *row = state_reign(s, s->reign);
    const uint64_t before = s->reign - 1;

    SIM_OBSERVE(sim, on_promoted, n);
    if (!n->is_on || is_left_out(n) || row == NULL || s->reign == 0 ||
        s->holder != n->core.durable.id) {
        return;
    }
    sim_trace(sim, n, "is promoted to timeline %u", sim->branches[n->pg.branch].timeline);
    if (n->pg.lsn < s->position.appointed_lsn) {
        return; /* that this reign is never opened, oracle_commits.c watches */
    }
    check_synchronous(n, s);
    mile_check_promoted(n, row);
    if (strcmp(row->why, "the cluster is promoted") == 0 && sim->site_last.lsn != 0 &&
        !postgres_is_prefix(
            sim, n->pg.branch, n->pg.lsn, sim->site_last.branch, sim->site_last.lsn)) {
        sim_violation(sim, n, "a switchover between the sites lost acknowledged writes");
    }
    if ((strcmp(row->why, "handover") == 0 ||
         strcmp(row->why, "planned shutdown of the primary") == 0) &&
        sim->last_ack[before].lsn != 0 &&
        !postgres_is_prefix(sim,
                            n->pg.branch,
                            n->pg.lsn,
                            sim->last_ack[before].branch,
                            sim->last_ack[before].lsn)) {
        sim_violation(sim, n, "a planned switchover lost acknowledged writes");
    }
}

/* INV-1: an agent that runs ends a primary whose lease ran out; at once, unless it may still get
 * another one. */
static void
check_bare(struct sim *sim, struct sim_node *n)
{
    const bool is_bare = n->is_on && n->agent_frozen_until <= sim->now &&
                         n->node_frozen_until <= sim->now && !n->is_kill_stuck &&
                         !postgres_is_live(n) &&
                         (sim_local_ms(n) >= n->pg.page_deadline_ms + n->config.lapse_ms ||
                          n->pg.page_reign != n->core.state.reign);

    if (!is_bare) {
        n->bare_since = 0;
    } else if (n->bare_since == 0) {
        n->bare_since = sim->now;
    } else if (sim->now - n->bare_since > 1000 * SIM_MS) {
        sim_violation(sim, n, "INV-1: a primary without a lease goes on for a second");
    }
}

void
oracle_after_event(struct sim *sim)
{
    int live = -1;

    commits_look(sim);
    for (unsigned i = 0; i < sim->n; i++) {
        if (sim->nodes[i].pg.run != PG_RUN_UP || sim->nodes[i].pg.is_in_recovery) {
            sim->nodes[i].bare_since = 0;
            continue;
        }
        check_bare(sim, &sim->nodes[i]);
        if (!postgres_is_live(&sim->nodes[i]) || is_left_out(&sim->nodes[i])) {
            continue;
        }
        if (live >= 0 && !sim->has_hidden_pauses) {
            sim_violation(sim,
                          &sim->nodes[i],
                          "S1: node%d (reign %llu) and node%u (reign %llu) could both acknowledge",
                          live + 1,
                          (unsigned long long)sim->nodes[live].pg.page_reign,
                          i + 1,
                          (unsigned long long)sim->nodes[i].pg.page_reign);
        }
        live = (int)i;
        REQUIRE(sim->nodes[i].pg.page_reign < SIM_REIGNS_MAX,
                "the table of reigns is large enough");
        sim->has_served[sim->nodes[i].pg.page_reign] = true;
    }
    if (live != sim->live_node) {
        if (live < 0) {
            sim_trace(sim, &sim->nodes[sim->live_node], "NOBODY CAN WRITE");
        } else {
            sim_trace(sim,
                      &sim->nodes[live],
                      "IS THE PRIMARY of reign %llu",
                      (unsigned long long)sim->nodes[live].pg.page_reign);
        }
        sim->live_node = live;
    }
}

/* ---- the end ---- */

/* Its commits wait for as many as the policy says, the record says the same, clients are in. */
static bool
is_synchronous_again(const struct sim_node *primary, char why[160])
{
    const struct core *core = &primary->core;
    const struct declaration *d = &core->state.declaration;
    unsigned n_databases = 0;

    for (size_t i = 0; i < d->n_members; i++) {
        n_databases += d->members[i].kind == MEMBER_DATABASE;
    }
    const uint8_t due = d->sync == SYNC_OFF                      ? SYNC_PHASE_NONE
                        : d->sync == SYNC_ON && n_databases == 1 ? SYNC_PHASE_ALONE
                                                                 : SYNC_PHASE_HELD;

    if (primary->pg.sync.is_closed || core->sync.is_closed || core->sync.phase != due) {
        (void)snprintf(why,
                       160,
                       "node%u's commits: phase %u, %u of %u stream, record %u of %llx",
                       primary->self + 1,
                       core->sync.phase,
                       core->sync.n_streaming,
                       core->sync.told.count,
                       core->state.sync_count,
                       (unsigned long long)core->state.sync_set);
        return false;
    }
    return true;
}

/* And nothing of a change is left. */
static bool
are_members_declared(const struct state *s)
{
    unsigned n = 0;

    for (size_t i = 0; i < state_slots(s); i++) {
        if (member_is_current(&s->members[i])) {
            n += declaration_lists(&s->declaration, s->members[i].address) &&
                 (s->members[i].kind == MEMBER_READER) ==
                     declaration_lists_reader(&s->declaration, s->members[i].address);
        }
    }
    return n == s->declaration.n_members && s->settled_generation == s->members_generation;
}

/* Raft gives a vote to the voters, and the log alone to the readers. */
static bool
are_roles_right(const struct core *core)
{
    for (uint32_t i = 0; i < core->raft.n_servers; i++) {
        const struct member *m = state_member(&core->state, core->raft.servers[i].id);

        if (m == NULL || !(m->kind == MEMBER_READER ? core->raft.servers[i].is_reader
                                                    : core->raft.servers[i].is_voter)) {
            return false;
        }
    }
    return true;
}

int
oracle_healthy(struct sim *sim, char why[160])
{
    const int p = sim->live_node;

    if (p < 0 || !sim->nodes[p].is_on || !sim->nodes[p].core.state.is_opened ||
        sim->nodes[p].core.state.handover != 0) {
        (void)snprintf(why, 160, "there is no primary with an open reign");
        return -1;
    }
    if (!is_synchronous_again(&sim->nodes[p], why)) {
        return -1;
    }
    for (unsigned i = 0; i < sim->n; i++) {
        const struct sim_node *n = &sim->nodes[i];

        if (!sim->is_member[i]) {
            continue;
        }
        if (!n->is_on || core_self(&n->core) == NULL || n->core.raft.leader == 0 ||
            n->core.state.reign != sim->nodes[p].core.state.reign) {
            (void)snprintf(why, 160, "node%u is not one of them again", i + 1);
            return -1;
        }
        if (!are_members_declared(&n->core.state) ||
            (sim->has_readers && !are_roles_right(&n->core))) {
            (void)snprintf(why, 160, "node%u sees other members than the declared ones", i + 1);
            return -1;
        }
        if ((int)i != p && n->config.kind == MEMBER_DATABASE &&
            (!n->pg.is_streaming || strcmp(n->pg.upstream, sim->nodes[p].address) != 0 ||
             n->pg.run != PG_RUN_UP || n->pg.is_held || n->pg.settings.short_since != 0)) {
            (void)snprintf(why,
                           160,
                           "node%u does not follow node%d: %u %s",
                           i + 1,
                           p + 1,
                           n->core.rule,
                           n->core.why);
            return -1;
        }
    }
    return p;
}
