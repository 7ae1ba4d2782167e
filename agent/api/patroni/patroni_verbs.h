/*
 * patroni_verbs.h - Patroni's requests: /switchover, /failover, /restart, /reload, /reinitialize.
 *
 * Each becomes the event that the request below /hawser of the same meaning becomes. What is
 * Patroni's is the body, the conditions that are checked first, and the answer. Pure, like api.h.
 */
#ifndef HA_NET_PATRONI_VERBS_H
#define HA_NET_PATRONI_VERBS_H

#include "agent/api/api.h"
#include "agent/api/schedule/schedule_change.h"

/* A switchover is answered by then, before the HTTP server would say 504. */
#define PATRONI_SWITCHOVER_MS 50000

enum patroni_verb {
    PATRONI_NONE = 0,
    PATRONI_SWITCHOVER,
    PATRONI_FAILOVER,
    PATRONI_RESTART,
    PATRONI_RELOAD,
    PATRONI_REINITIALIZE,
    PATRONI_PAUSE, /* through /config */
};

/* What has to be remembered of a request until it is answered. */
struct patroni_asked {
    enum patroni_verb verb;
    bool is_pause;    /* PATRONI_PAUSE: not its end */
    bool is_declared; /* the candidate is declared: patroni_verb_follow() has the answer */
    char candidate[HA_ADDRESS_MAX];
    uint64_t holder; /* these three as they were when the request came */
    uint64_t reign;
    uint64_t generation;
    struct mono deadline;
    struct schedule_change change; /* unless it is SCHEDULE_NO_CHANGE, this replaces the event */
};

/* As api_parse_request(), for an admitted change whose path is a verb. */
bool patroni_verb_read(const struct api_view *view,
                       const struct http_request *request,
                       struct event *event,
                       struct patroni_asked *asked,
                       struct api_answer *refusal) HA_MUST_CHECK;

/* Takes the core's reply. True: `out` is the answer. False: it has to be waited for. */
bool patroni_verb_reply(const struct api_view *view,
                        struct patroni_asked *asked,
                        int rc,
                        const char *text,
                        struct api_answer *out) HA_MUST_CHECK;

/* True, with the answer, when the switchover has ended or PATRONI_SWITCHOVER_MS have passed. */
bool patroni_verb_follow(const struct api_view *view,
                         const struct patroni_asked *asked,
                         struct api_answer *out) HA_MUST_CHECK;

#endif
