/*
 * retention.h - how many backups a repository keeps: HA_BACKUP_KEEP, its default in variables.def,
 * or pgBackRest's own option.
 */
#ifndef HA_HABACKUP_RETENTION_H
#define HA_HABACKUP_RETENTION_H

#include "tools/habackup/catalog/catalog.h"

/* Tells pgBackRest the retention of the chosen repository, which has the backups of `c`. `keep` is
 * HA_BACKUP_KEEP, or "". It fails if that contradicts pgBackRest's own option, and nothing may
 * expire then. */
int retention_set(const char *keep, const struct catalog *c, struct err *err) HA_MUST_CHECK;

#endif
