/*
 * inherit.h - a further repository without cipher options of its own gets those of the first.
 *
 * One that already has unencrypted backups stays as it is, because pgBackRest cannot mix them.
 */
#ifndef HA_HABACKUP_INHERIT_H
#define HA_HABACKUP_INHERIT_H

#include "tools/habackup/task.h"

/* Call it before pgBackRest has a stanza or a chosen repository. */
void inherit_passphrase(const struct task *task);

#endif
