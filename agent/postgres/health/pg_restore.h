/*
 * pg_restore.h - a restore_command that does not return holds up no standby and no promotion.
 *
 * PostgreSQL runs it before each attempt to stream and before a promotion, and waits without a
 * limit. It takes a signal to the command for a reason to end, so only a new start helps: the
 * server is killed, and runs without the command until it is started again.
 */
#ifndef HA_POSTGRES_PG_RESTORE_H
#define HA_POSTGRES_PG_RESTORE_H

#include <stdbool.h>

struct postgres;
struct pulse;

/* For each new beat of the server; may kill it. */
void pg_restore_on_beat(struct postgres *pg, const struct pulse *beat);

/* At a start of the server: true if that one is to go without restore_command. */
bool pg_restore_is_left_out(struct postgres *pg);

void pg_restore_init(struct postgres *pg);

#endif
