/*
 * config_level.h - settings that an earlier release does not know wait for the cluster's level.
 *
 * Until the level has risen, that release may run again. It would ignore such a setting, or refuse
 * every further change because of it.
 */
#ifndef HA_CONFIG_CONFIG_LEVEL_H
#define HA_CONFIG_CONFIG_LEVEL_H

#include "store/document/document.h"

/* HA_EINVAL names the entries of `candidate` that are not in `before`, and need a higher level. */
int config_level_check(uint8_t level,
                       const struct document *before,
                       const struct document *candidate,
                       struct err *err) HA_MUST_CHECK;

#endif
