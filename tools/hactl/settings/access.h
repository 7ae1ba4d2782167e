/*
 * access.h - hactl hba and hactl ident: the declared lines of pg_hba.conf and pg_ident.conf.
 */
#ifndef HA_TOOLS_HACTL_ACCESS_H
#define HA_TOOLS_HACTL_ACCESS_H

#include "tools/hactl/common/hactl.h"

/* Both verbs: the verb's name is that of the section. */
enum exit_status verb_access(struct context *context);

#endif
