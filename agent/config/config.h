/*
 * config.h - everything that the environment says, read once and checked.
 *
 * The only place that reads the environment. A wrong or contradictory one is refused with
 * a text that names the variable, its value (never a secret's) and what is allowed. Once
 * read, secrets are wiped from the process's environment, so that no child inherits them.
 *
 * Memory: struct config is the caller's, plain data; config_wipe() takes the secrets out.
 */
#ifndef HA_SHELL_CONFIG_H
#define HA_SHELL_CONFIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "agent/config/pg_variables.h"
#include "agent/config/variable.h"
#include "agent/core/backup/backup_plan.h"
#include "agent/core/core.h"
#include "agent/net/http/http_demands.h"
#include "agent/net/http/http_login.h"
#include "base/err.h"
#include "trust/keeper.h"
#include "trust/secrets/secrets.h"

#define CONFIG_PATH_MAX 256
#define CONFIG_USER_MAX 64 /* PostgreSQL's limit of a name, with its NUL */
#define CONFIG_TEXT_MAX 4096
#define CONFIG_HOSTS_MAX 1024
#define CONFIG_WARNINGS_MAX 24

enum log_format {
    LOG_FORMAT_PLAIN = 0,
    LOG_FORMAT_JSON,
    LOG_FORMAT_COUNT,
};

/* HA_POSTGRES_LOG */
enum postgres_log {
    POSTGRES_LOG_AGENT = 0,
    POSTGRES_LOG_STDOUT,
    POSTGRES_LOG_FILE,
};

/* What archiving tools and their proxies need; HA_SERVER_ENV adds to it. */
#define CONFIG_SERVER_ENV                                                                          \
    "WALG_* AWS_* PGBACKREST_* http_proxy https_proxy no_proxy HTTP_PROXY HTTPS_PROXY NO_PROXY"

/* The settings of HA_SETTINGS_FILE, each as NAME=value with a NUL behind it. */
struct config_file {
    size_t len;
    char lines[2 * CONFIG_TEXT_MAX];
};

/* docs/guide/backup-and-recovery.md. Texts that are not set are "". */
struct config_backup {
    struct backup_plan plan;
    char program[CONFIG_PATH_MAX]; /* habackup */
    char repository[CONFIG_PATH_MAX];
    uint16_t port;
    char drill_dir[CONFIG_PATH_MAX];
    char drill_sql[CONFIG_HOSTS_MAX];
    char restore_from[CONFIG_PATH_MAX];
    char restore_to[64];
    char restore_cluster[64];
    char restore_timeline[12]; /* "0" = the one that has the target */
    char restore_as_of[64];
    bool is_encryption_on; /* HA_BACKUP_ENCRYPTION is set to on */
    /* The variable that a remote repository lacks, unless HA_BACKUP_ENCRYPTION is off. */
    char missing_passphrase[40];
    unsigned last_heir; /* the last repository that gets the first one's passphrase; 0 = none */
};

/*
 * Finds out which of the addresses is the own one, where no interface tells and NODE_IP is not
 * set; `config` has the ports and `listen`. It may take its time. HA_ENOTFOUND: none is.
 */
typedef int (*config_self_fn)(const struct config *config,
                              const char *const addresses[],
                              size_t n,
                              size_t *index,
                              struct err *err);

struct config {
    config_self_fn ask; /* as given to config_from_env() */

    /* For core_init(). `random` is left 0: making it is the shell's work. */
    struct core_config core;

    /* They change while the agent runs (rotation.c), like what config_live.h is about. */
    struct secrets secrets;

    /* For postgres_open(); a witness has none of it. */
    struct pg_variables postgres;
    char pg_bin[CONFIG_PATH_MAX]; /* "" = to be found */
    char pgdata[CONFIG_PATH_MAX];
    char initdb_scripts[CONFIG_PATH_MAX]; /* "" when there is no such directory */
    char initdb_args[CONFIG_TEXT_MAX];
    char extra_conf[CONFIG_TEXT_MAX];      /* POSTGRESQL_CONF */
    char conf_file[CONFIG_PATH_MAX];       /* POSTGRESQL_CONF_FILE, or "" */
    char client_networks[CONFIG_TEXT_MAX]; /* CIDRs with a comma between; "" = all */
    char hba_file[CONFIG_PATH_MAX];        /* "" = none */
    char ident_file[CONFIG_PATH_MAX];
    char server_env[CONFIG_TEXT_MAX]; /* base/names.h */
    uint8_t postgres_log;             /* enum postgres_log */
    char superuser[CONFIG_USER_MAX];
    char database[CONFIG_USER_MAX];
    char replication_user[CONFIG_USER_MAX];
    char fence_library[CONFIG_PATH_MAX]; /* of ha_fence.so; "" = none found */
    bool is_fence_off;
    bool has_firewall;
    char firewall_undecided[CONFIG_PATH_MAX];
    char guardian[CONFIG_PATH_MAX];        /* of haguard; "" = none found */
    char upgrade_program[CONFIG_PATH_MAX]; /* of upgrade-job; "" = none found */
    uid_t uid;                             /* to run PostgreSQL as; never 0 for a database member */
    gid_t gid;
    uint16_t port_database;
    char other_site[HA_MEMBERS_MAX][HA_ADDRESS_MAX]; /* STANDBY_OF or HA_OTHER_SITE */
    size_t n_other_site;
    uint8_t source_sslmode; /* see config_source_sslmode() */
    struct config_backup backup;

    /* For peer_open() and the HTTP API. */
    char listen[HA_ADDRESS_MAX];
    uint16_t port_peer;
    uint16_t port_http;
    struct http_demands http_demands;
    char http_networks[CONFIG_TEXT_MAX]; /* as client_networks */
    struct http_login_names http_names;
    char scope[HA_NAME_MAX]; /* HA_SCOPE */
    char stack[HA_NAME_MAX]; /* STACK, or else the scope */
    char command_name[128];  /* HAWSER_COMMAND */

    /* The gateways; hosts "" = none. */
    char gateway_hosts[CONFIG_HOSTS_MAX];
    char pcp_user[CONFIG_USER_MAX];
    uint16_t port_pcp;

    /* For hooks_open(); "" = not set. */
    char hooks_dir[CONFIG_PATH_MAX];
    char webhook_url[CONFIG_HOSTS_MAX];
    struct secret_text webhook_secret;
    uint32_t hook_timeout_ms;

    /* HA_NOTIFY. A start only reports why its file cannot be read; --check refuses that. */
    char notify_text[10240];
    char notify_fault[HA_ERR_TEXT_MAX];

    struct trust_config trust;
    bool is_client_tls_required;

    char settings_path[CONFIG_PATH_MAX]; /* HA_SETTINGS_FILE; "" = none */
    struct config_file file;

    char cluster_id[HA_NAME_MAX];       /* HA_CLUSTER_ID, as it was typed */
    char cluster_file[CONFIG_PATH_MAX]; /* "" = none */

    char state_dir[CONFIG_PATH_MAX];
    char run_dir[CONFIG_PATH_MAX];
    uint8_t log_level;  /* enum log_level */
    uint8_t log_format; /* enum log_format */

    /* What is allowed, but should be said at each start. */
    unsigned n_warnings;
    char warnings[CONFIG_WARNINGS_MAX][HA_ERR_TEXT_MAX];
};

/* The table of all variables. */
const struct config_variable *config_variables(size_t *n);

/*
 * Reads and checks. On failure `out` holds no secret. Once: secrets leave the environment. `ask`
 * may be NULL: then an interface or NODE_IP must tell who this is.
 */
int config_from_env(struct config *out, config_self_fn ask, struct err *err) HA_MUST_CHECK;

/* Only where the agent of this very environment answers: `listen`, the ports, `run_dir`. */
int config_http_from_env(struct config *out, struct err *err) HA_MUST_CHECK;

/*
 * HA_EVERSION, with the versions and what to do, where haguard or ha_fence read another lease page
 * than this agent writes. Reads both files, which can be replaced at any time.
 */
int config_check_fence(const struct config *config, struct err *err) HA_MUST_CHECK;

/* For --secret: the secret of that name to standard output. Returns the exit status. */
int config_print_secret(const char *name);

/* Overwrites the secrets. */
void config_wipe(struct config *config);

/* notify_open(), if systemd has started this agent. */
void config_open_notify(void);

#endif
