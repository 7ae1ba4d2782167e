/*
 * dump.h - pg_dump of a database or of some tables, from the backups that are open on this member.
 */
#ifndef HA_HACTL_BACKUP_DUMP_H
#define HA_HACTL_BACKUP_DUMP_H

#include <sys/types.h>

#include "tools/hactl/common/hactl.h"

/* `copy` is the agent's page about the open copy. The dump goes to c->out, a failure to c->err. */
enum exit_status dump_write(struct context *c, const json_t *copy);

/* A session in that copy, which the caller checks and ends. */
struct pg_conn *dump_log_in(const json_t *copy, const char *database);

/* Starts pg_dump on the database of --dbname. Returns its process, or a negative error. */
pid_t dump_start(const struct context *c,
                 const json_t *copy,
                 const char *const *options,
                 int *out_fd,
                 struct err *err);

#endif
