/*
 * pg_find.h - everything that postgres_open() checks: names, paths, user, binaries, version,
 * owner of PGDATA. Changes nothing.
 */
#ifndef HA_POSTGRES_PG_FIND_H
#define HA_POSTGRES_PG_FIND_H

#include "agent/postgres/pg_limits.h"
#include "base/err.h"

struct postgres;

struct pg_paths {
    char bin_dir[PG_PATH_MAX];
    unsigned major;   /* of the programs there */
    char os_user[64]; /* name of config.uid */
    char os_home[PG_PATH_MAX];
    char settings[PG_PATH_MAX];
    char hba[PG_PATH_MAX];
    char ident[PG_PATH_MAX];
    char follow_passfile[PG_PATH_MAX];
    char clone_passfile[PG_PATH_MAX];
};

/* First the user that PostgreSQL runs as, and the names and passwords. */
int pg_find_user(struct postgres *pg, struct err *err) HA_MUST_CHECK;
/* Then all else; fills pg->paths. */
int pg_find_all(struct postgres *pg, struct err *err) HA_MUST_CHECK;

#endif
