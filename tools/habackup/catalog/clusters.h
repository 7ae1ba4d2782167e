/*
 * clusters.h - the clusters that share a repository, and the time that each one's backups cover.
 */
#ifndef HA_HABACKUP_CLUSTERS_H
#define HA_HABACKUP_CLUSTERS_H

#include "tools/habackup/catalog/catalog.h"
#include "tools/habackup/task.h"

/* When the cluster has last stored WAL or a backup. `c` must have a backup. Opens its archive. */
int clusters_read_end(struct catalog *c, int64_t *out_s, struct err *err) HA_MUST_CHECK;

/* Prints a heading, and a row for each cluster with a backup. deploy/lib/restore.sh reads the first
 * two columns: the ID, and the stack or "-". */
int clusters_print(const struct task *task, struct err *said) HA_MUST_CHECK;

#endif
