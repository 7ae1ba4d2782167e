/*
 * An operator's force: the majority is gone for good, and one member goes on without it.
 * docs/internals/protocol.md, section 7, says what that guarantees and what it does not.
 *
 * The operator's word replaces the grants of those that are named dead, and nothing else: this
 * member's own promise still runs out first, the reign still needs a lease, and whoever turns out
 * to live finds a newer era and stops at once.
 */
#include "agent/core/membership/rules_recover.h"

#include <stdio.h>
#include <string.h>

#include "agent/core/bootstrap/rules_found.h"
#include "agent/core/membership/rules_removed.h"
#include "agent/core/replication/candidate.h"
#include "agent/core/view/durable.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/machine.h"
#include "agent/core/view/proposer.h"
#include "base/command_name.h"
#include "base/require.h"
#include "store/state/voters.h"

#define SILENT_MS 5000 /* who spoke since then is not dead; nor was it listened to for less */
#define ERA_SHIFT 48

#define ONWARD (MACHINE_BIT(RECOVER_RAFT) | MACHINE_BIT(RECOVER_LOG) | MACHINE_BIT(RECOVER_NONE))

static void on_late(struct core *core, struct effect_list *fx, uint8_t from);

/* Each is tried again until it succeeds: what was forced is on disk, and a restart of the agent
 * goes on with it. */
/* clang-format off */
static const struct machine_row ROWS[] = {
    [RECOVER_NONE] = MACHINE_RESTS("none", MACHINE_BIT(RECOVER_DISK) | ONWARD),
    [RECOVER_DISK] = WAITS_FOR_OPERATOR(RECOVER_DISK, "disk", ONWARD, WAITS_FOR_DISK, 5000, RULE_STATE_DISK_FAILS),
    [RECOVER_RAFT] = WAITS_FOR_OPERATOR(RECOVER_RAFT, "raft", ONWARD, WAITS_FOR_RAFT, 10000, RULE_RECOVERY_HANGS),
    [RECOVER_LOG] = MACHINE_WAITS("log", ONWARD, WAITS_FOR_RAFT, 10000, RECOVER_RAFT),
};
/* clang-format on */

const struct machine_table RECOVER_MACHINE = {
    .name = "recover",
    .about = "an operator's force: this member goes on without the majority",
    .rows = ROWS,
    .n = RECOVER_COUNT,
    .at = offsetof(struct core, recover.machine),
    .on_late = on_late,
};

static void
move(struct core *core, struct effect_list *fx, enum recover_state to)
{
    if (core->recover.machine.state != to) {
        machine_move(&RECOVER_MACHINE, &core->recover.machine, fx, (uint8_t)to, core->now);
    }
}

/* A lease that rests on a dead member's grant must have run out (Spin: force-too-soon). */
static int64_t
silent_ms(const struct core *core)
{
    const int64_t promise = promise_length_ms(core->state.declaration.lease_ms);

    return promise > SILENT_MS ? promise : SILENT_MS;
}

/* They could renew the old holder's lease without this member (Spin: force-quorum-lives). */
static bool
do_enough_others_live(const struct core *core)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(core, list);
    unsigned n_living = 0;

    for (size_t i = 0; i < n; i++) {
        /* One of two renews alone, so the witness of two adds nothing to the risk of a reader. */
        const bool is_harmless = n <= 2 && list[i].member->kind == MEMBER_WITNESS &&
                                 core_self(core)->kind == MEMBER_READER;

        n_living += list[i].is_fresh && list[i].member->id != core->durable.id && !is_harmless;
    }
    return n_living >= lease_renew_quorum((unsigned)n);
}

static bool
is_named(const struct event *event, const char *address)
{
    for (uint32_t i = 0; i < event->request.n_dead; i++) {
        if (strcmp(event->request.dead[i], address) == 0) {
            return true;
        }
    }
    return false;
}

static int
check_member(const struct core *core,
             const struct event *event,
             const struct member *m,
             struct err *err)
{
    const struct peer_view *p = core_peer(core, m->id);
    const bool is_it = p != NULL && p->is_heard && p->status.id == m->id;
    const char *who = m->address;

    if (m->id == core->durable.id) {
        return is_named(event, who) ? reason_refuse(err,
                                                    REASON_MEMBER_ALIVE,
                                                    "%s is listed in --dead, but is the member "
                                                    "that would continue; remove it from --dead",
                                                    who)
                                    : HA_OK;
    }
    if (is_named(event, who)) {
        if (!is_it || mono_sub(core->now, p->heard_at) >= silent_ms(core)) {
            return HA_OK;
        }
        return peer_is_fresh(core, p)
                   ? reason_refuse(err,
                                   REASON_MEMBER_ALIVE,
                                   "%s is listed in --dead, but is still running; stop it, or "
                                   "remove it from --dead",
                                   who)
                   : reason_refuse(
                         err,
                         REASON_TOO_EARLY,
                         "%s was reachable a moment ago; if it is dead, try again in a few seconds",
                         who);
    }
    if (!is_it || !peer_is_fresh(core, p)) {
        return member_votes(m) ? reason_refuse(err,
                                               REASON_MEMBER_SILENT,
                                               "%s does not respond; start it, or list it in "
                                               "--dead if it is permanently lost",
                                               who)
                               : HA_OK;
    }
    return p->status.raft_applied > core->state_index
               ? reason_refuse(err,
                               REASON_BETTER_CANDIDATE,
                               "%s has a newer cluster state, so force that member instead; if it "
                               "is no longer a member, stop it and list it in --dead",
                               who)
               : HA_OK;
}

bool
recover_lacks_data(const struct state *s, const struct pg_facts *pg)
{
    return s->sysid != 0 && !state_is_following(s) &&
           (pg->data == PG_DATA_EMPTY || pg->data == PG_DATA_TORN);
}

/* Forcing a member breaks A + R > N, so everything that speaks against it counts: a majority that
 * is here, a dead member that is alive, another one with a newer log. */
static int
refusal(const struct core *core, const struct event *event, struct err *err)
{
    const struct state *s = &core->state;
    const bool is_failover = event->request.is_failover;

    if (core_self(core) == NULL || core->durable.id == 0) {
        return reason_refuse(err,
                             REASON_NO_CLUSTER,
                             "this agent has not joined a cluster, so it has nothing to recover; "
                             "choose a member that has the data");
    }
    if (core->durable.is_recovering || core_is_stopping(core)) {
        return reason_refuse(err,
                             REASON_OPERATION_RUNNING,
                             "this member is already in a forced recovery, or is stopping; to see "
                             "its state, run: hactl status");
    }
    if (core->raft.leader != 0 && !core_lacks_grants(core)) {
        return reason_refuse(err,
                             REASON_MAJORITY_ALIVE,
                             "a majority of the members is reachable, so no forced recovery is "
                             "needed; to choose a primary, use hactl switchover");
    }
    if (mono_sub(core->now, core->started_at) < silent_ms(core)) {
        return reason_refuse(
            err, REASON_TOO_EARLY, "this agent has only just started; try again in a few seconds");
    }
    if (is_failover && core->config.kind != MEMBER_DATABASE) {
        return reason_refuse(err,
                             REASON_NO_DATABASE,
                             "a witness cannot be the primary, because it only votes and has no "
                             "database; choose a member with a database");
    }
    if (is_failover && !declaration_lists_database(&s->declaration, core->config.address)) {
        return reason_refuse(err,
                             REASON_NOT_ELIGIBLE,
                             "this member is not in the member list, or is listed as a witness, so "
                             "it cannot become the primary; choose a member with a database");
    }
    if (is_failover && recover_lacks_data(s, &core->pg)) {
        return reason_refuse(err,
                             REASON_UNUSABLE_DATA,
                             "this member has no complete copy of the data; start a member that "
                             "has one, or restore a backup");
    }
    for (const struct member *m = s->members; m < s->members + HA_MEMBER_SLOTS; m++) {
        if (member_is_current(m) && check_member(core, event, m, err) != HA_OK) {
            return HA_EREFUSED;
        }
    }
    for (uint32_t i = 0; i < event->request.n_dead; i++) {
        if (state_member_at(s, event->request.dead[i]) == NULL) {
            return reason_refuse(err,
                                 REASON_UNKNOWN_MEMBER,
                                 "%s is not a member; to list the members, run: hactl members",
                                 event->request.dead[i]);
        }
    }
    if (!do_enough_others_live(core)) {
        return HA_OK;
    }
    return reason_refuse(
        err,
        REASON_MAJORITY_ALIVE,
        "%s",
        core_self(core)->kind == MEMBER_READER
            ? "this member is a reader (a standby without a vote), and voting members are "
              "reachable; recover with one of them instead, or stop them and list them in --dead"
        : !member_is_current(core_self(core))
            ? "this member is being removed; use a member that stays in the cluster"
            : named_text("a majority of the members is reachable, so no forced recovery is needed; "
                         "wait a few seconds, then choose a primary with hactl switchover"));
}

/* Newer than every one of before; two that are forced apart are ordered by chance. */
static uint64_t
next_era(const struct core *core)
{
    const uint64_t count = (core->durable.era >> ERA_SHIFT) + 1;
    const uint64_t chance = core->config.random ^ (core->seq * 0x9e3779b97f4a7c15ULL);

    return count << ERA_SHIFT | (chance & ((1ULL << ERA_SHIFT) - 1));
}

void
recover_on_request(struct core *core, struct effect_list *fx, const struct event *event)
{
    struct err err = {0};

    if (refusal(core, event, &err) != HA_OK) {
        effect_reply(fx, event->request.token, &err);
        return;
    }
    core->recover.token = event->request.token;
    durable_recover(core, next_era(core), event);
    move(core, fx, RECOVER_DISK);
    effect_log_rule(fx, "recover", RULE_FORCED_ALONE, core->durable.n_dead);
}

static void
finish(struct core *core, struct effect_list *fx, int rc, enum reason reason, const char *text)
{
    durable_recovered(core);
    move(core, fx, RECOVER_NONE);
    if (core->recover.token != 0) {
        effect_reply_text(fx, core->recover.token, rc, reason, text);
        core->recover.token = 0;
    }
}

/* Alone, Raft commits entries that refusal() has not seen. If one of them unlists this member, the
 * force must still end, because no second one can begin before that. */
static bool
is_failover_barred(const struct core *core)
{
    return core->durable.is_failover &&
           !declaration_lists_database(&core->state.declaration, core->config.address);
}

static void
answer_forced(struct core *core, struct effect_list *fx)
{
    if (is_failover_barred(core)) {
        finish(core,
               fx,
               HA_EREFUSED,
               REASON_NOT_ELIGIBLE,
               "this member continues alone, but the recorded member list does not include it; "
               "configure it as a member and as the primary");
    } else {
        finish(core, fx, HA_OK, REASON_NONE, "done");
    }
}

/* Such an entry can also remove this member. The log would then refuse its force for ever. */
static void
answer_removed(struct core *core, struct effect_list *fx)
{
    finish(core,
           fx,
           HA_EREFUSED,
           REASON_NO_CLUSTER,
           "this member was removed from the cluster before the others were lost, so it cannot "
           "continue the cluster. Its data is unchanged; see docs/limits.md#when-a-failover-waits");
    removed_forget(core);
}

static void
propose(struct core *core, struct effect_list *fx)
{
    struct command c = {.type = COMMAND_RECOVER};

    REQUIRE(core->is_raft_alone, "a force is recorded by Raft with this member alone");
    c.recover.era = core->durable.era;
    c.recover.survivor = core->durable.id;
    c.recover.wall_ms = core->wall_ms;
    c.recover.is_failover = core->durable.is_failover && !is_failover_barred(core);
    c.recover.n_dead = core->durable.n_dead;
    memcpy(c.recover.dead, core->durable.dead, sizeof c.recover.dead);
    (void)effect_propose(core, fx, &c);
}

/* The one before ends, with its words. */
static void
start_raft(struct core *core, struct effect_list *fx)
{
    REQUIRE(core->durable.is_recovering, "INV-8: Raft starts alone only by an operator's force");
    proposer_forget(core);
    found_start_raft(core, fx);
    move(core, fx, RECOVER_RAFT);
}

static void
on_late(struct core *core, struct effect_list *fx, uint8_t from)
{
    if (from != RECOVER_DISK) {
        start_raft(core, fx);
    }
}

void
rules_recover(struct core *core, struct effect_list *fx)
{
    if (!core->durable.is_recovering || core->durable_saved.era != core->durable.era) {
        return;
    }
    if (core->state.era == core->durable.era) {
        answer_forced(core, fx);
        return;
    }
    if (core->is_raft_started &&
        (!core->is_raft_alone || core->recover.machine.state == RECOVER_DISK)) {
        start_raft(core, fx);
    } else if (core->raft.is_ready && core_self(core) == NULL) {
        answer_removed(core, fx);
    } else if (core->raft.is_ready) {
        propose(core, fx);
        move(core, fx, RECOVER_LOG);
    } else if (core->is_raft_started) { /* after a restart of this agent */
        move(core, fx, RECOVER_RAFT);
    }
}

/* Another history went on without this member. It stops acknowledging in this very step, and comes
 * back as an empty one. */
void
recover_outlived(struct core *core, struct effect_list *fx, const char *by)
{
    if (core->durable.id == 0) {
        return;
    }
    core_explain(core, fx, RULE_LEFT_OUT_OF_RECOVERY, by);
    finish(core,
           fx,
           HA_EREFUSED,
           REASON_FORCED_ELSEWHERE,
           named_text("a forced recovery has already been done on another member, so this member "
                      "cannot start a second one; run hactl status on that member"));
    removed_forget(core);
    durable_set_must_copy(core, true);
    ENSURE(!core_is_holder(core), "S1: a member that was left out has no lease from this step on");
}
