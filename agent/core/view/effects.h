/*
 * effects.h - how a rule says what shall happen: effects are pushed and logged here.
 */
#ifndef HA_CORE_EFFECTS_H
#define HA_CORE_EFFECTS_H

#include "agent/core/io/rules.h"
#include "agent/core/view/view.h"
#include "base/reason.h"

struct effect *effect_push(struct effect_list *fx, uint8_t type);

void effect_send(struct effect_list *fx, const char *to, const struct message *message);

/* Answers the request with that token. */
void effect_reply(struct effect_list *fx, uint64_t token, const struct err *outcome);

/* The same with a constant text; REASON_NONE takes the general reason of `rc`. */
void effect_reply_text(
    struct effect_list *fx, uint64_t token, int rc, enum reason reason, const char *text);

void effect_log(
    struct effect_list *fx, uint8_t level, uint16_t rule, const char *event, const char *fmt, ...)
    __attribute__((format(printf, 5, 6)));

/* The same with the level and the text of a rule: effect_log_rule(fx, "event", RULE_NAME, ...), and
 * after the name what its text asks for. */
#define effect_log_rule(fx, event, ...) effect_log_text(fx, event, RULE_SAYS(__VA_ARGS__))
void effect_log_text(struct effect_list *fx, const char *event, uint16_t rule, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));

void effect_exit(struct core *core, struct effect_list *fx, int status, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));

/* What this member does, and by which rule; logged when it is another rule than before. As above:
 * core_explain(core, fx, RULE_NAME, ...). */
#define core_explain(core, fx, ...) core_say(core, fx, RULE_SAYS(__VA_ARGS__))
void core_say(struct core *core, struct effect_list *fx, uint16_t rule, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));

/* The same of the governor. */
#define governor_explain(core, fx, ...) governor_say(core, fx, RULE_SAYS(__VA_ARGS__))
void governor_say(struct core *core, struct effect_list *fx, uint16_t rule, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));

/* The same for a rule that names the member which an operator has to choose or to repair. */
#define governor_explain_member(core, fx, candidate, ...)                                          \
    (governor_explain(core, fx, __VA_ARGS__), governor_name_member(core, (candidate)->member->id))
void governor_name_member(struct core *core, uint64_t id);

/* The next reason of the governor is logged even if it is the one before. */
void governor_explain_again(struct core *core);

/* This member does not lead Raft: what it would decide is of no interest. */
void governor_explain_nothing(struct core *core);

#endif
