/*
 * pg_passfile.h - the replication role's password, as a file for libpq: it never stands in a
 * command line or in a setting.
 *
 * A role has one password, and while it is rotated nobody can know which generation another server
 * has at this moment. So the agent's sessions try both, and the files get the one that was taken.
 */
#ifndef HA_POSTGRES_PG_PASSFILE_H
#define HA_POSTGRES_PG_PASSFILE_H

#include "agent/postgres/sql/pg_query.h"
#include "base/err.h"

struct postgres;

int pg_passfile_write(struct postgres *pg, const char *path, struct err *err) HA_MUST_CHECK;

/* The configuration of a session of the replication role with the member at `host`, by the file
 * that this standby follows with. It borrows from `pg` and `host`. */
struct pg_session_config
pg_passfile_session(const struct postgres *pg, const char *host, unsigned connect_ms);

/* The passwords of the configuration have changed. */
void pg_passfile_renew(struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_passfile_open(struct postgres *pg);
void pg_passfile_close(struct postgres *pg);

#endif
