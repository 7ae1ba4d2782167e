/*
 * reserve.h - the free space that statements must leave (HA_STATEMENT_RESERVE), and its lines.
 *
 * For the agent and for the module ha_fence, so it needs only libc.
 */
#ifndef HA_BASE_RESERVE_H
#define HA_BASE_RESERVE_H

#include <stdint.h>

#define RESERVE_AUTO (-1) /* as the setting, which is otherwise in MB; 0 = off */
#define RESERVE_AUTO_LEAST_MB 256
#define RESERVE_AUTO_MOST_MB 2048

/* What happens below so many free bytes. Below the reserve itself, large transactions fail. */
#define RESERVE_LEAN(reserve) (2 * (reserve))  /* the servers give WAL back */
#define RESERVE_FLOOR(reserve) ((reserve) / 2) /* no table or index grows */
#define RESERVE_LAST(reserve) ((reserve) / 4)  /* no statement changes rows */

/* A transaction that has written no more than this is a small one. */
#define RESERVE_SMALL(reserve) ((reserve) / 256)

/* The most that a disk of this size can hold. */
#define RESERVE_MOST(disk_bytes) ((disk_bytes) / 2)

/* 0 for a disk of unknown size. */
static inline uint64_t
reserve_bytes(int32_t setting, uint64_t disk_bytes)
{
    uint64_t mb = (uint64_t)setting;

    if (setting == RESERVE_AUTO) {
        mb = disk_bytes / 50 >> 20;
        mb = mb < RESERVE_AUTO_LEAST_MB ? RESERVE_AUTO_LEAST_MB : mb;
        mb = mb > RESERVE_AUTO_MOST_MB ? RESERVE_AUTO_MOST_MB : mb;
    }
    return mb << 20 < RESERVE_MOST(disk_bytes) ? mb << 20 : RESERVE_MOST(disk_bytes);
}

#endif
