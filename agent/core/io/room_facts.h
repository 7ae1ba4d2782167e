/*
 * room_facts.h - what a server says of room on the disks and of its sessions, as plain data.
 */
#ifndef HA_CORE_ROOM_FACTS_H
#define HA_CORE_ROOM_FACTS_H

#include <stdbool.h>
#include <stdint.h>

#define ROOM_NAME_MAX 40
#define ROOM_DIRECTORY_MAX 200

/* What HA_STATEMENT_RESERVE means for a primary's statements now (base/reserve.h). */
enum room_stage {
    ROOM_PLENTY = 0, /* or there is no reserve */
    ROOM_LEAN,
    ROOM_NO_LARGE,
    ROOM_NO_ROWS,
    ROOM_UNWATCHED, /* the module cannot see files grow */
    ROOM_UNCLEAR,   /* what a later version says; never sent */
};

/* Not said: all zero. */
struct room_facts {
    uint8_t stage;   /* enum room_stage */
    uint8_t fullest; /* whose disk decides that: 1 + a slot of the state's members; 0 = the own */
    bool has_failed; /* lately a statement has failed for want of room */
    char failed_in[ROOM_NAME_MAX]; /* its database; "" = not known */
    bool is_full;                  /* a standby that is not started again until it has room */
    bool needs_checkpoint; /* a standby is short of space, and has WAL that it could remove */

    /* CREATE TABLESPACE waits to hear whether the standbys have this directory; 0 = none does. */
    uint32_t question;
    char directory[ROOM_DIRECTORY_MAX];

    uint32_t n_sessions; /* of the role that has the most */
    char busiest_role[ROOM_NAME_MAX];
};

#endif
