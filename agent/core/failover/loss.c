#include "agent/core/failover/loss.h"

#include <stdio.h>
#include <string.h>

#include "agent/core/replication/copies.h"
#include "agent/core/replication/max_lag.h"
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

bool
loss_lacks_confirmed_wal(const struct core *core, const struct candidate *to)
{
    const struct state *s = &core->state;
    const bool has_ended_short = s->is_vacant && !s->is_opened && s->final_lsn != 0 &&
                                 s->position.required_lsn > s->final_lsn;
    const uint64_t least = has_ended_short           ? s->position.required_lsn
                           : has_holder_shrunk(core) ? s->position.appointed_lsn
                                                     : 0;

    return s->sync_count != 0 && least != 0 && (to == NULL || governor_mile_lsn(core, to) < least);
}

/* A holder that keeps its reign may have gone on since it said where its WAL ends. One whose
 * timeline is not on record may have acknowledged commits there. */
static bool
has_last_record(const struct core *core, const struct candidate *to)
{
    return core->state.is_vacant && core->state.is_opened && copies_is_complete(core, to);
}

static void
describe(const struct core *core, struct loss *out)
{
    const struct member *old = state_member(&core->state, state_timeline_writer(&core->state));
    size_t len = 0;

    if (out->commits == LOSS_NEWEST) {
        len += (size_t)snprintf(out->text,
                                sizeof out->text,
                                "what only %s has, and no standby received",
                                old == NULL ? "the last primary" : old->address);
    }
    if (out->bytes != 0) {
        len += (size_t)snprintf(out->text + len,
                                sizeof out->text - len,
                                " (at least %llu bytes of WAL)",
                                (unsigned long long)out->bytes);
    }
    if (out->slots[0] != 0) {
        len += (size_t)snprintf(out->text + len,
                                sizeof out->text - len,
                                "%sthe logical slots %s, whose consumers must be set up again",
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
    if (is_switchover || (to != NULL && has_last_record(core, to))) {
        out->commits = LOSS_NONE;
    } else if (is_guaranteed(core, writer) && !loss_lacks_confirmed_wal(core, to)) {
        out->commits = LOSS_UNACKNOWLEDGED;
    } else {
        const uint64_t written = max_lag_written_lsn(core);
        const uint64_t own = to == NULL ? written : governor_mile_lsn(core, to);

        out->commits = LOSS_NEWEST;
        out->bytes = written > own ? written - own : 0;
    }
    if (writer != NULL) {
        memcpy(out->slots, writer->pg.logical_slots, sizeof out->slots);
        out->has_unlogged_rows = writer->pg.has_unlogged_rows;
    }
    /* A standby also knows the slots for failover whose copy it cannot use yet. */
    if (to != NULL && to->status != writer && to->status->pg.logical_slots[0] != 0) {
        memcpy(out->slots, to->status->pg.logical_slots, sizeof out->slots);
    }
    describe(core, out);
}
