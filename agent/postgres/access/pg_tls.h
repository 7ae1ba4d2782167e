/*
 * pg_tls.h - TLS of PostgreSQL: the server's files, and how other members' servers are verified.
 *
 * The files lie in the run directory, so no key reaches a disk or a backup. Certificate and key
 * are one file: a reload never sees one without the other. docs/guide/security.md
 */
#ifndef HA_POSTGRES_PG_TLS_H
#define HA_POSTGRES_PG_TLS_H

#include <stdbool.h>
#include <stddef.h>

#include "agent/postgres/sql/pg_text.h"
#include "base/err.h"
#include "fence/member_token.h"

#define PG_TLS_ARGS 3

struct postgres;

/* Keeps the PEM texts, and writes them. */
int
pg_tls_set(struct postgres *pg, const char *server, const char *cas, struct err *err) HA_MUST_CHECK;

/* Writes them again, for a start: PostgreSQL's user could have changed them. */
int pg_tls_write(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* What other servers are verified with; "" before pg_tls_set(). */
const char *pg_tls_ca_file(const struct postgres *pg);

/* Options of the server's command line, which ALTER SYSTEM cannot override. Returns how many. */
size_t pg_tls_args(const struct postgres *pg, const char *argv[PG_TLS_ARGS]);

/* Adds to a conninfo for PostgreSQL's programs how they protect a connection to `host`. */
void pg_tls_add_conninfo(const struct postgres *pg, const char *host, struct pg_text *info);

/* This member's token for the server at `host`; "" unless that is a member which is verified. */
void pg_tls_member_token(const struct postgres *pg, const char *host, char out[MEMBER_TOKEN_MAX]);

/* The postmaster says that a reload left TLS as it was. */
void pg_tls_on_failed_reload(struct postgres *pg);

/* True once in ten seconds after such a reload: repeat it, so a repaired file needs no command. */
bool pg_tls_take_retry(struct postgres *pg);

/* A static text while the server takes no new certificate; else NULL. */
const char *pg_tls_problem(const struct postgres *pg);

void pg_tls_free(struct postgres *pg);

void pg_tls_init(struct postgres *pg);

#endif
