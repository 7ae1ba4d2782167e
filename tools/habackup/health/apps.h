/*
 * apps.h - the step of a test restore that tries hactl app restore (tools/hactl/app/rehearsal.h).
 *
 * Its result never fails the test restore. A line of JSON tells the agent the names of the
 * databases that could not be loaded, in "unrestorable". Their errors only go to the log.
 */
#ifndef HA_HABACKUP_APPS_H
#define HA_HABACKUP_APPS_H

#include "tools/habackup/bootstrap/recovery.h"

struct apps {
    char failed[256]; /* names, separated by commas */
    bool has_more;    /* than that has space for */
    bool was_tried;
    bool is_incomplete; /* the member's own server did not say which libraries it loads */
};

/* For each batch, after the server of `r` was checked and stopped. */
void apps_try(struct apps *apps, struct recovery *r);

/* Prints nothing if the test has shown nothing, so that the last result stays. */
void apps_tell(const struct apps *apps);

#endif
