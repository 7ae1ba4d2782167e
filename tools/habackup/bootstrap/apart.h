/*
 * apart.h - separates a copy from its original, which is another stack that may still be running.
 */
#ifndef HA_HABACKUP_APART_H
#define HA_HABACKUP_APART_H

#include "tools/habackup/bootstrap/recovery.h"

/* True if the backup is of another stack. */
bool apart_is_needed(const struct recovery *r);

/* Removes the passwords of the read-only logins, and the key from which they are derived. */
int apart_forget_readers(const struct recovery *r, struct err *err) HA_MUST_CHECK;

/* Comments out the settings that run a command, in the data directory's own files. */
int apart_disable_commands(const struct recovery *r, struct err *err) HA_MUST_CHECK;

#endif
