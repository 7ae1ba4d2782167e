/*
 * An empty PGDATA becomes the first data directory of the cluster.
 *
 * initdb works in a side directory. A temporary server then runs on it, reachable only through a
 * socket in a private directory: roles, database and init scripts are its work. It writes without
 * a lease and needs none, as no client can reach it. Only when it has been stopped cleanly does
 * the side directory take PGDATA's place, so a crash half-way leaves an empty PGDATA.
 * While the scripts run, PGDATA is a link to those data, which counts as empty (pg_swap.h).
 */
#include "agent/postgres/bootstrap/pg_initdb.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/backup/pg_backup.h"
#include "agent/postgres/bootstrap/pg_scripts.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_operation.h"
#include "agent/postgres/datadir/pg_data.h"
#include "agent/postgres/datadir/pg_dirs.h"
#include "agent/postgres/datadir/pg_side.h"
#include "agent/postgres/datadir/pg_swap.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/process/pg_tool.h"
#include "agent/postgres/settings/pg_initdb_args.h"
#include "agent/postgres/settings/pg_owned.h"
#include "agent/postgres/settings/pg_sizes.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"
#include "agent/postgres/sql/pg_way.h"

#define ARGS_MAX 64
#define CONNECT_PAUSE_MS 20
#define SQL_TIMEOUT_MS 60000

struct pg_initdb {
    char data[PG_PATH_MAX];
    char socket_dir[PG_PATH_MAX];
    char pwfile[PG_PATH_MAX + 32];
    char hba[PG_PATH_MAX + 32];
    char *args_memory; /* POSTGRES_INITDB_ARGS, cut into words */
    char script[256];  /* the name of the init script that began last */
    int server_status; /* of a temporary server that ended while the scripts ran */
    int fail_rc;       /* why it fails, while its server is on its way out */
    char fail_text[PG_TEXT_MAX];
};

static void server_connect(struct postgres *pg);

void
pg_initdb_end(struct postgres *pg)
{
    struct pg_initdb *in = pg->initdb;

    if (in == NULL) {
        return;
    }
    pg_swap_unlink(pg);
    (void)unlink(in->pwfile);
    free(in->args_memory);
    free(in);
    pg->initdb = NULL;
}

/* --- the end --- */

static void
on_looked(struct postgres *pg)
{
    pg_op_finish(pg, HA_OK, "%s", "");
}

static void
on_swapped(struct postgres *pg)
{
    pg_data_look(pg, on_looked);
}

static void
on_server_stopped(struct postgres *pg, int status)
{
    char tail[PG_TEXT_MAX - 128];
    struct err err = {0};
    int rc;

    if (status != 0) {
        pg_log_tail(pg, tail, sizeof tail);
        pg_op_finish(pg, HA_EFAILED, "the temporary server ended with %d: %s", status, tail);
        return;
    }
    rc = pg_owned_adapt(pg, pg->initdb->data, &err);
    if (rc == HA_OK) {
        rc = pg_swap_mark_whole(pg, &err);
    }
    if (rc == HA_OK) {
        rc = pg_swap_tidy(pg, on_swapped, &err);
    }
    if (rc != HA_OK) {
        pg_op_finish_err(pg, &err);
    }
}

/* A step failed while the temporary server runs: it goes first, then the operation ends. */
static void
on_failed_server_gone(struct postgres *pg, int status)
{
    (void)status;
    pg_op_finish(pg, pg->initdb->fail_rc, "%s", pg->initdb->fail_text);
}

static void
fail_with_server(struct postgres *pg, int rc, const char *text)
{
    pg->initdb->fail_rc = rc;
    (void)snprintf(pg->initdb->fail_text, sizeof pg->initdb->fail_text, "%s", text);
    pg_op_use_session(pg, NULL);
    if (pg->postmaster.child == NULL) {
        on_failed_server_gone(pg, 0);
        return;
    }
    pg_postmaster_on_gone(pg, on_failed_server_gone);
    pg_child_kill(pg->postmaster.child);
}

/* --- init scripts --- */

static void
on_script_line(struct postgres *pg, const char *line)
{
    const char *name = pg_scripts_name_in(line);

    if (name != NULL) {
        (void)snprintf(pg->initdb->script, sizeof pg->initdb->script, "%s", name);
        pg_log_forget_tail(pg);
    }
    pg_log_forward(pg, line);
}

/* Their shell stops the server when all have run, and PostgreSQL then removes its PID file. */
static void
on_scripts_done(struct postgres *pg, int status)
{
    const struct pg_initdb *in = pg->initdb;
    char path[PG_PATH_MAX + 32];
    char tail[PG_TEXT_MAX / 2];
    char text[PG_TEXT_MAX];

    (void)snprintf(path, sizeof path, "%s/postmaster.pid", in->data);
    if (status != 0 || access(path, F_OK) == 0) {
        pg_log_tail(pg, tail, sizeof tail);
        (void)snprintf(text,
                       sizeof text,
                       "init script %s ended with %d: %s",
                       in->script,
                       status,
                       status != 0 ? tail : "it is sourced, and must not exit; make it executable");
        fail_with_server(pg, HA_EFAILED, text);
    } else if (pg->postmaster.child == NULL) {
        on_server_stopped(pg, in->server_status);
    } else {
        pg_postmaster_on_gone(pg, on_server_stopped);
    }
}

static void
scripts_begin(struct postgres *pg)
{
    struct err err = {0};

    pg_op_use_session(pg, NULL);
    if (pg->postmaster.child == NULL) {
        pg_op_finish(pg, HA_EFAILED, "the temporary server ended before the scripts began");
    } else if (!pg_scripts_exist(pg)) {
        pg_postmaster_on_gone(pg, on_server_stopped);
        pg_child_signal(pg->postmaster.child, SIGINT);
    } else if (pg_scripts_run(pg,
                              pg_swap_link(pg) ? pg->config.pgdata : pg->initdb->data,
                              pg->initdb->socket_dir,
                              on_scripts_done,
                              &err) == HA_OK) {
        pg_tool_listen(pg, on_script_line);
    } else {
        fail_with_server(pg, err.code, err.text);
    }
}

/* --- roles and database --- */

static void
on_database(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;

    /* 42P04: it is there already, as "postgres" always is. */
    if (answer->rc != HA_OK && strcmp(answer->sqlstate, "42P04") != 0) {
        fail_with_server(pg, answer->rc, answer->text);
        return;
    }
    scripts_begin(pg);
}

static void
ask(struct postgres *pg, struct pg_text *sql, pg_answer_fn done)
{
    if (sql->has_failed) {
        fail_with_server(pg, HA_ENOMEM, err_code_text(HA_ENOMEM));
    } else {
        (void)pg_session_ask(pg->op.session, sql->data, SQL_TIMEOUT_MS, done, pg);
    }
    pg_text_free(sql);
}

static void
on_role(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct pg_text sql = {0};

    if (answer->rc != HA_OK) {
        fail_with_server(pg, answer->rc, answer->text);
        return;
    }
    pg_text_add(&sql, "CREATE DATABASE ");
    pg_text_add_name(&sql, pg->config.database);
    ask(pg, &sql, on_database);
}

/* The server gets the verifier: not even its log of failed statements can hold the password. */
static void
role_create(struct postgres *pg)
{
    const char *const role = pg->config.replication_user;
    struct err err = {0};
    struct pg_text sql = {0};
    char *verifier;

    if (strcmp(role, pg->config.superuser) == 0) {
        pg_text_add(&sql, "SELECT 1");
        ask(pg, &sql, on_role);
        return;
    }
    verifier = pg_scram_verifier(role, pg->config.replication_password, &err);
    if (verifier == NULL) {
        fail_with_server(pg, err.code, err.text);
        return;
    }
    pg_text_add(&sql, "CREATE ROLE ");
    pg_text_add_name(&sql, role);
    pg_text_add(&sql,
                " LOGIN REPLICATION CONNECTION LIMIT %d PASSWORD ",
                PG_REPLICATION_LIMIT(pg->config.has_readers));
    pg_text_add_literal(&sql, verifier);
    free(verifier);
    ask(pg, &sql, on_role);
}

static void
on_connected(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;

    if (answer->rc == HA_OK) {
        role_create(pg);
        return;
    }
    /* It is still starting; when it ends instead, on_server_died() has the last word. */
    pg_op_step_after(pg, CONNECT_PAUSE_MS, server_connect);
}

static void
server_connect(struct postgres *pg)
{
    (void)pg_session_ask(pg->op.session, "SELECT 1", SQL_TIMEOUT_MS, on_connected, pg);
}

static void
on_server_died(struct postgres *pg, int status)
{
    char tail[PG_TEXT_MAX - 128];

    /* The end of the scripts ends the operation. One of them may have restarted the server. */
    if (pg->tool.child != NULL) {
        pg->initdb->server_status = status;
        if (status != 0) {
            pg_child_kill(pg->tool.child);
        }
        return;
    }
    pg_log_tail(pg, tail, sizeof tail);
    pg_op_finish(pg, HA_EFAILED, "the temporary server ended with %d: %s", status, tail);
}

/* --- the temporary server --- */

/* As in the official image a script may log in as any role. Nobody else reaches the socket. */
static int
write_server_files(struct postgres *pg, struct err *err)
{
    struct pg_text hba = {0};

    pg_text_add(&hba, "local all all trust\nlocal replication all trust\n");
    return pg_file_write(pg, pg->initdb->hba, &hba, err);
}

/* POSTGRESQL_CONF counts here too: an init script may need a library that it loads. */
static int
server_spawn(struct postgres *pg, struct err *err)
{
    struct pg_initdb *in = pg->initdb;
    char program[PG_PATH_MAX + 16];
    char fixed[6][PG_PATH_MAX + 64];
    const char *argv[20 + 2 * PG_USER_CONF_SETTINGS_MAX] = {program, "-D", in->data};
    struct pg_text extra[PG_USER_CONF_SETTINGS_MAX] = {{0}};
    size_t n = 3;
    size_t n_fixed = 0;
    int rc;

    (void)snprintf(program, sizeof program, "%s/postgres", pg->paths.bin_dir);
    (void)snprintf(fixed[n_fixed++], sizeof fixed[0], "listen_addresses=");
    (void)snprintf(fixed[n_fixed++], sizeof fixed[0], "port=%u", (unsigned)pg->config.port);
    (void)snprintf(fixed[n_fixed++], sizeof fixed[0], "hba_file=%s", in->hba);
    (void)snprintf(fixed[n_fixed++], sizeof fixed[0], "unix_socket_directories=%s", in->socket_dir);
    (void)snprintf(fixed[n_fixed++], sizeof fixed[0], "password_encryption=scram-sha-256");
    for (size_t i = 0; i < n_fixed; i++) {
        argv[n++] = "-c";
        argv[n++] = fixed[i];
    }
    for (size_t i = 0; i < pg->user_conf->n; i++) {
        pg_text_add(
            &extra[i], "%s=%s", pg->user_conf->settings[i].name, pg->user_conf->settings[i].value);
        argv[n++] = "-c";
        argv[n++] = extra[i].data == NULL ? "" : extra[i].data;
    }
    argv[n++] = "-c"; /* the last counts: no standby is there yet that a commit could wait for */
    argv[n++] = "synchronous_standby_names=";
    rc = pg_postmaster_start(pg, argv, true, on_server_died, err);
    for (size_t i = 0; i < pg->user_conf->n; i++) {
        pg_text_free(&extra[i]);
    }
    return rc;
}

static void
on_initdb_done(struct postgres *pg, int status)
{
    char tail[PG_TEXT_MAX - 128];
    struct pg_session *session = NULL;
    struct err err = {0};
    int rc;

    (void)unlink(pg->initdb->pwfile);
    if (status != 0) {
        pg_log_tail(pg, tail, sizeof tail);
        pg_op_finish(pg, HA_EFAILED, "initdb ended with %d: %s", status, tail);
        return;
    }
    rc = pg_sizes_turn_on(pg, pg->initdb->data, &err);
    if (rc == HA_OK) {
        rc = write_server_files(pg, &err);
    }
    if (rc == HA_OK) {
        rc = pg_postmaster_session(pg, pg->initdb->socket_dir, "postgres", &session, &err);
    }
    if (rc == HA_OK) {
        pg_op_use_session(pg, session);
        rc = server_spawn(pg, &err);
    }
    if (rc != HA_OK) {
        pg_op_finish_err(pg, &err);
        return;
    }
    server_connect(pg);
}

/* --- initdb --- */

static int
write_pwfile(struct postgres *pg, struct err *err)
{
    char *verifier = pg_scram_verifier(pg->config.superuser, pg->config.superuser_password, err);
    struct pg_text text = {0};

    if (verifier == NULL) {
        return HA_EFAILED;
    }
    pg_text_add(&text, "%s\n", verifier);
    free(verifier);
    return pg_file_write(pg, pg->initdb->pwfile, &text, err);
}

static int
initdb_run(struct postgres *pg, struct err *err)
{
    struct pg_initdb *in = pg->initdb;
    char program[PG_PATH_MAX + 16];
    char pwfile[PG_PATH_MAX + 64];
    const char *argv[ARGS_MAX] = {program,
                                  "-D",
                                  in->data,
                                  "-U",
                                  pg->config.superuser,
                                  pwfile,
                                  "--auth-local=peer",
                                  "--auth-host=scram-sha-256",
                                  "--data-checksums"};
    size_t n = 9;
    char **env;
    int n_words;

    (void)snprintf(program, sizeof program, "%s/initdb", pg->paths.bin_dir);
    (void)snprintf(pwfile, sizeof pwfile, "--pwfile=%s", in->pwfile);
    in->args_memory = strdup(pg->config.initdb_args);
    env = pg_child_env(NULL, false, err);
    if (in->args_memory == NULL || env == NULL) {
        free(env);
        return err_set(err, HA_ENOMEM, "initdb: %s", err_code_text(HA_ENOMEM));
    }
    if (pg_initdb_needs_encoding(pg->config.initdb_args, env)) {
        argv[n++] = "--encoding=UTF8";
    }
    free(env);
    n_words = pg_initdb_words(in->args_memory, argv + n, ARGS_MAX - 1 - n, err);
    if (n_words < 0) {
        return n_words;
    }
    argv[n + (size_t)n_words] = NULL;
    return pg_tool_run(pg, argv, NULL, on_initdb_done, err);
}

static int
make_socket_dir(const struct postgres *pg, struct err *err)
{
    const char *const dir = pg->initdb->socket_dir;

    if (strlen(dir) >= PG_SOCKET_PATH_MAX) {
        return err_set(err, HA_EINVAL, "%s: too long for a socket", dir);
    }
    if ((mkdir(dir, 0700) != 0 && errno != EEXIST) ||
        fchmodat(AT_FDCWD, dir, 0700, AT_SYMLINK_NOFOLLOW) != 0 ||
        (geteuid() == 0 && lchown(dir, pg->config.uid, pg->config.gid) != 0)) {
        return err_set(err, HA_EIO, "%s: %s", dir, strerror(errno));
    }
    return HA_OK;
}

static void
on_restored(struct postgres *pg)
{
    on_server_stopped(pg, 0);
}

static void
on_tidied(struct postgres *pg)
{
    struct pg_initdb *in = pg->initdb;
    char side[PG_PATH_MAX];
    struct err err = {0};
    int rc;

    if (!pg_side_is_empty(pg->config.pgdata)) {
        pg_op_finish(pg, HA_EREFUSED, "%s is not empty", pg->config.pgdata);
        return;
    }
    rc = pg_swap_prepare(pg, &err);
    pg_side_dir(pg, side);
    pg_side_data(pg, in->data);
    /* Not beside the data: PGDATA's path may be longer than a socket's can be. */
    (void)snprintf(in->socket_dir, sizeof in->socket_dir, "%.900s/initdb", pg->config.run_dir);
    (void)snprintf(in->pwfile, sizeof in->pwfile, "%s/pwfile", side);
    (void)snprintf(in->hba, sizeof in->hba, "%s/hba", side);
    if (rc == HA_OK && pg->config.restore_from[0] != '\0') {
        pg_backup_restore(pg, in->data, on_restored);
        return;
    }
    if (rc == HA_OK) {
        rc = make_socket_dir(pg, &err);
    }
    if (rc == HA_OK) {
        rc = write_pwfile(pg, &err);
    }
    if (rc == HA_OK) {
        rc = initdb_run(pg, &err);
    }
    if (rc != HA_OK) {
        pg_op_finish_err(pg, &err);
    }
}

int
pg_initdb_begin(struct postgres *pg, struct err *err)
{
    int rc;

    if (pg->postmaster.child != NULL) {
        return err_set(err, HA_EREFUSED, "the server runs");
    }
    pg->initdb = calloc(1, sizeof *pg->initdb);
    if (pg->initdb == NULL) {
        return err_set(err, HA_ENOMEM, "initdb: %s", err_code_text(HA_ENOMEM));
    }
    rc = pg_dirs_prepare(pg, err);
    return rc == HA_OK ? pg_swap_tidy(pg, on_tidied, err) : rc;
}
