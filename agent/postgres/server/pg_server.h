/*
 * pg_server.h - operations on the server itself: start, follow, promote, checkpoint, stop, reload.
 *
 * Functions of the table of operations (postgres.c).
 */
#ifndef HA_POSTGRES_PG_SERVER_H
#define HA_POSTGRES_PG_SERVER_H

#include "base/err.h"

struct postgres;

void pg_server_init(struct postgres *pg);
void pg_server_free(struct postgres *pg);

int pg_server_start(struct postgres *pg, struct err *err) HA_MUST_CHECK;
void pg_server_started_primary(struct postgres *pg);
void pg_server_started_standby(struct postgres *pg);
int pg_server_follow(struct postgres *pg, struct err *err) HA_MUST_CHECK;
void pg_server_followed(struct postgres *pg);
int pg_server_promote(struct postgres *pg, struct err *err) HA_MUST_CHECK;
void pg_server_promoted(struct postgres *pg);
int pg_server_checkpoint(struct postgres *pg, struct err *err) HA_MUST_CHECK;
int pg_server_reload(struct postgres *pg, struct err *err) HA_MUST_CHECK;

#endif
