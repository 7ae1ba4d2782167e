#include "agent/postgres/server/pg_server.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/postgres/access/pg_carried.h"
#include "agent/postgres/access/pg_hba.h"
#include "agent/postgres/access/pg_tls.h"
#include "agent/postgres/backup/pg_archive.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_operation.h"
#include "agent/postgres/common/pg_parts.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/datadir/pg_control.h"
#include "agent/postgres/datadir/pg_data.h"
#include "agent/postgres/datadir/pg_dirs.h"
#include "agent/postgres/health/pg_full.h"
#include "agent/postgres/health/pg_restore.h"
#include "agent/postgres/health/pg_watch.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/process/pg_tool.h"
#include "agent/postgres/replication/pg_logical.h"
#include "agent/postgres/replication/pg_slots.h"
#include "agent/postgres/server/pg_notes.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/settings/pg_declared.h"
#include "agent/postgres/settings/pg_fallback.h"
#include "agent/postgres/settings/pg_least.h"
#include "agent/postgres/settings/pg_owned.h"
#include "agent/postgres/settings/pg_refused.h"
#include "agent/postgres/settings/pg_settings.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"
#include "agent/postgres/wal/pg_fork.h"
#include "agent/postgres/wal/pg_history.h"

#define LONG_CHECKPOINT_MS 2000
#define RECEIVER_PATIENCE_MS 100
#define JUDGED_POLL_MS 5
#define WAL_END_PATIENCE_MS 1000
#define COMMON_SOCKET_DIR "/var/run/postgresql"
#define ARGS_MAX (48 + PG_TLS_ARGS)

struct pg_server {
    int common_socket_lock; /* -1 = not opened */
};

void
pg_server_init(struct postgres *pg)
{
    pg->server = pg_parts_new_state(pg, sizeof *pg->server);
    pg->server->common_socket_lock = -1;
}

void
pg_server_free(struct postgres *pg)
{
    if (pg->server->common_socket_lock >= 0) {
        (void)close(pg->server->common_socket_lock);
    }
}

/* --- the end of a server --- */

static int launch(struct postgres *pg, struct err *err);
static void on_settings_known(struct postgres *pg, bool is_vain);

/* All of it is gone, and what it left was looked at: ends the operation. */
static void
on_ended(struct postgres *pg)
{
    char why[PG_TEXT_MAX - 128];

    if (pg_op_check_canceled(pg) || pg->op.type == PG_OP_NONE ||
        pg_least_ask_again(pg, on_settings_known)) {
        return;
    }
    if ((!pg->fallback->is_searching && pg_refused_try_next(pg)) || pg_declared_try_next(pg)) {
        on_settings_known(pg, false);
        return;
    }
    pg_notes_why_ended(pg, why, sizeof why);
    if (pg->op.type != PG_OP_STOP_FAST) {
        pg_op_finish(
            pg, HA_EFAILED, "PostgreSQL exited with status %d: %s", pg->facts.exit_status, why);
    } else if (!pg->facts.is_shut_down) {
        pg_op_finish(pg, HA_EFAILED, "PostgreSQL exited without shutting down cleanly: %s", why);
    } else {
        pg_op_finish(pg, HA_OK, "%s", "");
    }
}

static void
on_looked_at(struct postgres *pg)
{
    pg_notes_on_end(pg);
    on_ended(pg);
}

static void
on_gone(struct postgres *pg, int status)
{
    pg_log(pg,
           status == 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
           "server_gone",
           "all PostgreSQL processes have exited (status %d)",
           status);
    pg_data_look(pg, on_looked_at);
}

/* With the values of the start that has just failed it would fail again. */
static void
on_settings_known(struct postgres *pg, bool is_vain)
{
    struct err err = {0};

    if (is_vain) {
        on_ended(pg);
    } else if (launch(pg, &err) != HA_OK) {
        pg_op_finish_err(pg, &err);
    }
}

/* --- start --- */

/*
 * A socket where psql looks for it, unless another server has its own there. Our lock keeps two
 * agents of one host from both finding the place free.
 */
static bool
may_use_common_socket(struct postgres *pg)
{
    char path[128];
    char *text;
    long pid;

    if (!pg_dirs_may_access(pg, COMMON_SOCKET_DIR, W_OK | X_OK) ||
        strcmp(pg->config.run_dir, COMMON_SOCKET_DIR) == 0) {
        return false;
    }
    if (pg->server->common_socket_lock < 0) {
        (void)snprintf(path, sizeof path, COMMON_SOCKET_DIR "/.hawser.%u", pg->config.port);
        pg->server->common_socket_lock =
            open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    }
    if (pg->server->common_socket_lock < 0 ||
        flock(pg->server->common_socket_lock, LOCK_EX | LOCK_NB) != 0) {
        return false;
    }
    (void)snprintf(path, sizeof path, COMMON_SOCKET_DIR "/.s.PGSQL.%u.lock", pg->config.port);
    if (pg_file_read(path, &text, NULL) != HA_OK) {
        return true;
    }
    pid = strtol(text, NULL, 10);
    free(text);
    return pid <= 0 || (kill((pid_t)pid, 0) != 0 && errno == ESRCH);
}

static int
spawn(struct postgres *pg, struct err *err)
{
    const struct postgres_config *c = &pg->config;
    char program[PG_PATH_MAX + 16];
    char set[10 + PG_LEAST_COUNT + 1][PG_PATH_MAX + 64];
    const char *argv[ARGS_MAX] = {
        program, "-D", c->pgdata, pg->conf_files.config_option, pg->conf_files.data_option};
    struct pg_text libraries = {0};
    size_t n = 5;
    size_t n_set = 0;
    int rc;

    (void)snprintf(program, sizeof program, "%s/postgres", pg->paths.bin_dir);
    (void)snprintf(set[n_set++], sizeof set[0], "hba_file=%s", pg->paths.hba);
    (void)snprintf(set[n_set++], sizeof set[0], "ident_file=%s", pg->paths.ident);
    (void)snprintf(set[n_set++], sizeof set[0], "listen_addresses=%s", c->listen);
    (void)snprintf(set[n_set++], sizeof set[0], "port=%u", (unsigned)c->port);
    (void)snprintf(set[n_set++],
                   sizeof set[0],
                   "unix_socket_directories=%s%s",
                   c->run_dir,
                   may_use_common_socket(pg) ? "," COMMON_SOCKET_DIR : "");
    (void)snprintf(set[n_set++], sizeof set[0], "restart_after_crash=off");
    if (c->fence_library[0] != '\0') {
        const char *reads = pg_user_conf_get(pg->user_conf, "ha_fence.reads");

        /* On the command line, where no superuser of the database can change it. */
        (void)snprintf(set[n_set++],
                       sizeof set[0],
                       "ha_fence.lease_file=%s",
                       c->is_fence_off ? PULSE_ONLY : c->lease_path);
        (void)snprintf(set[n_set++], sizeof set[0], "ha_fence.pulse_file=%s", c->pulse_path);
        (void)snprintf(
            set[n_set++], sizeof set[0], "ha_fence.reads=%.8s", reads == NULL ? "off" : reads);
    }
    if (pg_restore_is_left_out(pg)) {
        argv[n++] = "--restore_command=";
    }
    n += pg_tls_args(pg, &argv[n]);
    n_set += pg_least_args(pg, &set[n_set]);
    for (size_t i = 0; i < n_set; i++) {
        argv[n++] = "-c";
        argv[n++] = set[i];
    }
    pg_text_add(&libraries, "shared_preload_libraries=");
    pg_adopt_add_libraries(pg, &libraries);
    argv[n++] = "-c";
    argv[n] = libraries.data;
    rc = pg_postmaster_start(pg, argv, on_gone, err);
    pg_text_free(&libraries);
    return rc;
}

/* Writes the settings with pg->op.from as the upstream. */
static int
write_upstream(struct postgres *pg, struct err *err)
{
    pg_settings_await_wal_end(pg, false);
    pg_settings_follow(pg, pg->op.from);
    pg_report_upstream(pg, pg->settings.follow);
    return pg_settings_write(pg, err);
}

/* The files are as they should be. */
static int
launch(struct postgres *pg, struct err *err)
{
    pg_postmaster_remove_stale_pid_file(pg);
    TRY(pg_watch_prepare(pg, err));
    TRY(pg_tls_write(pg, err));
    TRY(spawn(pg, err));
    pg_report_started(pg, pg->op.type == PG_OP_START_STANDBY);
    pg_parts_start(pg);
    return HA_OK;
}

static void
start_again(struct postgres *pg)
{
    struct err err = {0};

    if (pg_server_start(pg, &err) != HA_OK) {
        pg_op_finish_err(pg, &err);
    }
}

static void
on_changed_data_seen(struct postgres *pg)
{
    if (!pg_op_check_canceled(pg)) {
        pg_op_finish(pg, HA_EFAILED, "%s", "another program has changed the control file");
    }
}

/* The core has judged the data as they were after the last stop. An operator may have run
 * pg_resetwal between two attempts to start. */
static bool
has_control_changed(const struct postgres *pg)
{
    struct pg_control control;

    return pg_control_read(pg->config.pgdata, &control) &&
           control.checkpoint_lsn != pg->facts.checkpoint_lsn;
}

/* pg_resetwal leaves wal_level=minimal in the control file, with which no standby starts. */
static bool
is_just_reset(const struct postgres *pg)
{
    return pg->facts.data == PG_DATA_PRIMARY && pg->facts.reset_lsn != 0 &&
           pg->facts.reset_lsn == pg->facts.checkpoint_lsn;
}

static void
on_wal_level_written(struct postgres *pg, int status)
{
    if (pg_op_check_canceled(pg)) {
        return;
    }
    if (status != 0) {
        pg_op_finish(pg,
                     HA_EFAILED,
                     "PostgreSQL does not start on the data whose WAL was reset: %s",
                     pg->tool.output);
    } else {
        pg_data_look(pg, start_again);
    }
}

/* Nobody can connect to a server in single-user mode, so it needs no lease. */
static int
write_wal_level(struct postgres *pg, struct err *err)
{
    char program[PG_PATH_MAX + 16];
    const char *const argv[] = {program,
                                "--single",
                                "-D",
                                pg->config.pgdata,
                                pg->conf_files.config_option,
                                pg->conf_files.data_option,
                                "template1",
                                NULL};

    (void)snprintf(program, sizeof program, "%s/postgres", pg->paths.bin_dir);
    TRY(write_upstream(pg, err));
    TRY(pg_owned_adapt(pg, pg->config.pgdata, err));
    pg_postmaster_remove_stale_pid_file(pg);
    return pg_tool_capture(pg, argv, on_wal_level_written, err);
}

int
pg_server_start(struct postgres *pg, struct err *err)
{
    const bool is_standby = pg->op.type == PG_OP_START_STANDBY;

    if (pg->postmaster.child != NULL) {
        return err_set(err, HA_EREFUSED, "PostgreSQL is already running");
    }
    if (pg->facts.data != PG_DATA_PRIMARY && pg->facts.data != PG_DATA_STANDBY) {
        return err_set(err, HA_EREFUSED, "%s does not contain a data directory", pg->config.pgdata);
    }
    if (!is_standby && pg_file_has_standby_signal(pg->config.pgdata)) {
        return err_set(err,
                       HA_EREFUSED,
                       "cannot start as the primary, because PGDATA contains standby.signal; a "
                       "standby must be promoted instead");
    }
    if (!pg_declared_begin_start(pg)) {
        pg_op_step_after(pg, JUDGED_POLL_MS, start_again);
        return HA_OK;
    }
    if (has_control_changed(pg)) {
        pg_data_look(pg, on_changed_data_seen);
        return HA_OK;
    }
    TRY(pg_slots_before_start(pg, err));
    TRY(pg_full_check_start(pg, err));
    pg_dirs_close_data(pg);
    pg_refused_put_back(pg);
    TRY(pg_dirs_prepare(pg, err));
    TRY(pg_dirs_check_above(pg, err));
    TRY(pg_dirs_check_leftovers(pg, is_standby, err));
    TRY(pg_owned_prepare(pg, err));
    if (is_standby && is_just_reset(pg)) {
        return write_wal_level(pg, err);
    }
    if (is_standby) {
        TRY(pg_file_write_standby_signal(pg, pg->config.pgdata, err));
        pg_report_data(pg, PG_DATA_STANDBY);
    }
    TRY(write_upstream(pg, err));
    pg_carried_read(pg);
    TRY(pg_hba_write(pg, err));
    TRY(pg_owned_adapt(pg, pg->config.pgdata, err));
    TRY(pg_history_complete(pg, pg->facts.control_timeline, err));
    if (is_standby) {
        TRY(pg_fork_complete_segments(pg, err));
        pg_history_forget(pg, pg->facts.control_timeline, pg->op.newest);
    }
    pg_op_set_timelines(pg, 0, 0);
    return pg_least_begin(pg) ? pg_least_ask(pg, on_settings_known, err) : launch(pg, err);
}

/* --- a running server --- */

static int
require_up(const struct postgres *pg, bool is_standby_wanted, struct err *err)
{
    if (pg->postmaster.child == NULL || pg->facts.run != PG_RUN_UP) {
        return err_set(err, HA_EREFUSED, "PostgreSQL is not running, or is not ready");
    }
    if (is_standby_wanted && !pg->facts.is_in_recovery) {
        return err_set(err, HA_EREFUSED, "this server is not a standby");
    }
    return HA_OK;
}

int
pg_server_follow(struct postgres *pg, struct err *err)
{
    TRY(require_up(pg, true, err));
    TRY(write_upstream(pg, err));
    TRY(pg_owned_adapt(pg, pg->config.pgdata, err));
    pg_postmaster_reload(pg);
    if (pg->settings.follow[0] != '\0') {
        pg_op_finish(pg, HA_OK, "%s", "");
        return HA_OK;
    }
    pg_op_hurry(pg);
    pg_watch_look_now(pg);
    return HA_OK;
}

/*
 * The end of the WAL shows only while replay rests between two attempts to get more. PostgreSQL
 * counts the time of restore_command as part of that rest, so with a slow archive it never rests.
 */
static void
finish_at_wal_end(struct postgres *pg, bool is_at_end)
{
    const bool is_late = uv_now(pg->config.loop) - pg->op.began_ms >= WAL_END_PATIENCE_MS;
    const bool awaits = !is_at_end && is_late;
    struct err err = {0};

    if (awaits != pg->settings.awaits_wal_end) {
        pg_settings_await_wal_end(pg, awaits);
        if (pg_settings_write(pg, &err) != HA_OK) {
            pg_log(pg, LOG_LEVEL_WARN, "settings_failed", "%s", err.text);
        }
        pg_postmaster_reload(pg);
    }
    if (is_at_end) {
        pg_op_finish(pg, HA_OK, "%s", "");
    }
}

/*
 * Disconnected is: no WAL receiver in a look that was asked after the passfile was gone (one that
 * starts later cannot log in), and nothing on disk whose position is not known yet. A delayed
 * or held standby cannot get there: its facts say has_unread_wal instead.
 */
void
pg_server_followed(struct postgres *pg)
{
    const uint64_t waited = uv_now(pg->config.loop) - pg->op.began_ms;
    const struct pg_look *look = &pg->look;
    struct err err = {0};

    if (look->receiver_pid != 0) {
        /* The startup process asks it to end, unless it is held up by a replay conflict. */
        if (waited > RECEIVER_PATIENCE_MS) {
            (void)kill(look->receiver_pid, SIGTERM);
        }
        return;
    }
    /* The stream broke while a segment was being fetched again: a last mile and the promotion
     * need its file whole. In any other failover nothing is read. */
    if (look->received_lsn != 0 && look->received_lsn < pg->facts.replay_lsn &&
        pg_fork_complete_segments(pg, &err) != HA_OK) {
        pg_log(pg, LOG_LEVEL_WARN, "segment_half", "%s", err.text);
    }
    finish_at_wal_end(
        pg, look->received_lsn != 0 || look->is_local_wal_replayed || pg->facts.has_unread_wal);
}

/* The module is loaded and looks at our page, or it is no server to take writes. */
static int
require_fence(const struct postgres *pg, struct err *err)
{
    const struct postgres_config *c = &pg->config;

    if (c->fence_library[0] == '\0' || c->is_fence_off ||
        strcmp(pg->look.lease_file, c->lease_path) == 0) {
        return HA_OK;
    }
    if (pg->look.lease_file[0] == '\0') {
        return err_set(err,
                       HA_EREFUSED,
                       "PostgreSQL runs without the fence, Hawser's protection against two "
                       "primaries, because %.200s is not the module ha_fence. The agent therefore "
                       "stops PostgreSQL. Reinstall Hawser's image or package",
                       c->fence_library);
    }
    return err_set(err,
                   HA_EREFUSED,
                   "the agent stops PostgreSQL, because it cannot tell PostgreSQL when writes are "
                   "allowed: the module ha_fence reads the wrong lease file, \"%.130s\" instead of "
                   "\"%.130s\". Remove any ha_fence settings from PostgreSQL's configuration",
                   pg->look.lease_file,
                   c->lease_path);
}

/* One that is not fenced ends at once, and the operation with it. What refuses for want of a lease
 * is fenced; what cannot read the lease would refuse for ever. */
static bool
end_if_unfenced(struct postgres *pg)
{
    struct err err = {0};

    if (pg->look.misfit[0] != '\0') {
        (void)err_set(&err, HA_EVERSION, "%s", pg->look.misfit);
    } else if (pg->look.is_refused || require_fence(pg, &err) == HA_OK) {
        return false;
    }
    pg_report_run(pg, PG_RUN_STOPPING);
    pg_child_kill(pg->postmaster.child);
    pg_op_finish_err(pg, &err);
    return true;
}

/* Finished when it answers. */
void
pg_server_started_primary(struct postgres *pg)
{
    if (!end_if_unfenced(pg)) {
        pg_op_finish(pg, HA_OK, "%s", "");
    }
}

/* One that follows nobody is asked for its position next: it must know it. */
void
pg_server_started_standby(struct postgres *pg)
{
    finish_at_wal_end(pg,
                      pg->settings.follow[0] != '\0' || pg->look.is_local_wal_replayed ||
                          pg->facts.is_held || pg->facts.has_unread_wal);
}

/* pg_promote() without SQL: the file, then the signal. Saves a round trip, needs no session. */
int
pg_server_promote(struct postgres *pg, struct err *err)
{
    char path[PG_PATH_MAX + 32];
    struct pg_text empty = {0};

    TRY(require_up(pg, true, err));
    TRY(require_fence(pg, err));
    TRY(pg_history_skip(pg, pg->op.newest, pg->op.next, err));
    pg_declared_put_in_force(pg);
    pg_archive_inherit(pg);
    (void)snprintf(path, sizeof path, "%s/promote", pg->config.pgdata);
    TRY(pg_file_put(pg, path, &empty, err));
    pg_child_signal(pg->postmaster.child, SIGUSR1);
    pg_op_hurry(pg);
    pg_watch_look_now(pg);
    return HA_OK;
}

void
pg_server_promoted(struct postgres *pg)
{
    if (!pg->facts.is_in_recovery && !end_if_unfenced(pg) && !pg->look.is_refused) {
        pg_op_set_timelines(pg, 0, 0);
        pg_op_finish(pg, HA_OK, "%s", "");
    }
}

static void
on_last_checkpoint(void *data, const struct pg_answer *answer)
{
    pg_op_finish(data, answer->rc, "%s", answer->text);
}

/* Sessions and autovacuum dirty buffers again during a long checkpoint, and clients would wait for
 * those in the stop. */
static void
repeat_if_long(struct postgres *pg, const struct pg_answer *answer, pg_answer_fn done)
{
    const bool was_long = uv_now(pg->config.loop) - pg->op.began_ms > LONG_CHECKPOINT_MS;

    if (answer->rc != HA_OK || !was_long ||
        pg_session_ask(pg->op.session, "CHECKPOINT", pg_op_deadline_ms(pg), done, pg) != HA_OK) {
        on_last_checkpoint(pg, answer);
    }
}

static void
on_second_checkpoint(void *data, const struct pg_answer *answer)
{
    repeat_if_long(data, answer, on_last_checkpoint);
}

static void
on_checkpoint(void *data, const struct pg_answer *answer)
{
    repeat_if_long(data, answer, on_second_checkpoint);
}

int
pg_server_checkpoint(struct postgres *pg, struct err *err)
{
    TRY(require_up(pg, false, err));
    pg_logical_release(pg); /* on a primary it is the first half of a stop */
    pg_op_use_session(pg, pg_postmaster_session(pg, pg->config.run_dir, PG_ANY_DATABASE));
    return pg_session_ask(pg->op.session, "CHECKPOINT", pg_op_deadline_ms(pg), on_checkpoint, pg);
}

int
pg_server_reload(struct postgres *pg, struct err *err)
{
    int rc = require_up(pg, false, err);

    pg_declared_read_file(pg);
    if (rc == HA_OK) {
        rc = pg_settings_write(pg, err);
    }
    if (rc == HA_OK) {
        rc = pg_hba_write(pg, err);
    }
    if (rc == HA_OK) {
        pg_postmaster_reload(pg);
        pg_op_finish(pg, HA_OK, "%s", "");
    }
    return rc;
}
