/*
 * One member's storage goes back in time, while the others keep theirs. The ledger here knows what
 * each of the others had at that moment. None of those commits may be destroyed, and where nobody
 * was missing, none may be given up.
 */
#include <string.h>

#include "agent/core/io/rules.h"
#include "tests/sim/faults.h"

#define SECOND (1000LL * SIM_MS)
#define STEP_US (100 * SIM_MS)
#define NEWS_US (5 * SECOND) /* after so long the log has a commit that some standby lacks */

enum blow {
    BLOW_LOST_END = 0,
    BLOW_BAD_WAL_PAGE,
    BLOW_OLD_DATA,
    BLOW_OLD_STATE,
    BLOW_OLD_MACHINE,
    BLOW_RESET,
    BLOW_BY_HAND, /* old data, and somebody starts them without the agent */
    BLOW_BAD_DATA_PAGE,
    BLOW_COUNT,
};

static const char *const BLOWS[BLOW_COUNT] = {"loses the end of its WAL",
                                              "gets a bad page in its WAL",
                                              "gets old data",
                                              "gets an old state directory",
                                              "gets old data and an old state directory",
                                              "has its WAL reset",
                                              "gets old data, which are started by hand",
                                              "gets a bad page in its data"};

/* A process runs one history. */
static struct {
    struct sim_pg old_data;
    struct fs_mem *old_disk;
    unsigned n_commits;  /* that had been acknowledged at the blow, */
    unsigned n_reported; /* and NEWS_US before it */
    bool was_elsewhere[SIM_COMMITS_MAX];
    bool was_within_reach[SIM_COMMITS_MAX];
    bool is_kept[SIM_COMMITS_MAX];
    bool is_paused;
    bool was_primary;    /* the victim */
    bool has_whole_copy; /* another member had all of the victim's WAL */
} ledger;

static void
let_pass(struct sim *sim, int64_t us)
{
    for (const int64_t end = sim->now + us; sim->now < end && sim_run(sim, sim->now + STEP_US);) {
    }
}

/* Time stands still after a violation. */
static bool
has_time(const struct sim *sim, int64_t end)
{
    return sim->now < end && !sim->is_broken;
}

static bool
has(const struct sim_node *n, unsigned commit)
{
    return n->pg.data != PG_DATA_EMPTY && !commits_lacks(n, n->sim->commits.acked[commit]);
}

/* As habackup, where the source has removed the WAL that would show more than the history files. */
static void
on_replace(struct sim_node *n, const struct sim_node *source)
{
    const struct sim_commits *c = &n->sim->commits;

    for (unsigned i = 0; i < c->n; i++) {
        ledger.is_kept[i] |= has(n, i) && postgres_shows_fork(n, source, c->acked[i]);
    }
}

/* ---- the blow ---- */

static struct sim_node *
draw_other(struct sim *sim, const struct sim_node *victim)
{
    return &sim->nodes[(victim->self + 1 + sim_below(sim, sim->n - 1U)) % sim->n];
}

static void
take_snapshot(struct sim_node *n)
{
    struct sim *sim = n->sim;
    const bool is_cold = sim_below(sim, 3) == 0;

    if (is_cold) {
        n->is_gone = true;
        faults_stop_softly(n);
        for (const int64_t end = sim->now + 60 * SECOND; n->is_on && has_time(sim, end);) {
            let_pass(sim, STEP_US);
        }
    }
    sim_trace(sim, n, "---- a snapshot is taken");
    ledger.old_data = n->pg;
    ledger.old_disk = fs_mem_copy(n->disk, sim_random(sim));
    (void)lasting_bring_back(sim);
    for (const int64_t end = sim->now + 60 * SECOND; !faults_is_whole(sim) && has_time(sim, end);) {
        let_pass(sim, STEP_US);
    }
}

static void
restore_state(struct sim_node *n)
{
    fs_mem_free(n->disk);
    n->disk = ledger.old_disk;
    n->has_saved = false;
    document_forget(n);
}

static void
deal(struct sim_node *n, enum blow blow)
{
    struct sim *sim = n->sim;
    const uint64_t end_lsn = n->pg.lsn;
    const uint64_t room = n->pg.lsn - sim->branches[n->pg.branch].fork;
    const uint64_t drawn = 0x100U * (1 + sim_below(sim, sim_below(sim, 2) == 0 ? 4 : 100));
    const uint64_t bytes = drawn < room ? drawn : room;

    sim_trace(sim, n, "---- %s", BLOWS[blow]);
    sim->commits.has_lost_wal = sim->commits.has_lied[n->self] = sim->commits.has_bad_storage =
        true;
    if (blow == BLOW_OLD_DATA || blow == BLOW_OLD_MACHINE || blow == BLOW_BY_HAND) {
        postgres_restore(n, &ledger.old_data);
    }
    if (blow == BLOW_OLD_STATE || blow == BLOW_OLD_MACHINE) {
        restore_state(n);
    }
    const bool loses_end = blow == BLOW_LOST_END || blow == BLOW_BAD_WAL_PAGE || blow == BLOW_RESET;
    const bool loses_all = blow == BLOW_RESET && n->pg.data == PG_DATA_PRIMARY;

    outsider_on_lie(sim, loses_all ? 0 : loses_end ? end_lsn - bytes : n->pg.lsn, end_lsn);
    if (blow == BLOW_LOST_END || (blow == BLOW_RESET && n->pg.data != PG_DATA_PRIMARY)) {
        postgres_lose_wal(n, bytes);
    } else if (blow == BLOW_RESET) {
        postgres_reset_wal(n, bytes);
    } else if (blow == BLOW_BAD_WAL_PAGE) {
        n->pg.bad_wal_lsn = n->pg.lsn - bytes;
    } else if (blow == BLOW_BY_HAND && n->pg.data == PG_DATA_PRIMARY) {
        postgres_run_by_hand(n, 0x1000U << sim_below(sim, 8));
        /* WAL beyond every copy may get on record before it is compared, and is then a loss. */
        ledger.has_whole_copy &= n->pg.lsn <= end_lsn || sim->declaration.failover == FAILOVER_AUTO;
    }
    n->pg.has_bad_page = blow == BLOW_BAD_DATA_PAGE;
}

static void
note_copies(const struct sim_node *victim)
{
    const struct sim *sim = victim->sim;

    ledger.n_commits = sim->commits.n;
    ledger.was_primary = victim->pg.data == PG_DATA_PRIMARY;
    for (const struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        ledger.has_whole_copy |=
            n != victim && !commits_lacks(n, (struct sim_place){victim->pg.branch, victim->pg.lsn});
        for (unsigned i = 0; n != victim && i < ledger.n_commits; i++) {
            ledger.was_elsewhere[i] |= has(n, i);
            ledger.was_within_reach[i] |= has(n, i) && !n->is_gone;
        }
    }
}

/* In these worlds only the victim has confirmed the last commits, and the primary stays away after
 * a power cut. Chance alone hardly ever makes that. */
static bool
hits_only_standby(const struct sim *sim)
{
    return sim->seed / 2 / BLOW_COUNT % 8 == 7 && sim->n == 3;
}

bool
storage_run(struct sim *sim)
{
    static struct sim_observer observer;
    const enum blow blow = (enum blow)(sim->seed / 2 % BLOW_COUNT);

    observer = *sim->observer;
    observer.on_replace = on_replace;
    sim->observer = &observer;
    let_pass(sim, 15 * SECOND);
    struct sim_node *victim = &sim->nodes[sim_below(sim, 3) == 0 || hits_only_standby(sim)];

    take_snapshot(victim);
    let_pass(sim, sim_between(sim, 3 * SECOND, 6 * SECOND));
    ledger.is_paused = sim_below(sim, 8) == 0;
    if (ledger.is_paused) {
        faults_request(victim, REQUEST_PAUSE, NULL);
    } else if (sim_below(sim, 8) == 0) {
        victim->config.is_nofailover = sim->live_node == victim->self;
        agent_give_tags(victim);
    }
    draw_other(sim, victim)->is_stream_cut = sim_below(sim, 2) == 0;
    sim->nodes[2].is_stream_cut |= hits_only_standby(sim);
    let_pass(sim, sim_between(sim, 0, 4 * SECOND));
    ledger.n_reported = sim->commits.n;
    let_pass(sim, NEWS_US);
    if (hits_only_standby(sim)) {
        lasting_lose(&sim->nodes[0]);
    } else if (sim_below(sim, 2) == 0 && blow != BLOW_BY_HAND) {
        /* A start by hand shows only in the WAL of a member that is there. */
        lasting_lose(draw_other(sim, victim));
        let_pass(sim, sim_below(sim, 3) == 0 ? SECOND : 0);
    }
    const bool do_all_lose_power = sim_below(sim, 3) == 0 || hits_only_standby(sim);

    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (n == victim || do_all_lose_power) {
            agent_die(n, true);
        }
        n->is_stream_cut = false;
    }
    note_copies(victim);
    deal(victim, blow);
    let_pass(sim, sim_between(sim, 5 * SECOND, 40 * SECOND));
    if (sim_below(sim, 4) == 0) {
        agent_die(victim, true);
        let_pass(sim, sim_between(sim, 5 * SECOND, 40 * SECOND));
    }
    victim->config.is_nofailover = false;
    if (victim->is_on) {
        agent_give_tags(victim);
    }
    (void)lasting_bring_back(sim);
    sim->has_lasting_fault = true;
    return !sim->is_broken;
}

/* ---- the verdict ---- */

static bool
is_anywhere(const struct sim *sim, unsigned commit)
{
    for (const struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (has(n, commit)) {
            return true;
        }
    }
    return ledger.is_kept[commit];
}

void
storage_judge(struct sim *sim, bool has_needed_operator)
{
    const struct declaration *d = &sim->declaration;
    const bool is_quorum = d->sync == SYNC_QUORUM;
    const bool is_lossless = ledger.has_whole_copy || (is_quorum && d->failover == FAILOVER_AUTO);

    if (has_needed_operator && is_lossless && !ledger.is_paused) {
        sim_violation(sim, NULL, "one bad disk needs an operator, although nothing is lost");
    }
    for (unsigned i = 0; i < ledger.n_commits && !sim->is_broken; i++) {
        const bool is_owed =
            ledger.was_within_reach[i] ||
            (ledger.was_elsewhere[i] && is_quorum && ledger.was_primary && i < ledger.n_reported);

        if (ledger.was_elsewhere[i] && !is_anywhere(sim, i)) {
            sim_violation(sim, NULL, "S2: one bad disk has destroyed commit %u", i);
        } else if (is_owed && sim->live_node >= 0 && !has(&sim->nodes[sim->live_node], i)) {
            sim_violation(sim, NULL, "S2: one bad disk has cost commit %u, which is not served", i);
        }
    }
}

struct sim *
storage_new(uint64_t seed)
{
    static const uint8_t MODES[] = {SYNC_OFF, SYNC_OFF, SYNC_ON, SYNC_QUORUM, SYNC_STRICT};
    static const uint8_t SIZES[] = {3, 3, 3, 3, 2, 5};
    struct sim *sim = sim_make(seed);
    struct declaration *d = &sim->declaration;

    sim->on_fault = faults_on_event;
    sim->n = SIZES[sim_below(sim, HA_COUNT_OF(SIZES))];
    sim->delay_max = 2 * SIM_MS;
    sim->has_guardian = sim->has_link_lists = true;
    d->lease_ms = 2000;
    d->failover = sim_below(sim, 2) == 0 ? FAILOVER_AUTO : FAILOVER_DECLARED;
    d->sync = MODES[sim_below(sim, HA_COUNT_OF(MODES))];
    d->max_lag = 16U << 20;
    const bool has_witness = sim->n == 3 && sim_below(sim, 4) == 0;
    const uint8_t on_stop = sim_below(sim, 2) == 0 ? ON_STOP_STOP : ON_STOP_HANDOVER;

    for (unsigned i = 0; i < sim->n; i++) {
        struct sim_node *n = &sim->nodes[i];

        sim_init_node(sim, i);
        sim->is_member[i] = n->is_wanted = false;
        n->config.kind = has_witness && i == 2 ? MEMBER_WITNESS : MEMBER_DATABASE;
        n->config.on_stop = on_stop;
        n->config.lapse_ms = 20000;
        n->config.mile_bytes = SIM_MILE_ALL;
        n->config.mile_ms = 2000;
        faults_add_member(sim, n);
    }
    memcpy(d->primary, sim->nodes[0].address, HA_ADDRESS_MAX);
    return sim;
}
