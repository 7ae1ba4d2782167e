/*
 * reserve_file.h - a file in the state directory whose room lets the agent vote on a full disk.
 *
 * The room is given back in small pieces, because another program may take all that is free.
 *
 * Threads: any, after reserve_file_place(). All calls block.
 */
#ifndef HA_STORE_RESERVE_FILE_H
#define HA_STORE_RESERVE_FILE_H

#include <stdbool.h>

#define RESERVE_FILE_BYTES (4 << 20)

/* Until this is called, the others do nothing. `state_dir` must last. */
void reserve_file_place(const char *state_dir);

/* Makes the file whole, if its disk has plenty of room. */
void reserve_file_keep(void);

/* After a call has failed with errno: true if that was for want of room, and some was given back.
 * errno stays. */
bool reserve_file_helps(void);

/* Before work that writes several small files, and cannot repeat a call. */
void reserve_file_make_room(void);

#endif
