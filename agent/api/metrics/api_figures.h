/*
 * api_figures.h - what happens between two scrapes, counted by watching the core's steps.
 *
 * A lease that nearly ran out, or an election, is over long before a monitor asks again. Nothing is
 * decided by these figures.
 *
 * Clock:  the core's.
 * Memory: plain data, which begins as zeros.
 */
#ifndef HA_NET_API_FIGURES_H
#define HA_NET_API_FIGURES_H

#include "agent/api/api.h"

#define API_FIGURES_PERIOD_MS 60000

/* Why the event loop was late. */
enum api_stall {
    API_STALL_CPU,
    API_STALL_WORK,
    API_STALL_MEMORY,
    API_STALL_BLOCKED,
    API_STALL_COUNT,
};

struct api_figures {
    uint64_t n_elections;
    uint64_t led_term; /* the newest that had a leader */

    uint64_t n_commits; /* of this agent's proposals */
    int64_t commits_ms; /* what they took together */
    uint64_t n_failed;
    struct mono proposed_at;

    uint64_t n_lapses;
    struct mono deadline; /* of the lease after the last step; {0} = there was none */
    struct {
        struct mono since; /* {0} = unused */
        int64_t least_ms;
    } margins[2]; /* of this period, and of the one before */

    uint64_t n_stalls[API_STALL_COUNT]; /* these four by agent/shell/stall.c */
    int64_t last_stall_ms;
    bool has_priority;
    bool is_memory_locked;
};

/* Call it after each step of the core, with that step's event and effects. */
void api_figures_observe(struct api_figures *figures,
                         const struct core *core,
                         const struct event *event,
                         const struct effect_list *effects);

/* The least that was left of the lease at a renewal, over one to two periods; a lapse counts as 0.
 * False if there was no renewal. */
bool api_figures_margin(const struct api_figures *figures, struct mono now, int64_t *margin_ms);

#endif
