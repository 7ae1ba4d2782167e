#include "tools/hapool/agents/hold.h"

#include <string.h>

#include "tools/hapool/agents/page.h"

/* The id of the hold or notice that this voice asks for, as the holder of that reign; else 0. */
static uint64_t
asked_id(const struct voice *voice, const char *key, uint64_t reign)
{
    const json_t *asked = json_object_get(voice->picture, key);
    const char *holder = text_of(json_object_get(voice->picture, "reign"), "holder");

    return (uint64_t)int_of(asked, "reign") == reign && strcmp(voice->address, holder) == 0
               ? (uint64_t)int_of(asked, "id")
               : 0;
}

static int64_t
asked_until(const struct voice *voice, const char *key, int64_t now)
{
    const int64_t ms = int_of(json_object_get(voice->picture, key), "ms");

    return now + (ms < 0 ? 0 : ms < HOLD_LONGEST_MS ? ms : HOLD_LONGEST_MS);
}

static void
begin_if_asked(struct hold *hold, const struct voice *voice, uint64_t reign, int64_t now)
{
    const uint64_t id = asked_id(voice, "hold", reign);

    if (id != 0 && (id != hold->id || reign != hold->reign)) {
        hold->asker = voice;
        hold->id = id;
        hold->reign = reign;
        hold->until = asked_until(voice, "hold", now);
    }
}

static void
follow_notice(struct hold *hold, const struct voice *voice, uint64_t reign, int64_t now)
{
    const uint64_t id = voice == NULL ? 0 : asked_id(voice, "notice", reign);

    if (id != hold->notice_id) {
        hold->notice_until = id == 0 ? 0 : asked_until(voice, "notice", now);
    }
    hold->notice_id = id;
    hold->notifier = id == 0 ? NULL : voice;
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
    follow_notice(hold, believed, fact->reign, now);
    fact->notice_id = hold->notice_id;
    fact->notice_until = hold->notice_until;
    fact->hold_id = hold->asker == NULL ? 0 : hold->id;
    fact->hold_until = hold->asker == NULL ? 0 : hold->until;
}
