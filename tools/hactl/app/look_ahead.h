/*
 * look_ahead.h - reads a dump ahead for its roles, and then returns the same items in their order.
 *
 * A grant or a policy needs to know which role gets the objects of each owner, and that depends on
 * the statements after it (owners.h). pg_dump writes the rows before the grants, so the rest of
 * its output is small. In any other file, the look ends at the next COPY, or after 64 MB.
 */
#ifndef HA_HACTL_APP_LOOK_AHEAD_H
#define HA_HACTL_APP_LOOK_AHEAD_H

#include "tools/hactl/app/access.h"
#include "tools/hactl/app/foreign.h"

/* Begins zeroed. */
struct look_ahead {
    FILE *dump;
    FILE *kept; /* NULL unless items wait in it */
    long n_bytes;
    bool has_extension; /* one of these items creates one */
};

/* Begins with the runner's current statement. */
void look_ahead_read(struct look_ahead *ahead,
                     struct runner *r,
                     const struct foreign *dump,
                     struct access *access);

/* In place of runner_next(). */
enum script_item look_ahead_next(struct look_ahead *ahead, struct runner *r);

#endif
