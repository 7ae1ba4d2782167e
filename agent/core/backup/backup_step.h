/*
 * backup_step.h - how the record of the backups changes, and what a runner does.
 *
 * The primary's agent alone begins jobs and chooses who runs them; the runner reports the end. Each
 * change replaces one version of the document, so of two that meet only one is committed.
 */
#ifndef HA_CORE_BACKUP_STEP_H
#define HA_CORE_BACKUP_STEP_H

#include "agent/core/backup/backup_plan.h"
#include "agent/core/backup/backup_record.h"
#include "agent/core/view/picture.h"
#include "base/err.h"

/* The primary, as far as backups are concerned. */
struct backup_primary {
    const struct backup_plan *plan;
    const char *repository; /* "" = none */
    const char *pgdata;
    const char *run_dir;
    bool is_runner_lost; /* backup_is_runner_lost() */
    int64_t stalled_s;   /* since when its archiver fails; 0 = it does not */
};

/* What this process remembers of the attempt that it has started last. */
struct backup_runner {
    int64_t attempt;
    bool is_stopped; /* by this agent, so that its end says nothing */
    bool has_ended;
    struct mono report_at;
    struct mono led_at; /* when a primary was last seen */
};

enum backup_move {
    BACKUP_IDLE = 0,
    BACKUP_START,
    BACKUP_WAIT,
    BACKUP_STOP,
    BACKUP_REPORT, /* with backup_finish() */
};

enum backup_outcome {
    BACKUP_DONE = 0,
    BACKUP_FAILED,
    BACKUP_SUSPECT, /* the backup is there, and is no proof of good data; a drill had no room */
};

/* What the record has of a repository's name. */
int64_t backup_repository_sum(const char *repository);

/* True if this agent is the primary's, and may call backup_lead() now. */
bool backup_may_lead(const struct picture *p);

/* The caller keeps `seen_at`, and sets it to the present when the job's attempt changes. */
bool
backup_is_runner_lost(const struct picture *p, const struct backup_job *job, struct mono *seen_at);

/* On the primary: begins what is due, and finds a runner for a job that has none. */
void backup_lead(const struct picture *p, const struct backup_primary *me, struct backup_record *r);

/* On a standby leader. The other site's WAL never gets into this archive, so a promotion begins
 * with a full backup; until then none is overdue. */
void backup_rest(struct backup_record *r);

/* On every member with a database. `is_running`: the program that it has started last. */
enum backup_move backup_next_move(const struct picture *p,
                                  const struct backup_job *job,
                                  struct backup_runner *me,
                                  bool is_running);

/* That program has ended. */
void
backup_on_ended(struct backup_runner *me, const struct core *core, struct mono now, bool is_good);

/* On the runner, whose name is `node`. */
void backup_finish(struct backup_record *r,
                   enum backup_outcome outcome,
                   const char *node,
                   const char *text,
                   int64_t now_s);

/* Before backup_finish(): what the job has found of the range; -1 = nothing. */
void backup_note_range(struct backup_record *r, int64_t from_s, int64_t until_s);

/* An operator gives up the WAL that waits for the archive now. HA_OK or HA_EREFUSED. */
int backup_drop_wal(const struct picture *p, struct backup_record *r, struct err *err);

/* An operator names the member for this drill and the later ones; `m` may be NULL. */
int backup_move_drills(const struct picture *p,
                       const struct picture_member *m,
                       struct backup_record *r,
                       struct err *err);

/* An operator's job; BACKUP_NONE cancels the present one. HA_OK or HA_EREFUSED. */
int backup_ask(struct backup_record *r, enum backup_kind kind, struct err *err);

#endif
