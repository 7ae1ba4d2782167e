/*
 * api_settings.h - what a member's status says of PostgreSQL's settings, for the pages.
 */
#ifndef HA_NET_API_SETTINGS_H
#define HA_NET_API_SETTINGS_H

#include <jansson.h>

#include "agent/api/api.h"

#define SETTINGS_FAULT_MAX 160

/* What is wrong with a server's settings, with the number of its rule; "" when nothing is. */
void api_settings_say_fault(const struct pg_settings_facts *facts, char out[SETTINGS_FAULT_MAX]);

/* Adds "settings" to a member of /hawser/status, unless nothing is known. */
void api_settings_put(json_t *member, const struct pg_settings_facts *facts);

/* Adds Patroni's "pending_restart", if one is. */
void api_settings_put_pending(json_t *object, const struct pg_settings_facts *facts);

#endif
