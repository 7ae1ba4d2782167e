/*
 * members_loss.h - what the cluster loses with a member, said before the question.
 */
#ifndef HA_TOOLS_HACTL_MEMBERS_LOSS_H
#define HA_TOOLS_HACTL_MEMBERS_LOSS_H

#include "tools/hactl/common/picture.h"

/* What only the member at `address` holds: no successor gets it. */
void members_say_kept(const json_t *picture, const char *address, FILE *to);

/* Copies, the failover and synchronous commits, where no successor comes. */
void members_say_loss(const json_t *picture, const char *address, bool stays_as_reader, FILE *to);

#endif
