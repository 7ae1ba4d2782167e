/*
 * pg_pooler.h - keeps what gateways log in with: their roles, and the function that tells them the
 * verifier of a client's role, in every database (decision 23).
 */
#ifndef HA_POSTGRES_PG_POOLER_H
#define HA_POSTGRES_PG_POOLER_H

#include <stddef.h>

#include "base/err.h"
#include "trust/secrets/pooler_login.h"

struct postgres;

/* See postgres_set_pooler(). */
void pg_pooler_set(struct postgres *pg, const struct pooler_login *logins, size_t n);

/* As a part: see pg_parts.h. */
void pg_pooler_init(struct postgres *pg);
void pg_pooler_start(struct postgres *pg);
void pg_pooler_on_look(struct postgres *pg);
void pg_pooler_stop(struct postgres *pg);
void pg_pooler_free(struct postgres *pg);

#endif
