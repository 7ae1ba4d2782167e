#include "tools/hactl/common/polling.h"

const struct answers *
polling_ask_all(struct polling *polling, const char *path)
{
    answers_free(&polling->answers);
    client_ask_all(&polling->change->context->agents, path, &polling->answers);
    return &polling->answers;
}

const json_t *
polling_look(struct polling *polling, struct change *ch)
{
    answers_free(&polling->answers);
    return change_look(ch, &polling->answers, false);
}

bool
polling_has_time(const struct polling *polling)
{
    const struct change *ch = polling->change;

    if (polling->is_open_ended && ch->context->options.timeout_ms == 0) {
        return true;
    }
    return client_now_ms() < (polling->until_ms != 0 ? polling->until_ms : ch->until_ms);
}

bool
polling_again(const struct polling *polling)
{
    if (!polling_has_time(polling)) {
        return false;
    }
    client_sleep_ms(polling->every_ms);
    return true;
}

void
polling_end(struct polling *polling)
{
    answers_free(&polling->answers);
}
