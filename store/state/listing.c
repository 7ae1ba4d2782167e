#include "store/state/listing.h"

#include <string.h>

#include "store/state/pins.h"

void
listing_copy(struct declaration *d, const struct declaration *from)
{
    d->n_members = from->n_members;
    memcpy(d->members, from->members, sizeof d->members);
}

uint64_t
listing_digest(const struct state *state, const struct declaration *environment)
{
    struct declaration d = *environment;

    if (state->is_listed) {
        d.n_members = 0;
        memset(d.primary, 0, sizeof d.primary);
    }
    return declaration_digest(&d);
}

const struct declaration *
listing_in_force(const struct state *state, const struct declaration *environment)
{
    return state->is_listed ? &state->declaration : environment;
}

struct declaration
listing_result(const struct state *state, const struct declaration *list)
{
    struct declaration d = pins_deployed(state);

    listing_copy(&d, list);
    if (!declaration_may_lead(&d, d.primary)) {
        memcpy(d.primary, list->primary, sizeof d.primary);
    }
    return d;
}
