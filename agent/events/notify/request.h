/*
 * request.h - the request that curl sends to a receiver, in that receiver's format.
 *
 * curl gets the request on its standard input, because every process can read a command line.
 */
#ifndef HA_EVENTS_NOTIFY_REQUEST_H
#define HA_EVENTS_NOTIFY_REQUEST_H

#include <jansson.h>

#include "agent/events/notify/reply.h"
#include "agent/events/webhook.h"

struct request_context {
    const struct webhook *signer; /* has the key for FORMAT_JSON */
    const char *id;               /* letters, digits and hyphens; the same when it is tried again */
    uint64_t now_s;
    unsigned timeout_ms;
};

/* The text for `curl --config -`. `news` is as in message.h. The caller frees the text. */
char *request_make(const struct receiver *r, const json_t *news, const struct request_context *c);

/* So many times the usual timeout this receiver gets. */
unsigned request_patience(const struct receiver *r);

#endif
