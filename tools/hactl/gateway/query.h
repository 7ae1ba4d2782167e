/*
 * query.h - SQL on a server, for hactl query, doctor, reindex and import.
 */
#ifndef HA_TOOLS_HACTL_QUERY_H
#define HA_TOOLS_HACTL_QUERY_H

#include "tools/hactl/common/hactl.h"

/* Keeps the statements that follow out of the query statistics. Only a superuser may do that. */
#define QUERY_UNTRACKED                                                                            \
    "SELECT pg_catalog.set_config('pg_stat_statements.track', 'none', false)"                      \
    " WHERE pg_catalog.current_setting('is_superuser')::pg_catalog.bool;"

struct pg_conn;

/*
 * Logs in to the member's server, which is verified with the CA of the agents, and runs the
 * statements. `result` is {"columns": [...], "rows": [[...]], "status": "SELECT 1"} of the last
 * one, to be released. HA_EUNREACHABLE: no login. HA_EFAILED: a statement failed. `err` is
 * printable.
 */
int query_run(struct context *c,
              const json_t *picture,
              const json_t *member,
              const char *sql,
              json_t **result,
              struct err *err) HA_MUST_CHECK;

/* Its two halves, for several questions in a session. Close it also after a failure. */
int query_connect(struct context *c,
                  const json_t *picture,
                  const json_t *member,
                  struct pg_conn **conn,
                  struct err *err) HA_MUST_CHECK;
int
query_ask(struct pg_conn *conn, const char *sql, json_t **result, struct err *err) HA_MUST_CHECK;
void query_close(struct pg_conn *conn);

/* The same for a temporary server of habackup. `directory` is the absolute path with its socket. */
int query_connect_socket(struct context *c,
                         const char *directory,
                         struct pg_conn **conn,
                         struct err *err) HA_MUST_CHECK;

/* A file in memory with the agents' CAs, or -1. A password goes to no server that a stranger has
 * named, so the agents must be verified themselves. */
int query_open_ca_file(struct context *c, struct err *err);

/* A session with any server, by libpq's keywords and values. Close it after a failure, too.
 * HA_EAUTH: the server has asked for a clear password without TLS, and has got none. */
int query_log_in(const char *const pairs[][2], size_t n, struct pg_conn **conn, struct err *err)
    HA_MUST_CHECK;
bool query_used_password(const struct pg_conn *conn);

/* What a server stores of that password for SCRAM; to be freed. */
char *query_verifier(const char *user, const char *password);

#endif
