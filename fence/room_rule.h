/*
 * room_rule.h - may a statement take more of the disks? The one decision behind S6 (decision 56).
 *
 * Pure, and so safe in a signal handler. All amounts are bytes.
 */
#ifndef HA_FENCE_ROOM_RULE_H
#define HA_FENCE_ROOM_RULE_H

#include <stdbool.h>
#include <stdint.h>

#include "fence/lease_layout.h"

#define ROOM_OWN_DISK (-1)

struct room_standby {
    int64_t measured; /* free then; 0 = not known */
    int64_t coming;   /* what the primary has written since, and the standby will write too */
    bool is_synchronous;
    int64_t found; /* the most free space that the claim's transaction has seen there */
};

struct room_disks {
    int64_t reserve;   /* 0 = none, or the own disk is not known */
    int64_t own;       /* free */
    uint32_t n_needed; /* commits stop unless so many of the synchronous standbys run */
    struct room_standby standbys[LEASE_ROOMS_MAX];
};

/* The room that the last three take comes back soon, so they may borrow from the reserve. */
enum room_use {
    ROOM_BEGINS,         /* a statement that changes rows is about to begin */
    ROOM_GROWS,          /* a table, an index or a database gets larger */
    ROOM_GROWS_UNLOGGED, /* the same for a temporary or unlogged table or index */
    ROOM_REWRITES,       /* a copy that replaces a larger original gets larger */
    ROOM_SPILLS,         /* a temporary file gets larger, or such a copy of an unlogged table */
    ROOM_LOGS,           /* WAL was written */
    ROOM_USES,
};

struct room_claim {
    enum room_use use;
    int64_t taken;      /* by this transaction for this use */
    int64_t most_room;  /* the largest `room` of its earlier verdicts on this use; 0 = none */
    int64_t replicated; /* the WAL and the growth of files that it has caused on each standby */
};

struct room_verdict {
    bool fails;
    int disk;     /* the fullest one that counts: the index of a standby, or ROOM_OWN_DISK */
    int64_t room; /* of that disk */
    int64_t line; /* what the claim must leave there */
};

struct room_verdict room_judge(const struct room_disks *disks, const struct room_claim *claim);

#endif
