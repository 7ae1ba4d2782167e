/* Each agent looks at its schedules and backups ten times a second. All look at the same moment,
 * so that their proposals meet. */
#include "tests/sim/duties.h"

#include "base/level.h"

#define LOOK UINT8_MAX /* the type of a SIM_FAULT that is in no plan */
#define LOOK_US (100 * SIM_MS)
#define PATIENCE_US (120000LL * SIM_MS)
#define EPOCH_S 1800000000
#define LEAP_S 4000 /* beyond every deadline of a schedule, and every pause after a failed backup */

static int64_t leaps_s;
static uint64_t first_era;
static uint64_t seen_era;
static uint64_t seen_version;
static bool is_doomed[SIM_NODES_MAX];

int64_t
duties_wall_s(const struct sim *sim)
{
    return EPOCH_S + leaps_s + sim->now / SIM_MS / 1000;
}

bool
duties_have_one_history(const struct sim *sim)
{
    return sim->era == first_era;
}

void
duties_propose(struct sim_node *n, struct proposal *proposal, enum duty_token token)
{
    struct event e = {
        .type = EVENT_REQUEST,
        .request = {.type = REQUEST_DOCUMENT, .token = token, .command = &proposal->command}};

    proposal->is_open = true;
    proposal->command = (struct command){.type = COMMAND_DOCUMENT,
                                         .document = {.replaces = proposal->candidate.version,
                                                      .wall_ms = (uint64_t)(n->sim->now / SIM_MS),
                                                      .bytes = proposal->candidate.bytes,
                                                      .len = proposal->candidate.len,
                                                      .who = "sim"}};
    agent_give(n, &e);
}

void
duties_endanger(struct sim *sim, const struct sim_node *n, unsigned odds)
{
    is_doomed[n->self] |= sim->now < sim->faults_end && sim_below(sim, odds) == 0;
}

static void
look(struct sim_node *n)
{
    struct sim *sim = n->sim;
    const struct document *doc = &n->document.known;
    struct picture p;

    if (!n->is_on || n->is_ending || n->agent_frozen_until > sim->now ||
        n->node_frozen_until > sim->now || n->core.state.level < LEVEL_DOCUMENT) {
        return;
    }
    if (is_doomed[n->self] && !sim->is_calm) {
        is_doomed[n->self] = false;
        agent_die(n, sim_below(sim, 2) == 0);
        return;
    }
    /* Every version is seen here before its successor is proposed. */
    if (n->document.era == sim->era && (seen_era != sim->era || doc->version > seen_version)) {
        seen_era = sim->era;
        seen_version = doc->version;
        schedules_observe(doc);
        backups_observe(sim, doc);
    }
    picture_of_core(&p, &n->core, mono_ms(sim_local_ms(n)), (uint64_t)duties_wall_s(sim) * 1000);
    schedules_look(n, &p);
    if (n->config.kind != MEMBER_WITNESS) {
        backups_look(n, &p);
    }
}

static void
look_later(struct sim *sim)
{
    sim_events_push(&sim->events,
                    (struct sim_event){.at = sim->now + LOOK_US, .kind = SIM_FAULT, .type = LOOK});
}

static void
on_fault(struct sim *sim, const struct sim_event *e)
{
    if (e->kind != SIM_FAULT || e->type != LOOK) {
        faults_on_event(sim, e);
        return;
    }
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        look(n);
    }
    look_later(sim);
}

static void
on_reply(struct sim_node *n, const struct effect *e)
{
    if (e->reply.token == TOKEN_BACKUP) {
        backups_on_reply(n);
    } else if (e->reply.token == TOKEN_SCHEDULE || e->reply.token == TOKEN_RESTART) {
        schedules_on_reply(n, e);
    }
}

void
duties_start(struct sim *sim)
{
    first_era = sim->era;
    sim->on_fault = on_fault;
    sim->on_reply = on_reply;
    schedules_draw(sim);
    look_later(sim);
}

/* Until nothing is missing, and the cluster has been whole for a second. */
static void
await(struct sim *sim, int64_t backup_since_s)
{
    const int64_t begin = sim->now;
    const char *missing = "calm";
    char why[160];

    for (unsigned n_good = 0; n_good < 10;) {
        /* An operation that a fault has marked may begin, and hang, only now. */
        if (sim->now > begin + PATIENCE_US + 3 * sim->hangs_us) {
            sim_violation(sim, NULL, "long after the last fault: %s", missing);
        }
        if (!sim_run(sim, sim->now + LOOK_US)) {
            return;
        }
        const char *now = oracle_healthy(sim, why) < 0              ? why
                          : !backups_have_one_since(backup_since_s) ? "no new backup is made"
                                                                    : schedules_missing(sim);

        missing = now != NULL ? now : missing;
        n_good = now != NULL ? 0 : n_good + 1;
    }
}

void
duties_finish(struct sim *sim)
{
    sim_trace(sim, NULL, "---- the wall clock leaps ahead");
    if (sim->nodes[sim->live_node].core.state.is_paused) { /* a fault has swallowed the resume */
        faults_request(&sim->nodes[sim->live_node], REQUEST_RESUME, NULL);
    }
    for (unsigned i = 0; i < sim->n; i++) {
        sim->nodes[i].is_start_broken = false; /* nobody would mend what a restart reveals */
    }
    leaps_s += LEAP_S;
    await(sim, duties_wall_s(sim));
    if (!sim->is_broken) {
        schedules_draw(sim);
        await(sim, 0);
    }
}
