/*
 * stranger.h - what is said of an agent of another version.
 *
 * Keys and texts that hactl does not know are ignored, what is missing is shown as "?". This is for
 * the rest: a request that the agent does not know, and an answer without what hactl goes by.
 */
#ifndef HA_TOOLS_STRANGER_H
#define HA_TOOLS_STRANGER_H

#include "tools/hactl/common/client.h"

/*
 * True when that is why the answer is of no use: then `out` has both versions and what to do. May
 * ask the agent for its version. `verb`: of hactl, that asked.
 */
bool stranger_say(const struct answer *answer, const char *verb, char *out, size_t size);

/* Why an answer is no picture, whatever the cause. The text is valid until the next call. */
const char *stranger_reason(const struct context *c, const struct answer *a);

/* True when the agent does not know what it was asked for. */
bool stranger_knows_not(const struct answer *answer);

#endif
