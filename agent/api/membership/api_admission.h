/*
 * api_admission.h - expelled addresses and false claims in /hawser/status.
 */
#ifndef HA_NET_API_ADMISSION_H
#define HA_NET_API_ADMISSION_H

#include "agent/api/api.h"
#include "agent/api/api_json.h"

/* Adds "expelled" where there are any, and lines to its "drift". */
void api_admission_put(json_t *status, const struct core *core);

#endif
