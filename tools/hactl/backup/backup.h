/*
 * backup.h - hactl backup and hactl backups (docs/guide/backup-and-recovery.md).
 */
#ifndef HA_TOOLS_HACTL_BACKUP_H
#define HA_TOOLS_HACTL_BACKUP_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_backup(struct context *c);
enum exit_status verb_backups(struct context *c);

#endif
