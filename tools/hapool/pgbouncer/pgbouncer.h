/*
 * pgbouncer.h - PgBouncer as a gateway (decision 22).
 *
 * Each port is a process: to the primary, to the standbys, and to the primary for whole sessions.
 * aim.h decides where each should lead and whether its clients wait; pool.h makes it do that.
 */
#ifndef HA_HAPOOL_PGBOUNCER_PGBOUNCER_H
#define HA_HAPOOL_PGBOUNCER_PGBOUNCER_H

#include "tools/hapool/driver.h"

extern const struct hapool_driver pgbouncer_driver;

/* config.c: the variables that only PgBouncer has. */
int pgbouncer_config_read(struct hapool_config *out, struct err *err) HA_MUST_CHECK;

/* config.c: finds PgBouncer's version, and has it judge each of the user's settings. */
int pgbouncer_config_check(struct hapool_config *config, struct err *err) HA_MUST_CHECK;

/* health.c: prints how the gateway is; 0 when it is well. */
int pgbouncer_health(const struct hapool_config *config);

#endif
