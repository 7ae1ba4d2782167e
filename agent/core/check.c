#include "agent/core/check.h"

#include "base/require.h"

static void
check_lease(const struct core *core)
{
    const struct lease *lease = &core->lease;

    ENSURE(lease->reign <= core->state.reign, "INV-3: no lease is of a reign to come");
    ENSURE(lease->deadline.ms == 0 || core->durable_saved.opened_reign == lease->reign,
           "INV-4: opened is on disk before a lease counts");
    ENSURE(!core_has_lease(core) || core->state.holder == core->durable.id,
           "INV-2: a member that has a lease is the holder");
    ENSURE(!core_has_lease(core) || core->vacate.reign != core->state.reign,
           "INV-5: a reign that is given back is not leased");
}

static void
check_promise(const struct core *core)
{
    const struct promise *p = &core->promise;

    ENSURE(p->reign <= core->durable_saved.promised_reign,
           "INV-4: a promise is on disk before it is given");
    ENSURE(p->reign != core->durable_saved.promised_reign || p->reign == 0 ||
               p->holder == core->durable_saved.promised_holder,
           "INV-2: a reign is promised to the holder on disk");
    ENSURE(mono_sub(p->until, core->now) <= core->durable_saved.promised_ms,
           "INV-1: the quiet time after a restart covers every promise");
    ENSURE(p->released_at.ms == 0 || mono_reached(core->now, p->until),
           "INV-5: a promise that was released is over");
    ENSURE(!p->is_waiting || core->durable.promised_reign >= p->waiting.reign ||
               p->waiting.reign > core->state.reign,
           "INV-4: a request that waits for the disk is in the record that is written");
}

/* Who this member is changes only where it begins again. */
static void
check_identity(const struct core *core)
{
    const struct durable *now = &core->durable;
    const struct durable *saved = &core->durable_saved;

    ENSURE(now->id == saved->id || now->id == 0 || saved->id == 0,
           "a member takes no other id before it forgot its own");
    ENSURE(now->nonce == saved->nonce || core->is_forgetting,
           "a directory has one nonce until it begins again");
    ENSURE(now->cluster_id == saved->cluster_id || saved->cluster_id == 0,
           "a directory belongs to one cluster");
    ENSURE(!core->is_forgetting || !core_is_holder(core),
           "a member that begins again holds nothing");
    ENSURE(!core->is_forgetting || now->cluster_id != 0,
           "a member that begins again founds no second cluster");
    ENSURE((now->promised_reign == 0) == (now->promised_ms == 0),
           "INV-1: a start waits for what was promised, and only then");
}

/* What is on disk was decided before: the record in memory is never behind it. */
static void
check_durable(const struct core *core)
{
    const struct durable *now = &core->durable;
    const struct durable *saved = &core->durable_saved;

    ENSURE(now->promised_reign >= saved->promised_reign, "INV-3: promised reigns only grow");
    ENSURE(now->promised_ms >= saved->promised_ms, "INV-1: the longest promise is not forgotten");
    ENSURE(now->released_reign >= saved->released_reign, "INV-5: a release is not taken back");
    ENSURE(now->frozen_epoch >= saved->frozen_epoch, "INV-9: a frozen epoch is never taken back");
    ENSURE(now->boots == saved->boots && core->seq >> 32 == now->boots,
           "INV-1: no number of a question comes back after a restart");
    ENSURE(now->id != 0 || !core_is_holder(core), "a member that has no id holds nothing");
    ENSURE(now->is_recovering || (!now->is_failover && now->n_dead == 0),
           "an operator's force ends with all that was named");
    ENSURE(!core->is_forgetting || now->id == 0, "a member that begins again has no id");
}

static void
check_vacate(const struct core *core)
{
    ENSURE(core->vacate.reign <= core->state.reign, "INV-3: no reign to come is given back");
    ENSURE(core->vacate.reign == 0 || core->durable.released_reign >= core->vacate.reign,
           "INV-5: a reign that is given back is never leased again");
    ENSURE(core->vacate.machine.state != VACATE_LOG ||
               core->durable_saved.released_reign >= core->vacate.reign,
           "INV-4: a release is on disk before it leaves");
}

static void
check_postgres(const struct core *core)
{
    ENSURE(core->pg.run != PG_RUN_UP || core->pg.is_in_recovery || core_has_lease(core) ||
               core->server.is_killing || core_is_in_lapse(core),
           "S1: a primary runs under a lease, or is fenced in a lapse, or is being killed");
    ENSURE(core->server.op != PG_OP_PROMOTE || core_has_lease(core) || core->server.is_killing,
           "S1: a promotion goes on under a lease, or is ended");
    ENSURE(core->server.op < PG_OP_COUNT && core->server.op != PG_OP_SURVEY,
           "an operation of its own");
    ENSURE(!core->server.is_killing || core->pg.run != PG_RUN_STOPPED ||
               core->server.op != PG_OP_NONE,
           "what is killed is there: nobody waits for the end of nothing");
    ENSURE(!core->server.is_killing || core->server.is_page_revoked,
           "S1: what is killed has no lease page");
    ENSURE(!core->sick.is_killed || core->server.is_killing,
           "a sick server is killed until it is gone");
    ENSURE(!core->ending.is_stuck || core->ending.since.ms != 0, "what does not end was to end");
    ENSURE(core->mile.job != MILE_JOB_WRITE || core->server.op != PG_OP_PROMOTE ||
               mono_sub(core->server.op_at, core->mile.job_at) > MILE_WRITE_BEGINS_MS,
           "INV-10: no WAL is written into a server that is being promoted");
}

static void
check_machines(const struct core *core)
{
    ENSURE(core->handover.machine.state == HANDOVER_NONE || core_is_holder(core) ||
               core->is_exiting || core_is_stopping(core) ||
               core->vacate.reign == core->state.reign,
           "only the holder hands over");
    ENSURE(core->restart.machine.state == RESTART_NONE || core->restart.token != 0 ||
               core->restart.is_stop_only,
           "a restart was asked for");
    ENSURE(core_is_stopping(core) || core->stop.vacated == 0,
           "only a stop gives a reign back on the way out");
    ENSURE(core->proposer.token == 0 || core->proposer.is_busy,
           "an operator who waits for a proposal has one");
    ENSURE(!core->is_raft_alone || core->is_raft_started, "Raft that is alone runs");
    ENSURE(core->recover.token == 0 || core->durable.is_recovering,
           "an operator who waits for a force has one under way");
    ENSURE(core->governor.freeze_reign <= core->state.reign &&
               core->standby.frozen_reign <= core->state.reign,
           "INV-3: no standby freezes for a reign that has not begun");
}

/* Whatever a state waits for is under way: otherwise an operator or a standby would never get an
 * answer. */
static void
check_waits(const struct core *core)
{
    const struct governor *g = &core->governor;

    ENSURE(core->proposer.token == 0 || !core->proposer.request.is_set,
           "operators' requests are proposed one after the other");
    ENSURE(core->survey.token == 0 || core->survey.machine.state == SURVEY_ASKED,
           "an operator who waits for a survey has one under way");
    ENSURE(!core->rebuild.is_wished || core->rebuild.machine.state == REBUILD_DUE,
           "a rebuild that an operator asked for is due");
    ENSURE(g->fetch_member == 0 || g->freeze_reign != 0,
           "a standby fetches WAL while a successor is chosen");
    ENSURE(g->fetch_member == 0 || g->fetch_member != g->fetch_from,
           "a standby fetches WAL from another one");
    ENSURE(g->freeze_reign == 0 || core->raft.is_ready || core->is_exiting,
           "only a leader of Raft has the standbys disconnect");
    ENSURE(core->is_raft_started || !core->raft.is_ready, "only Raft that runs has a leader");
    ENSURE(g->freeze_reign == 0 || g->freeze_at.ms != 0, "a freeze has a beginning, and so an end");
    ENSURE(core->stop.vacated <= core->state.reign, "INV-3: no reign to come is given back");
    ENSURE(core->server.op == PG_OP_NONE || core->server.op_at.ms != 0,
           "an operation has a beginning, and so an end");
}

static void
check_sync(const struct core *core)
{
    ENSURE(core->sync.told.n <= HA_MEMBER_SLOTS &&
               (core->sync.told.count <= core->sync.told.n || core->sync.told.count == 1),
           "INV-9: a commit waits for no more than are named");
    ENSURE(core->sync.before.version <= core->sync.told.version, "a rule replaces an older one");
    ENSURE(core->sync.asked_epoch == UINT64_MAX || core->sync.asked_epoch <= core->state.sync_epoch,
           "INV-9: a change of the record rests on an epoch that the log has");
}

static void
check_message(const struct core *core, const struct message *m)
{
    const struct durable *saved = &core->durable_saved;

    if (m->type == MESSAGE_LEASE_GRANT) {
        ENSURE(m->lease_grant.reign == saved->promised_reign &&
                   m->lease_grant.holder == saved->promised_holder,
               "INV-4: a promise is on disk before its grant leaves");
        ENSURE(core->promise.reign == m->lease_grant.reign &&
                   core->promise.holder == m->lease_grant.holder &&
                   mono_before(core->now, core->promise.until),
               "INV-1: behind each grant is a promise that runs");
    } else if (m->type == MESSAGE_LEASE_REQUEST) {
        ENSURE(m->lease_request.members_generation >= core->durable.opened_generation,
               "INV-6: no lease is asked for under members of before");
    } else if (m->type == MESSAGE_RELEASE) {
        ENSURE(m->release.reign <= saved->released_reign,
               "INV-4: a release is on disk before it leaves");
        ENSURE(!core_has_lease(core), "S1: a member that gives its lease back has none");
    } else if (m->type == MESSAGE_STATUS) {
        ENSURE(m->status.frozen_epoch == saved->frozen_epoch,
               "INV-4: a freeze is on disk before it is reported");
        ENSURE(m->status.lapsed_reign == 0 || core->promise.reign != core->state.reign ||
                   core->promise.holder != core->state.holder ||
                   mono_reached(core->now, core->promise.until),
               "INV-1: a promise that runs is not said to be over");
        ENSURE(m->status.lease_left_ms == 0 || core_has_lease(core),
               "S1: gateways send writes where there is a lease");
    }
}

static void
check_operation(const struct core *core, uint8_t op)
{
    ENSURE(op == PG_OP_SURVEY ||
               (core->upgrade.disk.stage < STAGE_CONVERTING && core->upgrade.job != JOB_CONVERT),
           "INV-12: nothing runs on data that are converted until the log has decided");
    if (op == PG_OP_START_PRIMARY || op == PG_OP_PROMOTE) {
        ENSURE(core_is_holder(core), "S1: only the holder's PostgreSQL becomes a primary");
        ENSURE(!state_is_following(&core->state), "INV-13: a cluster that follows has no primary");
    } else if (op == PG_OP_CLONE || op == PG_OP_REWIND) {
        ENSURE(!core_is_holder(core) || core_is_standby_leader(core),
               "INV-7: the holder's data are not replaced");
        ENSURE(core->pg.run == PG_RUN_STOPPED, "INV-7: no server runs on data that are replaced");
    } else if (op == PG_OP_INITDB) {
        ENSURE(core->pg.data == PG_DATA_EMPTY && core_is_holder(core),
               "INV-7: the first holder makes the first data, where there are none");
    } else if (op == PG_OP_FOLLOW) {
        ENSURE(core->pg.is_in_recovery, "only a standby follows another member");
    }
}

/* The messages that this member sends agree with its own state. */
static void
check_told(const struct core *core, const struct effect *e)
{
    if (e->type == EFFECT_PERSIST) {
        ENSURE(core->is_persisting && e->persist.promised_reign == core->persisting.promised_reign,
               "INV-4: one record at a time is written, and counts when it is");
    } else if (e->type == EFFECT_PG_SYNC) {
        ENSURE(e->pg_sync.version == core->sync.told.version,
               "INV-9: the server gets the rule that the record is judged by");
    } else if (e->type == EFFECT_PG_DISCARD) {
        ENSURE(!core_is_holder(core) || core_is_standby_leader(core),
               "INV-7: old data go from a standby, which streams");
    } else if (e->type == EFFECT_PG_KILL) {
        ENSURE(core->server.is_page_revoked, "S1: the page of a server that is killed is revoked");
    } else if (e->type == EFFECT_RAFT_START) {
        ENSURE(core->is_raft_started && e->raft_start.era == core->durable_saved.era,
               "INV-8: Raft speaks in the era that is on disk");
    }
}

/* What only a leader of Raft asks for: of its followers, and of the gateways. */
static void
check_leader(const struct core *core, const struct effect *e)
{
    if (e->type == EFFECT_RAFT_ADD || e->type == EFFECT_RAFT_REMOVE) {
        ENSURE(core->raft.is_ready && core->raft.is_changing,
               "INV-8: Raft's servers change one at a time");
        ENSURE(e->raft_server.id != core->durable.id, "a leader of Raft does not remove itself");
    } else if (e->type == EFFECT_RAFT_TRANSFER) {
        ENSURE(core->raft.is_ready && e->raft_server.id != core->durable.id,
               "a member that leads Raft gives that to another member");
    } else if (e->type == EFFECT_GATEWAY) {
        ENSURE(core->raft.is_ready || e->gateway.n_ops == 0,
               "gateways hear of the primary from one member");
    }
}

static void
check_effects(const struct core *core, const struct effect_list *fx)
{
    for (uint32_t i = 0; i < fx->n; i++) {
        const struct effect *e = &fx->at[i];

        if (e->type == EFFECT_SEND) {
            check_message(core, &e->send.message);
        } else if (e->type == EFFECT_PG) {
            check_operation(core, e->pg.op);
        } else if (e->type == EFFECT_LEASE) {
            ENSURE(e->lease.deadline.ms == 0 || !state_is_following(&core->state),
                   "INV-13: the lease of a standby leader never reaches the fence");
            ENSURE(e->lease.deadline.ms == 0 || e->lease.reign == core->durable_saved.opened_reign,
                   "INV-4: opened is on disk before PostgreSQL has the lease");
            ENSURE(e->lease.deadline.ms == 0 || !core->server.is_page_revoked ||
                       core->server.is_killing,
                   "S1: the page of a server that is killed stays revoked");
        } else if (e->type == EFFECT_REPLY) {
            ENSURE(e->reply.token != 0, "an answer has somebody who waits for it");
        } else if (e->type == EFFECT_PROPOSE) {
            ENSURE(core->proposer.command.counter == e->propose.counter,
                   "one proposal at a time is under way");
        } else {
            check_leader(core, e);
            check_told(core, e);
        }
    }
}

void
check_core(const struct core *core, const struct effect_list *fx)
{
    check_lease(core);
    check_promise(core);
    check_identity(core);
    check_durable(core);
    check_vacate(core);
    check_postgres(core);
    check_machines(core);
    check_waits(core);
    check_sync(core);
    check_effects(core, fx);
}
