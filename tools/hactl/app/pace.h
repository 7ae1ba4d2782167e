/*
 * pace.h - lets a bulk job wait for the standbys, so that other applications can keep reading.
 *
 * A read on a standby waits until that standby has replayed the latest commit, and the gateways
 * take a standby out of use when it is far behind. So a job calls pace_wait() between its pieces.
 *
 * A wait ends when the standby has replayed a position that was fixed at its start, or when the
 * standby's time is used up. Waiting does not shorten a standby's distance, so only the lag that
 * exceeds its usual one counts.
 */
#ifndef HA_HACTL_APP_PACE_H
#define HA_HACTL_APP_PACE_H

#include "tools/hactl/app/sql.h"

#define PACE_STANDBYS_MAX 16

/* Begins zeroed. */
struct pace {
    int64_t looked_ms;
    struct pace_standby {
        int64_t pid; /* of its WAL sender; 0 = this entry is free */
        int64_t seen_ms;
        int64_t usual_lag_ms; /* the length of the last wait, or the lowest lag since then */
        bool is_given_up;     /* until it has caught up by itself */
        bool is_named;
    } standbys[PACE_STANDBYS_MAX];
};

/* `primary` is an idle session of a superuser. It may be called very often. A standby that is down
 * does not delay the job. One that is stuck or delayed does so once, for three seconds. A wait of
 * more than a second is reported on standard error. */
void pace_wait(struct pace *pace, const struct sql *primary);

bool pace_has_standbys(const struct sql *primary);

/* Runs each value that `in` answers as a statement of its own, and ignores their errors. */
void pace_run_each(const struct sql *in, const struct sql *primary, const char *query);

#endif
