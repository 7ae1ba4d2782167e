/*
 * timestamp.h - a point in time as ISO 8601 writes it, for the agent and for hactl.
 */
#ifndef HA_NET_TIMESTAMP_H
#define HA_NET_TIMESTAMP_H

#include <stdint.h>

#define TIMESTAMP_MAX 32

enum timestamp_kind {
    TIMESTAMP_INVALID = 0,
    TIMESTAMP_LOCAL, /* it names no time zone, and was read in that of this process */
    TIMESTAMP_ZONED,
};

/*
 * Reads "2027-01-31T03:00:00.5+01:00" as Unix seconds; a fraction is rounded up. A space may stand
 * for the T; the seconds and the zone (Z, UTC, +01, +0100, +01:00) may be left out. The year is
 * between 1970 and 2999. `out_s` is undefined for TIMESTAMP_INVALID.
 */
enum timestamp_kind timestamp_parse(const char *text, int64_t *out_s);

/* Writes "2027-01-31T02:00:00+00:00". */
void timestamp_format(int64_t unix_s, char out[TIMESTAMP_MAX]);

#endif
