/*
 * reindex.h - hactl reindex: builds the indexes again that another library has sorted.
 */
#ifndef HA_TOOLS_HACTL_REINDEX_H
#define HA_TOOLS_HACTL_REINDEX_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_reindex(struct context *c);

#endif
