/*
 * key.h - the key with which a standby and the primary know each other during one backup.
 *
 * Both agents derive the same seed, and give it to habackup on its standard input. Ed25519 signs
 * without chance, so both get the same self-signed certificate, and each trusts only that one.
 */
#ifndef HA_HABACKUP_KEY_H
#define HA_HABACKUP_KEY_H

#include "base/err.h"
#include "tools/habackup/task.h"

/* Writes certificate and key into one file of the run directory. It names task->primary. */
int key_write(const struct task *task, char path[TASK_PATH_MAX], struct err *err) HA_MUST_CHECK;

#endif
