/*
 * api_changes.h - what is left of a change of members, for the status and for whoever waits.
 */
#ifndef HA_API_CHANGES_H
#define HA_API_CHANGES_H

#include <jansson.h>

#include "agent/api/api_picture.h"

/* Appends entries in the form of the drift, each marked with "is_member_change". */
void api_changes_append(json_t *list, const struct picture *p);

#endif
