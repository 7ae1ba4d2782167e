/*
 * typed_time.h - a moment as people type it, for every option that takes one.
 *
 *     2027-01-31 14:29:59.5   yesterday 14:30   14:30   10 minutes ago   +2h   now
 *
 * A zone may follow a time of day: Z, +01:00, CET or Europe/Madrid. Without one, the time is in the
 * local zone. That is the first of: TZ, unless it has the stack's default Etc/UTC; HACTL_TZ; and
 * the zone of this process. An abbreviation that the local zone uses means that zone's offset.
 * A time that a change of the clocks skips or repeats is refused.
 *
 * Threads: none may run, because the zone of the process changes for a moment.
 */
#ifndef HA_HACTL_TYPED_TIME_H
#define HA_HACTL_TYPED_TIME_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

/* Where a time of day without a date lies. */
enum typed_side { TYPED_PAST = -1, TYPED_FUTURE = 1 };

struct typed_time {
    int64_t at_s;      /* a fraction is rounded up */
    char exact[48];    /* as timestamp_parse() reads it, with the fraction and an offset */
    char spoken[96];   /* "2027-01-31 14:29:59 CET (UTC+01:00)" */
    char distance[48]; /* "2 hours 5 minutes ago", "3 days from now" */
};

/* The caller puts the option and the text before `err`. */
int typed_time_read(const char *text,
                    enum typed_side side,
                    int64_t now_s,
                    struct typed_time *out,
                    struct err *err) HA_MUST_CHECK;

/* Whether this machine has a time zone with that name, such as Europe/Madrid or UTC. */
bool typed_time_knows_zone(const char *name);

#endif
