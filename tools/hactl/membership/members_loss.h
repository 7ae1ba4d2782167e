/*
 * members_loss.h - what the cluster loses with a member, said before the question.
 */
#ifndef HA_TOOLS_HACTL_MEMBERS_LOSS_H
#define HA_TOOLS_HACTL_MEMBERS_LOSS_H

#include "tools/hactl/common/picture.h"

/* Writes a line for each loss that `list`, a body for /hawser/members, would bring: commits that
 * only one member keeps and, where no successor comes, copies, the majority and the failover. */
void members_say_loss(const json_t *picture, const json_t *list, FILE *to);

#endif
