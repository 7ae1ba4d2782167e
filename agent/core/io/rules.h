/*
 * rules.h - the names, numbers and texts of the rules, from the table rules.def.
 *
 * A caller names a rule and gives what its text asks for:
 *
 *     core_explain(core, fx, RULE_FOLLOWING, address);
 *
 * and the compiler checks that against the text.
 */
#ifndef HA_CORE_RULES_H
#define HA_CORE_RULES_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/core/io/rule_limits.h"

#define RULE(name, number, level, text, to_do) name = (number),
enum rule {
    RULE_NONE = 0,
#include "agent/core/io/rules.def"
};
#undef RULE

#define RULE(name, number, level, text, to_do) static const char TEXT_OF_##name[] = text;
#include "agent/core/io/rules.def"
#undef RULE

/* Of "RULE_NAME, values ...": its number, its text, the values. For functions that print. */
#define RULE_SAYS(...) RULE_FIRST(__VA_ARGS__, 0), TEXT_OF_##__VA_ARGS__
#define RULE_FIRST(rule, ...) rule

/* False for a number of another version's rules. */
static inline bool
rule_is_known(int64_t number)
{
    switch (number) {
    case RULE_NONE:
#define RULE(name, number, level, text, to_do) case name:
#include "agent/core/io/rules.def"
#undef RULE
        return true;
    default:
        return false;
    }
}

/* enum log_level; of a number that is none of a rule: LOG_LEVEL_INFO. */
uint8_t rule_level(uint16_t rule);

/* What an operator has to do; "" where nothing is to be done, and of a number of no rule. */
const char *rule_to_do(uint16_t rule);

/* Its text, with the places for its values; "" of a number that is none of a rule. */
const char *rule_text(uint16_t rule);

/* What it says lasts until somebody does what rule_to_do() says. */
bool rule_waits_for_operator(uint16_t rule);

#endif
