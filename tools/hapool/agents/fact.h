/*
 * fact.h - what one agent's /hawser/status means for a gateway.
 *
 * An agent can be of another version. A key that is not there, and a text that is not known, say
 * nothing: a gateway leads nobody anywhere because of them, and takes nobody away.
 */
#ifndef HA_HAPOOL_AGENTS_FACT_H
#define HA_HAPOOL_AGENTS_FACT_H

#include <jansson.h>

#include "tools/hapool/hapool.h"

/* All but `reach` and the hold. False when it names no reign; `picture` may be NULL. */
bool hapool_fact_read(const struct hapool_config *config,
                      const json_t *picture,
                      struct hapool_fact *out);

/* An IPv4 or IPv6 address: any other text would be written into a pooler's file or a URL. */
bool hapool_is_address(const char *text);

#endif
