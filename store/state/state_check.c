#include "store/state/state_check.h"

#include <string.h>

#include "base/level.h"
#include "base/require.h"
#include "store/state/site.h"
#include "store/state/sync.h"
#include "store/state/upgrade.h"
#include "store/state/voters.h"

/* apply.c counts up by less than 2^32 at a time: no life of a cluster comes near. */
#define COUNTER_MAX (UINT64_MAX / 4)

/* ---- members ---- */

static bool
nothing_precedes_the_founding(const struct state *s)
{
    return s->cluster_id != 0 || (s->era == 0 && s->generation == 0 && s->members_generation == 0 &&
                                  s->settled_generation == 0 && s->reign == 0 &&
                                  s->sync_epoch == 0 && s->sync_count == 0 && !s->is_paused);
}

static bool
slots_end_with_the_last_member(const struct state *s)
{
    for (size_t i = state_slots(s); i < HA_MEMBER_SLOTS; i++) {
        if (s->members[i].id != 0) {
            return false;
        }
    }
    return state_slots(s) <= HA_MEMBER_SLOTS &&
           (s->n_more_slots == 0 || s->members[state_slots(s) - 1].id != 0);
}

static bool
readers_come_with_their_level(const struct state *s)
{
    for (size_t i = 0; s->level < LEVEL_LIFE && i < state_slots(s); i++) {
        if (s->members[i].kind == MEMBER_READER || s->members[i].is_turning ||
            i >= HA_FIRST_SLOTS) {
            return false;
        }
    }
    return declaration_fits_level(&s->declaration, s->level);
}

static bool
members_are_within_bounds(const struct state *s)
{
    const size_t n = state_count_members(s);
    const size_t n_voters = state_count_voters(s);

    return s->cluster_id == 0 ? n == 0
                              : n <= HA_MEMBERS_MAX && n_voters >= 1 && n_voters <= HA_VOTERS_MAX;
}

static bool
members_are_unique(const struct state *s)
{
    for (size_t i = 0; i < state_slots(s); i++) {
        const struct member *a = &s->members[i];

        for (size_t k = 0; a->id != 0 && k < i; k++) {
            const struct member *b = &s->members[k];

            if (a->id == b->id ||
                (a->left == 0 && member_is_current(b) && strcmp(a->address, b->address) == 0)) {
                return false;
            }
        }
    }
    return true;
}

static bool
members_have_an_address_and_a_kind(const struct state *s)
{
    for (size_t i = 0; i < state_slots(s); i++) {
        const struct member *m = &s->members[i];

        if ((m->address[0] != 0) != (m->id != 0) || m->kind >= MEMBER_KIND_COUNT) {
            return false;
        }
    }
    return true;
}

/* While a change is under way: one that comes, one that leaves, both in one's place, or one
 * that turns. */
static bool
members_change_one_at_a_time(const struct state *s)
{
    const bool is_settled = s->settled_generation == s->members_generation;
    size_t n_new = 0;
    size_t n_left = 0;
    size_t n_turning = 0;

    if (!is_settled && s->settled_generation + 1 != s->members_generation) {
        return false;
    }
    for (size_t i = 0; i < state_slots(s); i++) {
        const struct member *m = &s->members[i];

        if (m->joined > s->members_generation ||
            (m->left != 0 && m->left != s->members_generation)) {
            return false;
        }
        n_new += m->joined > s->settled_generation;
        n_left += m->left != 0;
        n_turning += m->is_turning;
        if (m->is_turning && (m->id == 0 || !kind_has_database(m->kind))) {
            return false;
        }
    }
    if (n_turning != 0) {
        return !is_settled && n_turning == 1 && n_new + n_left == 0;
    }
    return is_settled ? n_left == 0 : n_new <= 1 && n_left <= 1 && n_new + n_left > 0;
}

/* ---- the wish ---- */

static bool
declaration_is_whole(const struct state *s)
{
    return s->cluster_id == 0 || sync_declaration_fault(s, &s->declaration) == NULL;
}

static bool
declaration_was_counted(const struct state *s)
{
    return s->acted_generation <= s->generation && (s->cluster_id == 0 || s->generation > 0);
}

/* ---- reigns ---- */

static bool
reign_zero_has_nothing(const struct state *s)
{
    return s->reign != 0 || (s->holder == 0 && s->handover == 0 && !s->is_vacant && !s->is_opened &&
                             s->opened_reign == 0);
}

static bool
reign_has_a_holder_or_is_vacant(const struct state *s)
{
    const struct member *holder = state_member(s, s->holder);

    return (s->reign == 0 || s->holder != 0 || s->is_vacant) &&
           (holder == NULL || holder->kind == MEMBER_DATABASE);
}

static bool
handover_goes_to_another_database(const struct state *s)
{
    const struct member *to = state_member(s, s->handover);

    return s->handover == 0 || (to != NULL && member_is_current(to) &&
                                to->kind == MEMBER_DATABASE && s->handover != s->holder);
}

static bool
final_lsn_is_of_a_vacant_reign(const struct state *s)
{
    return s->final_lsn == 0 || s->is_vacant;
}

/* After an operator's force a vacant reign counts as opened, when an earlier one was. */
static bool
opened_reign_is_the_newest_or_before(const struct state *s)
{
    if (s->is_opened) {
        return s->opened_reign == s->reign ||
               (s->is_vacant && s->opened_reign != 0 && s->opened_reign < s->reign);
    }
    return s->opened_reign < s->reign || s->reign == 0;
}

/* ---- the ledger ---- */

static bool
timeline_is_on_record_with_its_lineage(const struct state *s)
{
    const bool is_opened = s->opened_reign != 0;

    return (s->timeline != 0) == is_opened && (s->lineage != 0) == is_opened &&
           (s->sysid != 0) == is_opened;
}

static bool
history_is_in_the_order_of_reigns(const struct state *s)
{
    if (s->n_history > HA_HISTORY_MAX ||
        (s->n_history == 0 ? s->reign != 0 : s->history[s->n_history - 1].reign != s->reign)) {
        return false;
    }
    for (uint32_t i = 1; i < s->n_history; i++) {
        if (s->history[i].reign < s->history[i - 1].reign) {
            return false;
        }
    }
    return true;
}

/* An operator's force adds a second row to a reign that goes on: both name its timeline then. A
 * reign that follows another site has a row for each timeline that began there, or none. */
static bool
history_has_a_timeline_for_each_reign(const struct state *s)
{
    const struct reign_row *before = NULL;
    const bool has_followed = s->site.changes != 0;

    for (uint32_t i = 0; i < s->n_history && i < HA_HISTORY_MAX; i++) {
        const struct reign_row *row = &s->history[i];

        if (row->timeline == 0) {
            continue;
        }
        if (before != NULL && (row->reign == before->reign && (!has_followed || row->holder != 0)
                                   ? row->timeline != before->timeline
                                   : row->timeline <= before->timeline)) {
            return false;
        }
        before = row;
    }
    return before == NULL || ((has_followed || before->reign == s->opened_reign) &&
                              before->timeline == s->timeline && before->lineage == s->lineage);
}

/* ---- who has what ---- */

static bool
sync_set_names_databases(const struct state *s)
{
    for (size_t i = 0; i < state_slots(s); i++) {
        const struct member *m = &s->members[i];

        if ((s->sync_set >> i & 1) != 0 && (m->id == 0 || m->kind != MEMBER_DATABASE)) {
            return false;
        }
    }
    return s->sync_set >> state_slots(s) == 0;
}

static bool
sync_count_is_within_the_set(const struct state *s)
{
    const uint32_t n = sync_size(s->sync_set) + s->sync_lost;

    return s->sync_count == 0 ? n == 0 : s->sync_count <= n && n <= UINT8_MAX;
}

static bool
rebuilds_have_a_reign_and_a_rung(const struct state *s)
{
    for (size_t i = 0; i < state_slots(s); i++) {
        const struct member *m = &s->members[i];

        if ((m->rebuild != 0) != (m->rebuild_rung != REBUILD_NONE) || m->rebuild > s->reign ||
            m->rebuild_rung >= REBUILD_RUNG_COUNT ||
            (m->rebuild != 0 && !kind_has_database(m->kind))) {
            return false;
        }
    }
    return true;
}

static bool
holder_keeps_its_data(const struct state *s)
{
    const struct member *holder = state_member(s, s->holder);

    return holder == NULL || holder->rebuild == 0 || state_is_following(s);
}

static bool
role_was_given(const struct state *s)
{
    return s->site.follows_from == 0 ? s->site.last_lsn == 0 && !s->site.is_forced
                                     : s->site.changes != 0 && s->site.follows_from - 1 <= s->reign;
}

/* ---- levels ---- */

static bool
level_is_in_force_since_the_founding(const struct state *s)
{
    return (s->level != 0) == (s->cluster_id != 0) && s->level_wish < LEVEL_WISH_COUNT;
}

static bool
members_speak_the_level(const struct state *s)
{
    for (size_t i = 0; i < state_slots(s); i++) {
        if (s->members[i].level != 0 && s->members[i].level < s->level) {
            return false;
        }
    }
    return true;
}

static const struct {
    const char *text;
    bool (*holds)(const struct state *state);
} STATE_TABLE[] = {
    /* clang-format off */
    {"the entries end with the last member",         slots_end_with_the_last_member},
    {"before a cluster is founded there is nothing", nothing_precedes_the_founding},
    {"a cluster has 1 to 9 voters in 32 members",    members_are_within_bounds},
    {"INV-11: readers come with level 4",            readers_come_with_their_level},
    {"no two members have one id or one address", members_are_unique},
    {"a member has an address and a kind", members_have_an_address_and_a_kind},
    {"INV-6: members change one at a time", members_change_one_at_a_time},
    {"the declaration is one that is accepted", declaration_is_whole},
    {"what was acted upon was declared", declaration_was_counted},
    {"before the first reign there is no holder", reign_zero_has_nothing},
    {"INV-2: a reign has one holder, or is vacant", reign_has_a_holder_or_is_vacant},
    {"a switchover goes to another database member", handover_goes_to_another_database},
    {"only a vacant reign has a last position", final_lsn_is_of_a_vacant_reign},
    {"INV-3: no reign is opened before it begins", opened_reign_is_the_newest_or_before},
    {"an opened reign has a timeline, and no other has", timeline_is_on_record_with_its_lineage},
    {"INV-3: reigns only grow", history_is_in_the_order_of_reigns},
    {"INV-10: each reign has its own timeline", history_has_a_timeline_for_each_reign},
    {"INV-9: the synchronous set names database members", sync_set_names_databases},
    {"INV-9: no more have a write than are in the set", sync_count_is_within_the_set},
    {"INV-7: data are replaced under a reign", rebuilds_have_a_reign_and_a_rung},
    {"INV-7: the holder's data are not replaced", holder_keeps_its_data},
    {"INV-13: a cluster follows from the next reign on, at the latest", role_was_given},
    {"a cluster has a level", level_is_in_force_since_the_founding},
    {"INV-11: every member speaks the level in force", members_speak_the_level},
    {"INV-12: an upgrade is done or undone, never both", upgrade_is_whole},
    /* clang-format on */
};

/* The text of the first row that does not hold. */
static const char *
broken_row(const struct state *s)
{
    for (size_t i = 0; i < HA_COUNT_OF(STATE_TABLE); i++) {
        if (!STATE_TABLE[i].holds(s)) {
            return STATE_TABLE[i].text;
        }
    }
    return NULL;
}

const char *
state_fault(const struct state *s)
{
    if (s->reign > COUNTER_MAX || s->generation > COUNTER_MAX || s->sync_epoch > COUNTER_MAX ||
        s->members_generation > COUNTER_MAX || s->document_version > COUNTER_MAX) {
        return "a counter is near its end";
    }
    return broken_row(s);
}

const char *
state_succession_fault(const struct state *state, const struct state *later, uint64_t n_entries)
{
    if (state->cluster_id == 0) {
        return NULL;
    }
    if (later->cluster_id != state->cluster_id ||
        (state->sysid != 0 && later->sysid != state->sysid &&
         later->upgrade.done_number <= state->upgrade.done_number)) {
        return "it is of another cluster";
    }
    if (later->era < state->era || later->level < state->level || later->reign < state->reign ||
        later->generation < state->generation || later->sync_epoch < state->sync_epoch ||
        later->members_generation < state->members_generation ||
        later->document_version < state->document_version ||
        later->upgrade.number < state->upgrade.number ||
        later->upgrade.done_number < state->upgrade.done_number) {
        return "it is older than the state here";
    }
    /* A force and an accept skip reigns, by less than 2^32 each. */
    if (later->generation - state->generation > n_entries ||
        later->sync_epoch - state->sync_epoch > n_entries ||
        later->members_generation - state->members_generation > n_entries ||
        later->document_version - state->document_version > n_entries ||
        (later->reign != state->reign &&
         (later->reign - state->reign) >> 32 >= later->sync_epoch - state->sync_epoch)) {
        return "a counter has grown faster than the log";
    }
    return NULL;
}

void
check_state(const struct state *s)
{
    const char *broken = broken_row(s);

    ENSURE(broken == NULL, broken);
}
