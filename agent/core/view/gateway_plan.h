/*
 * gateway_plan.h - what to tell one gateway, so that it sees what is.
 *
 * The one judge of this: the core asks it for every gateway, and hapool for the Pgpool beside it.
 *
 * The order follows from how Pgpool was seen to act. "promote" makes no search: it works whatever
 * state the other nodes are in, and takes them all as down; so it comes first, then the
 * standbys one by one. "attach" and "detach of the primary" search through all attached
 * nodes, and Pgpool 4.3 hangs there on one whose packets are dropped: so whatever is suspect is
 * detached first, the primary last.
 *
 * Clock:  passed in.
 * Memory: plain data.
 * Errors: none.
 */
#ifndef HA_CORE_GATEWAY_PLAN_H
#define HA_CORE_GATEWAY_PLAN_H

#include "agent/core/io/gateway_facts.h"
#include "agent/core/io/rules.h"
#include "base/mono.h"

/* Pgpool handles what was queued within a second or so: until then it is not told again. */
#define GATEWAY_TELL_AGAIN_MS 1500

enum gateway_want {
    GATEWAY_WANT_KEEP = 0, /* as it is: a moment's weakness is no reason to cut sessions */
    GATEWAY_WANT_AWAY,     /* detached */
    GATEWAY_WANT_STANDBY,  /* attached */
    GATEWAY_WANT_PRIMARY,  /* attached, and taken as the primary */
};

/* How one gateway should see its nodes, by its own numbers. */
struct gateway_wish {
    struct {
        uint8_t want;    /* enum gateway_want */
        bool is_suspect; /* clients can do nothing there, if only since a moment */
    } nodes[GATEWAY_NODES_MAX];
    bool has_member;     /* one of the nodes has the address of a member */
    bool has_primary;    /* somebody may write, be it a node of this gateway or not */
    bool is_expecting;   /* a primary, in a moment: sessions are left alone until then */
    bool is_handed_over; /* the former primary has just stopped by plan, so its machine answers */
    bool is_one_by_one;  /* a promotion is sent alone; the standbys follow at the next look */
};

struct gateway_try {
    struct mono tried_at;
    int64_t pause_ms; /* 0 = not tried, or it helped */
};

/* What was tried with one gateway under this reign. */
struct gateway_tries {
    struct gateway_try promote;
    struct gateway_try attach[GATEWAY_NODES_MAX];
};

struct gateway_plan {
    uint32_t n;
    struct gateway_op ops[GATEWAY_OPS_MAX];
    uint16_t rule; /* RULE_GATEWAY_AGREES: nothing is to be told */
    char why[RULE_TEXT_MAX];
};

/* Why, by a rule and what its text asks for; the first reason counts. */
#define gateway_explain(plan, ...) gateway_say(plan, RULE_SAYS(__VA_ARGS__))
void gateway_say(struct gateway_plan *plan, uint16_t rule, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* For a gateway that shall have one server, leaves at most one node that is not wanted away. */
void gateway_narrow_wish(struct gateway_wish *wish, const struct gateway_facts *view);

/* The difference between what a gateway sees and what is wanted. Counts the attaches and
 * promotions that it plans in `tries`, so that one that does not help comes less often. */
void gateway_make_plan(const struct gateway_wish *wish,
                       const struct gateway_facts *view,
                       struct gateway_tries *tries,
                       struct mono now,
                       struct gateway_plan *plan);

/* What was sent last has helped so far; whether it lasts is not known yet. */
bool gateway_is_on_probation(const struct gateway_facts *view, const struct gateway_tries *tries);

#endif
