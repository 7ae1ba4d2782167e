/*
 * reading.h - a read-only server that an operator uses for a while: kept data, or open backups.
 */
#ifndef HA_HABACKUP_READING_H
#define HA_HABACKUP_READING_H

#include "tools/habackup/bootstrap/recovery.h"

/* After recovery_read(). Prints a line of JSON that tells the agent how to log in, with `said` as
 * its "text". Returns when the server has ended, or has had no session for `idle_s`; 0 = never. */
int reading_serve(struct recovery *r, unsigned idle_s, struct err *said) HA_MUST_CHECK;

#endif
