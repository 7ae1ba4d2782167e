/*
 * hactl audit: the records of all agents, merged by their times.
 */
#include "tools/hactl/common/change.h"
#include "tools/hactl/log/records.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/verbs.h"

static void
print_part(const json_t *record, const char *before, const char *key, FILE *to)
{
    if (picture_text(record, key)[0] != 0) {
        (void)fprintf(to, "%s%s", before, picture_text(record, key));
    }
}

static void
render_audit(const json_t *records, FILE *to)
{
    for (size_t i = 0; i < json_array_size(records); i++) {
        const json_t *r = json_array_get(records, i);

        (void)fprintf(to,
                      "%s %s #%-4s %-7s %s",
                      picture_word(r, "time"),
                      picture_word(r, "agent"),
                      picture_number(r, "number"),
                      picture_word(r, "kind"),
                      picture_word(r, "who"));
        print_part(r, " at ", "address", to);
        print_part(r, ", key ", "key", to);
        print_part(r, ", certificate ", "certificate", to);
        print_part(r, ": ", "what", to);
        print_part(r, " -> ", "outcome", to);
        (void)fputc('\n', to);
    }
}

enum exit_status
verb_audit(struct context *c)
{
    struct answers answers;
    struct change ch;
    char address[64];
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    if (c->options.n_words == 1 && !change_speak_to(&ch, c->options.words[0], address)) {
        return change_report(&ch, EXIT_REFUSED, "");
    }
    client_ask_all(&c->agents, "/hawser/audit", &answers);
    json_t *records = records_merge(&answers, "time");
    if (c->options.is_json) {
        render_json(records, c->out);
    } else {
        render_audit(records, c->out);
    }
    json_decref(records);
    status = records_judge(c, &answers);
    answers_free(&answers);
    return status;
}
