/*
 * PostgreSQL as facts. Data are a position in a tree of histories, so that two servers that wrote
 * different things under one timeline's number are not taken for the same.
 */
#include <stdio.h>
#include <string.h>

#include "agent/core/replication/successor.h"
#include "agent/core/view/server.h"
#include "tests/lib/sim/sim.h"

#define WRITE_US (40 * SIM_MS)
#define PULL_US (25 * SIM_MS)
#define UNREAD_BYTES 0x8000U
#define DAMAGED_BYTES 0x300U
#define RESET_BYTES 0x1000000U
#define FIRST_LSN 0x3000000U

static struct sim_branch *
branch_of(const struct sim_node *n)
{
    return &n->sim->branches[n->pg.branch];
}

static int
branch_make(struct sim *sim, uint32_t timeline, int parent, uint64_t fork)
{
    const int b = sim->n_branches++;

    REQUIRE(b < SIM_BRANCHES_MAX, "the tree of histories is large enough");
    sim->branches[b] =
        (struct sim_branch){.timeline = timeline, .parent = parent, .fork = fork, .end = fork};
    return b;
}

bool
postgres_is_prefix(const struct sim *sim, int of, uint64_t end, int b, uint64_t l)
{
    uint64_t limit = end;

    for (int x = of; x >= 0; x = sim->branches[x].parent) {
        if (x == b) {
            return l <= limit;
        }
        limit = sim->branches[x].fork < limit ? sim->branches[x].fork : limit;
    }
    return false;
}

/* What PostgreSQL itself sees of it: the numbers of the timelines and where each was left. */
static bool
looks_like_prefix(const struct sim *sim, int of, uint64_t end, uint32_t timeline, uint64_t l)
{
    uint64_t limit = end;

    for (int x = of; x >= 0; x = sim->branches[x].parent) {
        if (sim->branches[x].timeline == timeline) {
            return l <= limit;
        }
        limit = sim->branches[x].fork < limit ? sim->branches[x].fork : limit;
    }
    return false;
}

/* The own process writes `bytes` more; two that write on from one point part here. */
static void
write_wal(struct sim_node *n, uint64_t bytes)
{
    struct sim_branch *b = branch_of(n);

    if (b->end != n->pg.lsn) {
        n->pg.branch = branch_make(n->sim, b->timeline, n->pg.branch, n->pg.lsn);
        b = branch_of(n);
    }
    n->pg.lsn += bytes;
    b->end = n->pg.lsn;
}

/* A server that begins to write says with which settings, if they are news. */
static void
announce_settings(struct sim_node *n)
{
    if (!settings_equal(n->pg.settings.running, &n->pg.settings.control)) {
        write_wal(n, SIM_RECORD_BYTES);
        settings_note_record(n);
    }
}

static void
tell_facts(struct sim_node *n)
{
    if (n->is_on && !n->is_facts_due) {
        n->is_facts_due = true;
        agent_push(n, SIM_FACTS, sim_between(n->sim, 500, 3 * SIM_MS), 0);
    }
}

static void
push_of_node(struct sim_node *n, uint8_t kind, int64_t after, uint64_t life)
{
    sim_events_push(
        &n->sim->events,
        (struct sim_event){.at = n->sim->now + after, .kind = kind, .node = n->self, .life = life});
}

static void
start_wheels(struct sim_node *n)
{
    if (!n->pg.is_pulling) {
        n->pg.is_pulling = true;
        push_of_node(n, SIM_PG_PULL, PULL_US, 0);
    }
    if (!n->pg.is_writing) {
        n->pg.is_writing = true;
        push_of_node(n, SIM_PG_WRITE, WRITE_US, 0);
    }
}

void
postgres_lose_data(struct sim_node *n)
{
    const bool is_pulling = n->pg.is_pulling;
    const bool is_writing = n->pg.is_writing;
    const uint64_t op_life = n->pg.op_life;
    const uint32_t delay_ms = n->pg.delay_ms;

    n->pg = (struct sim_pg){.run = PG_RUN_STOPPED, .data = PG_DATA_EMPTY, .delay_ms = delay_ms};
    n->pg.is_pulling = is_pulling;
    n->pg.is_writing = is_writing;
    n->pg.op_life = op_life + 1;
}

void
postgres_lose_wal(struct sim_node *n, uint64_t bytes)
{
    REQUIRE(n->pg.run == PG_RUN_STOPPED && n->pg.lsn >= branch_of(n)->fork + bytes,
            "a stopped server loses WAL of its own branch");
    n->pg.lsn -= bytes;
    n->pg.checkpoint_lsn = n->pg.checkpoint_lsn < n->pg.lsn ? n->pg.checkpoint_lsn : n->pg.lsn;
    n->sim->commits.has_lost_wal = n->sim->commits.has_lied[n->self] = true;
}

void
postgres_reset_wal(struct sim_node *n, uint64_t lost_bytes)
{
    postgres_lose_wal(n, lost_bytes);
    write_wal(n, RESET_BYTES);
    n->pg.reset_lsn = n->pg.checkpoint_lsn = n->pg.lsn;
    n->pg.is_shut_down = true;
    write_wal(n, SIM_RECORD_BYTES);
}

void
postgres_restore(struct sim_node *n, const struct sim_pg *then)
{
    struct sim_pg *pg = &n->pg;

    REQUIRE(pg->run == PG_RUN_STOPPED, "data are put back under no server");
    pg->data = then->data;
    pg->branch = then->branch;
    pg->lsn = then->lsn;
    pg->given = then->given;
    pg->checkpoint_lsn = then->checkpoint_lsn;
    pg->is_shut_down = then->is_shut_down;
    pg->is_in_recovery = then->is_in_recovery;
}

void
postgres_run_by_hand(struct sim_node *n, uint64_t bytes)
{
    write_wal(n, bytes);
    n->pg.checkpoint_lsn = n->pg.lsn;
    n->pg.is_shut_down = true;
    write_wal(n, SIM_RECORD_BYTES);
}

bool
postgres_shows_fork(const struct sim_node *n, const struct sim_node *source, struct sim_place at)
{
    const uint32_t timeline = n->sim->branches[at.branch].timeline;
    const uint64_t parted_lsn = n->core.durable.parted_lsn;

    return !looks_like_prefix(n->sim, source->pg.branch, UINT64_MAX, timeline, at.lsn) ||
           (parted_lsn != 0 && at.lsn > parted_lsn);
}

/* What the history file of that timeline says. */
static uint64_t
lineage_of(const struct sim *sim, int b)
{
    const struct sim_branch *x = &sim->branches[b];
    uint64_t parent;

    if (x->parent < 0) {
        return LINEAGE_FIRST;
    }
    parent = lineage_of(sim, x->parent);
    return sim->branches[x->parent].timeline == x->timeline
               ? parent
               : lineage_extend(parent, sim->branches[x->parent].timeline, x->fork);
}

static void
note_fork(const struct sim *sim, int b, struct pg_facts *f)
{
    for (const struct sim_branch *x = &sim->branches[b]; x->parent >= 0;
         x = &sim->branches[x->parent]) {
        if (sim->branches[x->parent].timeline != x->timeline) {
            f->timeline_before = sim->branches[x->parent].timeline;
            f->fork_lsn = x->fork;
            return;
        }
    }
}

static uint64_t
damaged_bytes(const struct sim_node *n)
{
    return n->pg.is_damaged && n->pg.lsn >= branch_of(n)->fork + DAMAGED_BYTES ? DAMAGED_BYTES : 0;
}

/* Recovery takes a bad record for the end of the WAL. Only a holder is let meet one: elsewhere no
 * program could tell the loss from that of a disk. */
static void
end_at_damage(struct sim_node *n)
{
    if (damaged_bytes(n) != 0 && core_is_holder(&n->core) && !core_is_stopping(&n->core)) {
        n->pg.lsn -= DAMAGED_BYTES;
        n->pg.given.lsn = 0;
        n->pg.is_torn = false;
        n->sim->commits.has_lost_wal = n->sim->commits.has_lied[n->self] = true;
    }
    n->pg.is_damaged = false;
}

/* In half of the worlds that chance makes, a stream that is cut is refused, too. */
static bool
is_stream_refused(const struct sim_node *n)
{
    struct sim *sim = n->sim;
    const struct sim_node *up = sim_node_at(sim, n->pg.upstream);

    return n->pg.run == PG_RUN_UP && n->pg.is_in_recovery && !n->pg.is_streaming && up != NULL &&
           (sim->is_postgres_shut[n->self][up->self] ||
            (n->is_stream_cut && !sim->is_staged && sim->seed % 2 != 0));
}

void
postgres_facts(const struct sim_node *n, struct pg_facts *f)
{
    const struct sim_pg *pg = &n->pg;

    memset(f, 0, sizeof *f);
    f->run = pg->run;
    f->data = pg->data;
    f->version = upgrade_programs(n);
    f->exit_status = pg->exit_status;
    f->work = pg->work;
    f->checkpoint_work = pg->checkpoint_work;
    if (pg->data == PG_DATA_EMPTY) {
        return;
    }
    f->sysid = pg->sysid;
    f->is_in_recovery = pg->is_in_recovery;
    f->is_streaming = pg->is_streaming;
    f->has_receiver = pg->is_streaming;
    if (is_stream_refused(n)) {
        (void)snprintf(f->stream_refusal, sizeof f->stream_refusal, "connection refused");
    }
    memcpy(f->upstream, pg->upstream, sizeof f->upstream);
    f->timeline = branch_of(n)->timeline;
    f->lsn = pg->is_torn && pg->run == PG_RUN_UP
                 ? (pg->lsn / PG_LSN_PAGE_BYTES + 1) * PG_LSN_PAGE_BYTES
                 : pg->lsn;
    f->replay_lsn = pg->is_in_recovery ? pg->lsn - pg->unreplayed - damaged_bytes(n) : 0;
    f->waits_for_wal = pg->waits_for_wal;
    f->misses_wal = pg->misses_wal;
    f->is_held = pg->is_held;
    f->awaits_replay = pg->sync.awaits_replay;
    f->is_replay_at_end =
        !pg->is_paused && pg->delay_ms == 0 && pg->unreplayed == 0 && pg->given.lsn == 0;
    f->replay = pg->is_paused ? PG_REPLAY_PAUSED : PG_REPLAY_RUNS;
    if (pg->delay_ms != 0 && pg->is_in_recovery && !pg->is_paused) {
        f->replay = PG_REPLAY_DELAYED;
    }
    if (pg->has_unread_wal && pg->run == PG_RUN_UP && pg->is_in_recovery) {
        f->has_unread_wal = f->is_reading_wal = true;
        f->lsn = f->replay_lsn = pg->lsn - UNREAD_BYTES;
    }
    note_fork(n->sim, pg->branch, f);
    f->lineage = lineage_of(n->sim, pg->branch);
    f->was_primary = pg->data == PG_DATA_PRIMARY && !pg->is_in_recovery;
    f->is_fresh_copy = pg->is_fresh_copy;
    f->has_old = pg->has_old;
    f->damage[0] = pg->has_bad_page ? '?' : '\0';
    f->scrub = pg->scrub.facts;
    f->is_shut_down = pg->is_shut_down;
    f->control_timeline = pg->data == PG_DATA_TORN ? 0 : branch_of(n)->timeline;
    f->checkpoint_lsn = f->redo_lsn = pg->checkpoint_lsn;
    f->reset_lsn = pg->reset_lsn;
    f->min_recovery_lsn = pg->data == PG_DATA_STANDBY ? pg->lsn : 0;
    settings_facts(n, f);
    ailments_facts(n, f);
    unlogged_facts(n, f);
}

bool
postgres_is_live(const struct sim_node *n)
{
    return n->pg.run == PG_RUN_UP && !n->pg.is_in_recovery &&
           sim_local_ms(n) < n->pg.page_deadline_ms && branch_of(n)->fork >= n->pg.least_fork_lsn;
}

/* The guardian sleeps on the lease too. */
void
postgres_set_page(struct sim_node *n, int64_t deadline_ms, uint64_t reign)
{
    n->pg.page_deadline_ms = deadline_ms;
    n->pg.page_reign = reign;
    if (deadline_ms != 0 && n->sim->has_guardian) {
        push_of_node(
            n, SIM_PG_GUARD, sim_true_at(n, deadline_ms + n->config.lapse_ms) - n->sim->now, 0);
    }
}

static int64_t
op_us(struct sim *sim, uint8_t op)
{
    static const int64_t MS[PG_OP_COUNT] = {
        [PG_OP_INITDB] = 800,
        [PG_OP_CLONE] = 1500,
        [PG_OP_START_PRIMARY] = 200,
        [PG_OP_START_STANDBY] = 200,
        [PG_OP_FOLLOW] = 30,
        [PG_OP_PROMOTE] = 100,
        [PG_OP_CHECKPOINT] = 50,
        [PG_OP_STOP_FAST] = 80,
        [PG_OP_REWIND] = 700,
    };

    return sim_between(sim, MS[op] * SIM_MS / 2, MS[op] * SIM_MS * 3);
}

/* What ends it is the agent; a question to a server that does not answer it gives up itself. The
 * first data are not waited for here: init scripts may take an hour. */
static void
hang(struct sim_node *n)
{
    const uint8_t op = n->pg.op;
    const int64_t most = SERVER_MACHINE.rows[op].at_most_ms * SIM_MS;

    if (op == PG_OP_INITDB || op == PG_OP_RELOAD) {
        return;
    }
    n->is_op_hanging = false;
    if (op == PG_OP_CHECKPOINT && n->pg.is_checkpoint_lost) {
        return; /* it hangs already, and its deadline does not begin again */
    }
    n->pg.op_life++;
    n->sim->hangs_us = most > n->sim->hangs_us ? most : n->sim->hangs_us;
    sim_trace(n->sim, n, "its operation %u hangs", op);
    if (op == PG_OP_CHECKPOINT) {
        n->pg.is_checkpoint_lost = true;
        push_of_node(n, SIM_PG_OP, PG_CHECKPOINT_MS * SIM_MS, n->pg.op_life);
    }
}

void
postgres_hang(struct sim_node *n)
{
    n->is_op_hanging = true;
    if (n->pg.op != PG_OP_NONE) {
        hang(n);
    }
}

static void
end_at_bad_page(struct sim_node *n)
{
    if (n->pg.bad_wal_lsn != 0) {
        postgres_lose_wal(n, n->pg.lsn - n->pg.bad_wal_lsn);
        n->pg.bad_wal_lsn = 0;
    }
}

/* Where two copies do not fit, the old one goes first. */
static void
make_room(struct sim_node *n)
{
    if (n->ails[AIL_NO_ROOM] && n->pg.data != PG_DATA_EMPTY) {
        n->pg.data = PG_DATA_EMPTY;
        n->pg.has_old = false;
    }
}

void
postgres_begin_op(struct sim_node *n, uint8_t op, const char *from)
{
    struct sim_pg *pg = &n->pg;

    if (op == PG_OP_SURVEY) { /* beside any other */
        const bool is_refused = !n->sim->is_calm && sim_below(n->sim, 10) == 0;
        const struct sim_node *source = sim_node_at(n->sim, from);
        const bool is_shut = source != NULL && n->sim->is_postgres_shut[n->self][source->self];

        sim_events_push(
            &n->sim->events,
            (struct sim_event){.at = n->sim->now + sim_between(n->sim, SIM_MS, 50 * SIM_MS),
                               .kind = SIM_PG_DONE,
                               .node = n->self,
                               .type = op,
                               .life = n->life,
                               .rc = is_shut      ? HA_EUNREACHABLE
                                     : is_refused ? HA_EREFUSED
                                                  : HA_OK});
        return;
    }
    if (pg->op == PG_OP_CHECKPOINT && op == PG_OP_STOP_FAST) { /* overtaken */
        pg->op = PG_OP_NONE;
        pg->op_life++;
    }
    REQUIRE(pg->op == PG_OP_NONE, "one operation at a time");
    pg->op = op;
    pg->is_checkpoint_lost = false;
    memset(pg->op_from, 0, sizeof pg->op_from);
    memcpy(pg->op_from, from, strnlen(from, sizeof pg->op_from - 1));
    if (pg->data == PG_DATA_TORN && (op == PG_OP_START_PRIMARY || op == PG_OP_START_STANDBY)) {
        sim_violation(n->sim, n, "starts a half-rewound data directory");
    }
    if ((op == PG_OP_CLONE || op == PG_OP_REWIND) && sim_node_at(n->sim, from) != NULL) {
        SIM_OBSERVE(n->sim, on_replace, n, sim_node_at(n->sim, from));
    }
    if (op == PG_OP_START_PRIMARY || op == PG_OP_START_STANDBY) {
        end_at_bad_page(n);
        pg->run = PG_RUN_STARTING;
        pg->is_streaming = false;
        memset(pg->upstream, 0, sizeof pg->upstream);
        if (op == PG_OP_START_STANDBY) {
            pg->data = PG_DATA_STANDBY;
        }
    } else if (op == PG_OP_STOP_FAST) {
        pg->run = PG_RUN_STOPPING;
    } else if (op == PG_OP_CLONE) {
        make_room(n);
    }
    if (op == PG_OP_PROMOTE && pg->is_held) {
        sim_violation(n->sim, n, "promotes a server whose replay is held: it would end");
    }
    tell_facts(n);
    const int64_t slow_us = op == PG_OP_START_STANDBY ? n->start_us : 0;

    n->start_us -= slow_us;
    push_of_node(n, SIM_PG_OP, op_us(n->sim, op) + slow_us, pg->op_life);
    if (n->is_op_hanging) {
        hang(n);
    }
}

void
postgres_end_op_in(struct sim_node *n, int64_t after)
{
    push_of_node(n, SIM_PG_OP, after, ++n->pg.op_life);
}

/* The operation is over, one way or the other. */
static void
finish_op(struct sim_node *n, int rc)
{
    const uint8_t op = n->pg.op;

    n->pg.op = PG_OP_NONE;
    n->pg.op_life++;
    if (op != PG_OP_NONE && n->is_on) {
        sim_events_push(&n->sim->events,
                        (struct sim_event){.at = n->sim->now + sim_between(n->sim, 200, 2 * SIM_MS),
                                           .kind = SIM_PG_DONE,
                                           .node = n->self,
                                           .type = op,
                                           .life = n->life,
                                           .rc = rc});
    } else {
        tell_facts(n);
    }
}

void
postgres_kill_in(struct sim_node *n, int64_t after)
{
    if (n->pg.kill_at == 0 || n->sim->now + after < n->pg.kill_at) {
        n->pg.kill_at = n->sim->now + after;
        push_of_node(n, SIM_PG_KILL, after, 0);
    }
}

void
postgres_stop_dirty(struct sim_node *n, int exit_status, bool is_told)
{
    struct sim_pg *pg = &n->pg;

    pg->kill_at = 0;
    if (pg->run == PG_RUN_STOPPED && pg->op == PG_OP_NONE) {
        return; /* a kill that finds no server has nothing to tell */
    }
    if (pg->op == PG_OP_REWIND && sim_below(n->sim, 2) == 0) {
        pg->data = PG_DATA_TORN;
    }
    if (pg->run != PG_RUN_STOPPED) {
        sim_trace(n->sim, n, "PostgreSQL ends at once");
        pg->run = PG_RUN_STOPPED;
        pg->is_shut_down = false;
        pg->is_streaming = false;
        pg->exit_status = exit_status;
        sync_on_stop(n);
        sync_on_leave(n);
        if (pg->data == PG_DATA_STANDBY) {
            pg->checkpoint_lsn = pg->lsn;
        }
    }
    finish_op(n, is_told && exit_status != 0 ? HA_EFAILED : HA_ECANCELED);
    tell_facts(n);
}

/* ---- operations ---- */

static void
take_data(struct sim_pg *pg, const struct sim_node *from)
{
    pg->data = PG_DATA_STANDBY;
    pg->sysid = from->pg.sysid;
    pg->branch = from->pg.branch;
    pg->lsn = from->pg.lsn;
    pg->given.lsn = pg->reset_lsn = pg->bad_wal_lsn = 0;
    pg->checkpoint_lsn = from->pg.lsn;
    pg->is_shut_down = false;
    pg->is_in_recovery = true;
    pg->is_streaming = false;
    pg->is_fresh_copy = true;
    pg->settings.control = from->pg.settings.control;
    pg->settings.n_replayed = from->pg.settings.n_replayed;
    memset(pg->upstream, 0, sizeof pg->upstream);
}

static int
end_clone(struct sim_node *n)
{
    struct sim *sim = n->sim;
    const struct sim_node *from = sim_node_at(sim, n->pg.op_from);
    struct sim_pg *pg = &n->pg;

    if (from == NULL || !sim_reaches_postgres(sim, n->self, from->self) ||
        from->pg.run != PG_RUN_UP || sim_below(sim, 20) == 0 || n->ails[AIL_COPIES_FAIL] ||
        ailments_refuse_senders(from)) {
        return HA_EFAILED;
    }
    if (n->fits_one_copy && (pg->scrub.wish.keeps_data || n->upgrade.disk.old_number != 0)) {
        return HA_ENOSPC;
    }
    n->ails[AIL_WAL_REMOVED] = false;
    pg->has_old = pg->data != PG_DATA_EMPTY;
    scrub_on_copy(n, from);
    take_data(pg, from);
    return HA_OK;
}

/* It may leave the data neither as they were nor as they should be. */
static int
end_rewind(struct sim_node *n)
{
    struct sim *sim = n->sim;
    const struct sim_node *from = sim_node_at(sim, n->pg.op_from);
    struct sim_pg *pg = &n->pg;

    if (from == NULL || !sim_reaches_postgres(sim, n->self, from->self) ||
        from->pg.run != PG_RUN_UP || from->pg.is_in_recovery || sim_below(sim, 5) == 0 ||
        n->ails[AIL_COPIES_FAIL]) {
        if (sim_below(sim, 2) == 0) {
            pg->data = PG_DATA_TORN;
        }
        return HA_EFAILED;
    }
    take_data(pg, from);
    return HA_OK;
}

/* What the data replaced is gone from here on. */
void
postgres_discard(struct sim_node *n)
{
    if (n->pg.is_fresh_copy) {
        sim_violation(n->sim, n, "removes what its data replaced before they ever ran");
    }
    n->pg.has_old = false;
    tell_facts(n);
}

static void
end_promote(struct sim_node *n)
{
    struct sim_pg *pg = &n->pg;
    const uint32_t timeline = branch_of(n)->timeline;
    const uint32_t number = pg->promote_to > timeline ? pg->promote_to : timeline + 1;

    end_at_damage(n);
    pg->is_paused = pg->is_torn = false;
    pg->given.lsn = 0; /* at worst recovery has read ahead, and ends where it saw the end */
    pg->branch = branch_make(n->sim, number, pg->branch, pg->lsn);
    pg->is_in_recovery = false;
    pg->is_streaming = false;
    memset(pg->upstream, 0, sizeof pg->upstream);
    pg->data = PG_DATA_PRIMARY;
    pg->checkpoint_lsn = pg->lsn;
    pg->is_shut_down = false;
    n->ails[AIL_WAL_REMOVED] = false;
    sync_on_leave(n);
    oracle_on_promoted(n);
    announce_settings(n);
}

/* It does not end as a primary; mostly the server ends as well, before its data begin the new
 * timeline or after. */
static int
fail_promote(struct sim_node *n)
{
    const uint64_t how = sim_below(n->sim, 3);

    if (how > 0) {
        if (how > 1) {
            end_promote(n);
        }
        postgres_stop_dirty(n, 1, true);
    }
    return HA_EFAILED;
}

/* The last record leaves to who streams. */
static void
end_stop(struct sim_node *n)
{
    struct sim *sim = n->sim;
    struct sim_pg *pg = &n->pg;

    end_at_damage(n);
    pg->run = PG_RUN_STOPPED;
    pg->is_shut_down = true;
    pg->is_streaming = false;
    pg->exit_status = 0;
    pg->checkpoint_lsn = pg->lsn;
    sync_on_leave(n);
    if (pg->data != PG_DATA_PRIMARY) {
        sync_on_stop(n);
        return;
    }
    write_wal(n, 0x78);
    for (unsigned k = 0; k < sim->n; k++) {
        struct sim_node *o = &sim->nodes[k];

        if (o != n && o->pg.run == PG_RUN_UP && o->pg.is_streaming &&
            strcmp(o->pg.upstream, n->address) == 0 && sim_reaches_postgres(sim, k, n->self) &&
            o->node_frozen_until <= sim->now &&
            postgres_is_prefix(sim, pg->branch, pg->lsn, o->pg.branch, o->pg.lsn)) {
            o->pg.branch = pg->branch;
            o->pg.lsn = pg->lsn;
            tell_facts(o);
        }
    }
    sync_on_stop(n); /* whose commit waited is told nothing */
}

static bool
is_broken_start(const struct sim_node *n)
{
    const bool is_start = n->pg.op == PG_OP_START_PRIMARY || n->pg.op == PG_OP_START_STANDBY;

    return is_start ? n->is_start_broken || n->ails[AIL_UNREADABLE]
                    : n->is_start_broken && n->pg.op == PG_OP_INITDB;
}

/* It replays all that it has first. */
static int
try_promote(struct sim_node *n)
{
    /* As promotion.c of the shell. Without a successor that one asks until the hook agrees. */
    if (n->is_vetoing && n->is_on && !n->config.is_nofailover && !n->core.state.is_paused &&
        core_has_successor(&n->core)) {
        sim_trace(n->sim, n, "its hook vetoes the promotion");
        n->is_aside = n->config.is_nofailover = n->core.config.is_nofailover = true;
        return HA_EREFUSED;
    }
    if (!settings_replay(n)) {
        postgres_stop_dirty(n, 1, true);
        return HA_EFAILED;
    }
    if (!n->sim->is_calm && sim_below(n->sim, 20) == 0) {
        return fail_promote(n);
    }
    end_promote(n);
    return HA_OK;
}

static int
end_op(struct sim_node *n)
{
    struct sim *sim = n->sim;
    struct sim_pg *pg = &n->pg;

    if (is_broken_start(n)) {
        pg->run = PG_RUN_STOPPED;
        return HA_EFAILED;
    }
    switch ((enum pg_op)pg->op) {
    case PG_OP_INITDB:
        pg->data = PG_DATA_PRIMARY;
        pg->sysid = ++sim->sysids;
        pg->branch = branch_make(sim, 1, -1, FIRST_LSN);
        pg->lsn = FIRST_LSN;
        pg->checkpoint_lsn = FIRST_LSN;
        pg->is_shut_down = true;
        pg->is_in_recovery = false;
        break;
    case PG_OP_CLONE:
        return end_clone(n);
    case PG_OP_REWIND:
        return end_rewind(n);
    case PG_OP_START_PRIMARY:
    case PG_OP_START_STANDBY:
        if (!sim->is_calm && sim_below(sim, 40) == 0) {
            pg->run = PG_RUN_STOPPED;
            pg->exit_status = 1;
            return HA_EFAILED;
        }
        pg->run = PG_RUN_UP;
        pg->is_in_recovery = pg->op == PG_OP_START_STANDBY;
        pg->is_fresh_copy = false;
        pg->is_shut_down = false;
        pg->is_held = pg->is_paused = pg->is_hung = pg->is_damaged = false;
        pg->has_unread_wal = pg->delay_ms != 0;
        pg->delayed_at = sim->now;
        memcpy(pg->upstream, pg->op_from, sizeof pg->upstream);
        n->ails[AIL_SWEPT] = false;
        start_wheels(n);
        sync_on_start(n);
        settings_on_start(n);
        if (pg->is_in_recovery) {
            mile_replay(n);
            (void)settings_replay(n);
        } else {
            announce_settings(n);
        }
        break;
    case PG_OP_FOLLOW:
        pg->delayed_at = pg->is_streaming ? sim->now : pg->delayed_at;
        memcpy(pg->upstream, pg->op_from, sizeof pg->upstream);
        pg->is_streaming = false;
        pg->is_damaged &= pg->upstream[0] == 0; /* it asks the next one for those records */
        n->ails[AIL_WAL_REMOVED] = false;       /* another upstream may have it */
        sync_on_leave(n);
        break;
    case PG_OP_PROMOTE:
        return try_promote(n);
    case PG_OP_STOP_FAST:
        end_stop(n);
        break;
    case PG_OP_CHECKPOINT:
        if (pg->is_checkpoint_lost) {
            pg->is_checkpoint_lost = false;
            return HA_ETIMEOUT;
        }
        pg->checkpoint_lsn = pg->lsn;
        break;
    case PG_OP_NONE:
    case PG_OP_RELOAD:
    case PG_OP_SURVEY:
    case PG_OP_COUNT:
    default:
        break;
    }
    return HA_OK;
}

/* ---- the wheels ---- */

/* A client writes. Without a lease the commit is refused, but WAL was written. */
static void
write_once(struct sim_node *n)
{
    if (n->pg.run != PG_RUN_UP || n->pg.is_in_recovery) {
        return;
    }
    if (n->pg.sync.is_closed) {
        return;
    }
    if (postgres_is_live(n)) {
        write_wal(n, 0x100);
        if (!sync_waits(n)) {
            oracle_on_ack(n, n->pg.lsn);
        }
    } else {
        n->sim->n_refused++;
        write_wal(n, 0x40);
    }
}

void
postgres_write(struct sim_node *n, unsigned n_clients)
{
    for (unsigned i = 0; i < n_clients; i++) {
        write_once(n);
    }
}

/* Its fence cuts WAL senders. */
static bool
is_in_lapse(const struct sim_node *n)
{
    return n->config.lapse_ms != 0 && n->pg.run == PG_RUN_UP && !n->pg.is_in_recovery &&
           !postgres_is_live(n);
}

static void
pull_once(struct sim_node *n)
{
    struct sim *sim = n->sim;
    struct sim_pg *pg = &n->pg;
    const bool was_streaming = pg->is_streaming;
    const uint64_t sysid = pg->sysid;

    if (pg->run != PG_RUN_UP || !pg->is_in_recovery) {
        return;
    }
    if (!was_streaming && sim->now < pg->delayed_at + (int64_t)pg->delay_ms * SIM_MS) {
        return;
    }
    if (pg->has_unread_wal) {
        pg->has_unread_wal = false;
        tell_facts(n);
        return;
    }
    if (!pg->is_paused) {
        mile_replay(n);
    }
    struct sim_node *up = sim_node_at(sim, pg->upstream);

    pg->is_streaming =
        up != NULL && up != n && !n->is_stream_cut && !is_in_lapse(up) &&
        !n->ails[AIL_WAL_REMOVED] && !ailments_refuse_senders(up) &&
        sim_reaches_postgres(sim, n->self, up->self) && up->pg.sysid == sysid &&
        up->node_frozen_until <= sim->now &&
        (up->pg.run == PG_RUN_UP || up->pg.run == PG_RUN_STOPPING) &&
        looks_like_prefix(sim, up->pg.branch, up->pg.lsn, branch_of(n)->timeline, pg->lsn);
    if (pg->is_streaming) {
        if (!postgres_is_prefix(sim, up->pg.branch, up->pg.lsn, pg->branch, pg->lsn)) {
            sim_violation(sim,
                          n,
                          "streams timeline %u from %s, whose history is another one",
                          branch_of(n)->timeline,
                          up->address);
            return;
        }
        mile_check_stream(n, up);
        pg->branch = up->pg.branch;
        pg->lsn = up->pg.lsn;
        if (up != sim->other_site) {
            sync_on_flush(up, n->self, pg->lsn);
        }
    } else {
        sync_on_leave(n);
    }
    if (!pg->is_paused) {
        (void)settings_replay(n);
    }
    if (was_streaming != pg->is_streaming) {
        tell_facts(n);
    }
}

void
postgres_on_event(struct sim_node *n, const struct sim_event *e)
{
    struct sim_pg *pg = &n->pg;

    if (e->kind == SIM_PG_OP) {
        if (e->life == pg->op_life && pg->op != PG_OP_NONE) {
            finish_op(n, end_op(n));
        }
    } else if (e->kind == SIM_PG_KILL) {
        if (n->is_kill_stuck) {
            push_of_node(n, SIM_PG_KILL, 10 * SIM_MS, 0);
        } else if (pg->kill_at != 0 && pg->kill_at <= n->sim->now) {
            postgres_stop_dirty(n, 0, false);
            if (!n->is_on) {
                postgres_set_page(n, 0, 0);
                death_send(n);
            }
        }
    } else if (e->kind == SIM_PG_GUARD) {
        if (pg->run != PG_RUN_STOPPED && pg->data == PG_DATA_PRIMARY && pg->page_deadline_ms != 0 &&
            sim_local_ms(n) >= pg->page_deadline_ms + n->config.lapse_ms) {
            sim_trace(n->sim, n, "the guardian ends PostgreSQL");
            postgres_stop_dirty(n, 0, true);
        }
    } else if (e->kind == SIM_PG_WRITE) {
        write_once(n);
        push_of_node(n, SIM_PG_WRITE, WRITE_US, 0);
    } else if (e->kind == SIM_PG_RELOAD) {
        sync_on_reload(n, e->type);
    } else if (e->kind == SIM_PG_PULL) {
        pull_once(n);
        /* In a staged world all standbys pull at the same moments, so none is ahead by chance. */
        push_of_node(n, SIM_PG_PULL, PULL_US - (n->sim->is_staged ? n->sim->now % PULL_US : 0), 0);
    }
}

/* ---- the other site ---- */

void
postgres_history(const struct sim_node *n, struct site_history *out)
{
    const struct sim *sim = n->sim;
    size_t at = SITE_TIMELINES_MAX;

    for (int b = n->pg.branch; b >= 0 && at > 0; b = sim->branches[b].parent) {
        const struct sim_branch *x = &sim->branches[b];

        if (x->parent < 0 || sim->branches[x->parent].timeline != x->timeline) {
            out->at[--at] = (struct site_timeline){.fork_lsn = x->parent < 0 ? 0 : x->fork,
                                                   .lineage = lineage_of(sim, b),
                                                   .timeline = x->timeline};
        }
    }
    out->sysid = n->pg.sysid;
    out->n = (uint32_t)(SITE_TIMELINES_MAX - at);
    memmove(out->at, out->at + at, out->n * sizeof out->at[0]);
}

void
postgres_other_begin(struct sim_node *other)
{
    other->pg = (struct sim_pg){.run = PG_RUN_UP,
                                .data = PG_DATA_PRIMARY,
                                .sysid = ++other->sim->sysids,
                                .branch = branch_make(other->sim, 1, -1, FIRST_LSN),
                                .lsn = FIRST_LSN};
}

void
postgres_other_write(struct sim_node *other, uint64_t bytes)
{
    write_wal(other, bytes);
}

void
postgres_other_copy(struct sim_node *other, const struct sim_node *from)
{
    take_data(&other->pg, from);
    other->pg.run = PG_RUN_UP;
}

void
postgres_other_promote(struct sim_node *other, uint32_t step, bool loses)
{
    struct sim_pg *pg = &other->pg;
    const uint64_t lost = (pg->lsn - branch_of(other)->fork) / 2;

    pg->lsn -= loses ? lost : 0;
    pg->branch = branch_make(other->sim, branch_of(other)->timeline + step, pg->branch, pg->lsn);
    pg->run = PG_RUN_UP;
    pg->is_in_recovery = false;
    write_wal(other, 0x40);
    sim_trace(other->sim, NULL, "the other site begins timeline %u", branch_of(other)->timeline);
}
