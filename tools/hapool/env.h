/*
 * env.h - variables of the gateway container. An empty one counts as not set.
 *
 * Errors: HA_EINVAL; the text names the variable and what is allowed, and never shows a secret.
 */
#ifndef HA_HAPOOL_ENV_H
#define HA_HAPOOL_ENV_H

#include "agent/config/variable.h"
#include "tools/hapool/hapool.h"

/* NULL when it is not set. */
const char *env_get(const char *name);

/* Reads the rows of variables.def that have a field for `gateway`, TO_PGPOOL or TO_PGBOUNCER. */
int env_read(enum config_to gateway, struct hapool_config *out, struct err *err);

/* Names the removed variables that have a value, with their advice. */
int env_check_removed(struct err *err) HA_MUST_CHECK;

#endif
