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
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/backup/pg_backup.h"
#include "agent/postgres/bootstrap/pg_scripts.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/datadir/pg_dirs.h"
#include "agent/postgres/datadir/pg_side.h"
#include "agent/postgres/datadir/pg_swap.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_job.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/settings/pg_initdb_args.h"
#include "agent/postgres/settings/pg_owned.h"
#include "agent/postgres/settings/pg_sizes.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"
#include "agent/postgres/sql/pg_way.h"
#include "trust/secrets/without_tls.h"

#define ARGS_MAX 64
#define CONNECT_PAUSE_MS 20
#define SQL_TIMEOUT_MS 60000
#define LIBRARIES "shared_preload_libraries"

struct initdb {
    char side[PG_PATH_MAX];
    char data[PG_PATH_MAX]; /* in `side` */
    const char *socket_dir;
    /* From the loop, which has the passwords. No server or file sees more than their verifiers. */
    const char *superuser_verifier;
    const char *replication_verifier;
    const char *libraries; /* the operator's shared_preload_libraries, or NULL */
};

/* --- on the loop --- */

static const char *
verifier_of(struct pg_job *job, const char *role, const char *password)
{
    char *made = pg_scram_verifier(role, password);
    const char *verifier = pg_job_format(job, "%s", made);

    free(made);
    return verifier;
}

static int
make_superuser_verifier(struct pg_job *job, void *data)
{
    const struct postgres_config *c = &job->pg->config;
    struct initdb *in = data;

    in->superuser_verifier = verifier_of(job, c->superuser, c->superuser_password);
    return HA_OK;
}

/* POSTGRESQL_CONF counts for the temporary server too: an init script may need a library that it
 * loads. The settings go into a file, because a value may be a secret. */
static int
prepare_server(struct pg_job *job, void *data)
{
    struct postgres *pg = job->pg;
    const struct postgres_config *c = &pg->config;
    struct initdb *in = data;
    const char *libraries = pg_user_conf_get(pg->user_conf, LIBRARIES);
    struct pg_text text = {0};

    pg_text_add(&text, "# Written by the agent, for the founding.\n");
    pg_user_conf_write(pg->user_conf, LIBRARIES, &text);
    TRY(pg_file_put(pg, pg->paths.settings, &text, &job->err));
    in->libraries = libraries == NULL ? NULL : pg_job_format(job, LIBRARIES "=%s", libraries);
    pg_job_use_session(job, pg_postmaster_session(pg, in->socket_dir, "postgres"));
    in->replication_verifier = verifier_of(job, c->replication_user, c->replication_password);
    return HA_OK;
}

static int
prepare_directories(struct pg_job *job, void *data)
{
    (void)data;
    return pg_dirs_prepare(job->pg, &job->err);
}

/* --- initdb --- */

static int
run_initdb(struct pg_job *job, struct initdb *in)
{
    struct postgres *pg = job->pg;
    const char *pwfile = pg_job_format(job, "%s/pwfile", in->side);
    const char *argv[ARGS_MAX] = {pg_job_format(job, "%s/initdb", pg->paths.bin_dir),
                                  "-D",
                                  in->data,
                                  "-U",
                                  pg->config.superuser,
                                  pg_job_format(job, "--pwfile=%s", pwfile),
                                  "--auth-local=peer",
                                  "--auth-host=scram-sha-256",
                                  "--data-checksums"};
    char **env = pg_child_env(NULL, false);
    struct pg_text text = {0};
    size_t n = 9;

    if (pg_initdb_needs_encoding(pg->config.initdb_args, env)) {
        argv[n++] = "--encoding=UTF8";
    }
    free(env);
    char *words = pg_job_format(job, "%s", pg->config.initdb_args);
    const int n_words = pg_initdb_words(words, argv + n, ARGS_MAX - 1 - n, &job->err);

    if (n_words < 0) {
        return n_words;
    }
    TRY(pg_job_on_loop(job, make_superuser_verifier, in));
    pg_text_add(&text, "%s\n", in->superuser_verifier);
    TRY(pg_file_write(pg, pwfile, &text, &job->err));
    const int rc = pg_job_run(job, &(struct pg_program){.argv = argv});

    (void)unlink(pwfile);
    return rc == HA_OK ? pg_job_check_status(job, "initdb") : rc;
}

/* --- the temporary server --- */

/* Not beside the data: PGDATA's path may be longer than a socket's can be. */
static int
make_socket_dir(struct pg_job *job, struct initdb *in)
{
    const struct postgres_config *c = &job->pg->config;
    const char *dir = in->socket_dir = pg_job_format(job, "%s/initdb", c->run_dir);

    if (strlen(dir) >= PG_SOCKET_PATH_MAX) {
        return err_set(
            &job->err,
            HA_EINVAL,
            "%s: this path is too long for a Unix socket; set HA_RUN_DIR to a shorter path",
            dir);
    }
    if ((mkdir(dir, 0700) != 0 && errno != EEXIST) ||
        fchmodat(AT_FDCWD, dir, 0700, AT_SYMLINK_NOFOLLOW) != 0 ||
        (geteuid() == 0 && lchown(dir, c->uid, c->gid) != 0)) {
        return err_set(&job->err, HA_EIO, "%s: %s", dir, strerror(errno));
    }
    return HA_OK;
}

static int
start_server(struct pg_job *job, struct initdb *in)
{
    struct postgres *pg = job->pg;
    const char *hba_file = pg_job_format(job, "%s/hba", in->side);
    /* clang-format off */
    const char *argv[ARGS_MAX] = {
        pg_job_format(job, "%s/postgres", pg->paths.bin_dir), "-D", in->data,
        "-c", "listen_addresses=",
        "-c", pg_job_format(job, "port=%u", (unsigned)pg->config.port),
        "-c", pg_job_format(job, "hba_file=%s", hba_file),
        "-c", pg_job_format(job, "unix_socket_directories=%s", in->socket_dir),
        "-c", "password_encryption=scram-sha-256"};
    /* clang-format on */
    struct pg_text hba = {0};
    size_t n = 13;

    /* As in the official image a script may log in as any role. Nobody else reaches the socket. */
    pg_text_add(&hba, "local all all trust\nlocal replication all trust\n");
    TRY(pg_file_write(pg, hba_file, &hba, &job->err));
    TRY(pg_job_on_loop(job, prepare_server, in));
    TRY(pg_owned_adapt(pg, in->data, &job->err));
    if (in->libraries != NULL) {
        argv[n++] = "-c";
        argv[n++] = in->libraries;
    }
    argv[n++] = "-c"; /* no standby is there yet that a commit could wait for */
    argv[n] = "synchronous_standby_names=";
    return pg_job_start_server(job, argv);
}

static int
wait_for_server(struct pg_job *job)
{
    while (job->pg->sees_server) {
        TRY(pg_job_ask(job, "SELECT 1", SQL_TIMEOUT_MS));
        if (job->answer.rc == HA_OK) {
            return HA_OK;
        }
        TRY(pg_job_pause(job, CONNECT_PAUSE_MS));
    }
    TRY(pg_job_stop_server(job, 0));
    TRY(pg_job_check_status(job, "the temporary server"));
    return err_set(
        &job->err, HA_EFAILED, "the temporary server exited before it accepted a connection");
}

/* Frees `sql`. 42P04: the database is there already, as "postgres" always is. */
static int
execute(struct pg_job *job, struct pg_text *sql)
{
    const struct pg_answer *answer = &job->answer;

    const int rc = pg_job_ask(job, sql->data, SQL_TIMEOUT_MS);

    pg_text_free(sql);
    if (rc == HA_OK && answer->rc != HA_OK && strcmp(answer->sqlstate, "42P04") != 0) {
        return err_set(&job->err, answer->rc, "%s", answer->text);
    }
    return rc;
}

static int
create_role_and_database(struct pg_job *job, const struct initdb *in)
{
    const struct postgres_config *c = &job->pg->config;
    struct pg_text sql = {0};

    if (strcmp(c->replication_user, c->superuser) != 0) {
        pg_text_add(&sql, "CREATE ROLE ");
        pg_text_add_name(&sql, c->replication_user);
        pg_text_add(&sql,
                    " LOGIN REPLICATION CONNECTION LIMIT %d PASSWORD ",
                    PG_REPLICATION_LIMIT(c->has_readers));
        pg_text_add_literal(&sql, in->replication_verifier);
        TRY(execute(job, &sql));
    }
    pg_text_add(&sql, "CREATE ROLE " WITHOUT_TLS_GROUP);
    TRY(execute(job, &sql));
    pg_text_add(&sql, "CREATE DATABASE ");
    pg_text_add_name(&sql, c->database);
    return execute(job, &sql);
}

/* --- the job --- */

static int
make_data(struct pg_job *job, struct initdb *in)
{
    TRY(make_socket_dir(job, in));
    TRY(run_initdb(job, in));
    TRY(pg_sizes_turn_on(job->pg, in->data, &job->err));
    TRY(start_server(job, in));
    TRY(wait_for_server(job));
    TRY(create_role_and_database(job, in));
    if (!job->pg->sees_server) {
        return err_set(
            &job->err, HA_EFAILED, "the temporary server exited before the init scripts started");
    }
    if (!pg_scripts_exist(job->pg)) {
        TRY(pg_job_stop_server(job, SIGINT));
        return pg_job_check_status(job, "the temporary server");
    }
    TRY(pg_scripts_run(job, in->data, in->socket_dir));
    TRY(pg_job_stop_server(job, 0));
    if (job->status != 0) { /* its last lines may quote the scripts' rows by now */
        return err_set(&job->err,
                       HA_EFAILED,
                       "the temporary server exited with status %d; see its log",
                       job->status);
    }
    return HA_OK;
}

static void
clean_up(struct pg_job *job)
{
    pg_swap_unlink(job->pg);
}

int
pg_initdb(struct pg_job *job)
{
    struct postgres *pg = job->pg;
    struct err *err = &job->err;
    struct initdb in = {0};

    job->clean_up = clean_up;
    TRY(pg_job_on_loop(job, prepare_directories, NULL));
    TRY(pg_swap_tidy(job));
    if (!pg_side_is_empty(pg->config.pgdata)) {
        return err_set(err,
                       HA_EREFUSED,
                       "%s is not empty, so Hawser does not create a new database there. Move its "
                       "contents elsewhere",
                       pg->config.pgdata);
    }
    TRY(pg_swap_prepare(pg, err));
    pg_side_dir(pg, in.side);
    pg_side_data(pg, in.data);
    TRY(pg->config.restore_from[0] != '\0' ? pg_backup_restore(job, in.data) : make_data(job, &in));
    TRY(pg_owned_adapt(pg, in.data, err));
    TRY(pg_swap_mark_whole(pg, err));
    return pg_swap_tidy(job);
}
