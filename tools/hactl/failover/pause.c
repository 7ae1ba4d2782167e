/*
 * hactl pause and hactl resume.
 */
#include "tools/hactl/common/change.h"
#include "tools/hactl/verbs.h"

#define LOOK_AGAIN_MS 50

/* Until every agent that answers has applied it. */
static enum exit_status
wait_for_pause(struct change *ch, bool is_paused)
{
    for (;;) {
        struct answers answers;
        size_t n_behind = 0;

        client_ask_all(&ch->context->agents, "/hawser/status", &answers);
        for (size_t i = 0; i < answers.n; i++) {
            const struct answer *a = &answers.at[i];

            if (a->status == 200 && picture_bool(a->json, "is_paused") != is_paused) {
                change_note(ch, "%s has not applied it", a->url);
                n_behind++;
            }
        }
        answers_free(&answers);
        if (n_behind == 0 || client_now_ms() >= ch->until_ms) {
            return n_behind == 0 ? EXIT_YES : EXIT_NO;
        }
        client_sleep_ms(LOOK_AGAIN_MS);
    }
}

static enum exit_status
set_pause(struct context *c, bool is_paused, const char *done)
{
    struct change ch;
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    status = change_post(&ch, is_paused ? "/hawser/pause" : "/hawser/resume", NULL);
    if (status == EXIT_YES && c->options.is_waiting) {
        status = wait_for_pause(&ch, is_paused);
    }
    return change_report(&ch, status, done);
}

enum exit_status
verb_pause(struct context *c)
{
    return set_pause(c, true, "paused: no failover or switchover until hactl resume");
}

enum exit_status
verb_resume(struct context *c)
{
    return set_pause(c, false, "resumed");
}
