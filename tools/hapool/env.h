/*
 * env.h - variables of the gateway container, by type. An empty one counts as not set.
 *
 * Errors: HA_EINVAL; the text names the variable and what is allowed, and never shows a secret.
 */
#ifndef HA_HAPOOL_ENV_H
#define HA_HAPOOL_ENV_H

#include "tools/hapool/hapool.h"

/* NULL when it is not set. */
const char *env_get(const char *name);

/* One line. */
int env_text(const char *name, const char *fallback, char *out, size_t size, struct err *err);

/* Of a role or a database; `out` has HAPOOL_NAME_MAX bytes. */
int env_name(const char *name, const char *fallback, char *out, struct err *err);

/* 1 to `max`. */
int env_number(const char *name, unsigned fallback, unsigned max, unsigned *out, struct err *err);

int env_port(const char *name, unsigned fallback, uint16_t *out, struct err *err);

#endif
