/*
 * postgres.h - the local PostgreSQL: files, process, questions, operations.
 *
 * One operation at a time, each asynchronous, each ending in exactly one
 * callback; postgres_kill() alone may come at any time and cuts whatever runs.
 * Facts are collected steadily while the server is up and handed over when they
 * change. Nothing here decides: the core says what is to be done.
 *
 * Threads: the loop's. SQL is asynchronous libpq with timers of our own; files of
 *          some kilobytes are read and written directly.
 * Memory:  the config's texts are copied. Secrets are never logged, never in argv.
 */
#ifndef HA_POSTGRES_POSTGRES_H
#define HA_POSTGRES_POSTGRES_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>
#include <uv.h>

#include "agent/core/io/mile_facts.h"
#include "agent/core/io/pg_facts.h"
#include "agent/core/io/pg_op.h"
#include "agent/core/io/pg_probe.h"
#include "agent/core/io/pg_slots.h"
#include "agent/core/io/pg_sync.h"
#include "agent/core/io/site_facts.h"
#include "agent/core/io/upgrade_facts.h"
#include "base/err.h"

struct pooler_login;
struct postgres;

/* HA_DIVERGED: what is kept of data whose commits the cluster's history lacks. */
enum pg_diverged_mode { PG_DIVERGED_OFF = 0, PG_DIVERGED_WAL, PG_DIVERGED_DATA };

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
    bool has_readers; /* the cluster may grow to HA_MEMBERS_MAX: more WAL senders and slots */
    bool is_client_tls_required;
    bool is_local_trusted;             /* clients on the socket need no password */
    bool logs_to_files;                /* by the logging collector, into state_dir/postgresql-log */
    const char *hba_file, *ident_file; /* the operator's lines; "" = none */
    const char *role_secrets_dir;      /* with the password files of declared roles */
    const char *fence_library;         /* path of ha_fence.so, "" = none */
    bool is_fence_off;                 /* the module only writes the pulse page */
    const char *lease_path;
    /* Of the pulse page, in a directory of the agent alone; "" = the server is asked over SQL. */
    const char *pulse_path;
    const char *guardian;        /* path of haguard */
    const char *upgrade_program; /* path of upgrade-job; "" = none */
    unsigned sick_ms;            /* the canary's questions wait a third of it; 0 = no canary */
    uint64_t disk_reserve;       /* size of the ballast; 0 = none */
    uint64_t memory;             /* of the machine that the settings are for; 0 = of this one */
    unsigned keep_old;           /* so many of the data that were replaced are kept */
    uint64_t clone_rate;         /* bytes a second that pg_basebackup may take; 0 = any */
    uint8_t diverged;            /* enum pg_diverged_mode */
    uint64_t diverged_max;       /* bytes of WAL that are kept in all */
    int inherit_fds[4];          /* locks that the postmaster is to inherit */
    unsigned n_inherit_fds;
    /* docs/guide/backup-and-recovery.md; "" = not set. With restore_from, the first data are
     * restored, not made. */
    const char *backup_program, *backup_repository;
    const char *restore_from, *restore_to, *restore_cluster, *restore_timeline;
    char other_site[HA_MEMBERS_MAX][HA_ADDRESS_MAX]; /* its database members, on the same port */
    size_t n_other_site;
    struct postgres_callbacks callbacks;
};

/*
 * Checks binaries, version (13 to 18), PGDATA's owner and mode, POSTGRESQL_CONF and
 * POSTGRES_INITDB_ARGS. Starts nothing and changes nothing. The text of an error tells what to do.
 */
int postgres_check(const struct postgres_config *config, struct err *err) HA_MUST_CHECK;

/* What postgres_check() finds right, made ready for operations; looks at PGDATA first. */
int postgres_open(const struct postgres_config *config,
                  struct postgres **out,
                  struct err *err) HA_MUST_CHECK;

/* Kills what runs, frees all; `closed` runs at the end. */
void postgres_close(struct postgres *pg, void (*closed)(void *data), void *data);

/*
 * Begins an operation. `from` is a member address where the operation wants one, else NULL.
 * HA_EBUSY while another runs, but for a stop that overtakes a checkpoint: that one is not waited
 * for any more and has no callback.
 */
int postgres_begin(struct postgres *pg, enum pg_op op, const char *from);

/*
 * The same for PG_OP_PROMOTE, which ends recovery on a timeline of a number that no earlier
 * promotion took: the numbers above `timeline`, the newest on record, and below `next` are skipped.
 * With 0 and 0, or from postgres_begin(), PostgreSQL takes the next that it knows nothing of.
 */
int postgres_promote(struct postgres *pg, uint32_t timeline, uint32_t next);

/*
 * The same for PG_OP_START_STANDBY of a server that is to be promoted: what a promotion of it
 * that died has left of timelines later than `timeline`, the newest on record, is removed.
 */
int postgres_start_candidate(struct postgres *pg, const char *from, uint32_t timeline);

/* Immediate end of server and operation: SIGQUIT, then the guardian's escalation. The facts tell
 * when all processes are gone (PG_RUN_STOPPED); a running operation ends with HA_ECANCELED. */
void postgres_kill(struct postgres *pg, const char *why);

/* Members and their addresses, for pg_hba.conf and the physical slots of a primary. */
void postgres_set_members(struct postgres *pg, const char *const addresses[], size_t n);

/* The server's certificate with its key, and the CAs, as PEM; at once in a running server. */
int postgres_set_certificates(struct postgres *pg,
                              const char *server,
                              const char *cas,
                              struct err *err) HA_MUST_CHECK;

/* All members' servers have certificates: from now on they are verified, and TLS is required. */
void postgres_demand_tls(struct postgres *pg);

/* Whom commits wait for as long as this is a primary: in the settings from the next start on, and
 * at once in a running server, where on_sync tells when all of it uses them. */
void postgres_set_sync(struct postgres *pg, const struct sync_names *names);

/* The roles that gateways log in as; a primary keeps these and drops those of other generations.
 * Before the first call none is made or dropped. */
void postgres_set_pooler(struct postgres *pg, const struct pooler_login *logins, size_t n);

/* Closed: clients are refused, standbys and the agent are not. Open is what a new one is. */
void postgres_set_gate(struct postgres *pg, bool is_open);

/* Faster looks (every 5 ms instead of 100) while something waits for an LSN. */
void postgres_watch(struct postgres *pg, bool is_watched);

/* Which members' replication slots are kept; before the first call none is made or dropped. */
void postgres_set_slots(struct postgres *pg, const struct pg_slots *wish);

/* How it replays as a standby: at once in a running server, and at each start. */
void postgres_set_replay(struct postgres *pg, uint32_t delay_ms, bool is_aside);

/* Takes client_networks, sick_ms, keep_old, clone_rate, diverged and diverged_max of `config`, and
 * nothing else. A base backup that runs keeps its rate. */
void postgres_tune(struct postgres *pg, const struct postgres_config *config);

/* Whether the other site is asked for its primary, and whether this cluster follows it. */
void postgres_set_site(struct postgres *pg, const struct site_wish *wish);

/* The data stream: what they replaced is not needed any more. */
void postgres_discard(struct postgres *pg);

/* Removes the file that keeps room on its disk; it is made anew when there is plenty of it. */
void postgres_release_ballast(struct postgres *pg);

/* A primary looks at the replication role once more, and puts right what keeps it out. */
void postgres_check_roles(struct postgres *pg);

/* The passwords that the configuration points to have changed. */
void postgres_renew_passwords(struct postgres *pg);

/* Ends what is left of a server after its shutdown checkpoint; the stop counts as a clean one. */
void postgres_cut_stop(struct postgres *pg);

void postgres_get_facts(const struct postgres *pg, struct pg_facts *facts);

#endif
