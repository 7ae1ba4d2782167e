/*
 * move_disk.h - a change of addresses on the disk: docs/internals/protocol.md, section 6.
 *
 * The file `move` has the last order of hactl. An order is carried out at a start, before the core
 * or Raft read anything, and the file goes last: a start that is interrupted does all of it again.
 */
#ifndef HA_SHELL_MOVE_DISK_H
#define HA_SHELL_MOVE_DISK_H

#include "agent/shell/agent.h"

/* Carries out an order, or finds that this agent must wait for one. Then it sets `awaits_move` of
 * the configuration and agent->waiting_log. */
int move_at_start(struct agent *agent, struct durable *durable, struct err *err) HA_MUST_CHECK;

/* Keeps a text of move_order.h for the next start. Blocks. */
int move_keep_order(const struct agent *agent, const char *text, size_t len, struct err *err)
    HA_MUST_CHECK;

#endif
