/*
 * listing.h - whether Docker has entered this gateway under its service's name.
 *
 * Swarm does that after a task's first good health check. If its managers elect a leader before
 * that check, the task counts as running, and never gets a client (moby 35508).
 *
 * A gateway that has seen itself once never looks again, and only Docker's own resolver can testify
 * against a gateway. So a failing name service ends none.
 *
 * Clock:  clock_ms().
 * Memory: a zeroed struct is ready.
 */
#ifndef HA_HAPOOL_LISTING_H
#define HA_HAPOOL_LISTING_H

#include "tools/hapool/hapool.h"

enum listing_state {
    LISTING_UNKNOWN = 0, /* Docker's resolver does not answer */
    LISTING_DONE,        /* the gateway is entered, or is no task of a Swarm */
    LISTING_AWAITED,
    LISTING_MISSING,
    LISTING_LOST, /* only a new task will be entered */
};

struct listing {
    enum listing_state state;
    int fd;
    int64_t ask_at; /* 0 = nothing was asked yet */
    unsigned n_misses;
    char name[HAPOOL_PATH_MAX];
};

/* In each turn of the loop while the pooler runs. It never waits. */
void listing_follow(struct listing *listing, const struct hapool_config *config);

/* For the health check, which is another process. */
void listing_note_health(const struct hapool_config *config);

/* How long clients may still come to this task's address after Docker has taken its name away. */
int64_t listing_remembered_ms(void);

#endif
