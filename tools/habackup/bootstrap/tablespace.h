/*
 * tablespace.h - which directories outside its data a restored server may write to.
 *
 * pgBackRest restores the tablespaces of a backup only into empty directories. A younger one is
 * known only when replay meets it, and PostgreSQL then takes its directory whatever is in it.
 */
#ifndef HA_HABACKUP_TABLESPACE_H
#define HA_HABACKUP_TABLESPACE_H

#include "tools/habackup/process/confine.h"

/* Before replay: allows what pgBackRest has restored. */
int tablespace_allow_restored(const char *data, struct confine *c, struct err *err) HA_MUST_CHECK;

/* The directory of the CREATE TABLESPACE at which the server with that log has failed. */
bool tablespace_failed(const char *log, char location[TASK_PATH_MAX]);

/* A directory that replay has linked, and that is not allowed. With `is_cut` the link is removed:
 * the agent removes what the links of a failed copy lead to. */
bool tablespace_stray(const char *data,
                      const struct confine *c,
                      bool is_cut,
                      char location[TASK_PATH_MAX]);

/* Allows a directory that exists, and in which no server of that major version has files. */
int tablespace_claim(const char *location, unsigned major, struct confine *c, struct err *err)
    HA_MUST_CHECK;

/* Calls `empty` with the directory that these data have in each of their tablespaces. */
void tablespace_each(const char *data, unsigned major, void (*empty)(const char *dir));

#endif
