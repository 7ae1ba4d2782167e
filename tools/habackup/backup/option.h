/*
 * option.h - pgBackRest's options, which are variables of this process. `name` lacks PGBACKREST_.
 */
#ifndef HA_HABACKUP_OPTION_H
#define HA_HABACKUP_OPTION_H

#include "base/err.h"

/* "" if it is not set. */
const char *option_get(const char *name);

/* An empty value removes it. */
void option_set(const char *name, const char *fmt, ...) HA_PRINTF(2, 3);

#endif
