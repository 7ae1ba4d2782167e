#include "store/commands/apply_members.h"

#include <string.h>

#include "base/err.h"
#include "base/level.h"
#include "base/require.h"
#include "store/state/admission.h"
#include "store/state/environment.h"
#include "store/state/sync.h"
#include "store/state/voters.h"

static struct member *
member_entry_at(struct state *s, const char *address)
{
    const struct member *m = state_member_at(s, address);

    return m == NULL ? NULL : &s->members[m - s->members];
}

/* Ids are hashes: addresses can be made up that share one. */
static bool
is_id_taken(const struct state *s, const struct member_spec *spec, uint64_t generation)
{
    return state_member(s, member_id(spec->address, generation)) != NULL;
}

static struct member *
member_create(struct state *s, const struct member_spec *spec)
{
    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        struct member *m = &s->members[i];

        if (m->id == 0) {
            memset(m, 0, sizeof *m);
            m->id = member_id(spec->address, s->members_generation);
            m->joined = s->members_generation;
            m->kind = spec->kind;
            memcpy(m->address, spec->address, sizeof m->address);
            if (i >= state_slots(s)) {
                s->n_more_slots++;
            }
            return m;
        }
    }
    return NULL;
}

/* The first words of a cluster. Every founder is taken to have spoken them, so that one that comes
 * late with the same environment says nothing new. */
int
apply_found(struct state *s, const struct command *c)
{
    const struct declaration *d = &c->found.declaration;

    if (s->cluster_id != 0 || c->found.cluster_id == 0 || declaration_fault(d) != NULL ||
        !declaration_fits_level(d, c->level)) {
        return HA_EREFUSED;
    }
    state_init(s);
    s->cluster_id = c->found.cluster_id;
    s->level = c->level != 0 ? c->level : LEVEL_LOWEST; /* the founder's, whoever applies it */
    s->declaration = *d;
    s->generation = 1;
    s->members_generation = 1;
    s->settled_generation = 1;
    for (size_t i = 0; i < d->n_members; i++) {
        struct member *m;

        if (is_id_taken(s, &d->members[i], s->members_generation)) {
            state_init(s);
            return HA_EREFUSED;
        }
        m = member_create(s, &d->members[i]);
        ENSURE(m != NULL, "a declaration has at most HA_MEMBERS_MAX members");
        m->declared = declaration_digest(d);
    }
    if (s->level >= LEVEL_DEFAULTS) {
        s->by_default = environment_never_chosen(s) & c->found.unset;
    }
    return HA_OK;
}

/* One change at a time: the one before must be settled. */
static bool
members_may_change(const struct state *s, const struct command *c)
{
    return s->cluster_id != 0 && c->members.generation == s->members_generation &&
           s->settled_generation == s->members_generation;
}

static bool
has_room(const struct state *s, uint8_t kind)
{
    return state_count_members(s) < HA_MEMBERS_MAX &&
           (kind == MEMBER_READER ? s->level >= LEVEL_LIFE : state_count_voters(s) < HA_VOTERS_MAX);
}

/* The old set of members has no voice any more. */
static void
settle(struct state *s)
{
    s->settled_generation = s->members_generation;
    for (size_t i = 0; i < state_slots(s); i++) {
        s->members[i].is_turning = false;
        if (s->members[i].left != 0) {
            memset(&s->members[i], 0, sizeof s->members[i]);
            /* What it had is not on another because it is gone: it stays counted (INV-9). */
            s->sync_lost = (uint8_t)(s->sync_lost + (s->sync_set >> i & 1));
            s->sync_set &= ~(1ULL << i);
        }
    }
}

/* Where a reader comes or goes, both sets have the same voters. To wait for a holder would keep
 * the voters from changing while there is none. */
static void
settle_if_reader(struct state *s, uint8_t kind)
{
    if (kind == MEMBER_READER) {
        settle(s);
    }
}

int
apply_member_add(struct state *s, const struct command *c)
{
    const struct member_spec *spec = &c->members.spec;

    if (!members_may_change(s, c) || spec->address[0] == 0 || spec->kind >= MEMBER_KIND_COUNT ||
        state_member_at(s, spec->address) != NULL || admission_is_expelled(s, spec->address)) {
        return HA_EREFUSED;
    }
    if (!has_room(s, spec->kind) || is_id_taken(s, spec, s->members_generation + 1)) {
        return HA_EREFUSED;
    }
    s->members_generation++;
    ENSURE(member_create(s, spec) != NULL, "there is one slot more than members");
    settle_if_reader(s, spec->kind);
    return HA_OK;
}

/* On its way out; a switchover to it is called off. */
static void
member_leave(struct state *s, struct member *m)
{
    m->left = s->members_generation;
    if (s->handover == m->id) {
        s->handover = 0;
    }
}

int
apply_member_remove(struct state *s, const struct command *c)
{
    struct member *m = member_entry_at(s, c->members.spec.address);

    if (!members_may_change(s, c) || m == NULL) {
        return HA_EREFUSED;
    }
    if (m->id == s->holder && !s->is_vacant) {
        return HA_EREFUSED; /* hand over first */
    }
    if (member_votes(m) && state_count_voters(s) == 1) {
        return HA_EREFUSED; /* anything is a quorum of nobody */
    }
    s->members_generation++;
    member_leave(s, m);
    settle_if_reader(s, m->kind);
    return HA_OK;
}

int
apply_member_replace(struct state *s, const struct command *c)
{
    struct member *m = member_entry_at(s, c->members.spec.address);
    struct member_spec spec;
    struct member *fresh;

    if (!members_may_change(s, c) || m == NULL || c->members.nonce == 0 || m->nonce == 0 ||
        m->nonce == c->members.nonce) {
        return HA_EREFUSED;
    }
    spec.kind = m->kind;
    memcpy(spec.address, m->address, sizeof spec.address);
    if (is_id_taken(s, &spec, s->members_generation + 1)) {
        return HA_EREFUSED;
    }
    s->members_generation++;
    fresh = member_create(s, &spec);
    ENSURE(fresh != NULL, "there is one slot more than members");
    memcpy(fresh->name, m->name, sizeof fresh->name);
    fresh->nonce = c->members.nonce;
    fresh->is_nosync = m->is_nosync;
    /* Without a digest its first words are no news: a new installation takes what is declared. */
    fresh->declared = s->level >= LEVEL_ENVIRONMENT ? 0 : m->declared;
    member_leave(s, m);
    settle_if_reader(s, m->kind);
    return HA_OK;
}

/* It keeps its id, its log and its data. For the quorums a voter comes, or one leaves. A member
 * that may be alone with an acknowledged write keeps its vote: elections hear voters only. */
int
apply_member_turn(struct state *s, const struct command *c)
{
    struct member *m = member_entry_at(s, c->members.spec.address);
    const uint8_t kind = c->members.spec.kind;
    const size_t n_voters = state_count_voters(s);

    if (!members_may_change(s, c) || s->level < LEVEL_LIFE || m == NULL || m->kind == kind ||
        !kind_has_database(m->kind) || !kind_has_database(kind)) {
        return HA_EREFUSED;
    }
    if (kind == MEMBER_DATABASE ? n_voters == HA_VOTERS_MAX : n_voters == 1) {
        return HA_EREFUSED;
    }
    if (m->id == s->holder || m->id == s->handover || (s->sync_set & sync_bit(s, m->id)) != 0) {
        return HA_EREFUSED;
    }
    s->members_generation++;
    m->kind = kind;
    m->is_turning = true;
    return HA_OK;
}

/* Either the holder leased under the newest members, so it never again counts an older set; or
 * nobody holds a lease at all. Either way the old set has no voice any more. A vacant reign alone
 * does not say that: one that nobody opened leaves the reign before it alive, which may renew in
 * the old set unseen (tests/sim/model: settle-unopened). */
int
apply_settle(struct state *s, const struct command *c)
{
    const bool is_held = s->reign != 0 && !s->is_vacant;
    const bool is_unheld = s->reign == 0 || (s->is_vacant && s->is_opened);

    if (s->cluster_id == 0 || c->settle.generation != s->members_generation) {
        return HA_EREFUSED;
    }
    if (c->settle.holder == 0 ? !is_unheld : (!is_held || c->settle.holder != s->holder)) {
        return HA_EREFUSED;
    }
    settle(s);
    return HA_OK;
}

void
apply_trim_slots(struct state *s)
{
    while (s->n_more_slots > 0 && s->members[state_slots(s) - 1].id == 0) {
        s->n_more_slots--;
    }
}
