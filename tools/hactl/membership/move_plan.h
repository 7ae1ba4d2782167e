/*
 * move_plan.h - whether a list of addresses may be recorded, and whose log goes on.
 *
 * Pure: it judges the words of hactl members move by the agents' answers to GET /hawser/move.
 *
 * Memory: a plan points into the words and the answers.
 */
#ifndef HA_TOOLS_HACTL_MOVE_PLAN_H
#define HA_TOOLS_HACTL_MOVE_PLAN_H

#include "base/address_max.h"
#include "tools/hactl/common/hactl.h"

#define MOVE_PATH "/hawser/move"
#define MOVE_NODE_MAX 64

struct move_plan {
    size_t n;
    struct move_wish {
        char node[MOVE_NODE_MAX];     /* as it was typed */
        char address[HA_ADDRESS_MAX]; /* that it is to have */
        const json_t *said;           /* by the agent there; NULL = nothing */
        const json_t *member;         /* as the newest log has it */
        bool is_dead;
    } at[HACTL_AGENTS_MAX];
    const struct move_wish *source; /* has the newest log */
    int64_t term;                   /* above those of all */
    bool is_done;                   /* the cluster runs with these addresses */
};

/* Reads words of the form NODE=ADDRESS. */
int move_plan_read(const char *const words[], size_t n, struct move_plan *out, struct err *err)
    HA_MUST_CHECK;

/* After the caller has set each `said`. `dead` is the text of --dead, or NULL. */
int move_plan_judge(struct move_plan *plan, const char *dead, struct err *err) HA_MUST_CHECK;

/* The log of the answer `a` would win an election against that of `b`, which may be NULL. */
bool move_is_newer(const json_t *a, const json_t *b);

/* The member's name if no other one in `record` has it, else its recorded address. */
const char *move_name(const json_t *record, const json_t *member);

#endif
