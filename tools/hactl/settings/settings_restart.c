#include "tools/hactl/settings/settings_restart.h"

#include <string.h>

#include "tools/hactl/common/picture.h"
#include "tools/hactl/common/polling.h"

#define WAIT_MS 10000
#define LOOK_AGAIN_MS 50

/* Sets the names that wait to true. False while a server that runs has not read that version. */
static bool
mark_pending(const struct answers *pages, int64_t version, json_t *names)
{
    bool have_all_read = true;

    for (const struct answer *a = pages->at; a < pages->at + pages->n; a++) {
        const json_t *rows = json_object_get(a->json, "settings");
        const bool has_read = picture_int(a->json, "version") >= version;

        have_all_read &= has_read || !picture_bool(a->json, "is_running");
        for (size_t i = 0; has_read && i < json_array_size(rows); i++) {
            const char *name = picture_text(json_array_get(rows, i), "name");

            if (picture_bool(json_array_get(rows, i), "pending_restart") &&
                json_object_get(names, name) != NULL) {
                (void)json_object_set(names, name, json_true());
            }
        }
    }
    return have_all_read;
}

void
settings_restart_tell(const struct change *ch, const json_t *answer)
{
    const struct context *c = ch->context;
    const json_t *diff = json_object_get(answer, "diff");
    struct polling polling = {
        .change = ch, .every_ms = LOOK_AGAIN_MS, .until_ms = client_now_ms() + WAIT_MS};
    FILE *to = c->advice;
    json_t *names = json_object();
    const char *name;
    const json_t *is_pending;
    size_t n = 0;

    for (size_t i = 0; picture_bool(answer, "is_changed") && i < json_array_size(diff); i++) {
        if (strcmp(picture_text(json_array_get(diff, i), "section"), "postgres") == 0) {
            (void)json_object_set(
                names, picture_text(json_array_get(diff, i), "name"), json_false());
        }
    }
    (void)fflush(c->out);
    for (bool is_known = json_object_size(names) == 0; !is_known && polling_again(&polling);) {
        const struct answers *pages = polling_ask_all(&polling, "/hawser/settings/node");

        is_known = mark_pending(pages, picture_int(answer, "version"), names);
    }
    polling_end(&polling);
    json_object_foreach(names, name, is_pending)
    {
        if (json_is_true(is_pending)) {
            (void)fprintf(to, "%s%s", n++ == 0 ? "" : ", ", name);
        }
    }
    if (n > 0) {
        (void)fprintf(to,
                      named_format(" will change only when PostgreSQL is restarted. To restart it, "
                                   "run: hactl restart --pending\n"));
    }
    json_decref(names);
}
