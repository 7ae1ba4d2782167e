/*
 * newest.h - where the primary's newest commit ends, for standbys that serve fresh reads.
 */
#ifndef HA_FENCE_NEWEST_H
#define HA_FENCE_NEWEST_H

#include <stdint.h>

/* A standby asks with SHOW. The answer is "SYSID TIMELINE LSN" in decimal, or words that say why
 * there is none. */
#define FENCE_NEWEST_SETTING "ha_fence.newest_commit"
#define FENCE_NEWEST_QUESTION "SHOW " FENCE_NEWEST_SETTING

/* Before the client hears of the commit that ends there. */
void fence_newest_raise(uint64_t end_lsn);

/* On a primary: adds a record that nobody takes notice of (see canary.c), and returns its end. */
uint64_t fence_newest_insert(void);
uint32_t fence_newest_timeline(void);

void fence_init_newest(void);

#endif
