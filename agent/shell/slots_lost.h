/*
 * slots_lost.h - the event for replication slots that this member has lost.
 */
#ifndef HA_SHELL_SLOTS_LOST_H
#define HA_SHELL_SLOTS_LOST_H

struct agent;

/* After each step. */
void agent_slots_lost_follow(struct agent *agent);

#endif
