/*
 * pg_file.h - small text files of PostgreSQL: read, written, removed.
 *
 * Blocks for files of some kilobytes.
 */
#ifndef HA_POSTGRES_PG_FILE_H
#define HA_POSTGRES_PG_FILE_H

#include <stdbool.h>
#include <sys/types.h>

#include "agent/postgres/sql/pg_text.h"
#include "base/err.h"

struct postgres;

/*
 * Writes `text` to `path`, mode 0600, owned by PostgreSQL's user: under another name first, then
 * renamed. Frees the text. pg_file_write() syncs, for what lies in a data directory;
 * pg_file_put() does not, for what is written again before each start: a slow disk must not hold
 * up the loop of a holder.
 */
int pg_file_put(const struct postgres *pg, const char *path, struct pg_text *text, struct err *err)
    HA_MUST_CHECK;
int pg_file_write(const struct postgres *pg,
                  const char *path,
                  struct pg_text *text,
                  struct err *err) HA_MUST_CHECK;

/*
 * pg_file_write() in the thread pool, for what a later start relies on and is written while a
 * server runs. From the loop only. Files are written in order; a failure is logged.
 */
void pg_file_write_later(const struct postgres *pg, const char *path, struct pg_text *text);

/* The same for a file that must be there at once, and was put: syncs it and its directory. */
void pg_file_sync_later(const struct postgres *pg, const char *path);

/* Not synced. False unless it is a plain file of PostgreSQL's user, and no link. */
bool pg_file_append_line(const struct postgres *pg, const char *path, const struct pg_text *line);

/*
 * Opens a directory in which root is about to create something for `user`, who may have replaced
 * any part of the path with a link. Fails with EACCES unless the directory is that user's, or is
 * open to a group or to all; user 0 may have any. Returns a descriptor for the caller to close, or
 * -1 with errno.
 */
int pg_file_open_dir(const char *path, uid_t user);

/* The same for the directory that holds `path`. `*name` points to the last part of `path`. */
int pg_file_open_parent(const char *path, uid_t user, const char **name);

/* What failed at that path, with errno. Returns its code. */
int pg_file_fail(struct err *err, const char *path);

/* Reads a small text file (up to 1 MiB), malloc'ed. HA_ENOTFOUND when there is none; HA_EIO also
 * for what is no plain file, and for a link to one that only root may read. */
int pg_file_read(const char *path, char **out, struct err *err) HA_MUST_CHECK;

/* The same for a file that a user has written, as envfile_clean() leaves it. */
int pg_file_read_users(const char *path, char **out, struct err *err) HA_MUST_CHECK;

int pg_file_write_standby_signal(struct postgres *pg,
                                 const char *pgdata,
                                 struct err *err) HA_MUST_CHECK;

/* The data are a copy that was not started yet. */
bool pg_file_has_backup_label(const char *pgdata);

bool pg_file_has_standby_signal(const char *pgdata);

/* Removes what is below a path and the path itself, over no mount and through no link. What cannot
 * be removed stays; the caller looks. */
void pg_file_remove_tree(const char *path);

#endif
