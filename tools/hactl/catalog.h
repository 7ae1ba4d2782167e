/*
 * catalog.h - hactl roles and hactl databases: what is declared, and whether the primary has it.
 */
#ifndef HA_TOOLS_HACTL_CATALOG_H
#define HA_TOOLS_HACTL_CATALOG_H

#include "tools/hactl/client.h"

enum exit_status verb_roles(struct context *context);
enum exit_status verb_databases(struct context *context);

/* A line for each role or database that the primary has not been able to make as declared. */
void catalog_print_problems(const struct answers *answers, FILE *to);

#endif
