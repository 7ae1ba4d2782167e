/*
 * What a request would do. The agent that leads Raft judges it as it would the request itself.
 */
#include <string.h>

#include "tools/hactl/common/selection.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/output/plain.h"
#include "tools/hactl/verbs.h"

static void
print(const json_t *picture, const json_t *plan, FILE *to)
{
    const json_t *steps = json_object_get(plan, "steps");
    const char *from = picture_word(plan, "from");
    const char *waits = picture_word(plan, "waits");

    plain_printf(picture, to, "Now: %s is the primary\n", from[0] != 0 ? from : "no server");
    for (size_t i = 0; i < json_array_size(steps); i++) {
        plain_printf(picture, to, "%zu. %s\n", i + 1, json_string_value(json_array_get(steps, i)));
    }
    if (strcmp(picture_text(plan, "kind"), "nothing") == 0) {
        plain_printf(picture,
                     to,
                     "%s is already the chosen primary, so there is nothing to do\n",
                     picture_text(plan, "primary"));
        return;
    }
    plain_printf(picture,
                 to,
                 "Interruption of writes: %s\nAt risk: %s\n",
                 picture_word(plan, "outage"),
                 picture_word(plan, "risk"));
    if (waits[0] != 0) {
        plain_printf(picture, to, "This change would not start yet: %s\n", waits);
    }
}

/* What is planned: "PRIMARY=n2" and "n2" are the same. */
static json_t *
body_of(const char *word, const json_t *picture)
{
    static const char PREFIX[] = "PRIMARY=";
    char address[64];

    if (strcmp(word, "pause") == 0 || strcmp(word, "resume") == 0) {
        return json_pack("{s:s}", "request", word);
    }
    if (strncmp(word, PREFIX, sizeof PREFIX - 1) == 0) {
        word += sizeof PREFIX - 1;
    }
    change_resolve(picture, word, address);
    return json_pack("{s:s, s:s, s:b}", "request", "declare", "primary", address, "anew", 1);
}

enum exit_status
verb_plan(struct context *c)
{
    struct change ch;
    struct answers answers;
    const json_t *picture;
    json_t *body;
    json_t *plan = NULL;
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    picture = change_look_afresh(&ch, &answers);
    if (picture == NULL) {
        return change_report(&ch, EXIT_UNREACHABLE, "");
    }
    body = body_of(c->options.words[0], picture);
    answers_free(&answers);
    status = change_ask(&ch, "/hawser/plan", body, &plan);
    const char *who = picture_text(body, "primary");

    if (status == EXIT_REFUSED && !c->options.is_json && who[0] != 0 &&
        picture_member(c->last_seen, who) == NULL) {
        selection_refuse(&ch, c->last_seen, who);
    }
    json_decref(body);
    if (status != EXIT_YES) {
        return change_report(&ch, status, "");
    }
    if (c->options.is_json) {
        render_json(plan, c->out);
    } else {
        print(c->last_seen, plan, c->out);
    }
    status = picture_word(plan, "waits")[0] == 0 ? EXIT_YES : EXIT_NO;
    json_decref(plan);
    return status;
}
