/*
 * api_warnings.h - the warnings of this member's outlook: code, fields, words and command.
 */
#ifndef HA_API_WARNINGS_H
#define HA_API_WARNINGS_H

#include <jansson.h>

struct picture;

/* A new list of entries for the status' "drift". */
json_t *api_warnings_json(const struct picture *p);

#endif
