/*
 * settings_import.h - hactl settings import: declares what fits of another server's settings.
 */
#ifndef HA_TOOLS_HACTL_SETTINGS_IMPORT_H
#define HA_TOOLS_HACTL_SETTINGS_IMPORT_H

#include "tools/hactl/common/change.h"

enum exit_status settings_import(struct change *ch);

#endif
