/*
 * pg_pooler_sql.h - what the gateways' roles and their lookup function are to be like, as SQL.
 *
 * Pure, but for the salt of a verifier. Each function adds to `sql`.
 */
#ifndef HA_POSTGRES_PG_POOLER_SQL_H
#define HA_POSTGRES_PG_POOLER_SQL_H

#include <stdbool.h>
#include <stddef.h>

#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"
#include "trust/secrets/pooler_login.h"

/* Of the one row that pg_pooler_sql_roles() answers. */
enum pg_pooler_column {
    PG_POOLER_REPAIRS = 0, /* statements */
    PG_POOLER_DROPS,       /* statements that may fail, and that nothing depends on */
    PG_POOLER_UNUSABLE,    /* for people: the roles that may log in, but have no SCRAM verifier */
    PG_POOLER_VERIFIER,    /* of the first login; the second follows */
};

void pg_pooler_sql_roles(struct pg_text *sql, const struct pooler_login *logins, size_t n);
/* From the answer to that. Adds nothing where all is right. */
void pg_pooler_sql_repair_roles(struct pg_text *sql,
                                const struct pooler_login *logins,
                                size_t n,
                                const struct pg_answer *seen);

/* A row for each database that takes connections, by OID: OID, name, may gateways connect. */
void pg_pooler_sql_databases(struct pg_text *sql);

/* A row if the function is right in the session's database. */
void pg_pooler_sql_lookup(struct pg_text *sql, const char *replication_user);
void pg_pooler_sql_repair_lookup(struct pg_text *sql, const char *replication_user);
void pg_pooler_sql_repair_connect(struct pg_text *sql, const char *database);

#endif
