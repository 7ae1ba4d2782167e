/*
 * source.h - the servers that a cluster is imported from, reached as this member's agent does.
 *
 * Nothing is ever written there: the sessions only ask.
 */
#ifndef HA_TOOLS_HACTL_SOURCE_H
#define HA_TOOLS_HACTL_SOURCE_H

#include "tools/hactl/common/hactl.h"
#include "trust/secrets/secrets.h"

#define SOURCE_SERVERS_MAX 32

struct pg_conn;

/* One server, as it was at the last look. */
struct source_server {
    char address[64];
    struct pg_conn *conn; /* or NULL */
    bool has_answered;
    struct err problem; /* why not */
    unsigned major;
    char sysid[24];
    bool is_primary;
    bool has_patroni;
    bool has_upstream; /* it has a primary_conninfo, or does not show that */
    uint32_t timeline;
    uint64_t lsn; /* where its WAL ends */
    char lsn_text[24];
    bool has_shut_down; /* its last record is the checkpoint of a shutdown */
};

struct source {
    const char *port;
    const char *sslmode;
    const char *role; /* the replication role */
    const char *user; /* who asks: that role, or --user */
    const char *user_password;
    char ca_file[320];
    struct secrets secrets;
    size_t n;
    struct source_server servers[SOURCE_SERVERS_MAX];
};

/* From the member's environment. It is to be closed after a failure, too. */
int source_open(struct context *c, struct source *out, struct err *err) HA_MUST_CHECK;
void source_close(struct source *source);

/* The replication role's. */
const char *source_password(const struct source *source);

/* A session in that database; with NULL a replication connection. Close it after a failure, too. */
int source_connect(const struct source *source,
                   const struct source_server *server,
                   const char *database,
                   struct pg_conn **conn,
                   struct err *err) HA_MUST_CHECK;

/* Asks all servers anew. */
void source_look(struct source *source);

/* The printable rows of an answer, to be released; NULL after a failure. */
json_t *source_ask(struct pg_conn *conn, const char *sql, struct err *err);

/* A column of such a row; "" for NULL. */
const char *source_text(const json_t *row, size_t column);

/* The primary; else of those that answer the one with the most WAL; else NULL. */
const struct source_server *source_head(const struct source *source);

#endif
