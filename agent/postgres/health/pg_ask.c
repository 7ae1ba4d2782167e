#include "agent/postgres/health/pg_ask.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_sql.h"
#include "agent/postgres/wal/pg_wal.h"
#include "fence/pulse_layout.h"

enum column {
    COL_IN_RECOVERY = 0,
    COL_FLUSHED,  /* of a primary */
    COL_TIMELINE, /* of a primary: of the WAL it writes */
    COL_RECEIVED,
    COL_REPLAYED,
    COL_RECEIVER_STATUS,
    COL_RECEIVED_TIMELINE,
    COL_RECEIVER_PID,
    COL_CHECKPOINT_TIMELINE,
    COL_END_TIMELINE,
    COL_STARTUP_WAIT, /* for what, if for anything */
    COL_SYSID,
    COL_LEASE_FILE,
    COL_SENDER,
    COL_SEGMENT_BYTES,
    COL_ARCHIVES,
    COL_SYNC_NAMES,
    COL_SYNC_COMMIT, /* that holds for all, when it asks for less than a standby's disk */
    COL_LEAST,       /* in the order of pg_control.h */
    COL_STARTED_US,
    COL_REPLAYED_US,
    COL_VERSION,
    COL_RESTORES,
};

/* clang-format off */
#define SQL_UNIX_US(time) " pg_catalog.round(pg_catalog.float8mul(" \
    "pg_catalog.date_part('epoch', pg_catalog." time "), '1e6'))::pg_catalog.int8,"

/*
 * pg_stat_wal_receiver hides a receiver that is still connecting, pg_stat_activity does not.
 * What the startup process waits for tells what a function would fail to tell while the server is
 * promoted. The lease file alone proves nothing: without the module, what stands on the command
 * line is kept as it is. Only the module shows a status. What the agent's own role or database has
 * for synchronous_commit hides the server's value, which stands in its files then.
 */
static const char QUESTION[] =
    "SELECT r, CASE WHEN r THEN NULL ELSE pg_catalog.pg_current_wal_flush_lsn() END,"
    " CASE WHEN r THEN NULL ELSE"
    "  pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn()), 8) END,"
    " pg_catalog.pg_last_wal_receive_lsn(), pg_catalog.pg_last_wal_replay_lsn(),"
    " w.status, w.received_tli,"
    " (SELECT pg_catalog.max(pid) FROM pg_catalog.pg_stat_activity"
    "  WHERE backend_type" SQL_EQ "'walreceiver'),"
    " c.timeline_id, m.min_recovery_end_timeline,"
    " (SELECT pg_catalog.max(wait_event) FROM pg_catalog.pg_stat_activity"
    "  WHERE backend_type" SQL_EQ "'startup'),"
    " s.system_identifier,"
    " CASE WHEN pg_catalog.current_setting('ha_fence.status', true)" SQL_NE "''"
    "  THEN pg_catalog.current_setting('ha_fence.lease_file', true) END, w.sender_host,"
    " pg_catalog.pg_size_bytes(pg_catalog.current_setting('wal_segment_size')),"
    " pg_catalog.current_setting('archive_mode')" SQL_EQ "'on',"
    " pg_catalog.current_setting('synchronous_standby_names'),"
    " CASE WHEN pg_catalog.current_setting('synchronous_commit')" SQL_NE
    "   ALL ('{on, remote_apply}') OR EXISTS (SELECT FROM pg_catalog.pg_db_role_setting"
    "   WHERE setconfig::pg_catalog.text" SQL_MATCHES "'synchronous_commit='"
    "   AND (setrole" SQL_EQ "'0' OR"
    "    setrole" SQL_EQ "pg_catalog.to_regrole(pg_catalog.quote_ident(current_user)))) THEN"
    "  (SELECT v FROM pg_catalog.pg_settings s, LATERAL (SELECT CASE WHEN s.source" SQL_NE
    "    ALL ('{user, database, database user, session}') THEN s.setting ELSE"
    "    (SELECT f.setting FROM pg_catalog.pg_file_settings f WHERE f.name" SQL_EQ "s.name"
    "     ORDER BY f.seqno DESC LIMIT 1) END) x(v) WHERE s.name" SQL_EQ "'synchronous_commit'"
    "   AND pg_catalog.lower(v)" SQL_NE "ALL ('{on, true, yes, 1, remote_apply}')) END,"
    " pg_catalog.concat_ws(' ', pg_catalog.current_setting('max_connections'),"
    "  pg_catalog.current_setting('max_worker_processes'),"
    "  pg_catalog.current_setting('max_wal_senders'),"
    "  pg_catalog.current_setting('max_prepared_transactions'),"
    "  pg_catalog.current_setting('max_locks_per_transaction')),"
    SQL_UNIX_US("pg_postmaster_start_time()") SQL_UNIX_US("pg_last_xact_replay_timestamp()")
    " pg_catalog.current_setting('server_version_num'),"
    " pg_catalog.current_setting('restore_command')" SQL_NE "''"
    " FROM (SELECT pg_catalog.pg_is_in_recovery() AS r) q"
    " LEFT JOIN pg_catalog.pg_stat_wal_receiver w ON true, pg_catalog.pg_control_checkpoint() c,"
    " pg_catalog.pg_control_recovery() m, pg_catalog.pg_control_system() s";
/* clang-format on */

static uint64_t
get_lsn(const struct pg_answer *answer, int column)
{
    uint64_t lsn = 0;

    (void)pg_lsn_parse(pg_answer_get(answer, 0, column), &lsn);
    return lsn;
}

static uint64_t
get_number(const struct pg_answer *answer, int column, int base)
{
    return strtoull(pg_answer_get(answer, 0, column), NULL, base);
}

static uint32_t
replay_of(const char *wait)
{
    static const struct {
        const char *wait;
        enum pulse_replay replay;
    } WAITS[] = {
        {"RecoveryWalStream", PULSE_REPLAY_AT_END},
        {"RecoveryRetrieveRetryInterval", PULSE_REPLAY_AT_END},
        {"RecoveryPause", PULSE_REPLAY_PAUSED},
        {"RecoveryApplyDelay", PULSE_REPLAY_DELAYED},
        {"RecoveryConflictSnapshot", PULSE_REPLAY_BLOCKED},
        {"RecoveryConflictTablespace", PULSE_REPLAY_BLOCKED},
        {"BufferPin", PULSE_REPLAY_BLOCKED},
        {"BufferCleanup", PULSE_REPLAY_BLOCKED}, /* its name from 19 on */
        {"relation", PULSE_REPLAY_BLOCKED},
    };

    for (size_t i = 0; i < HA_COUNT_OF(WAITS); i++) {
        if (strcmp(wait, WAITS[i].wait) == 0) {
            return WAITS[i].replay;
        }
    }
    return PULSE_REPLAY_BUSY;
}

static uint32_t
receiver_of(const struct pg_answer *answer)
{
    const char *status = pg_answer_get(answer, 0, COL_RECEIVER_STATUS);

    if (pg_answer_get(answer, 0, COL_RECEIVER_PID)[0] == '\0') {
        return PULSE_RECEIVER_NONE;
    }
    return strcmp(status, "streaming") == 0 ? PULSE_RECEIVER_STREAMING
           : strcmp(status, "waiting") == 0 ? PULSE_RECEIVER_WAITING
                                            : PULSE_RECEIVER_CONNECTING;
}

/* "" = it waits for a standby's disk. */
static uint32_t
commit_of(const char *weak)
{
    return weak[0] == '\0'                         ? PULSE_COMMIT_ON
           : strcasecmp(weak, "remote_write") == 0 ? PULSE_COMMIT_REMOTE_WRITE
           : strcasecmp(weak, "local") == 0        ? PULSE_COMMIT_LOCAL
                                                   : PULSE_COMMIT_OFF;
}

static void
copy_text(const struct pg_answer *answer, int column, char *out, size_t size)
{
    (void)snprintf(out, size, "%s", pg_answer_get(answer, 0, column));
}

const char *
pg_ask_question(void)
{
    return QUESTION;
}

void
pg_ask_read(const struct pg_answer *answer, struct pulse *out)
{
    const char *least = pg_answer_get(answer, 0, COL_LEAST);
    const uint32_t checkpoint = (uint32_t)get_number(answer, COL_CHECKPOINT_TIMELINE, 10);
    const uint32_t end = (uint32_t)get_number(answer, COL_END_TIMELINE, 10);

    *out = (struct pulse){
        .is_open = 1,
        .sysid = get_number(answer, COL_SYSID, 10),
        .is_in_recovery = pg_answer_get(answer, 0, COL_IN_RECOVERY)[0] == 't',
        .segment_bytes = (uint32_t)get_number(answer, COL_SEGMENT_BYTES, 10),
        .archives_as_primary = pg_answer_get(answer, 0, COL_ARCHIVES)[0] == 't',
        .flushed_lsn = get_lsn(answer, COL_FLUSHED),
        .replayed_lsn = get_lsn(answer, COL_REPLAYED),
        .received_lsn = get_lsn(answer, COL_RECEIVED),
        .received_timeline = (uint32_t)get_number(answer, COL_RECEIVED_TIMELINE, 10),
        .replay = replay_of(pg_answer_get(answer, 0, COL_STARTUP_WAIT)),
        .receiver = receiver_of(answer),
        .receiver_pid = (int32_t)get_number(answer, COL_RECEIVER_PID, 10),
        .checkpoint_timeline = checkpoint,
        .synchronous_commit = commit_of(pg_answer_get(answer, 0, COL_SYNC_COMMIT)),
        .about = {.started_us = get_number(answer, COL_STARTED_US, 10),
                  .replayed_us = get_number(answer, COL_REPLAYED_US, 10),
                  .version = (uint32_t)get_number(answer, COL_VERSION, 10),
                  .has_restore_command = pg_answer_get(answer, 0, COL_RESTORES)[0] == 't'},
    };
    out->timeline = !out->is_in_recovery ? (uint32_t)get_number(answer, COL_TIMELINE, 16)
                    : checkpoint > end   ? checkpoint
                                         : end;
    for (size_t i = 0; i < PULSE_LEAST_COUNT; i++) {
        char *rest;

        out->least[i] = (uint32_t)strtoul(least, &rest, 10);
        least = rest;
    }
    copy_text(answer, COL_SENDER, out->sender_host, sizeof out->sender_host);
    copy_text(answer, COL_SYNC_NAMES, out->sync_names, sizeof out->sync_names);
    copy_text(answer, COL_LEASE_FILE, out->lease_file, sizeof out->lease_file);
}
