#include "store/commands/apply_check.h"

#include <string.h>

#include "base/require.h"
#include "store/commands/apply_recover.h"
#include "store/commands/apply_site.h"
#include "store/state/sync.h"
#include "store/state/upgrade.h"
#include "store/state/voters.h"

#define BIT(type) (1ULL << (type))
#define OF_MEMBERS                                                                                 \
    (BIT(COMMAND_MEMBER_ADD) | BIT(COMMAND_MEMBER_REMOVE) | BIT(COMMAND_MEMBER_REPLACE) |          \
     BIT(COMMAND_MEMBER_TURN))
#define OF_FORCE (BIT(COMMAND_RECOVER) | BIT(COMMAND_ACCEPT))

/* ---- what only some commands change ---- */

/* A default follows the members, whatever the command is. */
static bool
is_same_wish(const struct state *a, const struct state *b)
{
    const bool has_default = b->by_default != 0;
    struct declaration wish;

    memcpy(&wish, &a->declaration, sizeof wish);
    wish.sync = has_default ? b->declaration.sync : wish.sync;
    wish.sync_count = has_default ? b->declaration.sync_count : wish.sync_count;
    wish.failover = has_default ? b->declaration.failover : wish.failover;
    /* Nobody wrote there, so the padding is the same. NOLINTNEXTLINE(*-memory-comparison) */
    return memcmp(&wish, &b->declaration, sizeof wish) == 0;
}

/* `a` is the state before, `b` the one after; `type` is the bit of the command. */
static void
check_wish_is_untouched(const struct state *a, uint64_t type, const struct state *b)
{
    const uint64_t of_settings = BIT(COMMAND_SETTINGS) | BIT(COMMAND_PINS) | BIT(COMMAND_LIST);
    const uint64_t of_wish = BIT(COMMAND_DECLARE) | of_settings | OF_FORCE;

    ENSURE((type & of_wish) != 0 || b->generation == a->generation,
           "only a declaration, a setting or a force counts as a declaration");
    ENSURE((type & of_wish) != 0 || is_same_wish(a, b), "nothing else changes what is wished");
    ENSURE((type & (BIT(COMMAND_APPOINT) | of_settings)) != 0 ||
               b->acted_generation == a->acted_generation,
           "a declaration is acted upon by an appointment");
    ENSURE((type & BIT(COMMAND_DECLARE)) != 0 || b->job_declared == a->job_declared,
           "only the job itself says what it declared last");
    ENSURE((type & (BIT(COMMAND_PAUSE) | BIT(COMMAND_RESUME) | BIT(COMMAND_RECOVER))) != 0 ||
               b->is_paused == a->is_paused,
           "only an operator pauses a cluster");
}

static void
check_reign_is_untouched(const struct state *a, uint64_t type, const struct state *b)
{
    const uint64_t of_reign = BIT(COMMAND_APPOINT) | OF_FORCE;

    ENSURE((type & of_reign) != 0 || (b->reign == a->reign && b->holder == a->holder),
           "INV-2: only an appointment or a force changes the holder");
    ENSURE((type & (of_reign | BIT(COMMAND_VACATE))) != 0 ||
               (b->is_vacant == a->is_vacant && b->final_lsn == a->final_lsn),
           "INV-5: only its holder gives a reign back");
    ENSURE((type & (of_reign | BIT(COMMAND_OPENED))) != 0 || b->is_opened == a->is_opened,
           "only its holder opens a reign");
    ENSURE((type & (of_reign | OF_MEMBERS | BIT(COMMAND_HANDOVER))) != 0 ||
               b->handover == a->handover,
           "nothing else begins or ends a switchover");
    ENSURE((type & (BIT(COMMAND_OPENED) | BIT(COMMAND_ACCEPT))) != 0 ||
               (b->opened_reign == a->opened_reign && b->sysid == a->sysid &&
                b->fork_lsn == a->fork_lsn),
           "INV-10: only an opened reign records a timeline");
    ENSURE((type & of_reign) != 0 || b->n_history == a->n_history,
           "history has a row for each appointment and each force");
}

static void
check_sync_is_untouched(const struct state *a, uint64_t type, const struct state *b)
{
    const uint64_t of_sync = BIT(COMMAND_SYNC) | OF_FORCE;

    ENSURE((type & of_sync) != 0 || b->sync_count == a->sync_count,
           "INV-9: only the holder says how many have each write");
    ENSURE((type & (of_sync | BIT(COMMAND_SETTLE))) != 0 ||
               (b->sync_set == a->sync_set && b->sync_lost == a->sync_lost),
           "INV-9: only the holder says who has each write");
    ENSURE(b->sync_epoch == a->sync_epoch + ((type & (of_sync | BIT(COMMAND_APPOINT))) != 0),
           "INV-9: each change of the record and each appointment is one sync epoch");
}

/* One entry of the members; it may be free, before or after. */
static void
check_member_is_untouched(const struct member *a, uint64_t type, const struct member *b)
{
    if (a->id != b->id || a->id == 0) {
        ENSURE((type & (OF_MEMBERS | BIT(COMMAND_SETTLE) | BIT(COMMAND_RECOVER))) != 0 ||
                   a->id == b->id,
               "INV-6: only a change of members brings or removes one");
        return;
    }
    ENSURE(b->joined == a->joined && strcmp(a->address, b->address) == 0,
           "INV-6: a member that has another address or beginning has another id");
    ENSURE(b->kind == a->kind || type == BIT(COMMAND_RECOVER) ||
               (type == BIT(COMMAND_MEMBER_TURN) && b->is_turning),
           "INV-6: a vote is given or taken through two sets of members");
    ENSURE(a->nonce == 0 || b->nonce == a->nonce, "a member that lost its disk is another member");
    ENSURE((type & BIT(COMMAND_DECLARE)) != 0 || b->declared == a->declared ||
               (type == BIT(COMMAND_LIST) && b->declared == 0),
           "only a member itself says what it declared last");
    ENSURE((type & (BIT(COMMAND_REBUILD) | BIT(COMMAND_APPOINT))) != 0 || b->rebuild == a->rebuild,
           "INV-7: only a record of its own allows to replace a member's data");
}

/* ---- what a command leaves behind ---- */

static size_t
count_rebuilds(const struct state *s, uint8_t kind)
{
    size_t n = 0;

    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        const struct member *m = &s->members[i];

        n += member_is_current(m) && m->kind == kind && m->rebuild != 0 &&
             m->rebuild_rung != REBUILD_CLEAR;
    }
    return n;
}

static size_t
count_databases(const struct state *s, uint8_t kind)
{
    size_t n = 0;

    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        n += member_is_current(&s->members[i]) && s->members[i].kind == kind;
    }
    return n;
}

static void
check_rebuilds(const struct state *a, uint8_t kind, const struct state *b, uint8_t rung)
{
    const size_t n = count_rebuilds(b, kind);
    const bool is_urgent = rung == REBUILD_REWIND && sync_needs_standby(b) &&
                           count_databases(b, kind) - n <= sync_count_wanted(b);

    ENSURE(n <= count_rebuilds(a, kind) || n == 1 || is_urgent ||
               count_databases(b, kind) - n > count_databases(b, kind) / 2,
           "INV-7: a majority of the copies is left alone");
}

static void
check_members_changed(const struct state *a, uint64_t type, const struct state *b)
{
    const size_t n_before = state_count_members(a);
    const size_t n = state_count_members(b);
    const struct member *holder = state_member(b, b->holder);
    const bool is_holder_leaving = holder != NULL && holder->left == b->members_generation;

    ENSURE(a->settled_generation == a->members_generation, "INV-6: the change before is settled");
    for (size_t i = 0; b->settled_generation == b->members_generation && i < HA_MEMBER_SLOTS; i++) {
        ENSURE(member_votes(&a->members[i]) == member_votes(&b->members[i]),
               "INV-6: only a change of readers is settled at once");
    }
    if (type == BIT(COMMAND_MEMBER_ADD)) {
        ENSURE(n == n_before + 1, "INV-6: one member comes, and none leaves");
    } else if (type == BIT(COMMAND_MEMBER_REMOVE)) {
        ENSURE(n + 1 == n_before, "INV-6: one member leaves, and none comes");
        ENSURE(b->is_vacant || !is_holder_leaving, "the holder of a reign is not removed");
    } else {
        ENSURE(n == n_before, "INV-6: one member takes another's place");
    }
}

static void
check_appointed(const struct state *a, const struct state *b)
{
    const struct member *holder = state_member(b, b->holder);

    ENSURE(holder != NULL && member_is_current(holder), "a member on its way out holds no reign");
    ENSURE(!a->is_paused || b->holder == a->holder, "a paused cluster gets no other holder");
    ENSURE(!b->is_vacant && !b->is_opened, "a reign begins with neither a lease nor a timeline");
    ENSURE(b->acted_generation == b->generation, "an appointment answers the newest declaration");
    ENSURE(b->history[b->n_history - 1].holder == b->holder, "INV-2: history names the holder");
}

static void
check_recovered(const struct state *a, const struct command *c, const struct state *b)
{
    const bool is_kept = a->reign == 0 || a->holder == c->recover.survivor;

    ENSURE(b->era > a->era, "a force begins an era");
    ENSURE(state_count_members(b) == 1 && state_count_voters(b) == 1 &&
               b->settled_generation == b->members_generation,
           "a member that is forced goes on alone");
    ENSURE(b->reign == a->reign + (is_kept ? 0 : RECOVER_REIGN_GAP) && (is_kept || b->is_vacant),
           "INV-2: reigns that others may have begun are skipped");
    ENSURE(b->sync_count == 0, "after a force the record of synchronous standbys is empty");
}

static void
check_accepted(const struct state *a, const struct command *c, const struct state *b)
{
    ENSURE(b->reign > a->reign && b->is_vacant,
           "INV-3: no holder goes on with a timeline that was given up");
    ENSURE(!b->is_opened, "INV-6: accepting data does not prove that nobody has a lease");
    ENSURE(b->timeline == c->accept.timeline && b->lineage == c->accept.lineage &&
               b->sysid == a->sysid,
           "INV-10: the accepted timeline is the newest");
    ENSURE(state_next_timeline(b) > state_next_timeline(a),
           "INV-10: no timeline number is used again");
    ENSURE(c->accept.is_forced || (b->sync_count == a->sync_count && b->sync_set == a->sync_set),
           "INV-9: only an operator gives up synchronous commits");
    ENSURE(c->accept.is_forced || b->generation == a->generation, "the governor declares nothing");
}

/* The one entry after which the cluster has another system identifier. */
static void
check_switched(const struct state *a, const struct command *c, const struct state *b)
{
    ENSURE(c->type == COMMAND_UPGRADE && upgrade_phase(a) == UPGRADE_CONVERTED &&
               c->origin == a->holder && b->sysid == a->upgrade.sysid,
           "INV-12: only the holder's converted data become the cluster's");
    ENSURE(b->reign == a->reign && b->holder == a->holder && b->is_opened && !b->is_vacant,
           "INV-12: the old and the new server have one reign, and so one node");
    ENSURE(b->sync_count == 0 && b->sync_epoch == a->sync_epoch + 1,
           "INV-9: no standby has the new data, and none that was chosen is appointed");
}

static void
check_effect(const struct state *a, const struct command *c, const struct state *b)
{
    switch (c->type) {
    case COMMAND_MEMBER_ADD:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_MEMBER_REPLACE:
    case COMMAND_MEMBER_TURN:
        check_members_changed(a, BIT(c->type), b);
        break;
    case COMMAND_REGISTER:
        ENSURE(state_member_at(b, c->member_register.address)->nonce != 0,
               "a member that registered can be told from its double");
        break;
    case COMMAND_DECLARE:
        ENSURE(c->declare.declarer[0] != 0 ||
                   (b->declaration.n_members == a->declaration.n_members &&
                    b->declaration.lease_ms == a->declaration.lease_ms),
               "the job declares the primary alone");
        break;
    case COMMAND_SETTLE:
        ENSURE(sync_size(b->sync_set) + b->sync_lost == sync_size(a->sync_set) + a->sync_lost,
               "INV-9: an election needs no fewer because members have left");
        ENSURE(a->reign == 0 || !a->is_vacant || a->is_opened,
               "INV-6: a reign that nobody opened settles nothing");
        break;
    case COMMAND_APPOINT:
        check_appointed(a, b);
        break;
    case COMMAND_HANDOVER:
        ENSURE(b->handover == 0 || !b->is_paused, "a paused cluster begins no switchover");
        break;
    case COMMAND_VACATE:
        ENSURE(!a->is_vacant || b->final_lsn == a->final_lsn, "a reign ends at one position");
        break;
    case COMMAND_OPENED:
        ENSURE(a->is_opened || a->opened_reign == 0 || b->timeline >= state_next_timeline(a),
               "INV-10: no earlier reign can have begun this timeline");
        break;
    case COMMAND_SYNC:
        ENSURE(b->is_opened && !b->is_vacant, "INV-9: only who may acknowledge changes the record");
        ENSURE(sync_alive(b) == b->sync_set, "INV-9: nobody counts on a member that leaves");
        break;
    case COMMAND_RECOVER:
        check_recovered(a, c, b);
        break;
    case COMMAND_REBUILD:
        if (c->rebuild.member != b->holder) { /* a standby leader waits for nobody */
            check_rebuilds(a, MEMBER_DATABASE, b, c->rebuild.rung);
            check_rebuilds(a, MEMBER_READER, b, REBUILD_COPY);
        }
        break;
    default:
        break;
    }
}

/* ---- what only moves one way ---- */

static void
check_reign(const struct state *before, const struct state *after)
{
    const bool is_forced = after->era != before->era;

    ENSURE(after->reign == before->reign || after->reign == before->reign + 1 ||
               (is_forced && after->reign > before->reign),
           "INV-3: reigns only grow, by one");
    if (after->reign == before->reign) {
        ENSURE(after->holder == before->holder, "INV-2: a reign has one holder");
        ENSURE(after->is_vacant || !before->is_vacant, "a reign that was given back stays vacant");
        ENSURE(after->is_opened || !before->is_opened, "a reign that was opened stays open");
    } else {
        ENSURE(after->sync_epoch > before->sync_epoch, "INV-9: a reign begins a sync epoch");
        ENSURE(after->handover == 0, "a switchover ends with the reign");
    }
}

static void
check_ledger(const struct state *before, const struct state *after)
{
    ENSURE(before->sysid == 0 || after->sysid == before->sysid,
           "INV-7: a cluster keeps its system identifier");
    if (after->opened_reign == before->opened_reign) {
        ENSURE(after->timeline == before->timeline && after->lineage == before->lineage,
               "INV-10: the timeline of a reign stays what it is");
        ENSURE(after->era != before->era ||
                   (after->position.written_lsn >= before->position.written_lsn &&
                    after->position.confirmed_lsn >= before->position.confirmed_lsn &&
                    after->position.required_lsn >= before->position.required_lsn),
               "S2: only an operator lowers the position of a timeline");
    } else {
        ENSURE(after->opened_reign == after->reign, "only the newest reign is opened");
        ENSURE(after->fork_lsn >= before->position.appointed_lsn,
               "S2: no reign is opened short of its appointment");
        ENSURE(after->timeline > before->timeline, "INV-10: a reign begins a timeline of its own");
        ENSURE(before->opened_reign == 0 || after->fork_lsn >= before->fork_lsn,
               "INV-10: a timeline leaves the one before behind its beginning");
    }
}

static void
check_generations(const struct state *before, uint64_t type, const struct state *after)
{
    const bool is_of_members = (type & (OF_MEMBERS | BIT(COMMAND_RECOVER))) != 0;

    ENSURE(after->members_generation == before->members_generation + is_of_members,
           "INV-6: members change one at a time");
    ENSURE(after->settled_generation >= before->settled_generation,
           "INV-6: what was settled stays settled");
    ENSURE(after->generation == before->generation || after->generation == before->generation + 1,
           "each declaration that changes something counts once");
    ENSURE(after->generation == before->generation || after->declared_by[0] != 0,
           "a change of the declaration names who made it");
    ENSURE((type & BIT(COMMAND_LEVEL)) != 0 ? after->level >= before->level
                                            : after->level == before->level,
           "INV-11: a level is never lowered, and raised by its own command alone");
    ENSURE(after->document_version == before->document_version + (type == BIT(COMMAND_DOCUMENT)),
           "the document changes by its own command alone, one version at a time");
    ENSURE(after->declaration.number >= before->declaration.number ||
               (type & BIT(COMMAND_DECLARE)) != 0,
           "only a declaration lowers the number");
}

static bool
is_unmoved(const struct state *before, const struct state *after)
{
    return after->cluster_id == before->cluster_id && after->reign == before->reign &&
           after->members_generation == before->members_generation &&
           after->settled_generation == before->settled_generation &&
           after->generation == before->generation && after->sync_epoch == before->sync_epoch &&
           after->opened_reign == before->opened_reign && after->is_vacant == before->is_vacant &&
           after->handover == before->handover && after->is_paused == before->is_paused &&
           after->era == before->era && after->level == before->level &&
           after->document_version == before->document_version &&
           after->upgrade.number == before->upgrade.number &&
           after->upgrade.phase == before->upgrade.phase;
}

void
check_applied(const struct state *before,
              const struct command *command,
              const struct state *after,
              int rc)
{
    if (rc != HA_OK) {
        ENSURE(is_unmoved(before, after), "a refused command changes nothing");
        return;
    }
    if (command->type == COMMAND_FOUND) {
        ENSURE(before->cluster_id == 0, "a cluster is founded once");
        ENSURE(state_count_members(after) == after->declaration.n_members && after->reign == 0,
               "whom the founders declare is a member, and nobody is the holder yet");
        return;
    }
    ENSURE(after->cluster_id == before->cluster_id, "only the founding names a cluster");
    check_site(before, command, after);
    if (command->type == COMMAND_SITE || command->type == COMMAND_FOLLOWED) {
        return;
    }
    check_wish_is_untouched(before, BIT(command->type), after);
    if (after->upgrade.done_number != before->upgrade.done_number) {
        check_switched(before, command, after);
        check_generations(before, BIT(command->type), after);
        return;
    }
    check_reign_is_untouched(before, BIT(command->type), after);
    check_sync_is_untouched(before, BIT(command->type), after);
    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        check_member_is_untouched(&before->members[i], BIT(command->type), &after->members[i]);
    }
    check_effect(before, command, after);
    if (command->type == COMMAND_ACCEPT) {
        check_accepted(before, command, after);
    } else {
        check_reign(before, after);
        check_ledger(before, after);
    }
    check_generations(before, BIT(command->type), after);
}
