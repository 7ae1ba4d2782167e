/*
 * own_dir.h - a directory of the agent that PostgreSQL's user can neither change nor replace.
 *
 * Whoever owns a directory above it could move it away, and with it what this member has promised
 * and voted. Volumes of the official image and of earlier versions belong to PostgreSQL's user, so
 * such directories are taken over: root owns them, and they are sticky and writable for the group.
 * PostgreSQL can still make tablespaces and archives there, but can move only what is its own.
 *
 * Blocks: a few lookups. Only before PostgreSQL runs.
 */
#ifndef HA_SHELL_OWN_DIR_H
#define HA_SHELL_OWN_DIR_H

#include <sys/types.h>

#include "base/err.h"

/*
 * As root. `uid` and `gid` are PostgreSQL's. HA_EREFUSED, with the command that corrects it: the
 * directory has content and another owner, or a link on the way to it is that user's.
 */
int own_dir_secure(const char *path, uid_t uid, gid_t gid, struct err *err) HA_MUST_CHECK;

/* Only the first of these refusals; changes nothing. The directory need not exist. */
int own_dir_check(const char *path, struct err *err) HA_MUST_CHECK;

#endif
