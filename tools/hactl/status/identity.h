/*
 * identity.h - what hactl status says before all else: the agents that answer are of two clusters,
 * or wait for their own cluster, or for hactl members move.
 *
 * No single agent has the whole of this, so hactl puts it together from all answers.
 */
#ifndef HA_HACTL_STATUS_IDENTITY_H
#define HA_HACTL_STATUS_IDENTITY_H

#include "tools/hactl/common/client.h"

/* A new {"code", "why", "do", "see"}, or NULL if there is nothing to say. "command" is there if
 * "do" ends with a whole one. */
json_t *identity_notice(const struct context *c, const struct answers *answers, const json_t *best);

void identity_print(const json_t *notice, FILE *to);

/* The notice says why there is no primary, and the agents' own advice would mislead. */
bool identity_replaces_advice(const json_t *notice, const json_t *best);

#endif
