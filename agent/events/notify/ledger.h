/*
 * ledger.h - what one receiver has been told, and so what is news to it.
 *
 * Nothing is queued: the news is the difference between the findings and the ledger. Members share
 * their ledgers, so any of them can go on where another has stopped, and a receiver that was away
 * gets one message about the present instead of all that it has missed.
 *
 * Clock:  Unix time in ms, passed in.
 * Memory: a zeroed struct is an empty ledger.
 */
#ifndef HA_EVENTS_NOTIFY_LEDGER_H
#define HA_EVENTS_NOTIFY_LEDGER_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct ledger {
    int64_t version;
    json_t *told; /* by id: the finding, with "told_ms" */
    json_t *gone; /* by id: since when this agent no longer sees a finding that was told */
};

struct ledger_look {
    const json_t *findings;
    int64_t now_ms;
    /* False while the absence of a finding that was told proves nothing. */
    bool (*could_see)(const void *data, const json_t *finding);
    const void *data;
    /* Otherwise a finding with a "cause" makes no message due, and only goes along with one. */
    bool wants_consequences;
};

/* The lists "began", "lasting" and "ended" in a new object; NULL while nothing is due. */
json_t *ledger_news(struct ledger *ledger, const struct ledger_look *look);

/* That news has arrived. */
void ledger_enter(struct ledger *ledger, const json_t *news, int64_t now_ms);

json_t *ledger_json(const struct ledger *ledger);

/* Takes another member's ledger, or the disk's, if that is newer. True if it was. */
bool ledger_take(struct ledger *ledger, const json_t *said);

void ledger_free(struct ledger *ledger);

#endif
