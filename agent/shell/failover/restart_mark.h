/*
 * restart_mark.h - the file by which an agent tells its restart from a boot or a crash.
 *
 * Errors: none. Without the file a restart agrees to no loss, and the status says what to type.
 */
#ifndef HA_SHELL_RESTART_MARK_H
#define HA_SHELL_RESTART_MARK_H

struct agent;

/* After the loop has ended. */
void restart_mark_leave(const struct agent *agent);

/* Gives the core the mark of the agent before, and removes the file. */
void restart_mark_take(struct agent *agent);

#endif
