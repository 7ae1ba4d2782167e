/*
 * gate.h - the one check before every promotion (S2): the candidate has all that was acknowledged,
 * or a consent covers what it lacks. docs/internals/protocol.md, section 4.
 */
#ifndef HA_CORE_GATE_H
#define HA_CORE_GATE_H

#include "agent/core/replication/candidate.h"

struct gate_verdict {
    uint16_t rule;   /* what writes wait for; RULE_NONE = the candidate may be promoted */
    uint8_t consent; /* enum consent_source, on which the promotion then rests */
    uint64_t bytes;  /* of WAL that the candidate is known to lack */
};

/* `to` may be on an older timeline. With synchronous commits the caller has heard enough of the
 * recorded set (governor_is_sure), or `to` has the last record. */
struct gate_verdict gate_check(const struct core *core, const struct candidate *to);

/* Says why writes wait, and has the loss recorded as shown. */
void gate_explain(struct core *core,
                  struct effect_list *fx,
                  const struct candidate *to,
                  const struct gate_verdict *verdict);

/* The source of the consent that names `to`, or CONSENT_NONE. */
uint8_t gate_consent_for(const struct core *core, const struct candidate *to);

/* Up to where the WAL of `to` is known to consist of whole records; 0 where nobody is promoted. */
uint64_t governor_whole_lsn(const struct core *core, const struct candidate *to);

#endif
