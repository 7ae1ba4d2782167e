#include "tests/lib/sim/sim.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/level.h"
#include "store/state/voters.h"
#include "tests/lib/chance.h"

int64_t
sim_local_ms(const struct sim_node *n)
{
    const int64_t us = n->sim->now - n->clock_zero;

    return n->clock_base + (us + us * n->ppm / 1000000) / SIM_MS;
}

int64_t
sim_true_at(const struct sim_node *n, int64_t local_ms)
{
    const int64_t wait = (local_ms - sim_local_ms(n)) * SIM_MS;

    return n->sim->now + (wait <= 0 ? 1 : wait - wait * n->ppm / 1000000);
}

/* Both are there and the way is open; a frozen machine's kernel holds what comes. */
bool
sim_reaches_agent(const struct sim *sim, unsigned from, unsigned to)
{
    return sim->cut[from][to] == 0 && !sim->is_agent_shut[from][to];
}

/* A session needs both directions. */
bool
sim_reaches_postgres(const struct sim *sim, unsigned from, unsigned to)
{
    return sim->cut[from][to] == 0 && sim->cut[to][from] == 0 && !sim->is_postgres_shut[from][to];
}

struct sim_node *
sim_node_at(struct sim *sim, const char *address)
{
    const size_t len = strlen(address);
    const unsigned tens =
        len < 2 || address[len - 2] == '.' ? 0 : (unsigned)(address[len - 2] - '0');
    const unsigned i = len == 0 ? sim->n : 10 * tens + (unsigned)(address[len - 1] - '1');

    if (sim->other_site != NULL && strcmp(sim->other_site->address, address) == 0) {
        return sim->other_site;
    }
    return i < sim->n && strcmp(sim->nodes[i].address, address) == 0 ? &sim->nodes[i] : NULL;
}

static void say(const struct sim *sim, const struct sim_node *n, const char *fmt, va_list args)
    HA_PRINTF(3, 0);

static void
say(const struct sim *sim, const struct sim_node *n, const char *fmt, va_list args)
{
    if (n != NULL) {
        (void)printf("%10.3f node%u ", (double)sim->now / 1e6, n->self + 1U);
    } else {
        (void)printf("%10.3f       ", (double)sim->now / 1e6);
    }
    (void)vprintf(fmt, args);
    (void)printf("\n");
}

void
sim_trace(const struct sim *sim, const struct sim_node *n, const char *fmt, ...)
{
    va_list args;

    if (sim->is_trace) {
        va_start(args, fmt);
        say(sim, n, fmt, args);
        va_end(args);
    }
}

/* What a person would ask each agent first. A kind is d, w or r; * = it is turning. */
static void
trace_view(const struct sim *sim, const struct sim_node *n)
{
    const struct core *core = &n->core;
    const struct state *s = &core->state;
    char members[256] = "";
    size_t len = 0;

    for (const struct member *m = s->members; m < s->members + HA_MEMBER_SLOTS; m++) {
        if (m->id != 0 && len + HA_ADDRESS_MAX + 24 < sizeof members) {
            len += (size_t)snprintf(members + len,
                                    sizeof members - len,
                                    " %s:%c%s%s%s",
                                    m->address,
                                    "dwr"[m->kind],
                                    m -> is_turning ? "*" : "",
                                    member_is_current(m) ? "" : "(left)",
                                    !declaration_lists(&s->declaration, m->address) ? "(unlisted)"
                                    : declaration_lists_reader(&s->declaration, m->address)
                                        ? "(as reader)"
                                        : "");
        }
    }
    sim_trace(sim,
              n,
              "at the end: rule %u %s; governor %u %s",
              core->rule,
              core->why,
              core->governor_rule,
              core->governor_why);
    sim_trace(sim,
              n,
              "at the end: log %llu, declared %s, members%s",
              (unsigned long long)core->state_index,
              s->declaration.primary,
              members);
}

void
sim_violation(struct sim *sim, const struct sim_node *n, const char *fmt, ...)
{
    va_list args;
    char text[300];

    if (sim->is_broken) {
        return;
    }
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    sim->is_broken = true;
    (void)snprintf(sim->broken,
                   sizeof sim->broken,
                   "at %.3f s, node%d: %s",
                   (double)sim->now / 1e6,
                   n == NULL ? 0 : n->self + 1,
                   text);
    for (const struct sim_node *m = sim->nodes; m < sim->nodes + sim->n; m++) {
        if (m->is_on) {
            trace_view(sim, m);
        }
    }
    sim_trace(sim, n, "VIOLATION: %s", text);
}

/* ---- chance ---- */

uint64_t
sim_random(struct sim *sim)
{
    return chance_next(&sim->chance);
}

unsigned
sim_below(struct sim *sim, unsigned n)
{
    if (sim->is_staged) {
        return n == 0 ? 0 : n - 1;
    }
    return n == 0 ? 0 : (unsigned)(sim_random(sim) % n);
}

int64_t
sim_between(struct sim *sim, int64_t from, int64_t to)
{
    if (sim->is_staged) {
        return from + (to - from) / 4;
    }
    return to <= from ? from : from + (int64_t)(sim_random(sim) % (uint64_t)(to - from));
}

/* ---- a new world ---- */

struct sim *
sim_make(uint64_t seed)
{
    struct sim *sim = calloc(1, sizeof *sim);

    REQUIRE(sim != NULL, "there is memory for a test");
    sim->seed = seed;
    sim->chance = seed * 0x2545f4914f6cdd1du + 1;
    sim->live_node = -1;
    return sim;
}

void
sim_init_node(struct sim *sim, unsigned i)
{
    struct sim_node *n = &sim->nodes[i];

    n->sim = sim;
    n->self = (uint8_t)i;
    (void)snprintf(n->address, sizeof n->address, "10.0.0.%u", i + 1);
    n->clock_base = sim_between(sim, 5000, 1000000);
    n->ppm = sim_between(sim, -4950, 4951); /* two of them differ by less than rho */
    n->disk = fs_mem_new(sim_random(sim));
    n->is_wanted = true;
    n->level = LEVEL_HIGHEST;
    n->life = 1;
    network_init(n);
    postgres_lose_data(n);
    memcpy(n->config.address, n->address, HA_ADDRESS_MAX);
    (void)snprintf(n->config.name, sizeof n->config.name, "node%u", i + 1);
    n->config.boot_grace_ms = 15000;
    n->config.scrub_every_s = 7 * 86400;
    sim->is_member[i] = true;
}

void
sim_free(struct sim *sim)
{
    for (unsigned i = 0; i < sim->n; i++) {
        network_raft_end(&sim->nodes[i], false);
        fs_mem_free(sim->nodes[i].disk);
    }
    sim_events_free(&sim->events);
    free(sim);
}

/* ---- time ---- */

static void
run_event(struct sim *sim, const struct sim_event *e)
{
    struct sim_node *n = &sim->nodes[e->node];

    versions_enter(n);
    if (e->kind < SIM_OF_AGENT) {
        if (n->is_on && e->life == n->life && (!n->is_ending || e->kind == SIM_EXIT)) {
            agent_on_event(n, e);
        }
    } else if (e->kind < SIM_OF_NODE) {
        postgres_on_event(n, e);
    } else if (e->kind == SIM_POOLERS) {
        poolers_look(sim);
    } else if (e->kind == SIM_BOOT) {
        if (e->life == n->life) {
            agent_boot(n);
        }
    } else {
        sim->on_fault(sim, e);
    }
}

/* Until when the event must wait: its process or its machine is frozen. */
static int64_t
frozen_until(const struct sim *sim, const struct sim_event *e)
{
    const struct sim_node *n = &sim->nodes[e->node];

    if (e->kind >= SIM_OF_NODE) {
        return 0;
    }
    if (e->kind < SIM_OF_AGENT && n->agent_frozen_until > n->node_frozen_until) {
        return n->agent_frozen_until;
    }
    return n->node_frozen_until;
}

bool
sim_run(struct sim *sim, int64_t until)
{
    while (sim_events_is_due(&sim->events, until) && !sim->is_broken) {
        struct sim_event e = sim_events_pop(&sim->events);
        const int64_t thaw = frozen_until(sim, &e);

        if (thaw > e.at) {
            e.at = thaw;
            sim_events_push_again(&sim->events, e);
            continue;
        }
        sim->now = e.at;
        run_event(sim, &e);
        free(e.body);
        oracle_after_event(sim);
    }
    if (!sim->is_broken && sim->now < until) {
        sim->now = until;
    }
    return !sim->is_broken;
}
