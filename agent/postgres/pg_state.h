/*
 * pg_state.h - struct postgres: the state of each file of this folder, side by side.
 *
 * Every member belongs to the file that is named beside it, which alone changes it; all others only
 * read. Nobody outside the folder includes this.
 */
#ifndef HA_POSTGRES_PG_STATE_H
#define HA_POSTGRES_PG_STATE_H

#include "agent/postgres/access/pg_hba.h"
#include "agent/postgres/access/pg_tls.h"
#include "agent/postgres/bootstrap/pg_progress.h"
#include "agent/postgres/bootstrap/pg_source.h"
#include "agent/postgres/datadir/pg_data.h"
#include "agent/postgres/datadir/pg_find.h"
#include "agent/postgres/datadir/pg_swap_old.h"
#include "agent/postgres/health/pg_watch.h"
#include "agent/postgres/log/pg_log.h"
#include "agent/postgres/pg_close.h"
#include "agent/postgres/pg_operation.h"
#include "agent/postgres/pg_report.h"
#include "agent/postgres/postgres.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/process/pg_restore.h"
#include "agent/postgres/process/pg_tool.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/settings/pg_declared.h"
#include "agent/postgres/settings/pg_fallback.h"
#include "agent/postgres/settings/pg_least.h"
#include "agent/postgres/settings/pg_owned.h"
#include "agent/postgres/settings/pg_settings.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/wal/pg_diverged.h"

struct pg_part;

struct postgres {
    struct postgres_config config; /* postgres.c; its texts are in `memory` */
    char real_pgdata[PG_PATH_MAX]; /* postgres.c; config.pgdata where that was a link */
    char *memory;                  /* postgres.c */
    char networks[4096];           /* config.client_networks, once it has changed: postgres.c */
    const struct pg_part *parts;   /* postgres.c */
    size_t n_parts;                /* postgres.c */

    struct pg_paths paths;           /* pg_find.c */
    struct pg_user_conf user_conf;   /* pg_declared.c: the operator's settings in force */
    struct pg_declared declared;     /* pg_declared.c */
    struct pg_fallback fallback;     /* pg_fallback.c */
    struct pg_facts facts;           /* pg_report.c */
    struct pg_report report;         /* pg_report.c */
    struct pg_lines lines;           /* pg_log.c */
    struct pg_operation op;          /* pg_operation.c */
    uint64_t stop_cut_ms;            /* when the rest of a clean stop was given up: pg_stop.c */
    uint64_t stop_written_ms;        /* when the shutdown checkpoint was seen */
    struct pg_tool tool;             /* pg_tool.c */
    struct pg_data_look data;        /* pg_data.c */
    struct pg_postmaster postmaster; /* pg_postmaster.c */
    struct pg_settings settings;     /* pg_settings.c */
    struct pg_adopted adopted;       /* pg_adopt.c */
    struct pg_hba hba;               /* pg_hba.c */
    struct pg_tls tls;               /* pg_tls.c */
    struct pg_owned owned;           /* pg_owned.c */
    struct pg_least least;           /* pg_least.c */
    struct pg_look look;             /* pg_watch.c */
    struct pg_removal removal;       /* pg_swap_old.c */
    struct pg_diverged diverged;     /* pg_diverged.c */
    struct pg_restore restore;
    struct pg_progress progress; /* pg_source.c */
    uint64_t progress_logged_ms;
    struct pg_closing closing; /* pg_close.c */
    int common_socket_lock;    /* -1 = not opened: pg_server.c */

    /* Parts (pg_parts.h) and operations: each struct is known to its file alone. */
    struct pg_watch *watch;             /* pg_watch.c */
    struct pg_unlogged *unlogged;       /* pg_unlogged.c */
    struct pg_upkeep *upkeep;           /* pg_upkeep.c */
    struct pg_upgrade *upgrade;         /* upgrade/pg_upgrade.c */
    struct pg_archive *archive;         /* pg_archive.c */
    struct pg_archiver *archiver;       /* pg_archiver.c */
    struct pg_backup *backup;           /* pg_backup.c */
    struct pg_collector *collector;     /* log/pg_collector.c */
    struct pg_canary *canary;           /* pg_canary.c */
    struct pg_collation *collation;     /* pg_collation.c */
    struct pg_work *work;               /* pg_work.c */
    struct pg_recovery *recovery;       /* pg_recovery.c */
    struct pg_refused *refused;         /* pg_refused.c */
    struct pg_running *running;         /* pg_running.c */
    struct pg_passfile *passfile;       /* pg_passfile.c */
    struct pg_roles *roles;             /* pg_roles.c */
    struct pg_mile *mile;               /* pg_mile.c */
    struct pg_site *site;               /* pg_site.c */
    struct pg_pooler *pooler;           /* pg_pooler.c */
    struct pg_access *access;           /* access/pg_access.c */
    struct pg_catalog *catalog;         /* catalog/pg_catalog.c */
    struct pg_slots_control *slots;     /* pg_slots.c */
    struct pg_sync_control *sync;       /* pg_sync.c */
    struct pg_logical_control *logical; /* pg_logical.c */
    struct pg_initdb *initdb;           /* pg_initdb.c */
    struct pg_clone *clone;             /* pg_clone.c */
    struct pg_rewind *rewind;           /* pg_rewind.c */
    struct pg_survey *survey; /* pg_survey.c: one that runs beside any operation */
};

#endif
