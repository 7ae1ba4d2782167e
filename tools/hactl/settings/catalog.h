/*
 * catalog.h - hactl roles and hactl databases: what is declared, and whether the primary has it.
 */
#ifndef HA_TOOLS_HACTL_CATALOG_H
#define HA_TOOLS_HACTL_CATALOG_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_roles(struct context *context);
enum exit_status verb_databases(struct context *context);

#endif
