/*
 * pg_dirs.h - the directories that the agent and PostgreSQL share: for its state, and for its
 * sockets.
 */
#ifndef HA_POSTGRES_PG_DIRS_H
#define HA_POSTGRES_PG_DIRS_H

#include <stdbool.h>

#include "base/err.h"

struct postgres;

/* Makes state and run directory as PostgreSQL needs them. Idempotent. */
int pg_dirs_prepare(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* True when PostgreSQL's user may do `mode` (R_OK, W_OK, X_OK or'ed) by the file's owner, group and
 * bits. */
bool pg_dirs_may_access(const struct postgres *pg, const char *path, int mode);

/* PostgreSQL refuses a PGDATA that others may use: it is closed to them, as the official image
 * does. */
void pg_dirs_close_data(struct postgres *pg);

/* HA_EREFUSED: PostgreSQL's user cannot pass a directory above PGDATA. */
int pg_dirs_check_above(const struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* Before a start: files in PGDATA that would hinder it are removed, or refused by their name. */
int pg_dirs_check_leftovers(struct postgres *pg, bool is_standby, struct err *err) HA_MUST_CHECK;

/* pg_rewind overwrites or removes the files at the top of a data directory, and gives up halfway at
 * one that it may not write. Those go beforehand. */
void pg_dirs_remove_unwritable(const struct postgres *pg, const char *data);

#endif
