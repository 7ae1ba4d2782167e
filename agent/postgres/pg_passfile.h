/*
 * pg_passfile.h - the replication role's password, as a file for libpq: it never stands in a
 * command line or in a setting.
 *
 * A role has one password, and while it is rotated nobody can know which generation another server
 * has at this moment. So the agent's sessions try both, and the files get the one that was taken.
 */
#ifndef HA_POSTGRES_PG_PASSFILE_H
#define HA_POSTGRES_PG_PASSFILE_H

#include "base/err.h"

struct pg_spare;
struct postgres;

int pg_passfile_write(struct postgres *pg, const char *path, struct err *err) HA_MUST_CHECK;

/* For the configuration of a session that names one of the files. */
const struct pg_spare *pg_passfile_spare(const struct postgres *pg);

/* The passwords of the configuration have changed. */
void pg_passfile_renew(struct postgres *pg);

/* As a part: see pg_parts.h. */
int pg_passfile_open(struct postgres *pg, struct err *err) HA_MUST_CHECK;
void pg_passfile_close(struct postgres *pg);
void pg_passfile_free(struct postgres *pg);

#endif
