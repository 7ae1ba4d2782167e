/*
 * reign_cause.h - why a reign began, as far as a program must know it.
 *
 * Raft's log has room for one text, and members of 0.1.0 and 0.2.0 write and read these very words.
 * So the words are a stored format, like the numbers of commands, and must not be changed.
 */
#ifndef HA_STORE_REIGN_CAUSE_H
#define HA_STORE_REIGN_CAUSE_H

#include "store/state/state.h"

#define REIGN_STORED_HANDOVER "handover"
#define REIGN_STORED_PLANNED_STOP "planned shutdown of the primary"
#define REIGN_STORED_FORCED "forced, named dead:" /* the addresses follow */

enum reign_cause {
    REIGN_CAUSE_OTHER = 0,
    REIGN_CAUSE_PLANNED, /* the primary before has handed over, or was stopped in order */
    REIGN_CAUSE_FORCED,  /* the row of a forced recovery, just before that of its appointment */
};

enum reign_cause reign_cause_of(const struct reign_row *row);

#endif
