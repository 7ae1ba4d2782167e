/*
 * library.h - the library that hapool preloads into a pooler.
 *
 * Such a library replaces functions that the pooler imports. In a pooler that calls other ones it
 * would do nothing, and nobody would notice, so hapool starts only a pooler that the library fits.
 */
#ifndef HA_HAPOOL_LIBRARY_H
#define HA_HAPOOL_LIBRARY_H

#include <limits.h>

#include "tools/hapool/hapool.h"

#define LIBRARY_VARIABLE_MAX (PATH_MAX + 48)

enum library { LIBRARY_PGPOOL = 0, LIBRARY_PGBOUNCER };

/* Refuses an unknown series of the pooler, and a pooler that does not call the library. */
int library_check(enum library library,
                  const struct hapool_config *config,
                  struct err *err) HA_MUST_CHECK;

/* "LD_PRELOAD=...", for the pooler's environment. */
void library_variable(enum library library,
                      const struct hapool_config *config,
                      char out[LIBRARY_VARIABLE_MAX]);

#endif
