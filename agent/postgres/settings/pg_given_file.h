/*
 * pg_given_file.h - reads POSTGRESQL_CONF_FILE, which may be another server's postgresql.conf.
 *
 * Threads: any. Blocks for as long as the file system does.
 */
#ifndef HA_POSTGRES_PG_GIVEN_FILE_H
#define HA_POSTGRES_PG_GIVEN_FILE_H

#include "agent/postgres/settings/pg_user_conf.h"
#include "base/err.h"

/*
 * Adds the settings of the file and its includes to `out`; an included one has the line of its
 * include. `path` may be "". Wrong lines go to the zeroed `faults`. On success the text of `err`
 * is empty, or says what is left out, to follow the word "because".
 */
int pg_given_file_read(const char *path,
                       struct pg_user_conf *out,
                       struct err *faults,
                       struct err *err) HA_MUST_CHECK;

#endif
