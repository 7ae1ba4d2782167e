/*
 * dump.h - pg_dump of a database or of some tables, from the backups that are open on this member.
 */
#ifndef HA_HACTL_BACKUP_DUMP_H
#define HA_HACTL_BACKUP_DUMP_H

#include "tools/hactl/common/hactl.h"

/* `copy` is the agent's page about the open copy. The dump goes to c->out, a failure to c->err. */
enum exit_status dump_write(struct context *c, const json_t *copy);

#endif
