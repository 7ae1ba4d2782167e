/*
 * api_members.h - the body of POST /hawser/members.
 */
#ifndef HA_API_MEMBERS_H
#define HA_API_MEMBERS_H

#include <jansson.h>

#include "agent/api/api.h"

/* Fills out->request. False, with the refusal, for a list that the cluster would not take. */
bool api_members_parse(const struct state *state,
                       const json_t *body,
                       struct event *out,
                       struct api_answer *refusal);

#endif
