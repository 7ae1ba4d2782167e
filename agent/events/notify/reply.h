/*
 * reply.h - what curl prints for a request of request.h: the receiver's answer, and then a line
 * with curl's exit status and the receiver's status.
 *
 * Memory: plain data; it begins zeroed, but for its receiver.
 */
#ifndef HA_EVENTS_NOTIFY_REPLY_H
#define HA_EVENTS_NOTIFY_REPLY_H

#include "agent/events/notify/receiver.h"

#define REPLY_FAULT_MAX 220
#define REPLY_TEXT_MAX 600

struct reply {
    const struct receiver *receiver;
    char answer[REPLY_TEXT_MAX]; /* the beginning of the body, or a mail server's refusals */
    char last_line[REPLY_TEXT_MAX];
};

void reply_take_line(struct reply *reply, const char *line);

/* False with the cause and the receiver's answer, but without any word of the URL. */
bool reply_is_good(const struct reply *reply, char fault[REPLY_FAULT_MAX]);

#endif
