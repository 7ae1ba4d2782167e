/*
 * api_ca.h - GET /hawser/ca: the CAs that clients are to believe, and whom to sign requests for.
 *
 * With ?nonce=&key= the answer is proven by the first of those keys that the agent has. Only who
 * knows a key's id gets its HMAC, so that a stranger gets nothing to test guesses against.
 */
#ifndef HA_NET_API_CA_H
#define HA_NET_API_CA_H

#include "agent/api/api.h"
#include "trust/requests/http_auth.h"

/* The greeting's nonce is taken from the query. */
void api_ca(const struct http_keys *keys,
            struct http_greeting greeting,
            const char *query,
            struct api_answer *out);

#endif
