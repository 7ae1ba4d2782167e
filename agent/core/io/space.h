/*
 * space.h - is a disk about to be full? One judgement for PGDATA and for the state directory.
 *
 * Clock:  passed in.
 * Memory: plain data.
 * Errors: none; every input is a valid input.
 */
#ifndef HA_CORE_SPACE_H
#define HA_CORE_SPACE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/mono.h"

/* With fewer inodes a disk is as good as full: a checkpoint or a new WAL segment needs some. */
#define SPACE_INODES_LEAST 16

struct space {
    struct mono at; /* of the newest observation; {0} = none yet */
    uint64_t free_bytes;
    bool is_low;
};

/* Takes an observation. `reserve` = bytes that should stay free, 0 = not watched. */
void space_note(struct space *space, uint64_t free_bytes, uint64_t reserve, struct mono now);

/* After space_note(), of a disk that has space but takes no new file. */
void space_note_no_inodes(struct space *space, uint64_t reserve);

#endif
