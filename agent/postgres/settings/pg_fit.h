/*
 * pg_fit.h - holds the values that the server runs with against its machine and each other.
 */
#ifndef HA_POSTGRES_PG_FIT_H
#define HA_POSTGRES_PG_FIT_H

#include "agent/core/io/server_fit.h"

struct pg_user_conf;
struct postgres;

/* `list` is that of the pulse page, and `altered` has the settings of ALTER SYSTEM. */
void pg_fit_read(const struct postgres *pg,
                 const char *list,
                 size_t len,
                 const struct pg_user_conf *altered,
                 struct server_fit *out);

#endif
