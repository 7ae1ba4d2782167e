/* Whom the peer link of an agent lets in, as agent/shell/membership/members.c tells it. */
#include <string.h>

#include "agent/core/membership/guides.h"
#include "tests/lib/sim/sim.h"

bool
link_admits(struct sim_node *to, const struct sim_node *from)
{
    const struct state *s = &to->core.state;

    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        if (strcmp(s->members[i].address, from->address) == 0) {
            return true;
        }
    }
    guides_dismiss(&to->guides, &to->core);
    for (size_t i = 0; i < HA_COUNT_OF(to->guides.at); i++) {
        if (strcmp(to->guides.at[i], from->address) == 0) {
            return true;
        }
    }
    return declaration_lists(&s->declaration, from->address) ||
           declaration_lists(&to->core.config.declaration, from->address) ||
           guides_note(&to->guides, &to->core, from->address, &from->core.status);
}
