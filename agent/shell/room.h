/*
 * room.h - passes on what the core knows of the other members' disks (EFFECT_ROOM).
 */
#ifndef HA_SHELL_ROOM_H
#define HA_SHELL_ROOM_H

#include "agent/shell/agent.h"

void room_run_effect(struct agent *agent, const struct effect *e);

/* Refuses an HA_STATEMENT_RESERVE that the disks cannot hold: of the environment at the start, and
 * of a change of the document. */
int room_check_start(const struct agent *agent, struct err *err) HA_MUST_CHECK;
int room_check_change(const struct agent *agent,
                      const struct document *before,
                      const struct document *candidate,
                      struct err *err) HA_MUST_CHECK;

#endif
