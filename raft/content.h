/*
 * content.h - what no honest member puts into a command or a snapshot, although apply takes it.
 *
 * Its damage would outlast the sender's expulsion: addresses go into pg_hba.conf, and reigns and
 * timelines never go back. It is refused when it arrives, so that the meaning of a committed
 * command stays the same at every level.
 *
 * Errors: each function returns NULL, or a static text that says what is wrong.
 */
#ifndef HA_RAFT_CONTENT_H
#define HA_RAFT_CONTENT_H

#include "store/commands/command.h"
#include "store/state/state.h"

/* `own` is the state that this member has applied; it may be far behind. */
const char *content_command_fault(const struct state *own, const struct command *command);
const char *content_state_fault(const struct state *own, const struct state *later);

#endif
