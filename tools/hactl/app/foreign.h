/*
 * foreign.h - what is to be done with each item of another server's dump.
 *
 * No right depends on these verdicts: whatever is run, runs as the application.
 *
 * Pure. Memory: the caller's.
 */
#ifndef HA_HACTL_APP_FOREIGN_H
#define HA_HACTL_APP_FOREIGN_H

#include "base/err.h"
#include "tools/hactl/app/script.h"

enum foreign_verdict {
    FOREIGN_LEAVE_OUT, /* also with an error */
    FOREIGN_NAME,      /* it is left out, and the user is told */
    FOREIGN_RUN,
    FOREIGN_TRY, /* the new database may have that already, or may not know or allow it */
    FOREIGN_EXTENSION,
};

/* The caller sets the first. */
struct foreign {
    int own_major;
    bool has_heading;
    bool has_entry; /* before the first one stands what pg_dump --clean drops */
};

enum foreign_verdict
foreign_judge(struct foreign *dump, enum script_item item, const char *text, struct err *err);

#endif
