/*
 * admission.h - a gateway's client is admitted by the same rules as a direct one.
 */
#ifndef HA_FENCE_ADMISSION_H
#define HA_FENCE_ADMISSION_H

#include <stdbool.h>
#include <stdint.h>

void fence_init_admission(void);

/* Call it after all other checks of a login. libpq repeats a refused login without TLS, and the
 * second attempt must fail for the same reason as the first. */
void fence_init_tls_check(void);

/* This session only looks up a verifier for Pgpool-II. */
bool fence_is_gateway_lookup(void);

/* The last time at which the server may have got other rules of access, as a TimestampTz. */
int64_t fence_rules_changed_at(void);

#endif
