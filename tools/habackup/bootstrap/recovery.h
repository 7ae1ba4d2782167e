/*
 * recovery.h - a temporary server that replays the archive onto restored files.
 *
 * No client can reach it, it archives nothing, and none of the backup's own settings counts: they
 * name paths and libraries of another machine, and its subscriptions must not start. It writes
 * only below task->into and its scratch directory, and for a new cluster to unused tablespaces.
 */
#ifndef HA_HABACKUP_RECOVERY_H
#define HA_HABACKUP_RECOVERY_H

#include "base/lsn.h"
#include "tools/habackup/catalog/catalog.h"
#include "tools/habackup/process/process.h"
#include "tools/habackup/task.h"

struct recovery {
    const struct task *task;
    const struct catalog *catalog;
    const char *data;
    unsigned major;
    const char *target;      /* a setting such as recovery_target_lsn=0/3000060, or NULL */
    bool is_target_excluded; /* it stops before the target, not after it */
    bool is_unprivileged;    /* task->user is no superuser */
    bool is_disposable;      /* nothing is synced */
    bool is_opened;          /* for restore_open(): WAL also comes from task->pgdata */
    bool is_from_plain_part; /* the backup is; see plain.h */
    uint32_t read_timeline;  /* recovery_read(): the one that it follows; else 0 */

    const char *more_settings; /* recovery_restart(): lines of NAME=VALUE */
    const char *damage;        /* describes the damaged pages of an opened copy; else NULL */
    struct confine *confine;
    unsigned long max_prepared; /* what the server was started with */
    unsigned long max_locks;
    char last_record[LSN_TEXT_MAX]; /* is_opened: where a server that has failed ran out of WAL */
    struct process server;
    char scratch[TASK_PATH_MAX]; /* with its socket */
};

/* Before the files are restored: makes the directories, and says in r->confine what they are. */
int recovery_open(struct recovery *r, struct err *err) HA_MUST_CHECK;

/* Returns when the server has been promoted; after HA_OK it must be stopped. With task->conninfo
 * it streams what the archive lacks, ends at the target by itself, and stays a standby. */
int recovery_run(struct recovery *r, struct err *err) HA_MUST_CHECK;

/* Instead of both: a hot standby of nobody, on data that have their WAL. Returns when it has
 * replayed all of that. */
int recovery_read(struct recovery *r, struct err *err) HA_MUST_CHECK;

/* Starts a promoted server again after recovery_stop(), with r->more_settings. It runs no
 * background workers, so no scheduled job starts. Programs that are started later log in to it. */
int recovery_restart(struct recovery *r, struct err *err) HA_MUST_CHECK;

/* One value, to be freed. */
int recovery_ask(const struct recovery *r,
                 const char *database,
                 const char *sql,
                 char **out,
                 struct err *err) HA_MUST_CHECK;

/* Reads all tables, and where PostgreSQL has pg_amcheck, checks them and their B-trees. */
int recovery_check(const struct recovery *r, struct err *err) HA_MUST_CHECK;

int recovery_stop(struct recovery *r, struct err *err) HA_MUST_CHECK;

/* Removes what is in a directory, through no link and over no mount. */
void recovery_empty(const char *dir);

#endif
