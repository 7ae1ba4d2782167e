/*
 * postgres.h - the local PostgreSQL: files, process, questions, operations.
 *
 * One operation at a time, each asynchronous, each ending in exactly one
 * callback; postgres_kill() alone may come at any time and cuts whatever runs.
 * Facts are collected steadily while the server is up and handed over when they
 * change. Nothing here decides: the core says what is to be done.
 *
 * The folders are layers, and each includes only those before it: sql, log, common, process, wal,
 * datadir, access, settings, site, health, backup, replication, bootstrap, catalog, upgrade,
 * server. postgres.c wires them together.
 *
 * Threads: the loop's. SQL is asynchronous libpq with timers of our own; files of
 *          some kilobytes are read and written directly. Slow operations are jobs
 *          (process/pg_job.h), and single slow functions are tasks (common/pg_task.h).
 * Memory:  the config's texts are copied. Secrets are never logged, never in argv.
 */
#ifndef HA_POSTGRES_POSTGRES_H
#define HA_POSTGRES_POSTGRES_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/core/io/pg_facts.h"
#include "agent/core/io/pg_op.h"
#include "agent/core/io/pg_reads.h"
#include "agent/core/io/pg_slots.h"
#include "agent/core/io/pg_sync.h"
#include "agent/core/io/site_facts.h"
#include "agent/postgres/common/pg_config.h"
#include "base/err.h"

struct pooler_login;
struct postgres;

/*
 * Checks binaries, version (13 to 19), PGDATA's owner and mode, POSTGRESQL_CONF and
 * POSTGRES_INITDB_ARGS. Starts nothing and changes nothing. The text of an error tells what to do.
 */
int postgres_check(const struct postgres_config *config, struct err *err) HA_MUST_CHECK;

/* What postgres_check() finds right, made ready for operations; looks at PGDATA first. */
int postgres_open(const struct postgres_config *config,
                  struct postgres **out,
                  struct err *err) HA_MUST_CHECK;

/* Kills what runs, frees all; `closed` runs at the end. */
void postgres_close(struct postgres *pg, void (*closed)(void *data), void *data);

/*
 * Begins an operation. `from` is a member address where the operation wants one, else NULL.
 * HA_EBUSY while another runs, but for a stop that overtakes a checkpoint: that one is not waited
 * for any more and has no callback.
 */
int postgres_begin(struct postgres *pg, enum pg_op op, const char *from);

/*
 * The same for PG_OP_PROMOTE, which ends recovery on a timeline of a number that no earlier
 * promotion took: the numbers above `timeline`, the newest on record, and below `next` are skipped.
 * With 0 and 0, or from postgres_begin(), PostgreSQL takes the next that it knows nothing of.
 */
int postgres_promote(struct postgres *pg, uint32_t timeline, uint32_t next);

/*
 * The same for PG_OP_START_STANDBY of a server that is to be promoted: what a promotion of it
 * that died has left of timelines later than `timeline`, the newest on record, is removed.
 */
int postgres_start_candidate(struct postgres *pg, const char *from, uint32_t timeline);

/* Immediate end of server and operation: SIGQUIT, then the guardian's escalation. The facts tell
 * when all processes are gone (PG_RUN_STOPPED); a running operation ends with HA_ECANCELED. */
void postgres_kill(struct postgres *pg, const char *why);

/* Members and their addresses, for pg_hba.conf and the physical slots of a primary. */
void postgres_set_members(struct postgres *pg, const char *const addresses[], size_t n);

/* The server's certificate with its key, and the CAs, as PEM; at once in a running server. */
int postgres_set_certificates(struct postgres *pg,
                              const char *server,
                              const char *cas,
                              struct err *err) HA_MUST_CHECK;

/* Whom commits wait for as long as this is a primary: in the settings from the next start on, and
 * at once in a running server, where on_sync tells when all of it uses them. */
void postgres_set_sync(struct postgres *pg, const struct sync_names *names);

/* The roles that gateways log in as; a primary keeps these and drops those of other generations.
 * Before the first call none is made or dropped. */
void postgres_set_pooler(struct postgres *pg, const struct pooler_login *logins, size_t n);

/* Closed: clients are refused, standbys and the agent are not. Open is what a new one is. */
void postgres_set_gate(struct postgres *pg, bool is_open);

/* Faster looks (every 5 ms instead of 100) while something waits for an LSN. */
void postgres_watch(struct postgres *pg, bool is_watched);

/* Which members' replication slots are kept; before the first call none is made or dropped. */
void postgres_set_slots(struct postgres *pg, const struct pg_slots *wish);

/* Whether the settings say all about users' slots. Until they do, no such slot is given up. */
void postgres_settle_slots(struct postgres *pg, bool is_settled);

/* Whether this server's own settings or the declared ones have hawser.give_up_slots. */
bool postgres_has_slot_choice(const struct postgres *pg);

/* How it replays as a standby: at once in a running server, and at each start. */
void postgres_set_replay(struct postgres *pg, uint32_t delay_ms, bool is_aside);

/* How it serves reads as a standby: at once in a running server, and at each start. */
void postgres_set_reads(struct postgres *pg, const struct pg_reads_wish *wish);

/* Takes variables, client_networks and sick_ms of `config`, and nothing else. A base backup that
 * runs keeps its rate. */
void postgres_tune(struct postgres *pg, const struct postgres_config *config);

/* The primary's `altered` of struct pg_settings_facts, on a standby. */
void postgres_set_imposed(struct postgres *pg, uint8_t imposed);

/* Whether the other site is asked for its primary, and whether this cluster follows it. */
void postgres_set_site(struct postgres *pg, const struct site_wish *wish);

/* For the facts of what a switchover would lose. The look goes on with each question about it. */
void postgres_look_afresh(struct postgres *pg);
bool postgres_is_looking(struct postgres *pg);

/* The data stream: what they replaced is not needed any more. */
void postgres_discard(struct postgres *pg);

/* Removes the file that keeps room on its disk; it is made anew when there is plenty of it. */
void postgres_release_ballast(struct postgres *pg);

/* Could a tablespace lie there? The next probes of the host have the answer. */
void postgres_check_directory(struct postgres *pg, uint32_t question, const char *path);

/* A standby that has replayed up to `replayed_lsn` needs a checkpoint of this primary to remove
 * WAL. 0 = no standby does. */
void postgres_request_checkpoint(struct postgres *pg, uint64_t replayed_lsn);

/* A primary looks at the replication role once more, and puts right what keeps it out. */
void postgres_check_roles(struct postgres *pg);

/* The passwords that the configuration points to have changed. */
void postgres_renew_passwords(struct postgres *pg);

/* Ends what is left of a server after its shutdown checkpoint; the stop counts as a clean one. */
void postgres_cut_stop(struct postgres *pg);

void postgres_get_facts(const struct postgres *pg, struct pg_facts *facts);

#endif
