/*
 * greeting.h - the question to /hawser/ca, and the check of its answer.
 *
 * Memory: the texts of a greeting point into the JSON that it was read from.
 */
#ifndef HA_TOOLS_CLIENT_GREETING_H
#define HA_TOOLS_CLIENT_GREETING_H

#include <jansson.h>

#include "trust/requests/http_auth.h"

#define GREETING_TARGET_MAX (64 + HTTP_AUTH_KEYS_MAX * HTTP_AUTH_ID_SIZE)

void
greeting_target(const struct http_keys *keys, const char *nonce, char out[GREETING_TARGET_MAX]);

/* HA_OK: proven by `*key`. HA_ENOTFOUND: the agent says that it knows none of the keys. */
int greeting_read(const struct http_keys *keys,
                  const char *nonce,
                  const json_t *json,
                  struct http_greeting *out,
                  const struct http_key **key,
                  struct err *err) HA_MUST_CHECK;

/* False when the URL's host is an address, not of loopback, and another one than the agent's. */
bool greeting_fits_url(const struct http_greeting *greeting, const char *url);

#endif
