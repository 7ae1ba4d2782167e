/*
 * settings.h - `hactl settings` and its commands: docs/guide/settings.md.
 */
#ifndef HA_TOOLS_HACTL_SETTINGS_H
#define HA_TOOLS_HACTL_SETTINGS_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_settings(struct context *context);

#endif
