/*
 * messages.h - what a client's bytes may make a session do, judged before PostgreSQL parses them.
 */
#ifndef HA_FENCE_MESSAGES_H
#define HA_FENCE_MESSAGES_H

#include <stddef.h>

enum {
    MESSAGES_READ = 1,    /* a statement may take a snapshot, and show data */
    MESSAGES_CONTROL = 2, /* one may begin or end a transaction, or change a setting */
};

/* Both bits for whatever is not understood, such as a part of a message. */
unsigned fence_messages_judge(const char *bytes, size_t len);

/* Bytes have arrived that nobody has judged. */
void fence_messages_miss(void);

#endif
