/*
 * pg_reach.h - how another server is reached. The source of an import is no member: it may have
 * another port, a certificate that cannot be verified, or none (docs/install/import.md).
 */
#ifndef HA_POSTGRES_PG_REACH_H
#define HA_POSTGRES_PG_REACH_H

#include <stdbool.h>
#include <stdint.h>

struct postgres;

bool pg_reach_is_other_site(const struct postgres *pg, const char *host);

uint16_t pg_reach_port(const struct postgres *pg, const char *host);

/* "require" or "disable"; NULL = it is verified as a member is. */
const char *pg_reach_sslmode(const struct postgres *pg, const char *host);

#endif
