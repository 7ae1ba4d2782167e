/*
 * api_hold.h - gateways that hold their clients: /hawser/stream, /hawser/quiet, and their part of
 * /hawser/status.
 */
#ifndef HA_NET_API_HOLD_H
#define HA_NET_API_HOLD_H

#include <jansson.h>

#include "agent/api/api.h"

/* Adds "hold" and "poolers". */
void api_hold_put(json_t *status, const struct api_view *view);

/* Changes when a gateway has to hear of it before the next beat. Cheap: nothing is rendered. */
uint64_t api_hold_digest(const struct core *core);

/* The name in the query of GET /hawser/stream; "" when it has none. False: see `refusal`. */
bool api_hold_parse_name(const struct http_request *request,
                         char out[POOLER_NAME_MAX],
                         struct api_answer *refusal) HA_MUST_CHECK;

/* That query says that the gateway answers a notice. */
bool api_hold_takes_notice(const struct http_request *request);

/* The body of POST /hawser/quiet. False: see `refusal`. */
bool api_hold_parse_word(const struct http_request *request,
                         struct pooler_word *out,
                         struct api_answer *refusal) HA_MUST_CHECK;

#endif
