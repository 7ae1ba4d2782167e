/*
 * hactl audit: the records of all agents, merged by their times.
 */
#include "tools/hactl/common/change.h"
#include "tools/hactl/log/records.h"
#include "tools/hactl/status/render.h"
#include "tools/hactl/verbs.h"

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
