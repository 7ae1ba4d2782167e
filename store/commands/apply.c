#include "store/commands/apply.h"

#include <string.h>

#include "base/level.h"
#include "base/require.h"
#include "store/commands/apply_check.h"
#include "store/commands/apply_declare.h"
#include "store/commands/apply_history.h"
#include "store/commands/apply_level.h"
#include "store/commands/apply_members.h"
#include "store/commands/apply_recover.h"
#include "store/commands/apply_site.h"
#include "store/commands/upgrade.h"
#include "store/document/document.h"
#include "store/state/admission.h"
#include "store/state/position.h"
#include "store/state/state_check.h"
#include "store/state/sync.h"
#include "store/state/voters.h"

static struct member *
member_entry(struct state *s, uint64_t id)
{
    for (size_t i = 0; id != 0 && i < state_slots(s); i++) {
        if (s->members[i].id == id) {
            return &s->members[i];
        }
    }
    return NULL;
}

static int
apply_register(struct state *s, const struct command *c)
{
    const struct member *there = state_member_at(s, c->member_register.address);
    struct member *m = there == NULL ? NULL : member_entry(s, there->id);

    if (m == NULL || c->member_register.nonce == 0) {
        return HA_EREFUSED;
    }
    if (m->nonce != 0 && m->nonce != c->member_register.nonce) {
        return HA_EREFUSED; /* it lost its disk: MEMBER_REPLACE */
    }
    if (!apply_register_level(s, m, c->member_register.level)) {
        return HA_EREFUSED;
    }
    m->nonce = c->member_register.nonce;
    memcpy(m->name, c->member_register.name, sizeof m->name);
    return HA_OK;
}

static void
history_add(struct state *s, const struct command *c, const struct member *holder)
{
    struct reign_row *row = history_append(s, c->appoint.reign);

    row->holder = c->appoint.holder;
    row->wall_ms = c->appoint.wall_ms;
    memcpy(row->holder_address, holder->address, sizeof row->holder_address);
    memcpy(row->why, c->appoint.why, sizeof row->why);
    if (s->level >= LEVEL_MILE) {
        row->mile = c->appoint.mile;
    }
}

static int
apply_appoint(struct state *s, const struct command *c)
{
    struct member *m = member_entry(s, c->appoint.holder);

    if (s->cluster_id == 0 || s->is_paused || c->appoint.reign != s->reign + 1 || m == NULL ||
        !member_is_current(m) || m->kind != MEMBER_DATABASE) {
        return HA_EREFUSED;
    }
    if (c->appoint.epoch != s->sync_epoch) {
        return HA_EREFUSED; /* who had let go for this choice may follow the old holder again */
    }
    s->sync_epoch++;
    s->reign = c->appoint.reign;
    s->holder = c->appoint.holder;
    s->is_vacant = false;
    s->is_opened = false;
    s->handover = 0;
    s->final_lsn = 0;
    s->acted_generation = s->generation;
    m->rebuild = 0;
    m->rebuild_rung = REBUILD_NONE;
    history_add(s, c, m);
    if (s->level >= LEVEL_POSITION) {
        s->position.appointed_lsn = c->appoint.lsn;
        position_raise(s, c->appoint.lsn, false);
        position_raise(s, c->appoint.mile.end_lsn, false);
    }
    return HA_OK;
}

static int
apply_handover(struct state *s, const struct command *c)
{
    const struct member *m = state_member(s, c->handover.to);

    if (c->handover.reign != s->reign || s->reign == 0 || s->is_vacant) {
        return HA_EREFUSED;
    }
    if (c->handover.to != 0 && (s->is_paused || m == NULL || !member_is_current(m) ||
                                m->kind != MEMBER_DATABASE || c->handover.to == s->holder)) {
        return HA_EREFUSED;
    }
    s->handover = c->handover.to;
    return HA_OK;
}

static int
apply_vacate(struct state *s, const struct command *c)
{
    if (c->vacate.reign != s->reign || s->reign == 0 || c->vacate.holder != s->holder) {
        return HA_EREFUSED;
    }
    if (s->is_vacant) {
        return HA_OK;
    }
    s->is_vacant = true;
    s->final_lsn = c->vacate.final_lsn;
    position_on_vacancy(s);
    if (state_is_demoting(s) && s->is_opened) {
        s->site.last_lsn = s->final_lsn;
    }
    return HA_OK;
}

/*
 * A promotion leaves the newest timeline on record, nowhere before that one began, and takes a
 * number that none before it can have taken, though it was never opened. (A higher one: history
 * files of others' making were in its way.) The first reign brings the data that it has. Behind the
 * last number that there is the next one would be small again.
 */
static bool
continues_ledger(const struct state *s, const struct command *c)
{
    if (s->opened_reign == 0) {
        return c->opened.lineage != 0;
    }
    return c->opened.timeline >= state_next_timeline(s) && c->opened.timeline > s->timeline &&
           c->opened.fork_lsn >= s->fork_lsn &&
           c->opened.lineage == lineage_extend(s->lineage, s->timeline, c->opened.fork_lsn);
}

static int
apply_opened(struct state *s, const struct command *c)
{
    if (c->opened.reign != s->reign || s->reign == 0 || c->opened.holder != s->holder ||
        s->is_vacant || c->opened.sysid == 0 || c->opened.timeline == 0) {
        return HA_EREFUSED;
    }
    if (state_is_following(s) || (s->sysid != 0 && s->sysid != c->opened.sysid)) {
        return HA_EREFUSED;
    }
    if (s->is_opened) {
        return s->timeline == c->opened.timeline && s->lineage == c->opened.lineage ? HA_OK
                                                                                    : HA_EREFUSED;
    }
    if (!continues_ledger(s, c)) {
        return HA_EREFUSED;
    }
    if (c->opened.fork_lsn < s->position.appointed_lsn) {
        return HA_EREFUSED;
    }
    s->sysid = c->opened.sysid;
    s->is_opened = true;
    s->opened_reign = s->reign;
    s->timeline = c->opened.timeline;
    s->fork_lsn = c->opened.fork_lsn;
    s->lineage = c->opened.lineage;
    position_begin(s, s->fork_lsn);
    for (uint32_t i = 0; i < s->n_history; i++) {
        if (s->history[i].reign == s->reign) {
            s->history[i].timeline = c->opened.timeline;
            s->history[i].fork_lsn = c->opened.fork_lsn;
            s->history[i].lineage = c->opened.lineage;
        }
    }
    return HA_OK;
}

/* The bits count entries: they mean what the proposer meant only while the members are the same.
 * Before a reign is open nobody follows its holder, so what is on record is of the reign before. */
static int
apply_sync(struct state *s, const struct command *c)
{
    const uint32_t n = sync_size(c->sync.set) + c->sync.lost;

    if (c->sync.reign != s->reign || s->reign == 0 || s->is_vacant ||
        c->sync.generation != s->members_generation || c->sync.set >> state_slots(s) != 0 ||
        !s->is_opened || c->sync.epoch != s->sync_epoch) {
        return HA_EREFUSED;
    }
    if (c->sync.count == 0 ? n != 0 : (c->sync.count > n || n > UINT8_MAX)) {
        return HA_EREFUSED; /* who leaves the set is lost: all of it must fit sync_lost */
    }
    for (size_t i = 0; i < state_slots(s); i++) {
        const struct member *m = &s->members[i];

        if ((c->sync.set >> i & 1) != 0 && (!member_is_current(m) || m->kind != MEMBER_DATABASE)) {
            return HA_EREFUSED;
        }
    }
    s->sync_set = c->sync.set;
    s->sync_count = c->sync.count;
    s->sync_lost = c->sync.lost;
    s->sync_epoch++;
    return HA_OK;
}

/* Data from before an upgrade cannot be rewound. */
static bool
may_be_replaced(const struct state *s, const struct command *c)
{
    return c->rebuild.sysid == s->sysid ||
           (upgrade_is_old(s, c->rebuild.sysid) && c->rebuild.rung == REBUILD_COPY &&
            upgrade_is_turn_of(s, c->rebuild.member));
}

/* The wipe interlock: which member's data of which system, and the newer reign that it saw. */
static int
apply_rebuild(struct state *s, const struct command *c)
{
    struct member *m = member_entry(s, c->rebuild.member);

    if (m == NULL || c->rebuild.rung >= REBUILD_RUNG_COUNT) {
        return HA_EREFUSED;
    }
    if (c->rebuild.rung == REBUILD_NONE) {
        m->rebuild = 0;
        m->rebuild_rung = REBUILD_NONE;
        return HA_OK;
    }
    if (!member_is_current(m) || !kind_has_database(m->kind) ||
        (m->id == s->holder && !state_is_following(s)) || c->rebuild.reign != s->reign ||
        s->is_vacant || !s->is_opened || !may_be_replaced(s, c) ||
        (c->rebuild.rung != REBUILD_CLEAR && !state_may_rebuild(s, m->id))) {
        return HA_EREFUSED;
    }
    m->rebuild = c->rebuild.reign;
    m->rebuild_rung = c->rebuild.rung;
    return HA_OK;
}

static int
apply_pause(struct state *s, const struct command *c)
{
    if (s->cluster_id == 0) {
        return HA_EREFUSED;
    }
    s->is_paused = c->type == COMMAND_PAUSE;
    return HA_OK;
}

/* Who applies it takes the document itself into its own store: document_store_advance(). */
static int
apply_document(struct state *s, const struct command *c)
{
    if (s->level < LEVEL_DOCUMENT || c->document.replaces != s->document_version ||
        !document_bytes_are_valid(c->document.bytes, c->document.len) ||
        !document_text_is_printable(c->document.who) ||
        !document_text_is_printable(c->document.note)) {
        return HA_EREFUSED;
    }
    s->document_version++;
    return HA_OK;
}

static int
apply_one(struct state *s, const struct command *c)
{
    switch ((enum command_type)c->type) {
    case COMMAND_FOUND:
        return apply_found(s, c);
    case COMMAND_REGISTER:
        return apply_register(s, c);
    case COMMAND_DECLARE:
        return apply_declare(s, c);
    case COMMAND_MEMBER_ADD:
        return apply_member_add(s, c);
    case COMMAND_MEMBER_REMOVE:
        return apply_member_remove(s, c);
    case COMMAND_MEMBER_REPLACE:
        return apply_member_replace(s, c);
    case COMMAND_MEMBER_TURN:
        return apply_member_turn(s, c);
    case COMMAND_SETTLE:
        return apply_settle(s, c);
    case COMMAND_APPOINT:
        return apply_appoint(s, c);
    case COMMAND_HANDOVER:
        return apply_handover(s, c);
    case COMMAND_VACATE:
        return apply_vacate(s, c);
    case COMMAND_OPENED:
        return apply_opened(s, c);
    case COMMAND_SYNC:
        return apply_sync(s, c);
    case COMMAND_PINS:
        return apply_pins(s, c);
    case COMMAND_SETTINGS:
        return apply_settings(s, c);
    case COMMAND_PAUSE:
    case COMMAND_RESUME:
        return apply_pause(s, c);
    case COMMAND_RECOVER:
        return apply_recover(s, c);
    case COMMAND_ACCEPT:
        return apply_accept(s, c);
    case COMMAND_REBUILD:
        return apply_rebuild(s, c);
    case COMMAND_KEY:
    case COMMAND_EXPEL:
    case COMMAND_READMIT:
        return admission_apply(s, c);
    case COMMAND_DOCUMENT:
        return apply_document(s, c);
    case COMMAND_UPGRADE:
        return upgrade_apply(s, c);
    case COMMAND_SITE:
    case COMMAND_FOLLOWED:
        return apply_site(s, c);
    case COMMAND_POSITION:
        return position_apply(s, c);
    case COMMAND_LEVEL:
        return apply_level(s, c);
    case COMMAND_LEVEL_WISH:
        return apply_level_wish(s, c);
#ifdef HA_TEST_NEXT_LEVEL
    case COMMAND_NEXT:
        return apply_next(s, c);
#endif
    case COMMAND_TYPE_COUNT:
    default:
        return HA_EREFUSED;
    }
}

/* Counters go round, so that there is a later one than any: to speak once with the highest in the
 * name of a member does not end what it can propose. */
static bool
is_said(const struct member *origin, uint64_t counter)
{
    return (int64_t)(origin->last_counter - counter) >= 0;
}

int
apply_command(struct state *state, const struct command *command)
{
    const struct state before = *state;
    struct member *origin = member_entry(state, command->origin);
    int rc;

    if (origin != NULL && command->counter != 0 && is_said(origin, command->counter)) {
        /* Said before. Of an older one only the newest answer is remembered, and nobody waits for
         * it: a member has one proposal in flight. */
        return command->counter == origin->last_counter ? origin->last_result : HA_EREFUSED;
    }
    rc = apply_one(state, command);
    apply_trim_slots(state);
    check_applied(&before, command, state, rc);
    check_state(state);
    origin = member_entry(state, command->origin);
    if (origin != NULL && command->counter != 0) {
        origin->last_counter = command->counter;
        origin->last_result = rc;
    }
    return rc;
}

int
apply_bytes(struct state *state, const void *bytes, size_t len)
{
    struct command command;
    const int rc = command_decode(&command, bytes, len);

    if (rc == HA_OK && command.level > command_level(&command, state)) {
        return HA_EREFUSED; /* members that do not speak it may be among those who read this */
    }
    return rc == HA_OK ? apply_command(state, &command) : rc;
}
