#include "agent/core/io/space.h"

/* Low until thrice the room is there again: a border is crossed once, and the ballast's room that
 * was given back is no recovery. */
void
space_note(struct space *space, uint64_t free_bytes, uint64_t reserve, struct mono now)
{
    space->is_low = free_bytes < (space->is_low ? 3 * reserve : reserve);
    space->free_bytes = free_bytes;
    space->at = now;
}

void
space_note_no_inodes(struct space *space, uint64_t reserve)
{
    space->is_low = reserve != 0;
}
