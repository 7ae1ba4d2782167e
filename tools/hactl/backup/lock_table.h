/*
 * lock_table.h - explains a failure that is caused by PostgreSQL's full lock table.
 *
 * PostgreSQL's message is only "out of shared memory". Its hint contains the name of the setting in
 * every language.
 */
#ifndef HA_HACTL_LOCK_TABLE_H
#define HA_HACTL_LOCK_TABLE_H

#include <stdbool.h>
#include <stdio.h>

#include "base/command_name.h"

#define LOCK_TABLE_ADVICE                                                                          \
    NAMED_LATER(                                                                                   \
        "PostgreSQL's lock table is too small for this many tables. Raise "                        \
        "max_locks_per_transaction, "                                                              \
        "for example with `hactl settings set max_locks_per_transaction=1024 && hactl restart "    \
        "--pending`")

/* `hint` may be NULL. */
bool lock_table_is_blamed(const char *hint);

/* Returns a descriptor for the standard error of one pg_dump at a time. */
int lock_table_watch_dump(void);

/* Call it after pg_dump has exited. Copies its messages to `to`, and returns true if they blame the
 * lock table. */
bool lock_table_end_watch(FILE *to);

#endif
