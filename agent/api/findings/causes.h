/*
 * causes.h - a cause hides its consequences, so that one incident is one entry and one message.
 *
 * A finding is a consequence if its row in kinds.def names the other's code, both are about the
 * same machine or about none, and it has not begun long before the other. A consequence stays in
 * the list, with the key "cause". One that outlasts its cause gets "uncovered_ms", and its time
 * until a message begins anew, because most consequences end a little after their cause.
 */
#ifndef HA_API_CAUSES_H
#define HA_API_CAUSES_H

#include <jansson.h>
#include <stdint.h>

/* Takes into `finding` what the last round or another agent has `known` of it; that may be NULL. */
void causes_recall(json_t *finding, const json_t *known, int64_t now_ms);

/* The findings have their times and their mutes. */
void causes_mark(json_t *findings);

#endif
