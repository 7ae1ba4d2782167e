/*
 * kinds.h - the rows of kinds.def, by code and by rule.
 */
#ifndef HA_API_KINDS_H
#define HA_API_KINDS_H

#include "agent/core/advice/advice.h"

#define FINDING_NEVER (-1)

enum finding_severity { SEVERITY_NOTE, SEVERITY_WARNING, SEVERITY_PROBLEM, SEVERITY_CRITICAL };

/* Which agent can find it. The others have it from that agent's report. */
enum finding_scope { SCOPE_EVERY_AGENT = 0, SCOPE_OWN, SCOPE_RAFT_LEADER };

struct finding_kind {
    const char *code;
    enum finding_severity severity;
    int tell_after_s;
    const char *topic;
    const char *see;
    const char *risk;
    enum finding_scope scope; /* of what its function adds */
    /* Each of these three is NULL, or ends with RULE_NONE. */
    const uint16_t *rules;
    const uint16_t *notices;
    const uint16_t *explains;
    const char *const *causes; /* NULL, or ends with NULL */
    bool adds_risk;            /* to that of the cause that hides it */
    bool adds_text;            /* the same, where it knows more of the reason than its cause does */
    /* Not 0: the finding is about whichever member is the primary, and a new primary may need so
     * long to find it again. Until then the finding stays. */
    int measured_within_s;
    bool ends_with_archiving;    /* or only until that primary has archived WAL */
    const char *former_text;     /* meanwhile, if the usual text calls its member the primary */
    bool ends_with_role;         /* it is not kept for a lost primary that has a successor */
    enum advice_problem problem; /* for find_outage() */
    const char *stops_writes;    /* the verdict's title while the finding holds; or NULL */
    bool doubts_writes;
    bool is_unready;    /* a failover would not work */
    bool is_told_once;  /* its end is no news */
    bool is_reminder;   /* a note that hactl status prints, and not only doctor */
    bool is_quoting;    /* its text has words of users, in which an address stays an address */
    bool is_private;    /* its text can name roles, databases, tables or slots (api_public.h) */
    bool is_found_last; /* it leaves out the members whose rule is in another finding */
    bool is_outlook;    /* the metric hawser_warnings counts it, and hawser_drift does not */
    const char *flag;   /* a key that is true in its line of "drift"; or NULL */
};

extern const struct finding_kind FINDING_KINDS[];
extern const size_t N_FINDING_KINDS;

/* NULL for a code that this version does not know. */
const struct finding_kind *findings_kind(const char *code);

bool kinds_lists(const uint16_t *rules, uint16_t rule);

/* The row has the rule in one of its three lists. */
bool kinds_names(const struct finding_kind *kind, uint16_t rule);

/* The kind that a member has for acting by that rule; or NULL. */
const struct finding_kind *kinds_of_rule(uint16_t rule);

/* The rule's entry in docs/troubleshooting.md. A rule without one gets the general entry. */
const char *kinds_page_of(uint16_t rule);

bool kinds_asks_attention(uint16_t rule);

#endif
