/*
 * access_bypass.h - the rules of pg_hba.conf whose restriction by address a gateway defeats.
 *
 * For a client of a gateway, PostgreSQL sees the gateway's address. So a rule that rejects an
 * address does not reject that client. And if the rules admit only some addresses, among them a
 * gateway's, they admit every client. A comment with ACCESS_DIRECT_COMMENT accepts that.
 *
 * `gateways` has the addresses from which a gateway may connect, with blanks between. Pure.
 */
#ifndef HA_POSTGRES_ACCESS_BYPASS_H
#define HA_POSTGRES_ACCESS_BYPASS_H

#include <stddef.h>

#include "base/err.h"

/* Writes the first such rule without its options, or "". */
void access_bypass_find(const char *rules, const char *gateways, char *out, size_t size);

/* HA_EINVAL with "line N: ..." for each such rule that was none in `before`. */
int access_bypass_judge(const char *before,
                        const char *rules,
                        const char *gateways,
                        struct err *err) HA_MUST_CHECK;

#endif
