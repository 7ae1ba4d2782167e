#include "agent/api/findings/kinds.h"

#include <string.h>

#include "agent/core/io/rules.h"
#include "base/manual.h"

#define NEVER FINDING_NEVER
#define RULE_LIST(...) ((const uint16_t[]){__VA_ARGS__, RULE_NONE})
#define RULES(...) .rules = RULE_LIST(__VA_ARGS__)
#define NOTICES(...) .notices = RULE_LIST(__VA_ARGS__)
#define EXPLAINS(...) .explains = RULE_LIST(__VA_ARGS__)
#define FINDING(code_, severity_, after_, topic_, entry_, function_, ...)                          \
    {.code = (code_),                                                                              \
     .severity = SEVERITY_##severity_,                                                             \
     .tell_after_s = (after_),                                                                     \
     .topic = (topic_),                                                                            \
     .see = MANUAL_LINK(entry_),                                                                   \
     .risk = __VA_ARGS__},

const struct finding_kind FINDING_KINDS[] = {
#include "agent/api/findings/kinds.def"
};
const size_t N_FINDING_KINDS = HA_COUNT_OF(FINDING_KINDS);

const struct finding_kind *
findings_kind(const char *code)
{
    for (size_t i = 0; i < N_FINDING_KINDS; i++) {
        if (strcmp(FINDING_KINDS[i].code, code) == 0) {
            return &FINDING_KINDS[i];
        }
    }
    return NULL;
}

bool
kinds_lists(const uint16_t *rules, uint16_t rule)
{
    for (; rules != NULL && *rules != RULE_NONE; rules++) {
        if (*rules == rule) {
            return true;
        }
    }
    return false;
}

bool
kinds_names(const struct finding_kind *kind, uint16_t rule)
{
    return kinds_lists(kind->rules, rule) || kinds_lists(kind->notices, rule) ||
           kinds_lists(kind->explains, rule);
}

const struct finding_kind *
kinds_of_rule(uint16_t rule)
{
    for (size_t i = 0; i < N_FINDING_KINDS; i++) {
        if (kinds_lists(FINDING_KINDS[i].rules, rule) ||
            kinds_lists(FINDING_KINDS[i].notices, rule)) {
            return &FINDING_KINDS[i];
        }
    }
    return NULL;
}

const char *
kinds_page_of(uint16_t rule)
{
    size_t i = 0;

    while (i + 1 < N_FINDING_KINDS && !kinds_names(&FINDING_KINDS[i], rule)) {
        i++;
    }
    return FINDING_KINDS[i].see;
}

bool
kinds_asks_attention(uint16_t rule)
{
    return kinds_of_rule(rule) != NULL || rule_waits_for_operator(rule);
}
