/*
 * Synchronous replication: how the rule by which this holder's PostgreSQL acknowledges, and the set
 * on record by which a successor is chosen, follow the policy. docs/internals/invariants.md, INV-9.
 *
 * At no moment may a write be acknowledged that an election could miss. So the record grows before
 * the server may count on somebody new, and shrinks after the server counts on
 * nobody else any more and those that stay have all that was acknowledged before. Each step is an
 * entry of the log under the holder's reign: who has lost it changes nothing.
 */
#include "agent/core/replication/rules_sync.h"

#include <string.h>

#include "agent/core/replication/sync_wish.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/lease.h"
#include "agent/core/view/proposer.h"
#include "agent/core/view/server.h"
#include "base/require.h"
#include "store/state/sync.h"
#include "store/state/voters.h"

#define REPLAY_STILL_MS 3000
#define RECONNECT_MS 5000 /* for the standbys to follow a new primary */
#define LOOK_MAX_MS 1000
#define LOOKS_APPLIED 2 /* the second look began when the rule was in force everywhere */

/* Standbys among those that are waited for that have everything up to there. */
static uint32_t
n_beyond(const struct core *core, uint64_t lsn)
{
    const struct sync_rule told = sync_told(core, &core->sync.told);
    const struct pg_sync *seen = &core->sync.seen;
    uint32_t n = 0;

    for (uint32_t i = 0; i < seen->n; i++) {
        const struct member *m = state_member_at(&core->state, seen->standbys[i].address);

        n += m != NULL && (sync_bit(&core->state, m->id) & told.set) != 0 &&
             seen->standbys[i].flush_lsn >= lsn;
    }
    return n;
}

/*
 * Somebody else has a say in what is acknowledged: it may be on the primary alone. The guarantee
 * stands again when the server goes by the own rule and those that it waits for have all that was
 * written until then. The record stays as it is: a lower one would let an election miss what was
 * acknowledged before, too.
 */
static void
judge_override(struct core *core)
{
    const struct pg_sync *seen = &core->sync.seen;

    if (seen->override != SYNC_OVERRIDE_NONE) {
        core->sync.override = seen->override;
        core->sync.n_own = 0;
        core->sync.owed_lsn = 0;
        return;
    }
    if (core->sync.override == SYNC_OVERRIDE_NONE || !sync_is_applied(core) || seen->lsn == 0 ||
        ++core->sync.n_own < LOOKS_APPLIED) {
        return;
    }
    core->sync.n_own = LOOKS_APPLIED;
    if (core->sync.owed_lsn == 0) {
        core->sync.owed_lsn = seen->lsn;
    }
    if (n_beyond(core, core->sync.owed_lsn) >= core->sync.told.count) {
        core->sync.override = SYNC_OVERRIDE_NONE;
    }
}

/* One whose replay holds commits up does not count. It stays away when no commit waits any more,
 * or the next one would wait for it again. */
static void
note_streaming(struct core *core, const struct member *m)
{
    const size_t at = (size_t)(m - core->state.members);
    const struct peer_view *p = core_peer(core, m->id);
    const struct pg_facts *pg = peer_is_fresh(core, p) ? &p->status.pg : NULL;
    struct sync_replay *r = &core->sync.replays[at];

    if (pg != NULL && (pg->replay_lsn != r->lsn || pg->replay_lsn >= pg->lsn)) {
        r->lsn = pg->replay_lsn;
        r->moved_at = core->now;
    }
    const bool is_still = pg != NULL && (pg->replay != PG_REPLAY_RUNS ||
                                         mono_sub(core->now, r->moved_at) > REPLAY_STILL_MS);

    r->holds_commits_up = is_still && (r->holds_commits_up || core->pg.awaits_replay);
    if (!r->holds_commits_up) {
        core->sync.streamed_id[at] = m->id;
        core->sync.streamed_at[at] = core->now;
    }
}

/* INV-9 covers such a position as it covers a commit. A restart takes a torn record from a standby,
 * so only the end of a record counts. */
static void
note_confirmed(struct core *core, uint64_t lsn)
{
    if (lsn > core->sync.confirmed_lsn && pg_lsn_ends_record(lsn) && core->sync.is_guaranteed &&
        sync_is_applied(core) && n_beyond(core, lsn) >= core->sync.told.count) {
        core->sync.confirmed_lsn = lsn;
    }
}

/* The standby lacked WAL at the look before, and has confirmed nothing since. The walsender of a
 * lost machine goes on streaming until wal_sender_timeout. Position 0 shows no progress: that
 * standby has yet to replay the fork (decision 55). */
static bool
is_silent(const struct pg_sync *before, const char *address, uint64_t flush_lsn)
{
    for (uint32_t i = 0; flush_lsn != 0 && flush_lsn < before->lsn && i < before->n; i++) {
        if (strcmp(before->standbys[i].address, address) == 0) {
            return before->standbys[i].flush_lsn == flush_lsn;
        }
    }
    return false;
}

void
sync_on_facts(struct core *core, const struct pg_sync *seen)
{
    const struct pg_sync before = core->sync.seen;

    core->sync.seen = *seen;
    judge_override(core);
    if (sync_is_applied(core) && seen->lsn != 0 && core->sync.n_applied < LOOKS_APPLIED) {
        core->sync.n_applied++;
    }
    if (core->sync.is_closed && core->sync.closed_lsn == 0 && core->pg.run == PG_RUN_UP &&
        !core->pg.is_in_recovery) {
        core->sync.closed_lsn = seen->lsn;
    }
    for (uint32_t i = 0; i < seen->n; i++) {
        const struct member *m = state_member_at(&core->state, seen->standbys[i].address);

        if (m != NULL) {
            if (!is_silent(&before, m->address, seen->standbys[i].flush_lsn)) {
                note_streaming(core, m);
            }
            note_confirmed(core, seen->standbys[i].flush_lsn);
        }
    }
}

static bool
is_same(const struct sync_rule *a, const struct sync_rule *b)
{
    return a->set == b->set && a->count == b->count && a->n_strangers == b->n_strangers;
}

const struct sync_names *
sync_oldest_rule(const struct core *core)
{
    return sync_is_applied(core) ? &core->sync.told : &core->sync.before;
}

/* The fence keeps the record true by itself while every rule in use waits for a standby. It forgets
 * the standbys of an older rule before the record does: see shrink_record(). */
static void
tell_fence(struct core *core, struct effect_list *fx)
{
    struct sync_part *s = &core->sync;
    const struct sync_names *oldest = sync_oldest_rule(core);
    const bool is_on = core->state.sync_count != 0 && s->told.count != 0 && oldest->count != 0;

    if (is_on != s->is_guaranteed ||
        (is_on && (s->fence_from != oldest->version || s->fence_to != s->told.version))) {
        s->is_guaranteed = is_on;
        s->fence_from = oldest->version;
        s->fence_to = s->told.version;
        (void)effect_push(fx, EFFECT_GUARANTEE);
    }
}

static void
tell(struct core *core, struct effect_list *fx, const struct sync_rule *rule)
{
    struct sync_names *told = &core->sync.told;

    REQUIRE(sync_size(rule->set) <= HA_VOTERS_MAX, "as many are named as there are voters");
    REQUIRE((sync_bit(&core->state, core->durable.id) & rule->set) == 0,
            "INV-9: no commit waits for the member that makes it");
    REQUIRE(!core_is_holder(core) || rule->count >= core->state.sync_floor,
            "INV-9: no commit waits for less than the floor");
    core->sync.before = *told;
    core->sync.barrier = 0;
    core->sync.n_applied = 0;
    *told = (struct sync_names){.version = core->sync.before.version + 1, .count = rule->count};
    for (size_t i = 0; i < state_slots(&core->state); i++) {
        if ((rule->set >> i & 1) != 0) {
            memcpy(told->address[told->n++], core->state.members[i].address, HA_ADDRESS_MAX);
        }
    }
    tell_fence(core, fx); /* first: else it would cut the commits that the new rule lets pass */
    effect_push(fx, EFFECT_PG_SYNC)->pg_sync = *told;
    effect_log(fx,
               LOG_LEVEL_INFO,
               0,
               "sync_rule",
               "when this member is the primary, each commit waits for %u of %u standbys",
               told->count,
               told->n);
}

/* As long as it is no primary, the rule of its first moment as one is kept up to date. */
static void
keep_first(struct core *core, struct effect_list *fx)
{
    const bool is_standby = core->pg.run == PG_RUN_UP && core->pg.is_in_recovery;
    const struct sync_rule first = sync_first(core);
    const struct sync_rule told = sync_told(core, &core->sync.told);

    if (core->server.op != PG_OP_NONE || (core->pg.run != PG_RUN_STOPPED && !is_standby)) {
        return;
    }
    if (core->sync.told.version == 0 || !is_same(&first, &told)) {
        tell(core, fx, &first);
        core->sync.before = core->sync.told; /* nothing is acknowledged by the older one */
        ENSURE(sync_is_covered(&core->state, core->durable.id, &first),
               "INV-9: a primary begins with a rule that the record covers");
    }
}

/* ---- the gate ---- */

/* A commit that waited when the server ended was acknowledged to nobody, and might not survive: no
 * client sees it before standbys have it. */
void
sync_close(struct core *core, struct effect_list *fx)
{
    REQUIRE(core->pg.run == PG_RUN_STOPPED, "clients are kept out from before a server starts");
    if (core->state.declaration.sync == SYNC_OFF && core->state.sync_count == 0) {
        return;
    }
    core->sync.is_closed = true;
    core->sync.closed_lsn = 0;
    effect_push(fx, EFFECT_PG_GATE)->pg_gate.is_open = false;
}

static void
open_gate(struct core *core, struct effect_list *fx)
{
    core->sync.is_closed = false;
    effect_push(fx, EFFECT_PG_GATE)->pg_gate.is_open = true;
}

/* A commit that waited when PostgreSQL ended may be on no other member: what was recovered is shown
 * to nobody before it could have been acknowledged. */
static void
guard_gate(struct core *core, struct effect_list *fx)
{
    const uint32_t count = core->sync.told.count;

    REQUIRE(core->pg.run == PG_RUN_UP && !core->pg.is_in_recovery,
            "clients are let in by what a running primary shows");
    if (!core->sync.is_closed || !sync_is_applied(core)) {
        return;
    }
    if (count == 0 ||
        (core->sync.closed_lsn != 0 && n_beyond(core, core->sync.closed_lsn) >= count)) {
        open_gate(core, fx);
        effect_log(fx, LOG_LEVEL_INFO, RULE_CLIENTS_WAIT, "gate", "accepting client connections");
    }
}

/* ---- the record ---- */

/* Names the epoch that it believes in: an election that began meanwhile makes the log refuse it. */
static void
propose(struct core *core, struct effect_list *fx, const struct sync_rule *rule, uint32_t n_lost)
{
    struct command c = {.type = COMMAND_SYNC};

    REQUIRE(core_has_lease(core) || core->pg.run != PG_RUN_UP || core->pg.is_in_recovery,
            "INV-9: a server that serves changes the record under a lease");
    REQUIRE(rule->count <= sync_size(rule->set) + n_lost,
            "INV-9: no more have a write than are in the set");
    c.sync.reign = core->state.reign;
    c.sync.generation = core->state.members_generation;
    c.sync.epoch = core->state.sync_epoch;
    c.sync.set = rule->count == 0 ? 0 : rule->set;
    c.sync.count = (uint8_t)rule->count;
    c.sync.lost = rule->count == 0 ? 0 : (uint8_t)n_lost;
    if (effect_propose(core, fx, &c)) {
        core->sync.asked_epoch = c.sync.epoch;
    }
}

static bool
is_on_record(const struct core *core, const struct sync_rule *rule)
{
    const struct state *s = &core->state;

    return s->sync_count == rule->count && s->sync_lost == 0 &&
           s->sync_set == (rule->count == 0 ? 0 : rule->set);
}

/* Another epoch for what is on record. */
static void
propose_same(struct core *core, struct effect_list *fx)
{
    const struct state *s = &core->state;
    const struct sync_rule same = {.set = sync_alive(s), .count = s->sync_count};

    propose(core, fx, &same, sync_lost(s));
}

/* No proposal that this member ever made can still change the record: one that is under way, or
 * that an agent before this one sent, is void once the epoch went on. */
static bool
is_settled(const struct core *core)
{
    return core->state.sync_epoch > core->sync.asked_epoch;
}

/* A counter of this start proves nothing alone: after a snapshot of the machine was put back, the
 * log has entries of a lost run with the same number. */
bool
sync_has_spoken(const struct core *core)
{
    const struct member *self = core_self(core);
    const uint64_t taken = core->proposer.taken_counter;

    return self != NULL && taken != 0 && (int64_t)(self->last_counter - taken) >= 0 &&
           (self->last_counter - core->proposer.counters_ahead) >> 32 == core->durable.boots;
}

static void
speak(struct core *core, struct effect_list *fx)
{
    const struct member *self = core_self(core);
    struct command c = {.type = COMMAND_REGISTER};

    memcpy(c.member_register.address, self->address, sizeof c.member_register.address);
    memcpy(c.member_register.name, self->name, sizeof c.member_register.name);
    c.member_register.nonce = self->nonce;
    c.member_register.is_nosync = self->is_nosync;
    if (self->nonce != 0 && core->raft.leader != 0) {
        (void)effect_propose(core, fx, &c);
    }
}

static bool
is_synchronous(const struct core *core)
{
    return core->state.sync_count != 0 || core->state.declaration.sync != SYNC_OFF ||
           core->config.declaration.sync != SYNC_OFF;
}

/* The last of two members: its lease needs nobody, and while it is alone there is no log to ask. */
static bool
leases_alone(const struct core *core)
{
    return lease_renew_quorum((unsigned)state_count_voters(&core->state)) <= 1;
}

bool
sync_lets_start_alone(const struct core *core)
{
    return !is_synchronous(core) && leases_alone(core);
}

/* What this member remembers of the log from before its start may be older than the record that it
 * has itself made, and may not even know that commits are to wait. */
bool
sync_is_ready(struct core *core, struct effect_list *fx)
{
    if (!sync_has_spoken(core) && !sync_lets_start_alone(core)) {
        speak(core, fx);
        return false;
    }
    if (!is_synchronous(core)) {
        return true;
    }
    if (core->state.is_opened && !is_settled(core)) {
        propose_same(core, fx);
        return false;
    }
    return core->sync.told.count >= core->state.sync_floor &&
           (core->pg.run == PG_RUN_STOPPED || sync_is_applied(core));
}

/* The server counts on nobody but these: when enough of them have all that was acknowledged before
 * that, the record can say so. */
static void
shrink_record(struct core *core, struct effect_list *fx, const struct sync_rule *rule)
{
    REQUIRE(sync_is_applied(core),
            "INV-9: the record shrinks when no process uses the rule before");
    if (is_on_record(core, rule)) {
        return;
    }
    if (rule->count == 0) {
        propose(core, fx, rule, 0);
        return;
    }
    if (rule->set == 0 || core->sync.n_applied < LOOKS_APPLIED) {
        return;
    }
    if (core->sync.barrier == 0) {
        core->sync.barrier = core->sync.seen.lsn;
    }
    if (n_beyond(core, core->sync.barrier) >= rule->count) {
        propose(core, fx, rule, 0);
    }
}

/* Towards another rule: first the record must allow for both. */
static void
change_rule(struct core *core, struct effect_list *fx, const struct sync_rule *want)
{
    const struct state *s = &core->state;
    const struct sync_rule told = sync_told(core, &core->sync.told);
    struct sync_rule both = {.set = told.set | want->set, .n_strangers = told.n_strangers};
    struct sync_rule grown = {.set = both.set | sync_alive(s)};

    REQUIRE(sync_is_applied(core), "INV-9: at most two rules are in use at a time");
    both.count = told.count < want->count ? told.count : want->count;
    grown.count = s->sync_count < want->count ? s->sync_count : want->count;
    if (s->sync_count != 0 && (grown.set != s->sync_set || grown.count != s->sync_count)) {
        propose(core, fx, &grown, sync_lost(s));
    } else if (!is_settled(core)) {
        propose_same(core, fx);
    } else if (sync_is_covered(s, core->durable.id, &both)) {
        tell(core, fx, want);
        both = sync_weakest(core);
        ENSURE(sync_is_covered(s, core->durable.id, &both),
               "INV-9: while a rule changes, the record covers both");
    }
}

/* A standby that disconnected for an election without a result follows again once the log has a
 * later epoch, which makes void every choice that rested on its report. */
static bool
thaw_standbys(struct core *core, struct effect_list *fx)
{
    const struct state *s = &core->state;

    for (size_t i = 0; i < core->n_peers; i++) {
        const struct peer_view *p = &core->peers[i];
        const struct member *m = state_member(s, p->status.id);

        if (p->address[0] != 0 && peer_is_fresh(core, p) && m != NULL && member_is_current(m) &&
            p->status.frozen_epoch >= s->sync_epoch) {
            propose_same(core, fx);
            return true;
        }
    }
    return false;
}

/* It told an election what it has. Following the same holder again would make that untrue. */
bool
sync_is_frozen(const struct core *core)
{
    return core->durable.frozen_epoch != 0 && core->durable.frozen_epoch >= core->state.sync_epoch;
}

/* ---- what people are told ---- */

/* A new primary has no standby for a moment. That needs no operator, unless too few of the standbys
 * respond or the moment lasts. */
static bool
are_standbys_reconnecting(const struct core *core, const struct sync_rule *told)
{
    const struct state *s = &core->state;
    const uint8_t phase = core->sync.phase;
    uint32_t n_fresh = 0;

    for (size_t i = 0; i < state_slots(s); i++) {
        n_fresh +=
            (told->set >> i & 1) != 0 && peer_is_fresh(core, core_peer(core, s->members[i].id));
    }
    return (phase == SYNC_PHASE_NONE || phase == SYNC_PHASE_CHANGING) && n_fresh >= told->count &&
           mono_sub(core->now, core->sync.since) < RECONNECT_MS;
}

static uint8_t
phase_of(const struct core *core)
{
    const struct sync_rule told = sync_told(core, &core->sync.told);
    const uint32_t wanted = sync_count_wanted(&core->state);

    if (core->sync.override != SYNC_OVERRIDE_NONE) {
        return core->sync.override == SYNC_OVERRIDE_NAMES ? SYNC_PHASE_FOREIGN : SYNC_PHASE_UNASKED;
    }
    if (wanted == 0 && told.count == 0 && core->state.sync_count == 0) {
        return SYNC_PHASE_NONE;
    }
    if (told.count == 0) {
        return wanted == 0 ? SYNC_PHASE_CHANGING : SYNC_PHASE_ALONE;
    }
    if (core->sync.n_streaming < told.count) {
        return are_standbys_reconnecting(core, &told) ? SYNC_PHASE_CHANGING : SYNC_PHASE_WAITING;
    }
    if (!sync_is_applied(core) || !is_on_record(core, &told)) {
        return SYNC_PHASE_CHANGING;
    }
    return told.count < wanted ? SYNC_PHASE_LESS : SYNC_PHASE_HELD;
}

bool
sync_do_commits_wait(const struct core *core)
{
    const struct sync_part *s = &core->sync;
    const bool is_put_back =
        s->override != SYNC_OVERRIDE_NONE && s->seen.override == SYNC_OVERRIDE_NONE;

    return s->phase == SYNC_PHASE_WAITING || (is_put_back && s->n_streaming < s->told.count);
}

/* Of those that stream and are waited for: the ones that a commit under remote_apply waits for in
 * vain just now. */
static uint32_t
n_holding_up(const struct core *core)
{
    const struct pg_sync *seen = &core->sync.seen;
    const uint64_t told = sync_told(core, &core->sync.told).set;
    uint32_t n = 0;

    for (uint32_t i = 0; core->pg.awaits_replay && i < seen->n; i++) {
        const struct member *m = state_member_at(&core->state, seen->standbys[i].address);

        n += m != NULL && (sync_bit(&core->state, m->id) & told) != 0 &&
             core->sync.replays[m - core->state.members].holds_commits_up;
    }
    return n;
}

static void
say_phase(struct core *core, struct effect_list *fx)
{
    static const struct {
        uint8_t level;
        const char *text;
    } SAY[SYNC_PHASE_COUNT] = {
        [SYNC_PHASE_NONE] = {LOG_LEVEL_INFO, "commits do not wait for standbys"},
        [SYNC_PHASE_HELD] = {LOG_LEVEL_INFO,
                             "each commit is stored on as many standbys as configured"},
        [SYNC_PHASE_LESS] = {LOG_LEVEL_WARN,
                             "fewer standbys than configured are available; commits wait only for "
                             "the available ones"},
        [SYNC_PHASE_CHANGING] = {LOG_LEVEL_INFO, "the synchronous standbys are changing"},
        [SYNC_PHASE_WAITING] =
            {LOG_LEVEL_WARN,
             "commits wait, because too few standbys are receiving or replaying WAL"},
        [SYNC_PHASE_ALONE] = {LOG_LEVEL_ERROR,
                              "no standby is available, so commits are ASYNCHRONOUS, and a "
                              "failover would lose them"},
        [SYNC_PHASE_FOREIGN] =
            {LOG_LEVEL_ERROR,
             "synchronous_standby_names was changed outside Hawser; a failover could lose commits "
             "until the setting is restored and the standbys have caught up"},
        [SYNC_PHASE_UNASKED] = {LOG_LEVEL_ERROR,
                                "the server-wide value of synchronous_commit does not wait for a "
                                "standby to store commits, so a failover could lose them"},
    };
    uint8_t phase;

    core->sync.n_streaming = (uint8_t)(n_beyond(core, 0) - n_holding_up(core));
    phase = phase_of(core);
    if (phase != core->sync.phase) {
        core->sync.phase = phase;
        effect_log(fx, SAY[phase].level, 0, "sync", "%s", SAY[phase].text);
    }
}

/* Those that streamed when the last lease was asked for, or one look before. */
static void
excuse_standbys(struct core *core)
{
    const int64_t before_ms = (int64_t)core->state.declaration.lease_ms + LOOK_MAX_MS;

    for (size_t i = 0; i < state_slots(&core->state); i++) {
        if (mono_sub(core->lease.deadline, core->sync.streamed_at[i]) <= before_ms) {
            core->sync.streamed_at[i] = core->now;
        }
    }
}

/* The record in the log always covers what PostgreSQL waits for (INV-9): it grows before the server
 * counts on a standby, and shrinks after. */
void
rules_sync(struct core *core, struct effect_list *fx)
{
    const bool is_serving = core_is_holder(core) && core->state.is_opened &&
                            core->pg.run == PG_RUN_UP && !core->pg.is_in_recovery;
    struct sync_rule rule;

    if (core->config.kind != MEMBER_DATABASE || core_self(core) == NULL) {
        return;
    }
    tell_fence(core, fx);
    if (!is_serving) {
        core->sync.since = core->now;
        core->sync.phase = SYNC_PHASE_NONE;
        core->sync.n_streaming = 0;
        core->sync.seen.n = 0; /* what was seen of it in another role, or before its end, is old */
        core->sync.seen.lsn = 0;
        core->sync.confirmed_lsn = 0;
        core->sync.n_applied = 0;
        core->sync.barrier = 0;
        core->sync.override = SYNC_OVERRIDE_NONE; /* the gate guards what a restart recovers */
        if (core->sync.is_closed && !core_is_holder(core) && core->pg.run == PG_RUN_STOPPED) {
            open_gate(core, fx);
        }
        keep_first(core, fx);
        if (!sync_has_spoken(core)) {
            speak(core, fx); /* so that nothing has to be asked for when it is this one's turn */
        }
        return;
    }
    rule = sync_weakest(core);
    if (!sync_is_covered(&core->state, core->durable.id, &rule)) {
        ENSURE(core->state.sync_epoch != core->sync.asked_epoch + 1,
               "INV-9: no election can miss what this server acknowledges");
        /* Not by a word of this member: the next start of the server goes by the record. */
        effect_pg_kill(
            core, fx, "the recorded synchronous standbys no longer match those that it waits for");
        return;
    }
    if (!core_has_lease(core)) { /* the fence has cut the standbys: they are not away */
        excuse_standbys(core);
    }
    guard_gate(core, fx);
    say_phase(core, fx);
    if (!core_has_lease(core) || core->server.is_killing || !sync_is_applied(core) ||
        core->proposer.is_busy) {
        return;
    }
    if (thaw_standbys(core, fx) || core->sync.seen.override == SYNC_OVERRIDE_NAMES) {
        return;
    }
    rule = sync_wish(core);
    const struct sync_rule told = sync_told(core, &core->sync.told);
    if (is_same(&rule, &told)) {
        shrink_record(core, fx, &rule);
    } else {
        change_rule(core, fx, &rule);
    }
}
