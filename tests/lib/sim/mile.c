/*
 * The last mile of the virtual PostgreSQL, and its oracle. The bytes of a piece name the history
 * that they were read from.
 */
#include <string.h>

#include "tests/lib/sim/sim.h"

#define PAGE_BYTES 0x80

static uint32_t
timeline_of(const struct sim_node *n, int branch)
{
    return n->sim->branches[branch].timeline;
}

/* The end of what a standby has on disk. */
static struct sim_place
disk_of(const struct sim_node *n)
{
    return n->pg.given.lsn > n->pg.lsn ? n->pg.given : (struct sim_place){n->pg.branch, n->pg.lsn};
}

void
mile_begin_job(struct sim_node *n, const struct mile_job *job)
{
    struct sim *sim = n->sim;
    const bool is_slow = sim->now < n->slow_disk_until;

    n->mile.job = *job;
    n->mile.asked_at = sim->now;
    if (job->kind == MILE_JOB_TAIL || job->kind == MILE_JOB_VOID) { /* a few cached pages */
        agent_push(n, SIM_MILE, 0, 0);
        return;
    }
    if (job->kind == MILE_JOB_WRITE) {
        memcpy(&n->mile.branch, job->bytes, sizeof n->mile.branch);
        if (n->pg.upstream[0] != 0 || n->pg.op != PG_OP_NONE) {
            sim_violation(sim, n, "takes the last mile while something else may write its WAL");
        }
    } else if (job->kind != MILE_JOB_DIGEST &&
               (n->pg.op == PG_OP_START_PRIMARY ||
                (n->pg.run == PG_RUN_UP && !n->pg.is_in_recovery && n->core.pg.run == PG_RUN_UP))) {
        sim_violation(sim, n, "reads the last mile of a server whose WAL can grow");
    }
    if (!n->mile.hangs) {
        agent_push(n, SIM_MILE, sim_between(sim, 300, (is_slow ? 3000 : 4) * SIM_MS), 0);
    }
}

static int
read_piece(struct sim_node *n, struct mile_result *out, uint8_t bytes[SIM_PIECE_BYTES])
{
    const struct mile_job *job = &n->mile.job;
    const uint64_t lsn = job->from_lsn - job->from_lsn % PAGE_BYTES - PAGE_BYTES;

    if (job->to_lsn > (n->pg.bad_wal_lsn != 0 ? n->pg.bad_wal_lsn : n->pg.lsn)) {
        return HA_EIO;
    }
    out->end_lsn = job->to_lsn - lsn > SIM_PIECE_BYTES ? lsn + SIM_PIECE_BYTES : job->to_lsn;
    out->len = (uint32_t)(out->end_lsn - lsn);
    out->bytes = memcpy(bytes, &n->pg.branch, sizeof n->pg.branch);
    return HA_OK;
}

/* The real one also compares a page. Here the core alone has to be right. */
static int
write_piece(struct sim_node *n, struct mile_result *out)
{
    const struct mile_job *job = &n->mile.job;
    const struct sim_place own = disk_of(n);

    if (n->sim->now - n->mile.asked_at > MILE_WRITE_BEGINS_MS * SIM_MS) {
        return HA_ETIMEOUT;
    }
    if (!n->pg.is_in_recovery || n->pg.op == PG_OP_PROMOTE || n->pg.is_streaming) {
        sim_violation(n->sim, n, "the last mile is written into a server that has moved on");
    } else if (own.lsn < job->from_lsn ||
               timeline_of(n, own.branch) != timeline_of(n, n->mile.branch) ||
               (own.lsn < job->to_lsn &&
                !postgres_is_prefix(n->sim, n->mile.branch, job->to_lsn, own.branch, own.lsn))) {
        sim_violation(n->sim, n, "the last mile does not continue this standby's history");
    } else if (own.lsn < job->to_lsn) {
        n->pg.given = (struct sim_place){n->mile.branch, job->to_lsn};
    }
    out->end_lsn = job->to_lsn;
    return HA_OK;
}

/* Only the files of one timeline are read. */
static uint64_t
recoverable_end(const struct sim_node *n, uint64_t from_lsn)
{
    struct pg_facts facts;

    postgres_facts(n, &facts);
    if (from_lsn < facts.fork_lsn) {
        return from_lsn;
    }
    return n->pg.bad_wal_lsn != 0 ? n->pg.bad_wal_lsn : n->pg.lsn;
}

/* The history that has written the record before that position. */
static uint32_t
digest_at(const struct sim_node *n, uint64_t lsn)
{
    int b = n->pg.branch;

    while (n->sim->branches[b].parent >= 0 && n->sim->branches[b].fork >= lsn) {
        b = n->sim->branches[b].parent;
    }
    return n->pg.data == PG_DATA_EMPTY || lsn > n->pg.lsn ? 0 : (uint32_t)b + 1;
}

void
mile_end_job(struct sim_node *n)
{
    const struct mile_job *job = &n->mile.job;
    uint8_t bytes[SIM_PIECE_BYTES] = {0};
    struct event e = {.type = EVENT_MILE, .mile.rc = HA_EIO};

    if (job->kind == MILE_JOB_VERIFY) {
        e.mile = (struct mile_result){.end_lsn = recoverable_end(n, job->from_lsn)};
    } else if (job->kind == MILE_JOB_DIGEST) {
        e.mile = (struct mile_result){.crc = digest_at(n, job->to_lsn)};
    } else if (job->kind == MILE_JOB_TAIL) {
        e.mile.rc = n->pg.is_damaged ? HA_ECORRUPT : HA_OK;
        e.mile.end_lsn = n->pg.is_torn ? n->pg.lsn : job->to_lsn;
    } else if (job->kind == MILE_JOB_VOID) {
        e.mile.rc = HA_OK;
        n->pg.is_voided |=
            job->from_lsn == n->pg.lsn && job->timeline == timeline_of(n, n->pg.branch);
    } else if (n->mile.fails == job->kind || (!n->sim->is_calm && sim_below(n->sim, 20) == 0)) {
        sim_trace(n->sim, n, "job %u of the last mile fails", job->kind);
    } else if (job->kind == MILE_JOB_WRITE) {
        e.mile.rc = write_piece(n, &e.mile);
    } else if (n->pg.data != PG_DATA_EMPTY && timeline_of(n, n->pg.branch) == job->timeline) {
        e.mile.end_lsn = n->pg.lsn;
        e.mile.torn_lsn = n->pg.lsn - n->pg.lsn % PG_LSN_PAGE_BYTES;
        e.mile.rc = job->kind == MILE_JOB_READ ? read_piece(n, &e.mile, bytes) : HA_OK;
    }
    agent_give(n, &e);
}

void
mile_replay(struct sim_node *n)
{
    const struct sim_place own = disk_of(n);

    n->pg.branch = own.branch;
    n->pg.lsn = own.lsn;
    n->pg.given.lsn = 0;
}

void
mile_check_stream(struct sim_node *n, const struct sim_node *up)
{
    const struct sim_place own = disk_of(n);

    if (own.lsn > n->pg.lsn && timeline_of(n, up->pg.branch) > timeline_of(n, own.branch) &&
        !postgres_is_prefix(n->sim, up->pg.branch, up->pg.lsn, own.branch, own.lsn)) {
        sim_violation(n->sim, n, "streams although its last mile is of another history");
    }
    if (n->pg.is_torn && !n->pg.is_voided && up->pg.branch != n->pg.branch) {
        sim_violation(n->sim, n, "asks for a new timeline behind a torn record");
    }
    n->pg.is_torn = n->pg.is_voided = false;
}

void
mile_check_promoted(struct sim_node *n, const struct reign_row *row)
{
    const struct sim *sim = n->sim;
    const uint64_t before = n->core.state.opened_reign;

    if (row->mile.end_lsn != 0 && n->pg.lsn >= row->mile.end_lsn &&
        sim->last_ack[before].lsn != 0 && !sim->commits.has_bad_storage &&
        !postgres_is_prefix(sim,
                            n->pg.branch,
                            n->pg.lsn,
                            sim->last_ack[before].branch,
                            sim->last_ack[before].lsn)) {
        sim_violation(n->sim, n, "the history says that nothing was left behind, and it was");
    }
}

void
mile_check_offer(struct sim_node *n, const struct mile_offer *offer)
{
    if (offer->reign != 0 && offer->end_lsn != 0 && n->core.durable.era == n->sim->era &&
        !n->sim->commits.has_lost_wal && n->sim->last_ack[offer->reign].lsn > offer->end_lsn) {
        sim_violation(n->sim, n, "offers the end of a WAL that has grown since");
    }
}
