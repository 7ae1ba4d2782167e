/*
 * pg_settings.h - the settings that the agent writes: max_wal_senders, primary_conninfo, all.
 *
 * The file lies in the agent's state directory, outside PGDATA, where no copy of a data directory
 * takes it along; postgresql.conf includes it (pg_owned.h). What a part cares for it adds itself:
 * synchronous_standby_names stands in pg_sync.c.
 */
#ifndef HA_POSTGRES_PG_SETTINGS_H
#define HA_POSTGRES_PG_SETTINGS_H

#include <stdbool.h>

#include "agent/core/io/pg_reads.h"
#include "base/err.h"
#include "store/state/state.h"

struct postgres;

/* From the next time that they are written. */
void pg_settings_follow(struct postgres *pg, const char *upstream);
void pg_settings_replay(struct postgres *pg, uint32_t delay_ms, bool is_aside);
void pg_settings_reads(struct postgres *pg, const struct pg_reads_wish *wish);
void pg_settings_cap_slots(struct postgres *pg, unsigned keep_mb);
void pg_settings_cap_user_slots(struct postgres *pg, unsigned keep_mb);
void pg_settings_suspend_feedback(struct postgres *pg, bool is_suspended);

void pg_settings_settle_slots(struct postgres *pg, bool is_settled);

/* Whether a user's slot is given up before it fills the disk. */
bool pg_settings_gives_up_slots(const struct postgres *pg);

/* Whether this cluster follows another site. */
void pg_settings_site(struct postgres *pg, bool is_following);

/* Defaults, then pg->user_conf, then what the agent owns; and the passfile for the upstream. */
int pg_settings_write(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* For a server that stops: gives every WAL sender a short time limit, until the file is written
 * again. False if the operator has set one, or the file cannot be changed. */
bool pg_settings_shorten_senders(const struct postgres *pg);

/* After a promotion, takes the settings of a standby out of force. */
void pg_settings_on_look(struct postgres *pg);

/* PostgreSQL keeps failover slots here: its version can, and wal_level is logical. */
bool pg_settings_has_failover_slots(const struct postgres *pg);

/* Writes the file, and has a running server read it. A failure is logged. */
void pg_settings_renew(struct postgres *pg);

/* From the next write on, replay rests for long where the WAL ends, or briefly again. */
void pg_settings_await_wal_end(struct postgres *pg, bool is_awaited);

#endif
