/*
 * finders.h - the functions of kinds.def. Each adds the findings of its kind that hold now.
 */
#ifndef HA_API_FINDERS_H
#define HA_API_FINDERS_H

#include "agent/api/findings/finding.h"

#define FINDING(code, severity, after, topic, entry, function, ...)                                \
    void function(const struct finder *f);
#include "agent/api/findings/kinds.def"

#define EACH_MEMBER(m, p)                                                                          \
    for (const struct picture_member *(m) = (p)->members; (m) < (p)->members + (p)->n; (m)++)

/* The member answers as part of a founded cluster, so its status can be held against the state. */
bool find_is_comparable(const struct picture *p, const struct picture_member *m);

/* True if a finding has the rule that this member acts by. */
bool find_has_rule_of(const struct finder *f, const struct picture_member *m);

#endif
