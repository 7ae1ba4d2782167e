/*
 * room_wal.h - watches work that writes much WAL while no file grows, as DELETE and VACUUM do.
 */
#ifndef HA_FENCE_ROOM_WAL_H
#define HA_FENCE_ROOM_WAL_H

#include "postgres.h"

#pragma GCC visibility push(hidden)

/* From here to the end of the transaction nothing is cancelled. An earlier cancel is raised now. */
void fence_room_wal_commit(void);

/* After each transaction. The first call with a reserve begins the watch in this process. */
void fence_room_wal_end(void);

/* Turns the error of a cancel for room into 53100. */
void fence_room_wal_reword(ErrorData *report);

#pragma GCC visibility pop

#endif
