/*
 * pooled_mark.h - how ha_fence knows a server connection that no client of PgBouncer has.
 */
#ifndef HA_FENCE_POOLED_MARK_H
#define HA_FENCE_POOLED_MARK_H

/* Each statement that PgBouncer sends for itself begins so. */
#define POOLED_MARK "/* in the pool */ "

#endif
