/*
 * room.h - a copy gives way before the live server on the same disk lacks room.
 *
 * A backup's size does not tell how the data have grown since, and the live server writes too. So
 * the disk is watched for as long as the copy exists.
 */
#ifndef HA_HABACKUP_ROOM_H
#define HA_HABACKUP_ROOM_H

#include "base/err.h"
#include "tools/habackup/task.h"
#include <stdint.h>

/* The bytes that a copy in task->into may take now. */
uint64_t room_left(const struct task *task);

/* HA_ENOSPC, with both figures, if that is less than `needed`. */
int room_check(const struct task *task, uint64_t needed, struct err *err) HA_MUST_CHECK;

/* For a private copy: if less than `needed` is left, makes the live server give WAL back. */
void room_reclaim(const struct task *task, uint64_t needed);

/* From now on all programs of this process are ended as soon as no room is left. */
void room_watch(const struct task *task);

/* Ends the watch and all programs. Returns `rc`, or HA_ENOSPC if the copy has given way. */
int room_end_watch(int rc, struct err *err) HA_MUST_CHECK;

#endif
