/*
 * beat.h - at rest, an agent does all its regular work when it sends its status (base/beat.h).
 *
 * Raft's tick is done then, and each member gets all messages in one packet. So are the timers
 * that have asked for it (base/system/beat_timers.h).
 */
#ifndef HA_SHELL_BEAT_H
#define HA_SHELL_BEAT_H

struct agent;

void beat_open(struct agent *agent);

/* After each step of the core, before its effects. */
void beat_follow(struct agent *agent);

#endif
