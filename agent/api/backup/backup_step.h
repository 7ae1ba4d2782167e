/*
 * backup_step.h - how the record of the backups changes. Pure.
 *
 * The primary's agent alone begins jobs and chooses who runs them; the runner reports the end. Each
 * change replaces one version of the document, so of two that meet only one is committed.
 */
#ifndef HA_NET_BACKUP_STEP_H
#define HA_NET_BACKUP_STEP_H

#include "agent/api/api_picture.h"
#include "agent/api/backup/backup_plan.h"
#include "agent/api/backup/backup_record.h"

/* A runner that sees no primary ends its job after the first; the primary gives the job of a runner
 * that it does not see to another after the second. */
#define BACKUP_ALONE_MS 10000
#define BACKUP_LOST_MS 15000

/* The primary, as far as backups are concerned. */
struct backup_primary {
    const struct backup_plan *plan;
    const char *repository; /* "" = none */
    const char *pgdata;
    const char *run_dir;
    bool is_runner_lost; /* backup_is_fit() has been false for BACKUP_LOST_MS */
};

enum backup_outcome {
    BACKUP_DONE = 0,
    BACKUP_FAILED,
    BACKUP_SUSPECT, /* the backup is there, and is no proof of good data; a drill had no room */
};

/* What the record has of a repository's name. */
int64_t backup_repository_sum(const char *repository);

/* True if the member at that address can run a job now. */
bool backup_is_fit(const struct picture *p, const char *address);

/* On the primary: begins what is due, and finds a runner for a job that has none. */
void backup_lead(const struct picture *p, const struct backup_primary *me, struct backup_record *r);

/* On a standby leader. The other site's WAL never gets into this archive, so a promotion begins
 * with a full backup; until then none is overdue. */
void backup_rest(struct backup_record *r);

/* On the runner, whose name is `node`. */
void backup_finish(struct backup_record *r,
                   enum backup_outcome outcome,
                   const char *node,
                   const char *text,
                   int64_t now_s);

/* An operator's job; BACKUP_NONE cancels the present one. Returns why not, or NULL. */
const char *backup_ask(struct backup_record *r, enum backup_kind kind);

#endif
