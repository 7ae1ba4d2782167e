/*
 * The five settings of which a hot standby needs at least what its primary had.
 *
 * A server that begins to write with other values than its control file has puts them into the WAL.
 * A standby that replays that record takes them into its own control file, and pauses if it runs
 * with less; a promotion ends it then. As agent/postgres/settings/pg_least.c has it, a standby
 * starts with the greater of what is configured and what its control file says.
 */
#include <stdio.h>
#include <string.h>

#include "tests/lib/sim/sim.h"

#define HELD_SEEN_US (30 * SIM_MS) /* the agent asks pg_controldata why replay has paused */

const char *const SIM_LEAST_NAMES[SIM_LEAST_COUNT] = {
    "max_connections",
    "max_worker_processes",
    "max_wal_senders",
    "max_prepared_transactions",
    "max_locks_per_transaction",
};

struct sim_least
settings_configured(const struct sim_node *n)
{
    struct sim_least own = n->deployed;

    for (size_t i = 0; i < SIM_LEAST_COUNT; i++) {
        own.at[i] = n->declared.at[i] != 0 ? n->declared.at[i] : own.at[i];
        own.at[i] = n->altered.at[i] != 0 ? n->altered.at[i] : own.at[i];
    }
    return own;
}

struct sim_least
settings_greater(struct sim_least a, const struct sim_least *b)
{
    for (size_t i = 0; i < SIM_LEAST_COUNT; i++) {
        a.at[i] = b->at[i] > a.at[i] ? b->at[i] : a.at[i];
    }
    return a;
}

bool
settings_equal(struct sim_least a, const struct sim_least *b)
{
    return memcmp(a.at, b->at, sizeof a.at) == 0;
}

void
settings_on_start(struct sim_node *n)
{
    struct sim_settings *s = &n->pg.settings;
    const struct sim_least own = settings_configured(n);

    s->running = n->pg.is_in_recovery ? settings_greater(own, &s->control) : own;
    s->short_since = 0;
    s->pending[0] = '\0';
    for (size_t i = 0; i < SIM_LEAST_COUNT && s->pending[0] == '\0'; i++) {
        if (s->running.at[i] != own.at[i]) {
            (void)snprintf(s->pending,
                           sizeof s->pending,
                           "%s %u, configured %u",
                           SIM_LEAST_NAMES[i],
                           s->running.at[i],
                           own.at[i]);
        }
    }
}

void
settings_note_record(struct sim_node *n)
{
    struct sim *sim = n->sim;
    struct sim_settings *s = &n->pg.settings;

    REQUIRE(sim->n_records < SIM_RECORDS_MAX, "the table of records is large enough");
    sim->records[sim->n_records++] =
        (struct sim_record){.branch = n->pg.branch, .lsn = n->pg.lsn, .values = s->running};
    s->control = s->running;
    s->n_replayed = sim->n_records;
    sim_trace(sim, n, "writes other values of the hot-standby settings into the WAL");
}

bool
settings_replay(struct sim_node *n)
{
    const struct sim *sim = n->sim;
    struct sim_settings *s = &n->pg.settings;

    for (unsigned i = s->n_replayed; s->short_since == 0 && i < sim->n_records; i++) {
        const struct sim_record *r = &sim->records[i];

        if (!postgres_is_prefix(sim, n->pg.branch, n->pg.lsn, r->branch, r->lsn)) {
            continue;
        }
        s->control = r->values;
        s->n_replayed = i + 1;
        if (!settings_equal(settings_greater(s->running, &s->control), &s->running)) {
            sim_trace(sim, n, "its replay pauses: a setting is lower than the primary's");
            s->short_since = sim->now;
        }
    }
    return s->short_since == 0;
}

void
settings_facts(const struct sim_node *n, struct pg_facts *f)
{
    const struct sim_settings *s = &n->pg.settings;

    if (n->pg.run != PG_RUN_UP) {
        return;
    }
    memcpy(f->pending, s->pending, sizeof f->pending);
    if (s->short_since != 0) {
        f->replay = PG_REPLAY_PAUSED;
        f->replay_lsn = n->sim->records[s->n_replayed - 1].lsn - SIM_RECORD_BYTES;
        f->is_held |= n->sim->now >= s->short_since + HELD_SEEN_US;
    }
}
