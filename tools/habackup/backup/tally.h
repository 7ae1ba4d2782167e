/*
 * tally.h - adds up the files that pgBackRest logs during a backup or a restore. Pure.
 */
#ifndef HA_HABACKUP_TALLY_H
#define HA_HABACKUP_TALLY_H

#include <stdbool.h>

/* All zero at the start of a run. */
struct tally {
    double done_bytes;
    double total_bytes;  /* an estimate, and never less than done_bytes; 0 = not known */
    double zeroed_bytes; /* of databases that are not restored; the other two leave them out */
    bool is_unreliable;  /* a line was not understood, so the sums are wrong from then on */
};

void tally_take_line(struct tally *tally, const char *line);

#endif
