/*
 * settings_list.h - `hactl settings`: what each server runs with, and where it comes from.
 */
#ifndef HA_TOOLS_HACTL_SETTINGS_LIST_H
#define HA_TOOLS_HACTL_SETTINGS_LIST_H

#include "tools/hactl/common/change.h"

/* Members that agree on a setting share a row. Words behind `list` choose settings by name. */
enum exit_status settings_list(struct change *ch);

#endif
