/*
 * ini.h - the files of one PgBouncer, in the run directory.
 */
#ifndef HA_HAPOOL_PGBOUNCER_INI_H
#define HA_HAPOOL_PGBOUNCER_INI_H

#include "tools/hapool/pgbouncer/aim.h"

#define INI_NAME "pgbouncer-%u.ini" /* with its port */

/* For the process on `port`; the aim has at least one host. */
int ini_write(const struct hapool_config *config,
              uint16_t port,
              const struct aim *aim,
              struct err *err) HA_MUST_CHECK;

#endif
