/* Tells the ledger (tests/lib/ledger.h) what clients and an operator see of a simulated cluster.
 * Of an agent it reads what hactl prints (the settings, a plan and an answer), and whether a
 * successor is being appointed. */
#include <string.h>

#include "agent/core/failover/plan.h"
#include "tests/lib/ledger.h"
#include "tests/sim/faults.h"

#define ELECTION_US (2000LL * SIM_MS) /* and a lease, until a start or an end is got over */
#define TOGETHER_US (100LL * SIM_MS)  /* signals that are so close are one shutdown */
#define RISK_OF_FORCE "commits that only the unreachable members have"

struct table {
    const struct sim *sim;
    struct sim_place end;
};

struct appointment {
    const struct sim_node *node; /* NULL = there was none, or its server was promoted */
    struct sim_place end;
};

/* A process runs one history. */
static struct {
    struct ledger *ledger;
    int branch;                         /* of the last commit */
    uint8_t promoted[SIM_BRANCHES_MAX]; /* 1 + who began it, until the ledger is told */
    struct declaration shown;           /* the newest settings that any agent has shown */
    uint64_t shown_index;
    uint64_t shown_era;
    uint64_t shown_reign;
    struct appointment appointed;
    struct appointment failed; /* the one before */
    uint64_t appointing_term;  /* of an appointment whose fate is open, or 0 */
    bool is_synchronous;
    const char *naming[SIM_NODES_MAX]; /* a command for that member, still on its way */
    int64_t changed_at;                /* an agent started or ended */
    int64_t killed_at;
    int64_t signalled_at[SIM_NODES_MAX]; /* SIGTERM, in calm times; else 0 */
} seen;

static bool
is_calm(const struct sim *sim)
{
    const int64_t since = sim->now - ELECTION_US - (int64_t)seen.shown.lease_ms * SIM_MS;
    unsigned n_voters = 0;
    unsigned n_on = 0;

    for (const struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (declaration_lists(&seen.shown, n->address) && !n->is_reader) {
            n_voters++;
            n_on += n->is_on;
        }
    }
    const int64_t cut_at = sim->commits.cuts_stay_since;

    /* A cut that stays is no excuse: a primary with a lease is heard by a majority. */
    return (sim->commits.disturbed_at < since || (cut_at != 0 && cut_at < since)) &&
           seen.changed_at < since && 2 * n_on > n_voters;
}

/* ---- what clients see ---- */

static bool
has_row(const void *table, const struct ledger_commit *commit)
{
    const struct table *t = table;

    return postgres_is_prefix(t->sim, t->end.branch, t->end.lsn, (int)commit->row, commit->lsn);
}

static void
read_rows(struct sim_node *n, struct sim_place end)
{
    const struct table table = {n->sim, end};
    const char *verdict = ledger_took_over(seen.ledger, n->self, has_row, &table);

    if (verdict != NULL) {
        sim_violation(n->sim, n, "S2: %s", verdict);
    }
}

/* A primary may have ended before its first commit. What it lacked is not its successor's loss. */
static void
read_history(struct sim_node *n)
{
    struct sim *sim = n->sim;

    for (int b = 0; b <= n->pg.branch; b++) {
        const struct sim_place fork = {b, sim->branches[b].fork};

        if (seen.promoted[b] != 0 && postgres_is_prefix(sim, n->pg.branch, n->pg.lsn, b, 0)) {
            read_rows(&sim->nodes[seen.promoted[b] - 1], fork);
            seen.promoted[b] = 0;
        }
    }
    read_rows(n, (struct sim_place){n->pg.branch, n->pg.lsn});
}

static void
on_promoted(struct sim_node *n)
{
    const struct appointment *failed = &seen.failed;

    seen.promoted[n->pg.branch] = (uint8_t)(n->self + 1);
    if (failed->node != NULL && failed->node != n &&
        postgres_is_prefix(n->sim, n->pg.branch, n->pg.lsn, failed->end.branch, failed->end.lsn)) {
        ledger_stands_in(seen.ledger, n->self, failed->node->self);
    }
    seen.appointed.node = seen.failed.node = NULL;
}

static bool
is_unheard(const struct sim_node *n)
{
    for (unsigned k = 0; k < n->sim->n; k++) {
        if (k != n->self && n->sim->nodes[k].is_on && sim_reaches_agent(n->sim, n->self, k)) {
            return false;
        }
    }
    return true;
}

static bool
is_deaf(const struct sim_node *n)
{
    for (unsigned k = 0; k < n->sim->n; k++) {
        if (k != n->self && sim_reaches_agent(n->sim, k, n->self)) {
            return false;
        }
    }
    return true;
}

/* An appointment stays in its proposer's log when that agent loses its leadership or ends. Only a
 * leader that is ready again has committed or replaced it. */
static bool
is_overtaken(const struct sim_node *n)
{
    bool has_successor = false;
    bool is_proposed = false;

    for (const struct sim_node *m = n->sim->nodes; m < n->sim->nodes + n->sim->n; m++) {
        const struct core *core = &m->core;

        has_successor = has_successor || core->state.reign > n->pg.page_reign;
        if (m->is_on && core->proposer.is_busy && core->proposer.command.type == COMMAND_APPOINT) {
            is_proposed = true;
            seen.appointing_term = core->raft.term;
        } else if (m->is_on && core->raft.is_ready && core->raft.term >= seen.appointing_term) {
            seen.appointing_term = 0;
        }
    }
    if (has_successor) {
        seen.appointing_term = 0;
    }
    return has_successor || is_proposed || seen.appointing_term != 0;
}

/* While a setting is on its way to the primary, either value may count. */
static void
on_ack(struct sim_node *n, uint64_t lsn)
{
    const struct declaration *own = &n->core.state.declaration;
    const bool is_own_wider =
        own->max_lag == 0 || (seen.shown.max_lag != 0 && own->max_lag > seen.shown.max_lag);
    const struct ledger_commit commit = {
        .at = n->sim->now,
        .member = n->self,
        .lsn = lsn,
        .row = (uint64_t)n->pg.branch,
        .is_calm = is_calm(n->sim),
        .is_unheard = is_unheard(n),
        .is_deaf = is_deaf(n),
        .is_overtaken = is_overtaken(n),
        .is_auto = own->failover == FAILOVER_AUTO || seen.shown.failover == FAILOVER_AUTO,
        .is_synchronous = own->sync != SYNC_OFF && seen.is_synchronous,
        .max_lag = is_own_wider ? own->max_lag : seen.shown.max_lag,
    };

    if (n->pg.branch != seen.branch) {
        seen.branch = n->pg.branch;
        read_history(n);
    }
    ledger_acknowledged(seen.ledger, &commit);
}

/* ---- what an operator types ---- */

static void
note_typed(const struct sim *sim, const char *command, unsigned member, const char *printed)
{
    sim_trace(sim, NULL, "the ledger notes %s for node%u, after: %s", command, member + 1, printed);
    ledger_typed(seen.ledger, command, member, printed);
}

/* As `hactl plan NODE` shows the cost. Without a plan, the status says that there is no primary. */
static void
note_naming(struct sim_node *named, const char *command)
{
    struct sim *sim = named->sim;
    struct event e = {.type = EVENT_REQUEST, .request = {.type = REQUEST_DECLARE, .is_anew = true}};
    const char *printed = "commits that are stored only on the old primary";
    struct plan plan;

    memcpy(e.request.primary, named->address, HA_ADDRESS_MAX);
    for (const struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        versions_enter(n);
        if (n->is_on && n->core.state_index + 1 >= seen.shown_index &&
            core_plan(&n->core, &e, &plan) == HA_OK &&
            (plan.kind == PLAN_FAILOVER || plan.kind == PLAN_SWITCHOVER)) {
            printed = plan.risk;
            break;
        }
    }
    note_typed(sim, command, named->self, printed);
}

void
outsider_on_edit(struct sim_node *named)
{
    note_naming(named, "switchover");
}

static void
note_request(struct sim_node *n, const struct event *e)
{
    struct sim_node *named = sim_node_at(n->sim, e->request.primary);

    if (e->request.type == REQUEST_ACCEPT) {
        note_typed(n->sim, e->request.is_forced ? "accept --force" : "accept", n->self, n->answer);
    } else if (e->request.type == REQUEST_RECOVER && e->request.is_failover) {
        note_typed(n->sim, "failover --force", n->self, RISK_OF_FORCE);
    } else if (e->request.type == REQUEST_RECOVER) {
        note_typed(n->sim, "recover", LEDGER_ANY_MEMBER, RISK_OF_FORCE);
    } else if (e->request.type == REQUEST_DECLARE && named != NULL) {
        seen.naming[named->self] = "switchover";
        note_naming(named, "switchover");
    }
}

/* A command may take its time, and counts when the status shows it. */
static void
note_settings(struct sim *sim, const struct state *s, uint64_t index)
{
    struct sim_node *named = sim_node_at(sim, s->declaration.primary);

    if (s->era < seen.shown_era || (s->era == seen.shown_era && index <= seen.shown_index)) {
        return;
    }
    if (named != NULL && seen.naming[named->self] != NULL &&
        strcmp(named->address, seen.shown.primary) != 0) {
        note_naming(named, seen.naming[named->self]);
        seen.naming[named->self] = NULL;
    }
    seen.shown = s->declaration;
    seen.shown_index = index;
    seen.shown_era = s->era;
    /* The guarantee begins when `hactl guarantee` first shows it. */
    seen.is_synchronous =
        s->declaration.sync != SYNC_OFF && (seen.is_synchronous || s->sync_count != 0);
}

static void
note_appointment(const struct sim_node *n, const struct state *s)
{
    if (s->holder == n->core.durable.id && s->reign > seen.shown_reign && !s->is_opened) {
        seen.shown_reign = s->reign;
        seen.failed = seen.appointed;
        seen.appointed = (struct appointment){n, {n->pg.branch, n->pg.lsn}};
    }
}

/* ---- starts and ends ---- */

static void
note_signal(const struct sim_node *n, bool is_sigterm)
{
    const struct sim *sim = n->sim;
    bool is_orderly = is_sigterm && is_calm(sim) && sim->live_node >= 0;

    for (const struct sim_node *m = sim->nodes; m < sim->nodes + sim->n; m++) {
        if (m != n && seen.signalled_at[m->self] != 0 &&
            sim->now - seen.signalled_at[m->self] > TOGETHER_US) {
            is_orderly = false;
        }
    }
    seen.signalled_at[n->self] = is_orderly ? sim->now : 0;
    seen.killed_at = is_orderly ? seen.killed_at : sim->now;
}

static void
on_event(struct sim_node *n, const struct event *e)
{
    if (e->type == EVENT_REQUEST) {
        note_request(n, e);
    } else if (e->type == EVENT_STATE) {
        note_settings(n->sim, e->state.state, e->state.index);
        note_appointment(n, e->state.state);
    } else if (e->type == EVENT_STOP) {
        note_signal(n, e->stop.takes_turn);
    }
}

static void
on_boot(struct sim_node *n)
{
    seen.changed_at = n->sim->now;
}

static void
on_end(struct sim_node *n)
{
    const int64_t signalled_at = seen.signalled_at[n->self];

    if (signalled_at == 0 || n->exit_status != 0) {
        seen.killed_at = n->sim->now;
    } else if (n->pg.is_shut_down && seen.killed_at < signalled_at - ELECTION_US &&
               n->sim->commits.disturbed_at < signalled_at) {
        ledger_stopped(seen.ledger, n->self);
    }
    seen.signalled_at[n->self] = 0;
    seen.changed_at = n->sim->now;
}

void
outsider_on_lie(struct sim *sim, uint64_t kept_lsn, uint64_t had_lsn)
{
    /* Of two voters, an asynchronous primary starts alone. storage.c demands that the absent
     * member's commits are kept. */
    const bool is_alone = sim->n == 2 && sim->declaration.sync == SYNC_OFF &&
                          (sim->nodes[0].is_gone || sim->nodes[1].is_gone);
    const uint64_t owed_lsn = ledger_disk_lied(seen.ledger, kept_lsn, had_lsn, is_alone);

    if (sim->sync_ack.lsn > owed_lsn) {
        sim->sync_ack.lsn = owed_lsn;
    }
    if (sim->last_ack[sim->acked_reign].lsn > owed_lsn) {
        sim->last_ack[sim->acked_reign].lsn = owed_lsn;
    }
}

void
outsider_start(struct sim *sim)
{
    static const struct sim_observer OBSERVER = {.on_boot = on_boot,
                                                 .on_event = on_event,
                                                 .on_end = on_end,
                                                 .on_promoted = on_promoted,
                                                 .on_ack = on_ack};

    seen.ledger = ledger_new();
    sim->observer = &OBSERVER;
}
