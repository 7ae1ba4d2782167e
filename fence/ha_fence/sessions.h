/*
 * sessions.h - which role has the most sessions, for a status that says why others are locked out.
 */
#ifndef HA_FENCE_SESSIONS_H
#define HA_FENCE_SESSIONS_H

void fence_sessions_count(void);
void fence_init_sessions(void);

#endif
