#include "agent/core/io/space.h"

#define FORECAST_S 3 /* so soon full at the present pace is low */

static uint64_t
fill_per_s(const struct space *space, uint64_t free_bytes, struct mono now)
{
    const int64_t for_ms = mono_sub(now, space->at);

    if (space->at.ms == 0 || for_ms <= 0 || free_bytes >= space->free_bytes) {
        return 0;
    }
    return (space->free_bytes - free_bytes) * 1000 / (uint64_t)for_ms;
}

/* Low until thrice the room is there again: a border is crossed once, and the ballast's room that
 * was given back is no recovery. */
void
space_note(struct space *space, uint64_t free_bytes, uint64_t reserve, struct mono now)
{
    const uint64_t wanted = space->is_low ? 3 * reserve : reserve;

    space->fill_per_s = fill_per_s(space, free_bytes, now);
    space->is_low = reserve != 0 && free_bytes < wanted + FORECAST_S * space->fill_per_s;
    space->free_bytes = free_bytes;
    space->at = now;
}

void
space_note_no_inodes(struct space *space, uint64_t reserve)
{
    space->is_low = reserve != 0;
}
