/*
 * Where a major upgrade stands, and what an operator can do next.
 */
#include <string.h>

#include "tools/hactl/status/render.h"

void
render_upgrade(const json_t *picture, bool is_whole, FILE *to)
{
    const json_t *u = json_object_get(picture, "upgrade");
    const char *phase = picture_text(u, "phase");
    const long long major = (long long)picture_int(u, "to");
    const bool is_unfinished =
        picture_bool(u, "keeps_old_data") || picture_bool(u, "needs_tending");

    if (!is_whole && !is_unfinished && !picture_bool(u, "has_way_back")) {
        return;
    }
    if (u == NULL) {
        (void)fputs("Upgrade: none so far\n", to);
        return;
    }
    (void)fprintf(
        to, "Upgrade: PostgreSQL %lld to %lld ", (long long)picture_int(u, "from"), major);
    if (strcmp(phase, "done") == 0) {
        (void)fprintf(to,
                      "is done, and the way back is closed%s%s\n",
                      picture_bool(u, "needs_tending") ? "; statistics are being made" : "",
                      picture_bool(u, "keeps_old_data")
                          ? "; the old data are kept until hactl upgrade --finish"
                          : "");
    } else if (strcmp(phase, "undone") == 0) {
        (void)fprintf(to, "was not made: %s\n", picture_text(u, "why"));
    } else if (strcmp(phase, "checked") == 0) {
        (void)fputs("has passed its check; nothing was changed\n", to);
    } else if (strcmp(phase, "converted") == 0 && strcmp(picture_text(u, "goal"), "hold") == 0) {
        (void)fprintf(to,
                      "is held, and writes wait: hactl upgrade %lld goes on, hactl upgrade --undo "
                      "goes back\n",
                      major);
    } else {
        (void)fputs("is under way; hactl upgrade --undo goes back\n", to);
    }
}
