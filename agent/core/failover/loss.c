#include "agent/core/failover/loss.h"

#include <stdio.h>
#include <string.h>

#include "agent/core/failover/governor_sync.h"
#include "agent/core/replication/copies.h"
#include "agent/core/replication/max_lag.h"
#include "agent/core/replication/rejoin.h"
#include "agent/core/switchover/rules_unlogged.h"
#include "agent/core/wal/governor_mile.h"

/* The last word of that member, however old; or NULL. */
static const struct status *
last_status(const struct core *core, uint64_t id)
{
    const struct peer_view *p = core_peer(core, id);

    if (id != 0 && id == core->durable.id) {
        return &core->status;
    }
    return p != NULL && p->status.id == id ? &p->status : NULL;
}

/* The record holds only while nobody else has a say in what is acknowledged. */
static bool
is_guaranteed(const struct core *core, const struct status *writer)
{
    const uint8_t phase = writer == NULL ? (uint8_t)SYNC_PHASE_NONE : writer->sync;

    return core->state.sync_count != 0 &&
           (phase == SYNC_PHASE_NONE || phase == SYNC_PHASE_HELD || phase == SYNC_PHASE_LESS ||
            phase == SYNC_PHASE_CHANGING || phase == SYNC_PHASE_WAITING);
}

/* It is a standby again, with less WAL than it was appointed with. A crash may have kept it from
 * saying so in its vacancy. */
static bool
has_holder_shrunk(const struct core *core)
{
    const struct state *s = &core->state;
    const struct status *holder = last_status(core, s->holder);

    return !s->is_opened && holder != NULL && holder->frozen_reign == s->reign &&
           holder->pg.run == PG_RUN_UP && holder->pg.is_in_recovery &&
           holder->pg.lsn < s->position.appointed_lsn;
}

/* The last successor could not replay all WAL that it was appointed with, and `to` lacks it too. */
static bool
lacks_appointed_wal(const struct core *core, const struct candidate *to)
{
    const struct state *s = &core->state;
    const bool has_ended_short = s->is_vacant && !s->is_opened && s->final_lsn != 0 &&
                                 s->position.required_lsn > s->final_lsn;
    const uint64_t least = has_ended_short           ? s->position.required_lsn
                           : has_holder_shrunk(core) ? s->position.appointed_lsn
                                                     : 0;

    return least != 0 && (to == NULL || governor_mile_lsn(core, to) < least);
}

bool
loss_lacks_confirmed_wal(const struct core *core, const struct candidate *to)
{
    return core->state.sync_count != 0 &&
           (lacks_appointed_wal(core, to) ||
            loss_own_lsn(core, to) < core->state.position.confirmed_lsn);
}

/* The forecast of that test for `to`, which may be NULL. Only a frozen standby has reported all WAL
 * that it has, and a successor first fetches what another standby has more. */
static bool
will_lack_confirmed_wal(const struct core *core, const struct candidate *to)
{
    struct candidate all[HA_MEMBER_SLOTS];

    return lacks_appointed_wal(core, to) ||
           (to != NULL && candidate_is_frozen(core, to) && loss_lacks_confirmed_wal(core, to) &&
            loss_lacks_confirmed_wal(
                core, copies_fullest(core, all, candidates_list_all(core, all), to)));
}

uint64_t
loss_own_lsn(const struct core *core, const struct candidate *to)
{
    return to->is_behind ? rejoin_shared_lsn(&core->state, &to->status->pg)
                         : governor_mile_lsn(core, to);
}

uint64_t
loss_bytes(const struct core *core, const struct candidate *to)
{
    const uint64_t written = max_lag_written_lsn(core);
    const uint64_t own = loss_own_lsn(core, to);

    return written > own ? written - own : 0;
}

/* A successor acknowledges commits before its timeline is on record. One that is still a standby on
 * the recorded timeline after its reign has not. */
static bool
may_have_served(const struct core *core, const struct reign_row *row)
{
    const struct status *st = last_status(core, row->holder);

    return st == NULL || st->frozen_reign < row->reign || st->pg.run != PG_RUN_UP ||
           !st->pg.is_in_recovery || st->pg.timeline != core->state.timeline;
}

static bool
may_successor_have_served(const struct core *core)
{
    const struct state *s = &core->state;

    for (uint32_t i = s->n_history; i > 0 && s->history[i - 1].reign > s->opened_reign; i--) {
        if (may_have_served(core, &s->history[i - 1])) {
            return true;
        }
    }
    return false;
}

const char *
loss_unrecorded_writer(const struct core *core, uint64_t heir)
{
    const struct state *s = &core->state;

    for (uint32_t i = s->n_history; i > 0 && s->history[i - 1].reign > s->opened_reign; i--) {
        const struct reign_row *row = &s->history[i - 1];

        if (row->holder != 0 && row->holder != heir && row->holder != state_timeline_writer(s) &&
            may_have_served(core, row)) {
            return row->holder_address;
        }
    }
    return NULL;
}

/* The last primary has lost its state directory, and is back with its data as a new member. */
static bool
is_last_primary_anew(const struct state *s, const struct candidate *to)
{
    const struct reign_row *row = state_timeline(s, s->timeline);

    return row != NULL && row->holder != 0 && row->holder == s->holder &&
           row->holder != to->member->id && strcmp(row->holder_address, to->member->address) == 0;
}

/* A holder that keeps its reign may have gone on since it said where its WAL ends. The last
 * primary itself proves nothing with less WAL than it is known to have had. */
static bool
has_last_record(const struct core *core, const struct candidate *to)
{
    const struct state *s = &core->state;
    const bool is_wal_lost = copies_has_writer_lost_wal(core);
    const bool is_end_known = (s->is_opened && s->final_lsn != 0) ||
                              (!is_wal_lost && governor_mile_is_complete(core, to));
    const bool has_all =
        is_wal_lost ? copies_has_all_that_is_left(core, to)
                    : (s->is_vacant && copies_is_complete(core, to)) || is_last_primary_anew(s, to);

    return has_all && !to->is_behind && (is_end_known || loss_bytes(core, to) == 0) &&
           !may_successor_have_served(core);
}

enum loss_commits
loss_of_commits(const struct core *core, const struct candidate *to)
{
    const struct status *writer = last_status(core, state_timeline_writer(&core->state));

    if (to != NULL && has_last_record(core, to)) {
        return LOSS_NONE;
    }
    return is_guaranteed(core, writer) && !will_lack_confirmed_wal(core, to) ? LOSS_UNACKNOWLEDGED
                                                                             : LOSS_NEWEST;
}

static void
describe(const struct core *core, uint64_t heir, struct loss *out)
{
    const struct member *old = state_member(&core->state, state_timeline_writer(&core->state));
    const char *later = loss_unrecorded_writer(core, heir);
    const char *first = old == NULL ? "the last primary" : old->address;
    size_t len = 0;

    if (later != NULL && old != NULL && old->id == heir) {
        first = later;
        later = NULL;
    }
    if (out->commits == LOSS_NEWEST) {
        len += (size_t)snprintf(out->text,
                                sizeof out->text,
                                "commits on %s%s%s that no standby has received",
                                first,
                                later == NULL ? "" : " or ",
                                later == NULL ? "" : later);
    }
    if (out->bytes != 0) {
        len += (size_t)snprintf(out->text + len,
                                sizeof out->text - len,
                                " (at least %llu bytes of WAL)",
                                (unsigned long long)out->bytes);
    }
    if (out->slots[0] != 0) {
        len += (size_t)snprintf(
            out->text + len,
            sizeof out->text - len,
            "%sthe logical replication slots %s, whose consumers must be set up again",
            len == 0 ? "" : "; ",
            out->slots);
    }
    if (out->has_unlogged_rows) {
        (void)snprintf(
            out->text + len, sizeof out->text - len, "%s" LOSS_UNLOGGED, len == 0 ? "" : "; ");
    }
}

void
loss_judge(const struct core *core,
           const struct candidate *to,
           bool is_switchover,
           struct loss *out)
{
    const struct status *writer = last_status(core, state_timeline_writer(&core->state));

    memset(out, 0, sizeof *out);
    if (core->state.sysid == 0) {
        return;
    }
    out->commits = (uint8_t)(is_switchover ? LOSS_NONE : loss_of_commits(core, to));
    if (out->commits == LOSS_NEWEST && to != NULL) {
        out->bytes = loss_bytes(core, to);
    }
    if (writer != NULL) {
        memcpy(out->slots, writer->pg.logical_slots, sizeof out->slots);
        out->has_unlogged_rows =
            is_switchover ? unlogged_would_be_lost(core, writer, to == NULL ? NULL : to->status)
                          : writer->pg.has_unlogged_rows;
    }
    /* A standby also knows the slots for failover whose copy it cannot use yet. */
    if (to != NULL && to->status != NULL && to->status != writer &&
        to->status->pg.logical_slots[0] != 0) {
        memcpy(out->slots, to->status->pg.logical_slots, sizeof out->slots);
    }
    describe(core, to == NULL ? 0 : to->member->id, out);
}

void
loss_now(const struct core *core, bool has_primary, struct loss *out)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(core, list);

    memset(out, 0, sizeof *out);
    if (!state_is_following(&core->state)) {
        loss_judge(core, candidate_best(core, list, n), has_primary, out);
    }
}
