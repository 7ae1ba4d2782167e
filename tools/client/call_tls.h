/*
 * call_tls.h - whom a call to an agent trusts, and which certificate it shows.
 */
#ifndef HA_CLIENT_CALL_TLS_H
#define HA_CLIENT_CALL_TLS_H

#include <curl/curl.h>
#include <stdbool.h>

#include "tools/client/call.h"

/* With `verifies`, the other side must have an agent's certificate of the configuration's CA file,
 * or without one, of `ca` (PEM, copied). Otherwise the connection is not used a second time. */
void call_tls_set(CURL *curl, const struct caller_config *config, const char *ca, bool verifies);

#endif
