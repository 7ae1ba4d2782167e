/*
 * The jobs of a major upgrade, in worlds whose nodes have two versions (config.majors), and INV-12
 * with true time. Data that pg_upgrade has made are known by their system identifier.
 */
#include <stdio.h>

#include "tests/lib/sim/sim.h"

#define OLD_MAJOR 15
#define NEW_MAJOR 17
#define CONVERTED (UINT64_C(1) << 32)

static uint8_t
data_major(const struct sim_node *n)
{
    return n->pg.data == PG_DATA_EMPTY ? 0 : n->pg.sysid >= CONVERTED ? NEW_MAJOR : OLD_MAJOR;
}

uint32_t
upgrade_programs(const struct sim_node *n)
{
    return n->upgrade.major != 0 ? n->upgrade.major : OLD_MAJOR;
}

static void
give(struct sim_node *n, uint8_t job, int rc)
{
    struct event e = {.type = EVENT_UPGRADE, .upgrade = {.job = job, .rc = rc}};

    n->upgrade.disk.data_major = data_major(n);
    e.upgrade.disk = n->upgrade.disk;
    (void)snprintf(e.upgrade.why, sizeof e.upgrade.why, "%s", rc == HA_OK ? "" : "it is broken");
    agent_give(n, &e);
}

void
upgrade_on_boot(struct sim_node *n)
{
    if (n->config.majors != 0) {
        n->upgrade.major = data_major(n) != 0 ? data_major(n) : n->upgrade.major;
        n->upgrade.order.job = JOB_NONE;
        give(n, JOB_NONE, HA_OK);
    }
}

void
upgrade_begin_job(struct sim_node *n, const struct upgrade_order *order)
{
    static const uint8_t STAGES[JOB_COUNT] = {[JOB_PREPARE] = STAGE_PREPARING,
                                              [JOB_CONVERT] = STAGE_CONVERTING,
                                              [JOB_MOVE] = STAGE_MOVING_OUT,
                                              [JOB_SET_ASIDE] = STAGE_SETTING_ASIDE};
    struct sim_upgrade *u = &n->upgrade;

    u->is_canceled = order->job == JOB_NONE;
    if (u->is_canceled) {
        return;
    }
    if (STAGES[order->job] >= STAGE_CONVERTING && n->pg.run != PG_RUN_STOPPED) {
        sim_violation(n->sim, n, "INV-12: changes the data of a server that runs");
    }
    if (order->job == JOB_REMOVE_OLD && n->core.state.upgrade.keeps_old &&
        !(order->plan.allows_one_copy && n->fits_one_copy)) {
        sim_violation(n->sim, n, "removes the old data unasked");
    }
    if (order->job == JOB_DISCARD && u->disk.stage == STAGE_CONVERTED) {
        u->disk.stage = STAGE_CONVERTING;
    }
    u->order = *order;
    if (STAGES[order->job] != STAGE_NONE) {
        u->disk.stage = STAGES[order->job];
        u->disk.number = order->number;
    }
    agent_push(n, SIM_UPGRADE, sim_between(n->sim, 50 * SIM_MS, 400 * SIM_MS), 0);
}

static void
move_in(struct sim_node *n)
{
    struct sim *sim = n->sim;
    const int b = sim->n_branches++;

    if (sim->n_acks != n->upgrade.n_acks) {
        sim_violation(sim, n, "INV-12: the new data lack writes that the old ones acknowledged");
    }
    sim->branches[b] =
        (struct sim_branch){.timeline = 1, .parent = -1, .fork = n->pg.lsn, .end = n->pg.lsn};
    n->pg.branch = b;
    n->pg.sysid = n->upgrade.disk.sysid;
    n->pg.checkpoint_lsn = n->pg.lsn - SIM_RECORD_BYTES;
    /* What was acknowledged so far is in the new data, at no position of theirs. */
    sim->sync_ack.lsn = 0;
    sim->last_ack[sim->acked_reign].lsn = 0;
    sim->commits.promised.lsn = 0;
}

static void
end_well(struct sim_node *n, uint8_t job)
{
    struct sim_upgrade *u = &n->upgrade;

    if (job == JOB_PREPARE) {
        u->disk.stage = STAGE_PREPARED;
    } else if (job == JOB_CONVERT) {
        u->disk.stage = STAGE_CONVERTED;
        u->disk.sysid = CONVERTED + u->order.number;
        u->n_acks = n->sim->n_acks;
    } else if (job == JOB_REMOVE_OLD) {
        u->disk.old_number = 0;
    } else if (job != JOB_TEND) {
        if (job == JOB_MOVE) {
            move_in(n);
        } else if (job == JOB_SET_ASIDE) {
            postgres_lose_data(n);
        }
        u->disk = (struct upgrade_disk){.old_number = job == JOB_DISCARD ? 0 : u->order.number};
    }
}

void
upgrade_end_job(struct sim_node *n)
{
    const uint8_t job = n->upgrade.order.job;
    const bool has_failed = n->upgrade.is_canceled || n->upgrade.failing_job == job;
    struct event facts = {.type = EVENT_PG_FACTS};

    if (!has_failed) {
        end_well(n, job);
    }
    postgres_facts(n, &facts.pg);
    agent_give(n, &facts);
    give(n, job, has_failed ? HA_EFAILED : HA_OK);
}

void
upgrade_check_ack(struct sim_node *n)
{
    const bool is_new = n->pg.sysid >= CONVERTED;

    if (n->upgrade.disk.stage >= STAGE_CONVERTING ||
        is_new != (n->sim->record.sysid >= CONVERTED)) {
        sim_violation(n->sim, n, "INV-12: data acknowledge a write that the log has not chosen");
    }
    if (data_major(n) != upgrade_programs(n)) {
        sim_violation(n->sim, n, "runs its data with the programs of another version");
    }
}
