/* A world drawn from its seed: how many nodes, which policy, and what goes wrong. */
#include <string.h>

#include "tests/sim/faults.h"

#define LARGE_VOTERS 7 /* of a world with as many members as there can be */

/* Half of the worlds replicate asynchronously. */
static uint8_t
draw_sync(struct sim *sim, unsigned n_witnesses)
{
    static const uint8_t MODES[] = {
        SYNC_OFF, SYNC_OFF, SYNC_OFF, SYNC_ON, SYNC_ON, SYNC_QUORUM, SYNC_QUORUM, SYNC_STRICT};
    const uint8_t mode = MODES[sim_below(sim, HA_COUNT_OF(MODES))];

    sim->has_hidden_pauses = mode >= SYNC_QUORUM && sim_below(sim, 3) == 0;
    return sim->n - n_witnesses < 2 ? (uint8_t)SYNC_OFF : mode;
}

static void
make_declaration(struct sim *sim, unsigned n_witnesses)
{
    struct declaration *d = &sim->declaration;
    static const uint32_t LEASES[] = {1000, 2000, 2000, 3000, 5000};

    memset(d, 0, sizeof *d);
    d->lease_ms = LEASES[sim_below(sim, HA_COUNT_OF(LEASES))];
    d->failover = sim_below(sim, 100) < 65 ? FAILOVER_AUTO : FAILOVER_DECLARED;
    d->sync = draw_sync(sim, n_witnesses);
    for (unsigned i = 0; i < sim->n; i++) {
        if (sim->is_member[i]) {
            struct member_spec *m = &d->members[d->n_members++];

            memcpy(m->address, sim->nodes[i].address, HA_ADDRESS_MAX);
            m->kind = i >= sim->n - n_witnesses ? MEMBER_WITNESS : MEMBER_DATABASE;
        }
    }
    memcpy(d->primary, sim->nodes[0].address, HA_ADDRESS_MAX);
    declaration_sort(d);
    REQUIRE(declaration_fault(d) == NULL, "the declaration is without fault");
}

/* Settings that most clusters leave alone, and clocks that are as far apart as they may be. */
static void
draw_options(struct sim *sim)
{
    const uint8_t on_crash = (uint8_t)sim_below(sim, ON_CRASH_COUNT);
    const uint8_t on_stop = sim_below(sim, 4) == 0 ? ON_STOP_STOP : ON_STOP_HANDOVER;

    sim->declaration.max_lag = sim_below(sim, 4) == 0 ? SIM_MAX_LAG : 0;
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        n->ppm = n->ppm < 0 ? -4950 : 4950;
        n->has_canary = true;
        n->config.sick_ms = 4000;
        n->config.disk_reserve = 1U << 20;
        n->config.on_crash = on_crash;
        n->config.on_stop = on_stop;
        n->config.priority = (uint16_t)sim_below(sim, 3);
        n->config.is_rewind_off = sim_below(sim, 8) == 0;
        n->config.is_nofailover = n->self >= 3 && sim_below(sim, 3) == 0;
        n->config.is_nosync = n->self == 6;
    }
}

static void
draw_poolers(struct sim *sim)
{
    const uint32_t pause_ms = sim_below(sim, 2) == 0 ? 1000 : 5000;
    const uint8_t on_busy = (uint8_t)sim_below(sim, ON_BUSY_COUNT);
    const uint8_t on_return = (uint8_t)sim_below(sim, ON_RETURN_COUNT);

    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        n->config.pause_ms = pause_ms;
        n->config.on_busy = on_busy;
        n->config.on_return = on_return;
    }
    poolers_start(sim, 1 + sim_below(sim, SIM_POOLERS_MAX));
}

/* After the plan of the other faults, which so stays the same for a seed. */
static void
draw_rest(struct sim *sim, int64_t from)
{
    static const uint32_t LAPSES[] = {0, 3000, 20000};
    static const uint32_t MILES[] = {SIM_MILE_ALL, 0x200, SIM_MILE_ALL, 0};
    const uint32_t lapse_ms = LAPSES[sim_below(sim, HA_COUNT_OF(LAPSES))];

    for (unsigned i = 0; i < sim->n; i++) {
        sim->nodes[i].config.lapse_ms = lapse_ms;
        sim->nodes[i].config.mile_bytes = MILES[sim->seed / 10 % HA_COUNT_OF(MILES)];
        sim->nodes[i].config.mile_ms = 2000;
    }
    if (sim_below(sim, 2) == 0) {
        draw_options(sim);
        lasting_plan(sim, from, sim->faults_end);
    }
    /* Not by a draw: the seeds that once broke (tests/sim/kept) keep their histories. */
    if (strchr("2369", '0' + (int)(sim->seed % 10)) != NULL) {
        draw_poolers(sim);
    }
    if (strchr("239", '0' + (int)(sim->seed % 10)) != NULL) {
        settings_plan(sim, from, sim->faults_end);
    }
    if (strchr("269", '0' + (int)(sim->seed % 10)) != NULL) {
        ailments_plan(sim, from, sim->faults_end);
    }
    if (strchr("36", '0' + (int)(sim->seed % 10)) != NULL) {
        tags_plan(sim, from, sim->faults_end);
    }
    if (strchr("0468", '0' + (int)(sim->seed % 10)) != NULL || sim->seed % 20 == 7) {
        commits_plan(sim, from, sim->faults_end);
    }
}

/* Behind the others. Of a small world the last may be declared later. */
static void
add_readers(struct sim *sim)
{
    struct declaration *d = &sim->declaration;
    const unsigned n = sim->n == LARGE_VOTERS ? HA_MEMBERS_MAX : sim->n + 1U + sim_below(sim, 3);

    sim->has_readers = true;
    while (sim->n < n && sim->n < HA_MEMBERS_MAX) {
        struct sim_node *node = &sim->nodes[sim->n];

        sim_init_node(sim, sim->n++);
        node->is_reader = true;
        if (sim->n == n && sim_below(sim, 3) == 0) {
            sim->is_member[node->self] = node->is_wanted = false;
            break;
        }
        memcpy(d->members[d->n_members].address, node->address, HA_ADDRESS_MAX);
        d->members[d->n_members++].kind = MEMBER_READER;
        sim_events_push(&sim->events,
                        (struct sim_event){.at = sim_between(sim, 0, 1500 * SIM_MS),
                                           .kind = SIM_BOOT,
                                           .node = node->self,
                                           .life = node->life});
    }
    declaration_sort(d);
}

/* Half of the faults go to those that began as voters, however many readers there are. */
static void
plan_for_readers(struct sim *sim, unsigned n_first, int64_t from)
{
    for (unsigned i = 0; i < sim->n_plan; i += 2) {
        sim->plan[i].node = (uint8_t)(sim->plan[i].node % n_first);
    }
    for (unsigned n = sim_below(sim, 4); n > 0; n--) {
        faults_add(sim, FAULT_MEMBERS, 0, sim_between(sim, from, sim->faults_end), 0);
    }
}

struct sim *
sim_new(uint64_t seed, int64_t faults_ms, bool is_mixed, bool has_readers, bool has_site)
{
    struct sim *sim = sim_make(seed);
    static const struct {
        uint8_t n;
        uint8_t n_witnesses;
        uint8_t n_spares; /* declared later, if at all */
    } SHAPES[] = {{3, 0, 0},
                  {3, 0, 0},
                  {3, 0, 0},
                  {3, 1, 0},
                  {3, 1, 0},
                  {2, 0, 0},
                  {5, 0, 0},
                  {4, 0, 0},
                  {5, 2, 0},
                  {2, 0, 0},
                  {4, 0, 1},
                  {3, 0, 1}};
    unsigned shape;

    sim->on_fault = faults_on_event;
    shape = sim_below(sim, HA_COUNT_OF(SHAPES));
    /* Large ones cost as much as ten others. */
    sim->n =
        !has_site && (seed % 101 == 7 || seed % 101 == 9) ? (uint8_t)(seed % 101) : SHAPES[shape].n;
    if (has_readers) {
        sim->n = seed % 100 == 0 ? LARGE_VOTERS : seed % 100 == 9 ? HA_VOTERS_MAX : SHAPES[shape].n;
    }
    sim->delay_max = sim_between(sim, 400, 4 * SIM_MS);
    sim->has_guardian = sim_below(sim, 3) != 0;
    /* One world in seven has unlogged tables. In a third of those, their conversion hangs. */
    sim->convert_us = seed % 7 != 3 ? 0 : (seed % 3 == 0 ? 60000 : 300) * SIM_MS;
    for (unsigned i = 0; i < sim->n; i++) {
        sim_init_node(sim, i);
    }
    for (unsigned i = sim->n - SHAPES[shape].n_spares; i < sim->n; i++) {
        sim->is_member[i] = sim->nodes[i].is_wanted = false;
    }
    make_declaration(sim, SHAPES[shape].n_witnesses);
    for (unsigned i = 0; i < sim->n; i++) {
        struct sim_node *n = &sim->nodes[i];

        n->config.kind =
            i >= sim->n - (unsigned)SHAPES[shape].n_witnesses ? MEMBER_WITNESS : MEMBER_DATABASE;
        sim_events_push(&sim->events,
                        (struct sim_event){.at = sim_between(sim, 0, 1500 * SIM_MS),
                                           .kind = SIM_BOOT,
                                           .node = n->self,
                                           .life = n->life});
    }
    const unsigned n_first = sim->n;

    if (has_readers) {
        add_readers(sim);
    }
    const int64_t from = sim_below(sim, 4) == 0 ? 500 * SIM_MS : 8000 * SIM_MS;
    sim->is_mixed = is_mixed;
    for (unsigned i = 0; i < sim->n && is_mixed; i++) {
        sim->nodes[i].config.level_pause_ms = (uint32_t)(seed % 8) * 500;
    }
    faults_plan(sim, from, from + faults_ms * SIM_MS);
    if (!has_site) {
        draw_rest(sim, from);
    } else if (seed % 2 == 0) {
        draw_options(sim);
    }
    if (has_readers) {
        plan_for_readers(sim, n_first, from);
    }
    return sim;
}
