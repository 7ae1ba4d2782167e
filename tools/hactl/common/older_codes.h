/*
 * older_codes.h - gives the answers of agents of 0.1.0 and 0.2.0 the codes that hactl decides by.
 *
 * Those agents send sentences only. Their wording cannot change any more, so this is the one place
 * that may read it. The file goes when an update from 0.2.0 is no longer supported.
 */
#ifndef HA_TOOLS_HACTL_OLDER_CODES_H
#define HA_TOOLS_HACTL_OLDER_CODES_H

#include <jansson.h>

/* Changes nothing in the answer of an agent that sends codes. `answer` may be NULL. */
void older_add_codes(json_t *answer);

#endif
