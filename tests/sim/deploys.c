/* Deployments: another environment for everybody, with other members, or other votes. */
#include <string.h>

#include "store/state/voters.h"
#include "tests/sim/faults.h"

/* One that goes stays on for a while, or is taken away at once; the last of two stays on, else what
 * is left of Raft had no majority to remove it with. One that never started has no environment to
 * start with, until it is declared again. */
void
faults_remove_member(struct sim *sim, struct sim_node *n, bool is_taken_away)
{
    struct declaration *d = &sim->declaration;
    const bool may_go =
        is_taken_away && (n->is_reader || declaration_count_voters(d) > 2) && faults_is_whole(sim);
    uint8_t left = 0;

    for (uint8_t i = 0; i < d->n_members; i++) {
        if (strcmp(d->members[i].address, n->address) != 0) {
            d->members[left++] = d->members[i];
        }
    }
    memset(&d->members[left], 0, sizeof d->members[left]);
    d->n_members = left;
    sim->is_member[n->self] = false;
    if (may_go || n->config.declaration.n_members == 0) {
        n->is_wanted = false;
        agent_die(n, true);
    }
}

void
faults_add_member(struct sim *sim, struct sim_node *n)
{
    struct declaration *d = &sim->declaration;
    struct member_spec *m = &d->members[d->n_members++];

    memcpy(m->address, n->address, HA_ADDRESS_MAX);
    m->kind = n->is_reader ? MEMBER_READER : n->config.kind;
    declaration_sort(d);
    sim->is_member[n->self] = true;
    if (!n->is_wanted) {
        n->is_wanted = true;
        sim_events_push(&sim->events,
                        (struct sim_event){.at = sim->now + 2000 * SIM_MS,
                                           .kind = SIM_BOOT,
                                           .node = n->self,
                                           .life = n->life});
    }
}

static unsigned
count_databases(const struct declaration *d)
{
    unsigned n = 0;

    for (uint8_t i = 0; i < d->n_members; i++) {
        n += d->members[i].kind == MEMBER_DATABASE;
    }
    return n;
}

/* Where commits wait for a standby, one stays. */
/* Without that one, most of the list would be empty ones: declared so, they are told to found a
 * cluster, and nobody knows of the one that there is. No agent can tell that from a first start. */
static bool
is_list_of_empties(struct sim *sim, const struct sim_node *without)
{
    unsigned n = 0;
    unsigned n_empty = 0;

    for (unsigned i = 0; i < sim->n; i++) {
        const struct sim_node *other = &sim->nodes[i];

        if (sim->is_member[i] && !other->is_reader && other != without) {
            n++;
            n_empty += !other->has_saved || other->saved.id == 0;
        }
    }
    return n_empty > n / 2;
}

/* Founders agree on a list; who changes it before they have a leader is told to change it back. */
static bool
is_founded(const struct sim *sim)
{
    for (unsigned i = 0; i < sim->n; i++) {
        if (sim->nodes[i].has_saved && sim->nodes[i].saved.cluster_id != 0) {
            return true;
        }
    }
    return false;
}

static void
turn(struct sim *sim, struct sim_node *n)
{
    struct declaration *d = &sim->declaration;

    n->is_reader = !n->is_reader;
    n->config.is_nosync &= n->is_reader; /* commits would be meant to wait for one more than may */
    for (struct member_spec *m = d->members; m < d->members + d->n_members; m++) {
        if (strcmp(m->address, n->address) == 0) {
            m->kind = n->is_reader ? MEMBER_READER : MEMBER_DATABASE;
        }
    }
}

static bool
may_turn(struct sim *sim, struct sim_node *n, unsigned least)
{
    const struct declaration *d = &sim->declaration;
    bool may = n->config.kind == MEMBER_DATABASE && strcmp(d->primary, n->address) != 0;

    if (may) {
        turn(sim, n);
        may = count_databases(d) >= least && declaration_count_voters(d) <= HA_VOTERS_MAX &&
              !is_list_of_empties(sim, NULL);
        turn(sim, n);
    }
    return may;
}

static void
change_members(struct sim *sim, const struct sim_fault *f)
{
    struct sim_node *n = &sim->nodes[f->other];
    const unsigned least = sim->declaration.sync == SYNC_OFF ? 1 : 2;

    if (!is_founded(sim)) {
        return;
    }
    if (!sim->is_member[f->other]) {
        n->is_reader |= declaration_count_voters(&sim->declaration) == HA_VOTERS_MAX &&
                        n->config.kind == MEMBER_DATABASE;
        if (n->is_reader || declaration_count_voters(&sim->declaration) < HA_VOTERS_MAX) {
            faults_add_member(sim, n);
        }
    } else if (sim->has_readers && f->number / 11 % 4 != 0) {
        if (may_turn(sim, n, least)) {
            turn(sim, n);
        }
    } else if (sim->declaration.n_members >= 2 && !is_list_of_empties(sim, n) &&
               (n->config.kind == MEMBER_WITNESS || n->is_reader ||
                count_databases(&sim->declaration) > least) &&
               strcmp(sim->declaration.primary, n->address) != 0) {
        faults_remove_member(sim, n, f->number % 2 == 0);
    }
}

/* Another environment for everybody, one after the other. */
void
faults_redeploy(struct sim *sim, const struct sim_fault *f)
{
    struct declaration *d = &sim->declaration;

    if (sim->is_redeploying) {
        return;
    }
    sim->is_redeploying = true;
    if (f->kind == FAULT_MEMBERS) {
        change_members(sim, f);
        listing_repeat(sim);
        /* Mostly nothing else changes, and nobody restarts. */
        if (sim->has_commands && f->number % 13 > 2 &&
            sim->nodes[f->other].config.is_nosync == sim->nodes[f->other].core.config.is_nosync) {
            sim->is_redeploying = false;
            return;
        }
    }
    if (f->number % 4 == 0) {
        d->lease_ms = d->lease_ms == 2000 ? 1000 : 2000;
    }
    if (f->number % 7 < 2 && !sim->has_hidden_pauses && count_databases(d) > 1) {
        d->sync = (uint8_t)(f->number / 7 % SYNC_MODE_COUNT);
    }
    if (f->number % 5 == 0) {
        d->failover = d->failover == FAILOVER_AUTO ? FAILOVER_DECLARED : FAILOVER_AUTO;
    }
    if (declaration_may_lead(d, sim->nodes[f->other].address) && f->number % 3 != 0) {
        memcpy(d->primary, sim->nodes[f->other].address, HA_ADDRESS_MAX);
    }
    if (sim->has_readers) { /* or a primary that is to be a reader would wait for it in vain */
        sim_node_at(sim, d->primary)->config.is_nofailover = false;
    }
    faults_restart_all(sim, f);
}

void
faults_restart_all(struct sim *sim, const struct sim_fault *f)
{
    const int64_t gap_ms = f->number % 3000 / (sim->n > HA_VOTERS_MAX ? 4 : 1);

    sim->is_redeploying = true;
    for (unsigned i = 0; i < sim->n; i++) {
        sim_events_push(&sim->events,
                        (struct sim_event){.at = sim->now + (i + 1) * gap_ms * SIM_MS,
                                           .kind = SIM_REDEPLOY,
                                           .node = (uint8_t)i,
                                           .type = i + 1 == sim->n});
    }
}

void
faults_list_again(struct sim *sim, struct sim_node *n)
{
    if (sim->is_redeploying || (sim->is_member[n->self] && !n->is_reader)) {
        return;
    }
    if (!sim->is_member[n->self]) {
        faults_add_member(sim, n);
    }
    if (n->is_reader && declaration_count_voters(&sim->declaration) < HA_VOTERS_MAX) {
        turn(sim, n);
    }
    faults_restart_all(sim, &(struct sim_fault){.number = 1000});
}

void
faults_take_forced_voter(struct sim *sim, struct sim_node *n)
{
    if (sim->has_commands && n->is_reader) {
        if (declaration_count_voters(&sim->declaration) == HA_VOTERS_MAX) {
            turn(sim, sim_node_at(sim, sim->declaration.primary));
        }
        turn(sim, n);
        memcpy(sim->declaration.primary, n->address, HA_ADDRESS_MAX);
    }
}

void
faults_declare_reader(struct sim *sim, struct sim_node *n)
{
    struct declaration *d = &sim->declaration;

    if (sim->is_redeploying) {
        return;
    }
    if (!sim->is_member[n->self]) {
        faults_add_member(sim, n);
    }
    if (n->is_reader && declaration_count_voters(d) == HA_VOTERS_MAX) {
        turn(sim, sim_node_at(sim, d->primary));
    }
    if (n->is_reader) {
        turn(sim, n);
    }
    memcpy(d->primary, n->address, HA_ADDRESS_MAX);

    faults_restart_all(sim, &(struct sim_fault){.number = 1000});
}
