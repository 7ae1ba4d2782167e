/*
 * conditions.h - what must hold before a switchover or a restart that somebody has asked for.
 *
 * Requests that are carried out at once and scheduled ones are judged alike.
 */
#ifndef HA_CORE_CONDITIONS_H
#define HA_CORE_CONDITIONS_H

#include "agent/core/view/picture.h"
#include "base/err.h"

#define SWITCHOVER_TEXT_MAX 640

/* A declaration of a primary whose end somebody waits for. */
struct switchover_asked {
    bool is_failover; /* only the words differ */
    const char *candidate;
    uint64_t holder; /* these three as they were before the declaration */
    uint64_t reign;
    uint64_t generation;
    bool is_overdue;
};

enum switchover_end {
    SWITCHOVER_PENDING = 0,
    SWITCHOVER_DONE,
    SWITCHOVER_TO_ANOTHER,
    SWITCHOVER_REPLACED, /* by a later declaration */
    SWITCHOVER_FAILED,   /* or it is overdue */
};

/* A restart happens only if all of these hold. Zeroed, it has no condition. */
struct restart_conditions {
    char role[8];    /* "primary", "replica" or "" */
    char version[9]; /* the server is older than this; "" = any */
    bool is_pending; /* a setting waits for a restart */
};

/* Why that member could not take over now, or NULL. */
const char *conditions_why_no_candidate(const struct picture *p, const struct picture_member *m);

/* The first of the ranking (candidate.h), if that member could take over now; or NULL. */
const struct picture_member *conditions_best_candidate(const struct picture *p);

/* How it has ended. Unless it is pending, `text` says so to a person. */
enum switchover_end switchover_follow(const struct picture *p,
                                      const struct switchover_asked *asked,
                                      char text[SWITCHOVER_TEXT_MAX]);

/* "15.4", or "9.6.1" as before version 10, as server_version_num has it; 0 for any other text. */
uint32_t conditions_version(const char *text);

/*
 * Judges this member's server, whose server_version_num is `running` (0 = unknown). HA_EREFUSED: a
 * condition does not hold. HA_EBUSY: that is not known yet. A server that does not run passes,
 * because the restart itself has the better refusal for it.
 */
int conditions_judge(const struct core *core,
                     uint32_t running,
                     const struct restart_conditions *conditions,
                     struct err *err) HA_MUST_CHECK;

#endif
