/*
 * verbs.h - what hactl can do: the function of each entry of verbs.def.
 */
#ifndef HA_TOOLS_VERBS_H
#define HA_TOOLS_VERBS_H

#include "tools/hactl/common/hactl.h"

#define GROUP(title)
#define VERB(function, ...) enum exit_status function(struct context *context);
#include "tools/hactl/verbs.def"
#undef VERB
#undef GROUP

#endif
