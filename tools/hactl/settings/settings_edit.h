/*
 * settings_edit.h - the whole document as a text: `hactl settings edit` and `apply FILE`.
 */
#ifndef HA_TOOLS_HACTL_SETTINGS_EDIT_H
#define HA_TOOLS_HACTL_SETTINGS_EDIT_H

#include "tools/hactl/common/change.h"

/* Has an agent check the file's changes, shows them, asks unless --force, and makes them. */
enum exit_status settings_apply(struct change *ch);

/* The same for a temporary file after an editor. The file stays unless its changes were made. */
enum exit_status settings_edit(struct change *ch);

#endif
