/*
 * timeline.h - which timeline a restore follows when the archive has more than one history.
 *
 * The highest number is not always the right one. A failover leaves WAL behind that was the truth
 * until then, and a standby that somebody promoted by hand archives a timeline that never was. The
 * times at which the files were archived tell them apart.
 */
#ifndef HA_HABACKUP_TIMELINE_H
#define HA_HABACKUP_TIMELINE_H

#include "tools/habackup/catalog/catalog.h"

/* `c` has the history of its newest timeline. HA_EREFUSED names the choices, if only the operator
 * can know. */
int timeline_choose(const struct catalog *c,
                    struct catalog_target target,
                    uint32_t *out,
                    struct err *err) HA_MUST_CHECK;

/* Fails with the timelines that the archive has, if this is none of them. */
int timeline_check(const struct catalog *c, uint32_t timeline, struct err *err) HA_MUST_CHECK;

#endif
