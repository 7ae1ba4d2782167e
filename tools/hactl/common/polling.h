/*
 * polling.h - asks the agents again and again, until a verb has seen enough or its time is over.
 *
 *     struct polling polling = {.change = ch, .every_ms = 100};
 *
 *     do {
 *         is_done = is_wanted(polling_ask_all(&polling, "/hawser/status"));
 *     } while (!is_done && polling_again(&polling));
 *     polling_end(&polling);
 *
 * Memory: the polling owns its answers, which last until its next question or polling_end().
 */
#ifndef HA_TOOLS_HACTL_POLLING_H
#define HA_TOOLS_HACTL_POLLING_H

#include "tools/hactl/common/change.h"

struct polling {
    const struct change *change;
    int64_t every_ms;
    int64_t until_ms;   /* 0 = that of the change, which may move meanwhile */
    bool is_open_ended; /* the time is over only where --timeout was given */
    struct answers answers;
};

/* Gets `path` from all agents. */
const struct answers *polling_ask_all(struct polling *polling, const char *path);

/* change_look() without patience: the newest picture, or NULL, which leaves no answers. */
const json_t *polling_look(struct polling *polling, struct change *ch);

bool polling_has_time(const struct polling *polling);

/* Pauses before the next try. False, without a pause, when the time is over. */
bool polling_again(const struct polling *polling);

/* Needed only after a question. */
void polling_end(struct polling *polling);

#endif
