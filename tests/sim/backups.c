/*
 * Backups, checks and drills are due every few seconds, and their runners and primaries die.
 * What must hold: a result is that of the attempt in force, whose program has truly ended so, and
 * no job ends well twice. duties.c waits for a new backup when the faults are over.
 */
#include <string.h>

#include "agent/api/backup/backup_json.h"
#include "agent/core/backup/backup_step.h"
#include "tests/sim/duties.h"

static const struct backup_plan PLAN = {
    .every_s = 15, .full_every_s = 45, .verify_every_s = 20, .drill_every_s = 25};

static struct backup_agent {
    uint64_t life;
    uint64_t version; /* of the document that has the record */
    struct backup_record record;
    struct backup_runner runner;
    int64_t ends_at; /* its program; 0 = none runs */
    bool is_good;
    struct mono runner_seen_at;
    struct proposal proposal;
} agents[SIM_NODES_MAX];

/* What the oracle knows. Each job and each attempt takes a version of the document. */
static struct backup_record newest;
static bool has_ended[SIM_VERSIONS_MAX][2]; /* by attempt: badly, well */
static bool has_counted[SIM_VERSIONS_MAX];  /* by job */

void
backups_observe(struct sim *sim, const struct document *doc)
{
    const struct backup_record before = newest;

    backup_record_read(doc, &newest);
    for (size_t topic = 0; duties_have_one_history(sim) && topic < TOPIC_COUNT; topic++) {
        const struct backup_result *r = &newest.results[topic];
        const bool is_good = r->n_failures == 0;

        if (r->job == 0 || r->attempt == before.results[topic].attempt) {
            continue;
        }
        if (r->job != before.job.number || r->attempt != before.job.attempt ||
            !has_ended[r->attempt][is_good]) {
            sim_violation(
                sim, NULL, "attempt %lld counts, and never ended so", (long long)r->attempt);
        }
        if (has_counted[r->job]) {
            sim_violation(sim, NULL, "two attempts of job %lld count", (long long)r->job);
        }
        has_counted[r->job] = is_good;
    }
}

bool
backups_have_one_since(int64_t wall_s)
{
    return newest.results[TOPIC_BACKUP].good_s >= wall_s;
}

void
backups_on_reply(struct sim_node *n)
{
    agents[n->self].proposal.is_open = false;
}

static void
propose(struct sim_node *n, struct backup_agent *a, const struct backup_record *record)
{
    document_copy(&a->proposal.candidate, &n->document.known);
    const int rc = backup_record_store(&a->proposal.candidate, record, NULL);

    REQUIRE(rc == HA_OK, "the document has room");
    duties_propose(n, &a->proposal, TOKEN_BACKUP);
}

static void
start(struct sim_node *n, struct backup_agent *a)
{
    struct sim *sim = n->sim;
    const struct backup_job *job = &a->record.job;

    sim_trace(sim,
              n,
              "job %lld begins, attempt %lld: %s",
              (long long)job->number,
              (long long)job->attempt,
              backup_kind_name(job->kind));
    a->runner.attempt = job->attempt;
    a->runner.is_stopped = a->runner.has_ended = false;
    a->ends_at = sim->now + sim_between(sim, 200 * SIM_MS, 5000 * SIM_MS);
    a->is_good = sim->now >= sim->faults_end || sim_below(sim, 6) != 0;
    duties_endanger(sim, n, 6);
    duties_endanger(sim, sim_node_at(sim, job->primary), 6);
}

static void
run(struct sim_node *n, struct backup_agent *a, const struct picture *p)
{
    if (a->ends_at != 0 && n->sim->now >= a->ends_at) {
        a->ends_at = 0;
        has_ended[a->runner.attempt][a->is_good] |= !a->runner.is_stopped;
        backup_on_ended(&a->runner, &n->core, p->now, a->is_good);
    }
    const enum backup_move move = backup_next_move(p, &a->record.job, &a->runner, a->ends_at != 0);

    if (move == BACKUP_START) {
        start(n, a);
    } else if (move == BACKUP_STOP) {
        a->runner.is_stopped = true;
        a->is_good = false;
        a->ends_at = n->sim->now;
    } else if (move == BACKUP_REPORT && !a->proposal.is_open) {
        struct backup_record record = a->record;

        backup_finish(&record,
                      a->is_good ? BACKUP_DONE : BACKUP_FAILED,
                      n->config.name,
                      "",
                      duties_wall_s(n->sim));
        propose(n, a, &record);
    }
}

void
backups_look(struct sim_node *n, const struct picture *p)
{
    struct backup_agent *a = &agents[n->self];

    if (a->life != n->life) {
        memset(a, 0, sizeof *a);
        a->life = n->life;
    }
    if (a->version != n->document.known.version) {
        const int64_t attempt = a->record.job.attempt;

        a->version = n->document.known.version;
        backup_record_read(&n->document.known, &a->record);
        a->runner_seen_at = a->record.job.attempt != attempt ? p->now : a->runner_seen_at;
    }
    run(n, a, p);
    if (backup_may_lead(p) && !a->proposal.is_open) {
        const struct backup_primary me = {
            .plan = &PLAN,
            .repository = "/backups",
            .pgdata = "/data",
            .run_dir = "/run",
            .is_runner_lost = backup_is_runner_lost(p, &a->record.job, &a->runner_seen_at)};
        struct backup_record record;

        memcpy(&record, &a->record, sizeof record);
        backup_lead(p, &me, &record);
        /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): both began as the same bytes */
        if (memcmp(&record, &a->record, sizeof record) != 0) {
            propose(n, a, &record);
        }
    }
}
