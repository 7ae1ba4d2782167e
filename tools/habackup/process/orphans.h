/*
 * orphans.h - the processes that have outlived the program which started them.
 *
 * pgBackRest fetches WAL ahead in a daemon, which would write into a directory that was removed.
 */
#ifndef HA_HABACKUP_ORPHANS_H
#define HA_HABACKUP_ORPHANS_H

#include <sys/types.h>

/* From now on they become children of this process. */
void orphans_adopt(void);

/* Reaps the children that have ended, but not `own`. */
void orphans_reap(pid_t own);

/* Ends and reaps all children but `own`, and their descendants. */
void orphans_end(pid_t own);

/* Tells all children to end at once, and waits for none. Any thread may call this. */
void orphans_signal_all(void);

#endif
