/*
 * allegiance.h - which cluster a gateway serves.
 *
 * That of HA_CLUSTER_ID. Without it, the first one that two agents name and none contradicts; the
 * gateway turns to another cluster only when all of its nodes belong to that one. While it has
 * none and hears two, it serves neither.
 */
#ifndef HA_HAPOOL_AGENTS_ALLEGIANCE_H
#define HA_HAPOOL_AGENTS_ALLEGIANCE_H

#include "tools/hapool/hapool.h"

struct allegiance {
    char cluster_id[HAPOOL_NAME_MAX]; /* "" = none yet */
};

/* `said[i]` is the cluster that the agent of node i names, or "". `is_complete`: each has answered
 * or failed to. Returns a bit for each node that is refused. */
uint32_t allegiance_judge(struct allegiance *allegiance,
                          const struct hapool_config *config,
                          const char *const said[],
                          bool is_complete);

/* For any agent, after allegiance_judge(). */
bool allegiance_refuses(const struct allegiance *allegiance, const char *cluster_id);

#endif
