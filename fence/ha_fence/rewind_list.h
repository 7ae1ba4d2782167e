/*
 * rewind_list.h - pg_rewind is not shown the WAL segments that its target has no use for.
 */
#ifndef HA_FENCE_REWIND_LIST_H
#define HA_FENCE_REWIND_LIST_H

/* For a session of the replication role, at its login. */
void fence_shorten_rewind_list(void);

#endif
