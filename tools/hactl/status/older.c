#include "tools/hactl/status/older.h"

#include <string.h>

#include "base/manual.h"

bool
older_is_author(const json_t *picture)
{
    return json_object_get(picture, "alerts") == NULL;
}

const json_t *
older_successor(const json_t *picture)
{
    const json_t *best = NULL;
    const json_t *m;
    size_t i;

    json_array_foreach(json_object_get(picture, "members"), i, m)
    {
        if (strcmp(picture_text(m, "role"), "replica") == 0 &&
            json_is_null(json_object_get(m, "unfit")) &&
            (picture_bool(m, "is_streaming") || picture_head(picture)[0] == 0) &&
            picture_lsn_bytes(picture_text(m, "lsn")) >
                picture_lsn_bytes(picture_text(best, "lsn"))) {
            best = m;
        }
    }
    return best;
}

json_t *
older_advice(const struct answers *answers, const json_t *best)
{
    char why[1024];

    picture_reason(answers, best, why, sizeof why);
    /* clang-format off */
    return json_pack("{s:s, s:s, s:s, s:[{s:s}]}",
        "code", "no_primary",
        "why", why,
        "risk", "At risk with another primary: commits that are stored only on the last primary",
        "steps", "text", named_text("To see what each agent is waiting for, run: hactl explain"));
    /* clang-format on */
}

json_t *
older_alerts(const json_t *picture)
{
    json_t *alerts = json_array();
    const json_t *m;
    size_t i;

    json_array_foreach(json_object_get(picture, "members"), i, m)
    {
        const char *health = picture_text(m, "health");

        if (picture_bool(m, "is_fresh") && health[0] != 0 && strcmp(health, "well") != 0 &&
            strcmp(health, "unknown") != 0) {
            /* clang-format off */
            (void)json_array_append_new(alerts, json_pack("{s:s, s:s, s:s, s:s, s:s}",
                "title", "Sick", "name", picture_word(m, "name"), "what", health,
                "do", named_text("If PostgreSQL hangs, run `hactl restart NODE`. Otherwise, check whether that machine's data disk is full, missing or failing."),
                "see", MANUAL_LINK("sick-stuck-or-writes-fail")));
            /* clang-format on */
        }
    }
    return alerts;
}

bool
older_says_restore_ignored(const json_t *warning)
{
    return json_object_get(warning, "code") == NULL &&
           strstr(picture_text(warning, "what"),
                  "nothing was restored from HA_RESTORE_FROM, because this cluster had data "
                  "already") != NULL;
}
