#include "agent/core/view/effects.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/command_name.h"
#include "base/require.h"
#include "base/text.h"

struct effect *
effect_push(struct effect_list *fx, uint8_t type)
{
    struct effect *e;

    REQUIRE(fx->n < EFFECTS_MAX, "one step has few effects");
    e = &fx->at[fx->n++];
    memset(e, 0, sizeof *e);
    e->type = type;
    return e;
}

void
effect_reply(struct effect_list *fx, uint64_t token, const struct err *outcome)
{
    struct effect *e = effect_push(fx, EFFECT_REPLY);

    e->reply.token = token;
    e->reply.rc = outcome->code;
    e->reply.reason = (uint8_t)reason_of(outcome);
    e->reply.loss = outcome->n_parts > 0 ? outcome->parts[0] : (struct err_part){0};
    (void)text_copy(e->reply.text, sizeof e->reply.text, outcome->text);
}

void
effect_reply_text(
    struct effect_list *fx, uint64_t token, int rc, enum reason reason, const char *text)
{
    struct err outcome;

    (void)reason_set(&outcome, rc, reason, "%s", text);
    effect_reply(fx, token, &outcome);
}

void
effect_send(struct effect_list *fx, const char *to, const struct message *message)
{
    struct effect *e = effect_push(fx, EFFECT_SEND);

    (void)text_copy(e->send.to, sizeof e->send.to, to);
    e->send.message = *message;
}

void
effect_log(
    struct effect_list *fx, uint8_t level, uint16_t rule, const char *event, const char *fmt, ...)
{
    struct effect *e = effect_push(fx, EFFECT_LOG);
    va_list args;

    e->log.level = level;
    e->log.rule = rule;
    e->log.event = event;
    va_start(args, fmt);
    (void)vsnprintf(e->log.text, sizeof e->log.text, named_format(fmt), args);
    va_end(args);
}

void
effect_log_text(struct effect_list *fx, const char *event, uint16_t rule, const char *fmt, ...)
{
    char text[sizeof fx->at[0].log.text];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, named_format(fmt), args);
    va_end(args);
    effect_log(fx, rule_level(rule), rule, event, "%s", text);
}

void
effect_exit(struct core *core, struct effect_list *fx, int status, const char *fmt, ...)
{
    struct effect *e;
    va_list args;

    if (core->is_exiting) {
        return;
    }
    core->is_exiting = true;
    e = effect_push(fx, EFFECT_EXIT);
    e->exit.status = status;
    va_start(args, fmt);
    (void)vsnprintf(e->exit.why, sizeof e->exit.why, named_format(fmt), args);
    va_end(args);
}

static bool __attribute__((format(printf, 4, 0)))
explain(uint16_t *rule, char why[RULE_TEXT_MAX], uint16_t new_rule, const char *fmt, va_list args)
{
    char text[RULE_TEXT_MAX];
    bool is_news = *rule != new_rule;

    text_vformat(text, sizeof text, named_format(fmt), args);
    *rule = new_rule;
    memcpy(why, text, strlen(text) + 1);
    return is_news;
}

void
core_say(struct core *core, struct effect_list *fx, uint16_t rule, const char *fmt, ...)
{
    va_list args;
    bool is_news;

    va_start(args, fmt);
    is_news = explain(&core->rule, core->why, rule, fmt, args);
    va_end(args);
    if (is_news) {
        effect_log(fx, rule_level(rule), rule, "rule", "%s", core->why);
    }
}

void
governor_explain_again(struct core *core)
{
    core->governor_rule = 0;
}

void
governor_say(struct core *core, struct effect_list *fx, uint16_t rule, const char *fmt, ...)
{
    va_list args;
    bool is_news;

    va_start(args, fmt);
    is_news = explain(&core->governor_rule, core->governor_why, rule, fmt, args);
    va_end(args);
    core->governor_member = 0;
    if (is_news) {
        effect_log(fx, rule_level(rule), rule, "governor", "%s", core->governor_why);
    }
}

void
governor_name_member(struct core *core, uint64_t id)
{
    core->governor_member = id;
}

void
governor_explain_nothing(struct core *core)
{
    core->governor_rule = 0;
}
