/*
 * upgrade.h - hactl upgrade: asks for a major upgrade and follows it. The agents carry it out, so
 * it goes on without hactl, and the same command follows it again. docs/guide/upgrades.md
 */
#ifndef HA_TOOLS_HACTL_UPGRADE_H
#define HA_TOOLS_HACTL_UPGRADE_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_upgrade(struct context *c);

#endif
