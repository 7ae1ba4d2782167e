/*
 * hactl audit: the records of all agents, merged by their times.
 */
#include <string.h>

#include "tools/hactl/change.h"
#include "tools/hactl/render.h"
#include "tools/hactl/verbs.h"

/* Takes the earliest of the agents' next records. Each agent's own order stays, whatever its clock
 * did. NULL after the last. */
static json_t *
take_next(const struct answers *answers, size_t n_taken[HACTL_AGENTS_MAX])
{
    json_t *next = NULL;
    size_t from = 0;

    for (size_t i = 0; i < answers->n; i++) {
        json_t *record =
            json_array_get(json_object_get(answers->at[i].json, "records"), n_taken[i]);

        if (record != NULL && (next == NULL || strcmp(picture_text(record, "time"),
                                                      picture_text(next, "time")) < 0)) {
            next = record;
            from = i;
        }
    }
    n_taken[from]++;
    (void)json_object_set_new(
        next, "agent", json_string(picture_word(answers->at[from].json, "agent")));
    return next;
}

/* An audit with a hole must not pass for a whole one. */
static enum exit_status
judge(const struct context *c, const struct answers *answers)
{
    struct answers missing = {0};

    for (size_t i = 0; i < answers->n; i++) {
        if (!json_is_array(json_object_get(answers->at[i].json, "records"))) {
            missing.at[missing.n++] = answers->at[i];
        }
    }
    const enum exit_status status = hactl_unreachable(c, &missing);
    return missing.n == 0 ? EXIT_YES : missing.n < answers->n ? EXIT_NO : status;
}

enum exit_status
verb_audit(struct context *c)
{
    size_t n_taken[HACTL_AGENTS_MAX] = {0};
    struct answers answers;
    struct change ch;
    char address[64];
    json_t *record;
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    if (c->options.n_words == 1 && !change_speak_to(&ch, c->options.words[0], address)) {
        return change_report(&ch, EXIT_REFUSED, "");
    }
    client_ask_all(&c->agents, "/hawser/audit", &answers);
    json_t *records = json_array();
    while ((record = take_next(&answers, n_taken)) != NULL) {
        (void)json_array_append(records, record);
    }
    if (c->options.is_json) {
        render_json(records, c->out);
    } else {
        render_audit(records, c->out);
    }
    json_decref(records);
    status = judge(c, &answers);
    answers_free(&answers);
    return status;
}
