/*
 * typed_time.h - a moment as people type it, for every option that takes one.
 *
 *     2027-01-31 14:29:59.5   yesterday 14:30   14:30   10 minutes ago   +2h   now
 *
 * A zone may follow a time of day: Z, +01:00, CET or Europe/Madrid. Without one, the time is in the
 * zone of this process. A time that a change of the clocks skips or repeats is refused.
 *
 * Threads: none may run, because the zone of the process changes for a moment.
 */
#ifndef HA_HACTL_TYPED_TIME_H
#define HA_HACTL_TYPED_TIME_H

#include <stdint.h>

#include "base/err.h"

/* Where a time of day without a date lies. */
enum typed_side { TYPED_PAST = -1, TYPED_FUTURE = 1 };

struct typed_time {
    int64_t at_s;    /* a fraction is rounded up */
    char exact[48];  /* as timestamp_parse() reads it, with the fraction and an offset */
    char spoken[96]; /* "2027-01-31 14:29:59 CET (UTC+01:00)" */
};

/* The caller puts the option and the text before `err`. */
int typed_time_read(const char *text,
                    enum typed_side side,
                    int64_t now_s,
                    struct typed_time *out,
                    struct err *err) HA_MUST_CHECK;

#endif
