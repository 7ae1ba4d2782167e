/*
 * printable.h - nothing that came from the network may steer a terminal, or forge a line.
 *
 * Answers are cleaned where they arrive, so no verb has to think of it.
 */
#ifndef HA_TOOLS_HACTL_PRINTABLE_H
#define HA_TOOLS_HACTL_PRINTABLE_H

#include <jansson.h>

/* A deep copy with '?' for each control character in its texts and keys; NULL for NULL. */
json_t *printable_copy(json_t *json);

#endif
