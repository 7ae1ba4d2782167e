#include "tools/hapool/agents/hold.h"

#include <string.h>

#include "tools/hapool/agents/page.h"

static void
begin_if_asked(struct hold *hold, const struct voice *voice, uint64_t reign, int64_t now)
{
    const json_t *asked = json_object_get(voice->picture, "hold");
    const char *holder = text_of(json_object_get(voice->picture, "reign"), "holder");
    const uint64_t id = (uint64_t)int_of(asked, "id");
    const int64_t ms = int_of(asked, "ms");

    if (id != 0 && (id != hold->id || reign != hold->reign) &&
        (uint64_t)int_of(asked, "reign") == reign && strcmp(voice->address, holder) == 0) {
        *hold = (struct hold){.asker = voice,
                              .id = id,
                              .reign = reign,
                              .until = now + (ms < HOLD_LONGEST_MS ? ms : HOLD_LONGEST_MS)};
    }
}

static bool
is_taken_back(const struct hold *hold)
{
    const json_t *reign = json_object_get(hold->asker->picture, "reign");

    return json_is_null(json_object_get(hold->asker->picture, "hold")) &&
           (uint64_t)int_of(reign, "reign") == hold->reign && is_false(reign, "is_vacant");
}

void
hold_follow(struct hold *hold, const struct voice *believed, int64_t now, struct hapool_fact *fact)
{
    if (believed != NULL) {
        begin_if_asked(hold, believed, fact->reign, now);
    }
    if (hold->asker != NULL && (now >= hold->until || is_taken_back(hold) ||
                                (fact->reign > hold->reign && fact->is_opened))) {
        hold->asker = NULL;
    }
    fact->hold_id = hold->asker == NULL ? 0 : hold->id;
    fact->hold_until = hold->asker == NULL ? 0 : hold->until;
}
