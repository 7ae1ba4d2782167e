#include "agent/api/membership/api_admission.h"

#include <stdio.h>

#include "base/manual.h"
#include "store/state/admission.h"

#define RECENT_MS 5000

static void
add_line(json_t *status,
         const struct state *s,
         const char *address,
         const char *what,
         const char *to_do,
         const char *link)
{
    const struct member *m = state_member_at(s, address);
    json_t *o = json_object();

    put_text(o, "address", address);
    put_text(o, "name", m != NULL && m->name[0] != 0 ? m->name : address);
    put_text(o, "what", what);
    put_text(o, "do", to_do);
    put_text(o, "see", link);
    (void)json_array_append_new(json_object_get(status, "drift"), o);
}

void
api_admission_put(json_t *status, const struct core *core)
{
    const struct state *s = &core->state;
    json_t *list;

    if (core->impostor.n > 0 && mono_sub(core->now, core->impostor.at) <= RECENT_MS) {
        char text[160];

        (void)snprintf(
            text,
            sizeof text,
            "an agent at %s speaks for it, but not with its key and id: refused (rule 160)",
            core->impostor.source);
        add_line(status,
                 s,
                 core->impostor.address,
                 text,
                 rule_to_do(RULE_FALSE_CLAIM),
                 MANUAL_LINK("members-do-not-find-each-other"));
    }
    if (admission_count_expelled(s) == 0) {
        return;
    }
    list = json_array();
    for (size_t i = 0; i < HA_EXPELLED_MAX; i++) {
        if (s->expelled[i][0] == 0) {
            continue;
        }
        (void)json_array_append_new(list, json_string(s->expelled[i]));
        if (declaration_lists(&s->declaration, s->expelled[i])) {
            add_line(status,
                     s,
                     s->expelled[i],
                     "expelled",
                     "Rotate all secrets; then `hactl readmit` it, or take it off the lists.",
                     MANUAL_LINK("a-member-has-not-joined-or-is-no-longer-declared"));
        }
    }
    (void)json_object_set_new(status, "expelled", list);
}
