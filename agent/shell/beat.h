/*
 * beat.h - at rest, an agent does all its regular work when it sends its status (base/beat.h).
 *
 * Raft's tick is done then, and each member gets all messages in one packet. So is every timer of
 * the loop that repeats after a multiple of BEAT_EVERY_MS: it may run up to one beat early, or
 * BEAT_LATE_MS late. Without beats each of them keeps its own time.
 */
#ifndef HA_SHELL_BEAT_H
#define HA_SHELL_BEAT_H

struct agent;

void beat_open(struct agent *agent);

/* After each step of the core, before its effects. */
void beat_follow(struct agent *agent);

#endif
