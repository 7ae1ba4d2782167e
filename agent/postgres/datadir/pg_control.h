/*
 * pg_control.h - what the control file of a stopped server says.
 *
 * The file's layout differs between majors. Those of 13 to 19 are read directly; for any other,
 * pg_controldata of the data directory's own major version is run with LC_ALL=C. The first 40 bytes
 * (system identifier, versions, state, time, last checkpoint) are the same in all.
 *
 * All of it is fit for hostile input.
 */
#ifndef HA_POSTGRES_PG_CONTROL_H
#define HA_POSTGRES_PG_CONTROL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

/* max_connections, max_worker_processes, max_wal_senders, max_prepared_transactions and
 * max_locks_per_transaction, in this order: a standby must have what its primary had. */
#define PG_LEAST_COUNT 5

struct pg_control {
    uint64_t sysid;
    bool is_shut_down;       /* "shut down" or "shut down in recovery" */
    bool was_primary;        /* it was no standby when it last ran */
    uint32_t timeline;       /* of the latest checkpoint, or of the minimum recovery end if later */
    uint64_t checkpoint_lsn; /* latest checkpoint location */
    uint64_t redo_lsn;       /* where its recovery begins; only pg_control_read() says it */
    uint64_t min_recovery_lsn; /* 0 = none */
    uint32_t least[PG_LEAST_COUNT];
};

/* From the file itself. False if its layout is unknown or its checksum wrong: pg_controldata then
 * knows more. */
bool pg_control_read(const char *pgdata, struct pg_control *out);

/* Takes the output of pg_controldata apart. HA_ECORRUPT names the line that misses or is bad. */
int pg_control_parse(const char *text, struct pg_control *out, struct err *err) HA_MUST_CHECK;

/* Takes the value of one of the five settings, if the line has one. */
void pg_control_take_setting(const char *line, uint32_t least[PG_LEAST_COUNT]);

/* System identifier of the data directory, from the control file itself. HA_ENOTFOUND: no file. */
int pg_control_read_sysid(const char *pgdata, uint64_t *sysid, struct err *err) HA_MUST_CHECK;

/* The catalog version of the data directory, from the same; 0 when the file cannot be read. */
uint32_t pg_control_read_catalog(const char *pgdata);

/* Where the last checkpoint is, from the same; 0 unless the file says "shut down". */
uint64_t pg_control_read_shutdown(const char *pgdata);

#endif
