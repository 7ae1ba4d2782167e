/*
 * hactl level: the way back from an update (docs/internals/versions.md).
 */
#include <string.h>

#include "tools/hactl/common/change.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/status/render.h"
#include "tools/hactl/verbs.h"

/* The whole of a verb that says one thing without more words, and tells what came of it. */
static enum exit_status
say(struct context *c, const char *path, const char *done)
{
    struct change ch;
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    return change_report(&ch, change_post(&ch, path, NULL), done);
}

static enum exit_status
show_level(struct context *c)
{
    struct answers answers;
    const json_t *picture = picture_ask(c, &answers);

    if (picture != NULL && c->options.is_json) {
        render_json(json_object_get(picture, "level"), c->out);
    } else if (picture != NULL) {
        render_level(picture, c->out);
        render_levels(picture, c->out);
    }
    answers_free(&answers);
    return picture == NULL ? EXIT_UNREACHABLE : EXIT_YES;
}

enum exit_status
verb_level(struct context *c)
{
    const char *word = c->options.n_words == 0 ? "" : c->options.words[0];

    if (strcmp(word, "hold") == 0) {
        return say(c,
                   "/hawser/level/hold",
                   named_text("held: you can roll back to the previous version of Hawser after an "
                              "update, until you run hactl level release"));
    }
    if (strcmp(word, "release") == 0) {
        return say(c,
                   "/hawser/level/release",
                   "released: the cluster switches to a newer protocol version as soon as all "
                   "members support it, which makes an update final");
    }
    if (word[0] != 0) {
        named_fprintf(c->err, "hactl: level: %s: expected hold or release\n", word);
        return EXIT_USAGE;
    }
    return show_level(c);
}
