#include "store/state/voters.h"

#include <string.h>

#include "base/level.h"

bool
kind_has_database(uint8_t kind)
{
    return kind == MEMBER_DATABASE || kind == MEMBER_READER;
}

bool
member_votes(const struct member *member)
{
    return member_is_current(member) && member->kind != MEMBER_READER;
}

bool
member_voted(const struct state *state, const struct member *member)
{
    const bool was_reader = (member->kind == MEMBER_READER) != member->is_turning;

    return member_was_settled(state, member) && !was_reader;
}

bool
member_only_reads(const struct member *member)
{
    return member->kind == MEMBER_READER && !member->is_turning;
}

size_t
state_count_voters(const struct state *state)
{
    size_t n = 0;

    for (size_t i = 0; i < state_slots(state); i++) {
        n += member_votes(&state->members[i]);
    }
    return n;
}

size_t
declaration_count_voters(const struct declaration *d)
{
    size_t n = 0;

    for (size_t i = 0; i < d->n_members && i < HA_MEMBERS_MAX; i++) {
        n += d->members[i].kind != MEMBER_READER;
    }
    return n;
}

bool
declaration_lists_reader(const struct declaration *d, const char *address)
{
    for (size_t i = 0; i < d->n_members && i < HA_MEMBERS_MAX; i++) {
        if (d->members[i].kind == MEMBER_READER && strcmp(d->members[i].address, address) == 0) {
            return true;
        }
    }
    return false;
}

bool
declaration_lists_database(const struct declaration *d, const char *address)
{
    return declaration_may_lead(d, address) || declaration_lists_reader(d, address);
}

bool
declaration_fits_level(const struct declaration *d, uint8_t level)
{
    return level >= LEVEL_LIFE || declaration_count_voters(d) == d->n_members;
}
