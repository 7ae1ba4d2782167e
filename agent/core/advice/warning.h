/*
 * warning.h - one warning: a stable code, a member, and the sentences for an operator.
 *
 * Memory: a warning and its texts last only while the sink takes it.
 */
#ifndef HA_CORE_WARNING_H
#define HA_CORE_WARNING_H

#include "agent/core/view/picture.h"
#include "base/err.h"

#define WARNING_TEXT_MAX 200

struct warning {
    const char *code;    /* docs/reference/http-api.md lists them; NULL = "rule" */
    const char *address; /* of the member that it is about */
    uint16_t rule;       /* gives `to_do` and `see` where these are NULL; or RULE_NONE */
    const char *to_do;
    const char *see;   /* a MANUAL_LINK() */
    const char *flag;  /* a key that releases before the codes have published as true; or NULL */
    const char *title; /* makes it an alert, which says that a server or a disk fails */
    /* warn() fills these in. */
    const char *name;
    const char *what;
};

struct warning_sink {
    const struct picture *picture;
    void (*take)(void *context, const struct warning *warning);
    void *context;
};

/* Completes the warning, and gives it to the sink. The format says what is wrong. */
void warn(const struct warning_sink *sink, struct warning warning, const char *fmt, ...)
    HA_PRINTF(3, 4);

/* The rule's entry in docs/troubleshooting.md. A rule without one gets the general entry. */
const char *warning_link_of(uint16_t rule);

/* A member that acts by this rule gets a warning, because its state lasts or needs an operator. */
bool warning_is_due_for(uint16_t rule);

/* The same, or the rule is worth a notice while it lasts. */
bool warning_asks_attention(uint16_t rule);

#endif
