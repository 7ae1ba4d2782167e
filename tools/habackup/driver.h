/*
 * driver.h - all that Hawser asks of pgBackRest. Decision 41
 *
 * It is configured by variables alone. The operator's PGBACKREST_* hold, but for those that say
 * where the repository and the servers are.
 */
#ifndef HA_HABACKUP_DRIVER_H
#define HA_HABACKUP_DRIVER_H

#include "tools/habackup/catalog.h"
#include "tools/habackup/confine.h"
#include "tools/habackup/task.h"

/* Before any other function here. */
int driver_open(const struct task *task, struct err *err) HA_MUST_CHECK;

/* These replace the program, and return only with an error. */
int driver_archive_push(const struct task *task, struct err *err) HA_MUST_CHECK;
int driver_archive_get(const struct task *task, struct err *err) HA_MUST_CHECK;
int driver_serve(const struct task *task, struct err *err) HA_MUST_CHECK;

/* archive-get for a recovery that must not take an error for the end of the archive. With
 * task->pgdata, what the archive lacks comes from that server. Returns the exit status. */
int driver_fetch(const struct task *task);

/* Makes the cluster's place in the repository, or adapts it to a new major version. */
int driver_prepare(const struct task *task, struct err *err) HA_MUST_CHECK;

/* Archives the history file of the newest timeline, which may have begun before the archive. */
int driver_push_history(const struct task *task, struct err *err) HA_MUST_CHECK;

/* One file of the archive. What cannot be read counts as missing. */
bool driver_has(const struct task *task, const char *name);
int driver_push(const char *path, struct err *err) HA_MUST_CHECK;

/* `type` is full or incr. */
int driver_backup(const struct task *task, const char *type, struct err *err) HA_MUST_CHECK;

/* After a backup: removes what the retention does not keep. */
int driver_expire(struct err *err) HA_MUST_CHECK;

/* Reads every file, and compares its checksum. */
int driver_verify(struct err *err) HA_MUST_CHECK;

/* The backups. All later calls are about the cluster that it has found. */
int driver_list(const struct task *task, struct catalog *out, struct err *err) HA_MUST_CHECK;

/* The archive of that backup, and the history of `timeline`; 0 = of the newest that has WAL. */
int driver_list_archive(struct catalog *c,
                        const struct catalog_backup *of,
                        uint32_t timeline,
                        struct err *err) HA_MUST_CHECK;

/* When a segment or a history file of that archive was stored; 0 = it is not there. */
int driver_archived_at(const struct catalog *c, const char *name, int64_t *out_s, struct err *err)
    HA_MUST_CHECK;

/* All later calls leave the locks and the spool of a live server alone. */
void driver_work_in(const char *locks, const char *spool);

/* For a restore of low priority that somebody waits for. */
void driver_use_all_processors(void);

/* Only the files. Tablespaces go below `tablespaces`, or with NULL to where they were. */
int driver_restore(const char *label,
                   const char *into,
                   const char *tablespaces,
                   const struct confine *confine,
                   struct err *err) HA_MUST_CHECK;

#endif
