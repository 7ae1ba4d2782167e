/*
 * driver.h - all that Hawser asks of pgBackRest. Decision 41
 *
 * It is configured by variables alone. The operator's PGBACKREST_* hold, but for those that say
 * where the repository and the servers are.
 */
#ifndef HA_HABACKUP_DRIVER_H
#define HA_HABACKUP_DRIVER_H

#include "tools/habackup/catalog/catalog.h"
#include "tools/habackup/catalog/databases.h"
#include "tools/habackup/health/damage.h"
#include "tools/habackup/process/confine.h"
#include "tools/habackup/task.h"

/* Before any other function here. */
int driver_open(const struct task *task, struct err *err) HA_MUST_CHECK;

/* Whether pgBackRest has the version 2.`minor` or a later one. */
bool driver_is_at_least(unsigned minor);

/* After a failure of pgBackRest, returns its exit status. */
int driver_archive_push(const struct task *task, struct err *err) HA_MUST_CHECK;

/* These replace the program, and return only with an error. */
int driver_archive_get(const struct task *task, struct err *err) HA_MUST_CHECK;
int driver_serve(const struct task *task, struct err *err) HA_MUST_CHECK;

/* archive-get for a recovery that must not take an error for the end of the archive. With
 * task->pgdata, what the archive lacks comes from that server. Returns the exit status. */
int driver_fetch(const struct task *task);

/* So much WAL is fetched ahead for the servers that start from now on; 0 changes nothing. */
void driver_fetch_ahead(uint64_t bytes);

/* Call this before stanza-create, which begins with HEAD requests. S3 refuses those without an
 * error code. */
int driver_check_access(struct err *err) HA_MUST_CHECK;

/* Makes the cluster's place in the repository, or adapts it to a new major version. Before
 * that, it archives the WAL that the old version has left in task->old_data. */
int driver_prepare(const struct task *task, struct err *err) HA_MUST_CHECK;

/* Archives the history file of the newest timeline, which may have begun before the archive. */
int driver_push_history(const struct task *task, struct err *err) HA_MUST_CHECK;

/* One file of the archive. What cannot be read counts as missing. */
bool driver_has(const struct task *task, const char *name);
int driver_push(const char *path, struct err *err) HA_MUST_CHECK;

/* `type` is full or incr. `has_blocks` is noted with the backup. */
int driver_backup(const struct task *task, const char *type, bool has_blocks, struct err *err)
    HA_MUST_CHECK;

/* Removes the files of a backup that has not ended, if the repository can be reached. No other
 * member may be making one. */
void driver_remove_remains(const struct task *task);

/* Removes what the retention does not keep. `kept` is the oldest backup that stays. */
int driver_expire(const struct task *task,
                  const struct catalog *c,
                  const struct catalog_backup *kept,
                  struct err *err) HA_MUST_CHECK;

/* Removes all files of the cluster that the option STANZA has. `locks` is a directory that no
 * running server uses. */
int driver_remove_stanza(const char *locks, struct err *err) HA_MUST_CHECK;

/* Reads every file, and compares its checksum. */
int driver_verify(const struct catalog *c, struct err *err) HA_MUST_CHECK;

/* The backups. All later calls are about the cluster that it has found. */
int driver_list(const struct task *task, struct catalog *out, struct err *err) HA_MUST_CHECK;

/* Whether the folder of plain.h, below this repository, has a later full backup than `c`. */
bool driver_is_continued_encrypted(const struct task *task, const struct catalog *c);

/* pgBackRest's `info` of all clusters in the repository, to be freed. */
int driver_list_all(const struct catalog *own, char **out, struct err *err) HA_MUST_CHECK;

int driver_list_databases(const struct catalog *c,
                          const struct catalog_backup *of,
                          struct databases *out,
                          struct err *err) HA_MUST_CHECK;

/* The damaged pages of a backup, except those in the left-out databases of `skipped`, which may be
 * NULL. The repository is only read for a backup that is marked as damaged. */
int driver_find_damage(const struct catalog *c,
                       const struct catalog_backup *of,
                       const struct databases *skipped,
                       struct damage *out,
                       struct err *err) HA_MUST_CHECK;

/* The sorted names in a directory of the repository, one a line; to be freed. */
int driver_list_files(const char *path, char **out, struct err *err) HA_MUST_CHECK;

/* The following functions take a `name` within the catalog's archive; "" is the archive itself.
 * A directory that both parts have lists the names of one part after those of the other. */
int driver_list_wal(const struct catalog *c, const char *name, char **out, struct err *err)
    HA_MUST_CHECK;

/* A file, decrypted: as a text that is to be freed, or into a local file. */
int
driver_read(const struct catalog *c, const char *name, char **out, struct err *err) HA_MUST_CHECK;
int driver_download(const struct catalog *c, const char *name, const char *into, struct err *err)
    HA_MUST_CHECK;

/* When a segment or a history file of that archive was stored; 0 = it is not there. */
int driver_archived_at(const struct catalog *c, const char *name, int64_t *out_s, struct err *err)
    HA_MUST_CHECK;

/* All later calls leave the locks and the spool of a live server alone. */
void driver_work_in(const char *locks, const char *spool);

/* For a restore of low priority that somebody waits for. */
void driver_use_all_processors(void);

/* Only the files. Tablespaces go below `tablespaces`, or with NULL to where they were. */
int driver_restore(const struct catalog_backup *backup,
                   const char *into,
                   const char *tablespaces,
                   const struct databases *databases,
                   const struct confine *confine,
                   struct err *err) HA_MUST_CHECK;

#endif
