/*
 * hactl pause and hactl resume.
 */
#include "tools/hactl/common/change.h"
#include "tools/hactl/common/polling.h"
#include "tools/hactl/verbs.h"

#define LOOK_AGAIN_MS 50

/* Until every agent that answers has applied it. */
static enum exit_status
wait_for_pause(struct change *ch, bool is_paused)
{
    struct polling polling = {.change = ch, .every_ms = LOOK_AGAIN_MS};
    size_t n_behind;

    do {
        const struct answers *answers = polling_ask_all(&polling, "/hawser/status");

        n_behind = 0;
        for (size_t i = 0; i < answers->n; i++) {
            const struct answer *a = &answers->at[i];

            if (a->status == 200 && picture_bool(a->json, "is_paused") != is_paused) {
                change_note(ch, "the agent at %s has not applied the change yet", a->url);
                n_behind++;
            }
        }
    } while (n_behind > 0 && polling_again(&polling));
    polling_end(&polling);
    return n_behind == 0 ? EXIT_YES : EXIT_NO;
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
    return set_pause(
        c,
        true,
        named_text("paused: failover and switchover are disabled until you run hactl resume"));
}

enum exit_status
verb_resume(struct context *c)
{
    return set_pause(c, false, "resumed");
}
