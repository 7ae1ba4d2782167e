/*
 * api_conditions.h - what must hold before a switchover or a restart that somebody has asked for.
 *
 * Requests that are carried out at once and scheduled ones are judged alike. Pure, like api.h.
 */
#ifndef HA_NET_API_CONDITIONS_H
#define HA_NET_API_CONDITIONS_H

#include <jansson.h>

#include "agent/api/api_picture.h"
#include "base/err.h"

/* A restart happens only if all of these hold. Zeroed, it has no condition. */
struct restart_conditions {
    char role[8];    /* "primary", "replica" or "" */
    char version[9]; /* the server is older than this; "" = any */
    bool is_pending; /* a setting waits for a restart */
};

/* By name or address. NULL also for a name that two members have. */
const struct picture_member *conditions_member(const struct picture *p, const char *who);

/* Why that member could not take over now, or NULL. */
const char *conditions_why_no_candidate(const struct picture *p, const struct picture_member *m);

/* Of those that could, the one with the highest priority, and then the most WAL; or NULL. */
const struct picture_member *conditions_best_candidate(const struct picture *p);

/* Reads Patroni's keys role, postgres_version and restart_pending. HA_EINVAL names the key. */
int conditions_read(const json_t *object,
                    struct restart_conditions *out,
                    struct err *err) HA_MUST_CHECK;

/* Adds those keys to an object. */
void conditions_put(json_t *object, const struct restart_conditions *conditions);

/*
 * Judges this member's server. HA_EREFUSED: a condition does not hold. HA_EBUSY: that is not known
 * yet. A server that does not run passes, because the core has the better refusal for it.
 */
int conditions_judge(const struct api_view *view,
                     const struct restart_conditions *conditions,
                     struct err *err) HA_MUST_CHECK;

#endif
