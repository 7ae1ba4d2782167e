/*
 * cluster_file.h - HA_CLUSTER_FILE: the cluster's ID outside the disk of the data.
 *
 * The ID is the first line. Releases up to 0.6.0 wrote a second line, which is ignored.
 */
#ifndef HA_SHELL_CLUSTER_FILE_H
#define HA_SHELL_CLUSTER_FILE_H

#include "agent/shell/agent.h"

/* Tells the core's configuration which cluster an empty node waits for. HA_EREFUSED if the state
 * directory is of another cluster than HA_CLUSTER_ID. Writes nothing. */
int cluster_file_load(struct config *config,
                      const struct durable *durable,
                      struct err *err) HA_MUST_CHECK;

/* Writes the file, in the thread pool, once the core knows its cluster. */
void cluster_file_follow(struct agent *agent);

#endif
