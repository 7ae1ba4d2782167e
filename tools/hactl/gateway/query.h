/*
 * query.h - SQL on a member's server, for hactl query, doctor and reindex.
 */
#ifndef HA_TOOLS_HACTL_QUERY_H
#define HA_TOOLS_HACTL_QUERY_H

#include "tools/hactl/common/hactl.h"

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

#endif
