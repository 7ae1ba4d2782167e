/*
 * open.h - hactl backups open, dump and close: the backups as a read-only server on one member.
 */
#ifndef HA_HACTL_BACKUP_OPEN_H
#define HA_HACTL_BACKUP_OPEN_H

#include "tools/hactl/common/hactl.h"

enum exit_status open_backups(struct context *c);
enum exit_status open_dump(struct context *c);
enum exit_status open_close(struct context *c);

/* For hactl app: opens --dbname at --time on this member. `page` describes the copy, and is to be
 * released. `was_open`: somebody else's copy of all databases serves. */
int
open_copy(const struct context *c, json_t **page, bool *was_open, struct err *err) HA_MUST_CHECK;
void open_remove_copy(const struct context *c);

#endif
