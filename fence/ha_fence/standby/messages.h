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

/* At the end of the login. */
void fence_messages_begin(void);

/* Takes all bytes of the client in their order, and judges the messages that end among them. Both
 * bits for whatever is not understood. */
unsigned fence_messages_judge(const char *bytes, size_t len);

#endif
