/*
 * pg_context.h - struct postgres: what all parts share, and an opaque pointer to the state of each.
 *
 * Every member belongs to the file that is named beside it, which alone changes it. This header
 * includes no layer above its own, so no part learns of another one through it.
 */
#ifndef HA_POSTGRES_PG_CONTEXT_H
#define HA_POSTGRES_PG_CONTEXT_H

#include "agent/core/io/pg_reads.h"
#include "agent/postgres/common/pg_close.h"
#include "agent/postgres/common/pg_config.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_look.h"
#include "agent/postgres/common/pg_operation.h"
#include "agent/postgres/common/pg_parts.h"
#include "agent/postgres/common/pg_report.h"
#include "base/try.h"

struct pg_child;

/* One job (process/pg_job.h) of each kind can run at a time. */
enum pg_job_kind {
    PG_JOB_DATA = 0, /* makes or replaces PGDATA: an operation, or the tidying at the start */
    PG_JOB_DISCARD,  /* removes data that were replaced */
    PG_JOB_SURVEY,
    PG_JOB_UPGRADE,
    PG_JOB_PREWARM,
    PG_JOB_VERIFY, /* reads data that may be damaged */
    PG_JOB_SCRUB,
    PG_JOB_UNLOGGED,
    PG_JOB_KINDS,
};

/* How `postgres` finds the configuration of PGDATA. */
struct pg_conf_files {
    bool is_wrapped; /* postgresql.conf is mounted */
    /* For the command line: a file from elsewhere may name another data directory. */
    char config_option[PG_PATH_MAX + 64];
    char data_option[PG_PATH_MAX + 64];
};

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

struct pg_postmaster {
    struct pg_child *child; /* NULL = no process of the server is left */
    void (*gone)(struct postgres *pg, int status);
};

struct pg_tool {
    struct pg_child *child; /* NULL = none runs */
    char *output;           /* what it wrote */
    size_t output_len;
    void (*done)(struct postgres *pg, int status);
};

struct pg_data_look {
    bool is_running; /* it is never cut short, not even if pg_controldata has to run */
    void (*done)(struct postgres *pg);
};

struct pg_settings {
    char follow[HA_ADDRESS_MAX]; /* whom the file names as the upstream; "" = nobody */
    unsigned slot_keep_mb;       /* default of max_slot_wal_keep_size; 0 = no limit */
    unsigned user_keep_mb;       /* the same, to end a slot of a user: pg_slots_drop.c */
    bool are_slots_settled;      /* postgres_settle_slots() */
    bool is_feedback_suspended;  /* pg_feedback.c */
    uint32_t delay_ms;           /* of the tag `delay`; 0 = none */
    bool is_aside;               /* it is tagged `delay` or `upstream` */
    bool is_for_standby;         /* the file has the settings of a standby */
    bool is_following;           /* this cluster follows another site */
    bool awaits_wal_end;         /* replay is to rest where the WAL ends, so that a look sees it */
    struct pg_reads_wish reads;
};

/* The calls from a layer to one above it, other than to all parts (pg_parts.h). */
struct pg_hooks {
    bool (*has_setting)(const struct postgres *pg, const char *name);    /* the operator gave it */
    void (*on_control_file)(struct postgres *pg, const uint32_t *least); /* PG_LEAST_COUNT */
    char *(*read_settings)(const struct postgres *pg); /* see pulse_page_read_settings() */
};

struct postgres {
    struct postgres_config config; /* postgres.c; its texts are in `memory` */
    char real_pgdata[PG_PATH_MAX]; /* postgres.c; config.pgdata where that was a link */
    char *memory;                  /* postgres.c */
    char networks[4096];           /* config.client_networks, once it has changed: postgres.c */
    struct pg_hooks hooks;         /* postgres.c */
    const struct pg_part *parts;   /* postgres.c */
    size_t n_parts;                /* postgres.c */
    void *states[PG_STATES_MAX];   /* pg_parts.c */
    size_t n_states;               /* pg_parts.c */

    struct pg_paths paths;           /* pg_find.c */
    struct pg_conf_files conf_files; /* pg_owned.c */
    struct pg_facts facts;           /* pg_report.c */
    struct pg_report report;         /* pg_report.c */
    struct pg_look look;             /* pg_watch.c */
    struct pg_settings settings;     /* whom it follows, and how: pg_settings.c */
    struct pg_lines lines;           /* pg_log.c */
    struct pg_operation op;          /* pg_operation.c */
    struct pg_closing closing;       /* pg_close.c */

    /* What runs: a cancel and the close wait for it. */
    struct pg_postmaster postmaster;      /* pg_postmaster.c */
    struct pg_tool tool;                  /* pg_tool.c */
    struct pg_data_look data;             /* pg_data.c */
    struct pg_child *controldata;         /* pg_controldata beside a running server: pg_least.c */
    struct pg_runner *jobs[PG_JOB_KINDS]; /* pg_job.c */
    bool sees_server; /* only in a job's copy: a server runs, or the job's own: pg_job.c */

    /* Known to settings/, and to those above it that include their headers. */
    struct pg_user_conf *user_conf; /* the operator's settings in force: pg_declared.c */
    struct pg_declared *declared;   /* pg_declared.c */
    struct pg_fallback *fallback;   /* pg_fallback.c */
    struct pg_adopted *adopted;     /* pg_adopt.c */
    struct pg_owned *owned;         /* pg_owned.c */
    struct pg_least *least;         /* pg_least.c */

    /* Each of these structs is known to its file alone. */
    struct pg_hba *hba;             /* pg_hba.c */
    struct pg_tls *tls;             /* pg_tls.c */
    struct pg_server *server;       /* pg_server.c */
    struct pg_stop *stop;           /* pg_stop.c */
    struct pg_restore *restore;     /* pg_restore.c */
    struct pg_diverged *diverged;   /* pg_diverged.c */
    struct pg_watch *watch;         /* pg_watch.c */
    struct pg_unlogged *unlogged;   /* pg_unlogged.c */
    struct pg_trial *trial;         /* pg_trial.c */
    struct pg_prewarm *prewarm;     /* pg_prewarm.c */
    struct pg_upkeep *upkeep;       /* pg_upkeep.c */
    struct pg_upgrade *upgrade;     /* pg_upgrade.c */
    struct pg_archive *archive;     /* pg_archive.c */
    struct pg_archiver *archiver;   /* pg_archiver.c */
    struct pg_backup *backup;       /* pg_backup.c */
    struct pg_collector *collector; /* pg_collector.c */
    struct pg_lean *lean;
    struct pg_notes *notes;             /* pg_notes.c */
    struct pg_canary *canary;           /* pg_canary.c */
    struct pg_outlook *outlook;         /* pg_outlook.c */
    struct pg_activity *activity;       /* pg_activity.c */
    struct pg_collation *collation;     /* pg_collation.c */
    struct pg_statistics *statistics;   /* pg_statistics.c */
    struct pg_damage *damage;           /* pg_damage.c */
    struct pg_scrub *scrub;             /* pg_scrub.c */
    struct pg_work *work;               /* pg_work.c */
    struct pg_recovery *recovery;       /* pg_recovery.c */
    struct pg_refused *refused;         /* pg_refused.c */
    struct pg_running *running;         /* pg_running.c */
    struct pg_passfile *passfile;       /* pg_passfile.c */
    struct pg_roles *roles;             /* pg_roles.c */
    struct pg_mile *mile;               /* pg_mile.c */
    struct pg_site *site;               /* pg_site.c */
    struct pg_pooler *pooler;           /* pg_pooler.c */
    struct pg_access *access;           /* pg_access.c */
    struct pg_carried *carried;         /* pg_carried.c */
    struct pg_clear_text *clear_text;   /* pg_clear_text.c */
    struct pg_catalog *catalog;         /* pg_catalog.c */
    struct pg_slots_control *slots;     /* pg_slots.c */
    struct pg_sync_control *sync;       /* pg_sync.c */
    struct pg_logical_control *logical; /* pg_logical.c */
};

#endif
