/*
 * pg_config.h - what the agent tells of its PostgreSQL, and the callbacks by which it hears of it.
 */
#ifndef HA_POSTGRES_PG_CONFIG_H
#define HA_POSTGRES_PG_CONFIG_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>
#include <uv.h>

#include "agent/config/pg_variables.h"
#include "agent/core/io/mile_facts.h"
#include "agent/core/io/pg_facts.h"
#include "agent/core/io/pg_op.h"
#include "agent/core/io/pg_probe.h"
#include "agent/core/io/pg_sync.h"
#include "agent/core/io/site_facts.h"
#include "agent/core/io/upgrade_facts.h"

struct postgres_callbacks {
    void *data;
    /* Facts changed; its positions count, so it may come with every look. */
    void (*on_facts)(void *data, const struct pg_facts *facts);
    /* The operation ended; `text` says why it failed (or ""). */
    void (*on_done)(void *data, enum pg_op op, int rc, const char *text);
    void (*on_log)(void *data, int level, const char *event, const char *text);
    /* False while the log should get no more lines of children: they wait then. May be NULL. */
    bool (*has_log_room)(void);
    /* An observation of how the server fares, about one of each kind a second. May be NULL. */
    void (*on_probe)(void *data, const struct pg_probe *probe);
    /* Whom the running server waits for, and who streams from it; many a second. May be NULL. */
    void (*on_sync)(void *data, const struct pg_sync *seen);
    /* A job of upgrade/pg_upgrade.h has ended. */
    void (*on_upgrade)(void *data, const struct upgrade_facts *facts);
    /* What the other site has answered; needed only after postgres_set_site(). */
    void (*on_site)(void *data, const struct site_facts *facts);
    /* A job of pg_mile.h has ended. */
    void (*on_mile)(void *data, const struct mile_result *result);
};

struct postgres_config {
    uv_loop_t *loop;
    struct pg_variables variables;
    const char *bin_dir; /* "" = found: that of PGDATA's major, else the newest */
    const char *pgdata;
    const char *run_dir;   /* the agent's own sockets and the lease page; made if missing */
    const char *state_dir; /* hba, ident, passfile, owned settings: 0600, PostgreSQL's user */
    const char *self;      /* own member address */
    const char *listen;    /* listen_addresses */
    uint16_t port;
    uid_t uid; /* to run PostgreSQL as; never 0 */
    gid_t gid;
    /* Passwords are not copied: they stay in the caller's locked memory, where they may change. */
    const char *superuser, *superuser_password;
    const char *database;
    const char *replication_user, *replication_password;
    /* Its second generation, which other servers may have; NULL or "" = none. */
    const char *replication_password_other;
    const char *initdb_args;     /* POSTGRES_INITDB_ARGS */
    const char *extra_conf;      /* POSTGRESQL_CONF: name=value|name=value */
    const char *conf_file;       /* POSTGRESQL_CONF_FILE, or "" */
    const char *init_scripts;    /* /docker-entrypoint-initdb.d, or "" */
    const char *client_networks; /* CIDRs of clients, comma between; "" = all (scram) */
    const char *server_env;      /* the variables of our own that the server gets: base/names.h */
    bool has_readers;            /* the cluster may grow to HA_MEMBERS_MAX: PG_REPLICATION_LIMIT */
    bool is_client_tls_required;
    bool logs_to_files;                /* by the logging collector, into state_dir/postgresql-log */
    const char *hba_file, *ident_file; /* the operator's lines; "" = none */
    const char *fence_library;         /* path of ha_fence.so, "" = none */
    bool is_fence_off;                 /* the module only writes the pulse page */
    const char *lease_path;
    /* Of the pulse page, in a directory of the agent alone; "" = the server is asked over SQL. */
    const char *pulse_path;
    const char *guardian;        /* path of haguard */
    const char *upgrade_program; /* path of upgrade-job; "" = none */
    unsigned sick_ms;            /* the canary's questions wait a third of it; 0 = no canary */
    int32_t statement_reserve;   /* as in base/reserve.h */
    uint64_t disk_reserve;       /* size of the ballast; 0 = none */
    uint64_t memory;             /* of the machine that the settings are for; 0 = of this one */
    int inherit_fds[4];          /* locks that the postmaster is to inherit */
    unsigned n_inherit_fds;
    /* docs/guide/backup-and-recovery.md; "" = not set. With restore_from, the first data are
     * restored, not made. */
    const char *backup_program, *backup_repository, *stack;
    const char *restore_from, *restore_to, *restore_cluster, *restore_timeline, *restore_as_of;
    char other_site[HA_MEMBERS_MAX][HA_ADDRESS_MAX]; /* its database members */
    size_t n_other_site;
    const char *source_sslmode; /* "require" or "disable"; NULL = they are verified */
    /* Signs this member's token (fence/member_token.h) for the server at `host`. May be NULL. */
    bool (*sign_token)(const void *signer, const char *host, uint8_t *token);
    const void *signer;
    struct postgres_callbacks callbacks;
};

#endif
