/*
 * api_advice.h - the core's advice and ranking as JSON.
 *
 * Each JSON is a new reference.
 */
#ifndef HA_API_ADVICE_H
#define HA_API_ADVICE_H

#include <jansson.h>

#include "agent/api/api_picture.h"

/* Null while there is nothing to advise. */
json_t *api_advice_json(const struct picture *picture);

/* The whole message of that member's last operation on PostgreSQL, if it has failed; else "". */
const char *api_last_failure(const struct picture *picture, const struct picture_member *m);

/* The fault that has ended the agent of that silent member, if it could still say so; else "". */
const char *api_last_words(const struct picture *picture, const char *address);

/* Puts the text, with the whole of each member's cause that its status has cut. */
void api_put_cause(json_t *o, const char *key, const struct picture *p, const char *text);

/* Adds "failover_rank" and "switchover_rank" to the object of a member that has them. */
void api_ranks_put(json_t *member, const struct core *core, uint64_t id);

#endif
