/*
 * room_files.h - fails a statement at the write with which one of its files would grow too much.
 */
#ifndef HA_FENCE_ROOM_FILES_H
#define HA_FENCE_ROOM_FILES_H

#include <stdbool.h>

/* False if this build of PostgreSQL cannot be watched. */
bool fence_init_room_files(void);

#endif
