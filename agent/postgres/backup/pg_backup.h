/*
 * pg_backup.h - this server's share in backups: it archives into the repository, and its data may
 * come from there. habackup does the work (docs/guide/backup-and-recovery.md).
 */
#ifndef HA_POSTGRES_PG_BACKUP_H
#define HA_POSTGRES_PG_BACKUP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

#define PG_BACKUP_FAULT_FILE "archive-fault" /* in the run directory: why habackup fails */

struct pg_job;
struct pg_source;
struct pg_text;
struct postgres;

/* What the cluster and the variables say now. */
struct pg_backup_wish {
    uint64_t cluster_id;
    uint32_t wal_max_age_s;
    uint64_t drop_lsn; /* an operator has given up the unarchived WAL before it; 0 = none */
    uint32_t drop_timeline;
    uint32_t hole_timeline;      /* as in struct backup_record */
    uint32_t backed_up_timeline; /* the primary's, if its reign has a good backup; else 0 */
    bool is_clone_source;        /* it is wanted, and there is a backup of this system */
};

void pg_backup_set(struct postgres *pg, const struct pg_backup_wish *wish);
const struct pg_backup_wish *pg_backup_wish(const struct postgres *pg);

/* The data directory as the server knows it: PGDATA may be a link. */
const char *pg_backup_pgdata(const struct postgres *pg);

/* So long a file may wait for the archiver. */
uint32_t pg_backup_wal_max_age_s(const struct postgres *pg);

/* True for the settings that HA_BACKUP takes from the operator. */
bool pg_backup_owns(const char *name);

/* Refuses such a setting in the environment. */
int pg_backup_check(const struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* Fills the directory `data` from HA_RESTORE_FROM. */
int pg_backup_restore(struct pg_job *job, const char *data) HA_MUST_CHECK;

/* Whether pg_backup_clone() is to be tried, which counts as the try. Then it is false until the
 * member streams: pg_basebackup is next. */
bool pg_backup_claim_clone(struct pg_job *job);

/* Fills `data` from the newest backup, and with the WAL up to where the source was identified. */
int
pg_backup_clone(struct pg_job *job, const char *data, const struct pg_source *source) HA_MUST_CHECK;

/* Why the last restore has failed, in full; "" = it has not. */
const char *pg_backup_restore_failure(const struct postgres *pg);

/* The PHASE_* code of that restore. */
const char *pg_backup_restore_phase(const struct postgres *pg);

/* The other major version without which the last restore has failed; 0 = none. */
uint8_t pg_backup_needed_major(const struct postgres *pg);

/* From where the data were restored for this cluster; false if they were not. Reads a file. */
bool pg_backup_origin(const struct postgres *pg, char *out, size_t size);

/* As a part: see pg_parts.h. */
void pg_backup_init(struct postgres *pg);
void pg_backup_on_look(struct postgres *pg);
void pg_backup_add_defaults(const struct postgres *pg, struct pg_text *text);
void pg_backup_add_settings(const struct postgres *pg, struct pg_text *text);

#endif
