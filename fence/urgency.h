/*
 * urgency.h - the processor and the memory for a process that has deadlines to meet.
 *
 * Both need a right that may be missing, and nothing depends on them: a late agent loses its lease,
 * and the fence holds (decision 50). No child and no later thread inherits
 * either.
 */
#ifndef HA_FENCE_URGENCY_H
#define HA_FENCE_URGENCY_H

#include <stdbool.h>

/* For the calling thread. A priority that somebody has chosen stays. True if it is above the normal
 * one afterwards. Needs CAP_SYS_NICE. */
bool urgency_raise_priority(void);

/* Takes back what that has done. */
void urgency_lower_priority(void);

/* Every page that the process has used stays in memory. Needs CAP_IPC_LOCK, or no limit of locked
 * memory. */
bool urgency_lock_memory(void);

#endif
