/*
 * pg_owned.h - has the agent's settings count, whatever else is written in a data directory.
 *
 * postgresql.conf ends with a line that includes the agent's file, and settings that the agent owns
 * are taken out of postgresql.auto.conf, which would win over it. A postgresql.conf that is mounted
 * cannot be changed: then the server starts with a file that includes first it, then the agent's.
 */
#ifndef HA_POSTGRES_PG_OWNED_H
#define HA_POSTGRES_PG_OWNED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct pg_user_conf;
struct postgres;

/* Tells one state of a file from the next. */
struct pg_file_mark {
    uint64_t ino;
    uint64_t size;
    int64_t s;
    int64_t ns;
};

struct pg_owned {
    struct pg_file_mark judged[2]; /* postgresql.conf, postgresql.auto.conf: as looked at last */
};

/* First of all before `postgres` runs on PGDATA: looks at its configuration files. */
int pg_owned_prepare(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* Include line and auto.conf of a data directory. */
int pg_owned_adapt(struct postgres *pg, const char *pgdata, struct err *err) HA_MUST_CHECK;

/* Takes settings that the agent owns out of postgresql.auto.conf. */
int pg_owned_scrub(struct postgres *pg, const char *pgdata, struct err *err) HA_MUST_CHECK;

/* Takes the settings of these names out of the postgresql.auto.conf of a running server. */
int
pg_owned_drop(struct postgres *pg, const struct pg_user_conf *names, struct err *err) HA_MUST_CHECK;

/* Has the agent's settings count in a running server, when one of its files has changed. */
void pg_owned_care(struct postgres *pg);

/* Writes again all that makes the agent's settings count, and has the server read it. */
void pg_owned_put_back(struct postgres *pg);

void pg_owned_init(struct postgres *pg);

#endif
