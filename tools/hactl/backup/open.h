/*
 * open.h - hactl backups open, dump and close: the backups as a read-only server on one member.
 */
#ifndef HA_HACTL_BACKUP_OPEN_H
#define HA_HACTL_BACKUP_OPEN_H

#include "tools/hactl/common/hactl.h"

enum exit_status open_backups(struct context *c);
enum exit_status open_dump(struct context *c);
enum exit_status open_close(struct context *c);

#endif
