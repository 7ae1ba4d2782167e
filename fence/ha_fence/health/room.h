/*
 * room.h - measures the room of this server and its standbys, and words the error for its lack.
 */
#ifndef HA_FENCE_ROOM_H
#define HA_FENCE_ROOM_H

#include "postgres.h"

#include <signal.h>

#include "fence/room_rule.h"

#pragma GCC visibility push(hidden)

extern int fence_reserve_setting; /* as in base/reserve.h */

/* What the running utility statement does to the disks. */
enum room_work {
    ROOM_WORK_OTHER = 0,
    ROOM_WORK_FREES,    /* it must never fail for room */
    ROOM_WORK_REWRITES, /* it replaces files by ones that are no larger */
    ROOM_WORK_COPIES,   /* a whole database, which the disks show only later */
};

/* Of this process. room_statements.c sets the work, and clears the rest after each transaction. */
extern volatile sig_atomic_t fence_room_work;
extern struct room_transaction {
    volatile sig_atomic_t is_used;
    int64_t taken[ROOM_USES];
    int64_t most_room[ROOM_USES];
    int64_t found[LEASE_ROOMS_MAX]; /* as in struct room_standby */
} fence_room_transaction;

/* Large transactions fail, or did a moment ago: each write is worth a look. */
extern volatile bool *fence_room_is_short;

/* Of the file `fd`, or of the data and the WAL for -1. `unseen` bytes will be taken on each disk,
 * and no figure has them yet. Safe in a signal handler, as are the next two. */
struct room_verdict fence_room_judge(enum room_use use, int fd, int64_t unseen);
int64_t fence_room_reserve(void); /* in the last verdict */
bool fence_room_is_vacuum(void);

/* ERROR 53100 if the disk of the data is nearly out of inodes. */
void fence_room_require_inodes(void);

/* Files have grown in a way that the standbys will repeat. */
void fence_room_count_growth(int64_t bytes);

/* ERROR 53100; and the same words for an error that is on its way. */
void fence_room_fail(const struct room_verdict *verdict);
void fence_room_reword(ErrorData *report, const struct room_verdict *verdict);

/* Notes for the agent that a statement has failed for room, if `report` says so. */
void fence_room_note(const ErrorData *report);

/* For the agent, and for sessions that write too little to look by themselves. It may block. */
void fence_room_survey(void);

void fence_init_room(bool sees_files);

#pragma GCC visibility pop

#endif
