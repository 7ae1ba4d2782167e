/*
 * admission.h - a gateway's client is admitted by the same rules as a direct one.
 */
#ifndef HA_FENCE_ADMISSION_H
#define HA_FENCE_ADMISSION_H

#include <stdbool.h>

void fence_init_admission(void);

/* Whether gateways log in as that role. The name may be NULL. */
bool fence_is_gateway_role(const char *name);

/* This session only looks up a verifier for Pgpool-II. */
bool fence_is_gateway_lookup(void);

#endif
