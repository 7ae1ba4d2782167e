/*
 * vanished.h - a session ends, and frees its locks, when its client or gateway has vanished.
 */
#ifndef HA_FENCE_VANISHED_H
#define HA_FENCE_VANISHED_H

void fence_init_vanished(void);

#endif
