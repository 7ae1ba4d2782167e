/*
 * site.h - a cluster that follows another one: promote-cluster, demote-cluster, and its status.
 */
#ifndef HA_TOOLS_HACTL_SITE_H
#define HA_TOOLS_HACTL_SITE_H

#include "tools/hactl/common/client.h"

/* One line, and none for a cluster that takes writes. */
void site_print(const struct answers *answers, const json_t *best, FILE *to);

#endif
