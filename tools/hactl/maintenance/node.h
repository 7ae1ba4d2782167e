/*
 * node.h - hactl reload and hactl reinit, which each member's own agent carries out.
 */
#ifndef HA_TOOLS_HACTL_NODE_H
#define HA_TOOLS_HACTL_NODE_H

#include "tools/hactl/common/selection.h"

/* Reports "ADDRESS: done, after 0.10 s", or ch->text. */
enum exit_status node_report(struct change *ch,
                             const struct selected *member,
                             enum exit_status status,
                             const char *done);

#endif
