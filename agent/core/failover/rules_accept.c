#include "agent/core/failover/rules_accept.h"

#include <stdio.h>
#include <string.h>

#include "agent/core/failover/loss.h"
#include "agent/core/membership/links.h"
#include "agent/core/replication/candidate.h"
#include "agent/core/replication/max_lag.h"
#include "agent/core/replication/rejoin.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/proposer.h"
#include "base/reason.h"
#include "base/require.h"
#include "store/state/reign_cause.h"
#include "store/state/sync.h"

#define LOSS_TEXT_MAX 400 /* with two IPv6 addresses */

/* It is not enough that this member does not hear the holder. Nor does it help to hear one that
 * reaches no majority, or that has no lease while Raft's leader chooses its successor. */
static bool
is_primary_lost(const struct core *core)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(core, list);
    const struct candidate *holder = candidate_find(list, n, core->state.holder);
    const bool is_given_up = core_election(core) != NULL;

    if (holder != NULL && holder->is_fresh && !core->state.is_vacant &&
        (holder->status->lease_left_ms > 0 ||
         (!is_given_up && sync_size(links_of(core, holder->status)) >= core_majority(core)))) {
        return holder->status->pg.run != PG_RUN_UP && rule_waits_for_operator(holder->status->rule);
    }
    return core->state.is_vacant || is_given_up || candidates_say_lapsed(core, list, n);
}

/* Its WAL differs from that of the standbys of the same timeline, and nobody could tell. */
static bool
wrote_on_anothers_timeline(const struct core *core, uint32_t timeline)
{
    const struct reign_row *row = state_timeline(&core->state, timeline);

    return core->pg.run == PG_RUN_STOPPED &&
           (core->pg.data == PG_DATA_PRIMARY || core->pg.was_primary) && row != NULL &&
           row->lineage == core->pg.lineage &&
           strcmp(row->holder_address, core->config.address) != 0;
}

/* The holder and a member without Raft's leader would refuse the command, so neither counts.
 * Nor does a member that could get no lease. */
static bool
is_better_one_here(const struct core *core, uint32_t timeline)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list_successors(core, list);

    for (const struct candidate *c = list; c < list + n; c++) {
        if (c->unfit == NULL && !candidate_misses_leader(core, c) &&
            !candidate_misses_majority(core, c)) {
            return timeline < core->state.timeline;
        }
    }
    return false;
}

static int
refusal(const struct core *core, uint32_t timeline, struct err *err)
{
    if (core_self(core) == NULL || core->state.opened_reign == 0) {
        return reason_refuse(
            err,
            REASON_NO_CLUSTER,
            "this agent does not know of a cluster that has data, so there is no data loss to "
            "accept; to choose the primary, use hactl switchover instead");
    }
    if (core->raft.leader == 0) {
        return reason_refuse(err,
                             REASON_NO_MAJORITY,
                             "a majority of the members is not reachable; start the other members, "
                             "or first run hactl failover --force");
    }
    if (core_self(core)->kind == MEMBER_READER) {
        return reason_refuse(err,
                             REASON_NOT_ELIGIBLE,
                             "this member is a reader, which cannot become the primary; first move "
                             "it from READER_IPS to REPLICAS_IP, or use hactl members add");
    }
    if (core->state.is_paused) {
        return reason_refuse(err, REASON_PAUSED, "the cluster is paused; first run: hactl resume");
    }
    if (core_is_holder(core) || !is_primary_lost(core)) {
        return reason_refuse(err,
                             REASON_PRIMARY_ALIVE,
                             "the primary is not lost, so there is no data loss to accept; to move "
                             "it, use hactl switchover");
    }
    if (timeline == 0) {
        return reason_refuse(err,
                             REASON_UNUSABLE_DATA,
                             "this member has no usable copy of this cluster's data, so it cannot "
                             "become the primary; choose another member");
    }
    if (core->status.is_nofailover) {
        return reason_refuse(err,
                             REASON_NOT_ELIGIBLE,
                             "a tag or HA_NOFAILOVER prevents this member from becoming the "
                             "primary; see hactl tags");
    }
    if (core->server.op != PG_OP_NONE || core_is_stopping(core)) {
        return reason_refuse(
            err,
            REASON_OPERATION_RUNNING,
            "another operation on this member's PostgreSQL is in progress; try again in a moment");
    }
    if (is_better_one_here(core, timeline)) {
        return reason_refuse(err,
                             REASON_BETTER_CANDIDATE,
                             "another standby has newer data (the newest timeline), which would be "
                             "lost; run hactl accept for that standby instead");
    }
    if (wrote_on_anothers_timeline(core, timeline)) {
        return reason_refuse(err,
                             REASON_UNUSABLE_DATA,
                             "this member cannot become the primary: its PostgreSQL was started "
                             "manually as a primary, without a promotion, so Hawser cannot use its "
                             "data. Save the data with pg_dump, and choose another member");
    }
    return HA_OK;
}

/* The WAL that this member's data, running or not, are known to lack. */
static uint64_t
lost_bytes(const struct core *core)
{
    const struct state *s = &core->state;
    const struct peer_view *p = core_peer(core, state_timeline_writer(s));
    const uint64_t seen = p != NULL && rejoin_timeline(s, &p->status.pg) == s->timeline
                              ? rejoin_lsn(&p->status.pg)
                              : 0;
    const uint64_t written = seen > max_lag_written_lsn(core) ? seen : max_lag_written_lsn(core);
    const uint64_t from = rejoin_shared_lsn(s, &core->pg);

    return written > from ? written - from : 0;
}

static void
describe_loss(const struct core *core, uint32_t timeline, char text[LOSS_TEXT_MAX])
{
    const struct state *s = &core->state;
    const struct reign_row *last = state_timeline(s, s->timeline);
    const uint64_t own = rejoin_lsn(&core->pg);
    const unsigned long long bytes = lost_bytes(core);
    const char *later = loss_unrecorded_writer(core, core->durable.id);
    char amount[48] = "an unknown amount";
    char more[HA_ADDRESS_MAX + 32] = "";

    if (later != NULL) {
        (void)snprintf(more, sizeof more, ", and anything that %s wrote", later);
    }
    if (bytes != 0) {
        (void)snprintf(amount, sizeof amount, "at least %llu bytes", bytes);
    }
    (void)snprintf(
        text,
        LOSS_TEXT_MAX,
        "the cluster continues from this member's data (timeline %u, position %X/%X or later), and "
        "loses what this member is missing of timeline %u, written by %s%s: %s of WAL%s",
        timeline,
        (unsigned)(own >> 32),
        (unsigned)own,
        s->timeline,
        last == NULL ? "the last primary" : last->holder_address,
        more,
        amount,
        s->sync_count != 0 ? ", which can include synchronous commits" : "");
}

static bool
propose(struct core *core,
        struct effect_list *fx,
        uint32_t timeline,
        const char who[CONSENT_WHO_MAX],
        uint64_t token)
{
    struct command c = {.type = COMMAND_ACCEPT};

    REQUIRE(core->pg.sysid == core->state.sysid,
            "INV-7: data of another cluster are never accepted");
    REQUIRE(!core_has_lease(core), "a primary that serves is not replaced by an accept");
    c.accept.reign = core->state.reign;
    c.accept.epoch = core->state.sync_epoch;
    c.accept.member = core->durable.id;
    c.accept.wall_ms = core->wall_ms;
    c.accept.timeline = timeline;
    c.accept.lineage = core->pg.lineage;
    c.accept.fork_lsn = core->pg.fork_lsn;
    c.accept.is_forced = true;
    c.accept.lost_bytes = lost_bytes(core);
    memcpy(c.accept.who, who, sizeof c.accept.who);
    return proposer_send_now(core, fx, &c, token);
}

/* --force answers the figure that was shown before. A refusal shows the new figure in its turn. */
static bool
has_loss_grown(struct core *core, bool is_forced, struct err *err)
{
    const struct accept_part before = core->accept;
    const uint64_t bytes = lost_bytes(core);

    core->accept = (struct accept_part){.shown_reign = core->state.reign, .shown_bytes = bytes};
    if (!is_forced || before.shown_reign != core->state.reign || bytes <= before.shown_bytes) {
        return false;
    }
    (void)reason_refuse(err,
                        REASON_LOSS_GROWN,
                        "the data loss has grown from %llu to at least %llu bytes of WAL since it "
                        "was shown to you; to agree to the larger loss, repeat the command",
                        (unsigned long long)before.shown_bytes,
                        (unsigned long long)bytes);
    return true;
}

void
accept_on_request(struct core *core, struct effect_list *fx, const struct event *event)
{
    const uint32_t timeline = rejoin_timeline(&core->state, &core->pg);
    char loss[LOSS_TEXT_MAX];
    struct err err = {0};

    describe_loss(core, timeline, loss);
    if (refusal(core, timeline, &err) != HA_OK ||
        has_loss_grown(core, event->request.is_forced, &err)) {
        effect_reply(fx, event->request.token, &err);
    } else if (!event->request.is_forced) {
        (void)reason_refuse(
            &err, REASON_NEEDS_FORCE, "nothing was changed. If you add --force, %s", loss);
        err_add_part(&err, 0, loss);
        effect_reply(fx, event->request.token, &err);
    } else if (propose(core, fx, timeline, event->request.who, event->request.token)) {
        effect_log_rule(fx, "accept", RULE_ACCEPTED, loss);
    } else {
        effect_reply_text(fx,
                          event->request.token,
                          HA_EREFUSED,
                          REASON_BUSY,
                          "another change is in progress; try again in a moment");
    }
}

void
accept_after_force(struct core *core, struct effect_list *fx)
{
    const struct state *s = &core->state;
    const uint32_t timeline = rejoin_timeline(s, &core->pg);
    char loss[LOSS_TEXT_MAX];
    struct err err = {0};

    if (consent_forces(s, core->config.address) && refusal(core, timeline, &err) == HA_OK &&
        reign_cause_of(&s->history[s->n_history - 1]) == REIGN_CAUSE_FORCED &&
        propose(core, fx, timeline, s->consent.given.who, 0)) {
        describe_loss(core, timeline, loss);
        effect_log_rule(fx, "accept", RULE_ACCEPTED, loss);
    }
}
