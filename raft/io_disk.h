/*
 * io_disk.h - the queue of disk work, for the files of this folder alone.
 */
#ifndef HA_RAFT_IO_DISK_H
#define HA_RAFT_IO_DISK_H

#include <stdbool.h>

struct log_snapshot;
struct raft_node;
struct raft_snapshot;

void io_disk_init(struct raft_node *node);
/* Queues the node's term and vote. */
void io_disk_vote(struct raft_node *node);
/* Hands the next piece of work to the env, unless it has one. */
void io_disk_next(struct raft_node *node);
/* Closing: everything that waits is canceled. Nothing is with the env any more. */
void io_disk_cancel(struct raft_node *node);
/* G9: this follower is writing a configuration. */
bool io_disk_awaits_configuration(const struct raft_node *node);
/* In libraft's shape and memory. NULL: damaged, or out of memory. */
struct raft_snapshot *io_snapshot_to_raft(const struct log_snapshot *from);
void io_snapshot_free(struct raft_snapshot *snapshot);

#endif
