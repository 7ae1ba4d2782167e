/*
 * schedule_change.h - a request to schedule something or to flush it, and its answer.
 *
 * Patroni's requests and POST /hawser/schedule end up here alike. Pure, like api.h.
 */
#ifndef HA_NET_SCHEDULE_CHANGE_H
#define HA_NET_SCHEDULE_CHANGE_H

#include "agent/api/schedule/schedule.h"
#include "base/reason.h"

struct schedule_change {
    enum { SCHEDULE_NO_CHANGE = 0, SCHEDULE_ADD, SCHEDULE_REPLACE, SCHEDULE_FLUSH } kind;
    bool is_plain; /* it is answered with a sentence, as by Patroni, and not with JSON */
    struct schedule schedule;
};

/* What a request says. Members are names or addresses; all but `at` may be NULL. */
struct schedule_asked {
    enum schedule_action action;
    const char *at;
    const char *member;
    const char *candidate;
    const json_t *conditions; /* an object for conditions_read() */
    bool replaces;            /* one that waits in its place; else that is a conflict */
};

/* Fills all of `out` but is_plain, which it goes by. False: `refusal` is the answer. */
bool schedule_change_read(const struct picture *p,
                          const struct schedule_asked *asked,
                          struct schedule_change *out,
                          struct api_answer *refusal) HA_MUST_CHECK;

/* Removes the switchover, or the restart of the member at `address`. */
struct schedule_change schedule_change_flush(enum schedule_action action, const char *address);

/* Reads a request for SCHEDULE_PATH. False: `refusal` is the answer. */
bool schedule_change_parse(const struct api_view *view,
                           const struct http_request *request,
                           struct schedule_change *out,
                           struct api_answer *refusal) HA_MUST_CHECK;

/*
 * Makes the change in `doc`, a copy of the view's document. False: nothing is to be proposed, and
 * `out` is the answer. `was_proposed`: an earlier try may have succeeded.
 */
bool schedule_change_make(const struct api_view *view,
                          const struct schedule_change *change,
                          bool was_proposed,
                          struct document *doc,
                          struct api_answer *out) HA_MUST_CHECK;

/* The answer when the change has been committed. */
void schedule_change_done(const struct schedule_change *change, struct api_answer *out);

/* Any other answer, in the form that the client expects. */
void schedule_change_refuse(const struct schedule_change *change,
                            int status,
                            enum reason reason,
                            const char *text,
                            struct api_answer *out);

#endif
