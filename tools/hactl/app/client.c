#include "tools/hactl/app/client.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/system/program.h"
#include "base/text.h"
#include "tools/hactl/app/dump_grants.h"
#include "tools/hactl/app/reader.h"
#include "tools/hactl/backup/lock_table.h"
#include "tools/hactl/common/environment.h"
#include "tools/hactl/gateway/query.h"
#include "trust/secrets/secrets.h"

/* Without these, a machine that has lost power is awaited for two hours. */
#define KEEPALIVES "--dbname=keepalives_idle=10 keepalives_interval=5 keepalives_count=4"
/* Keepalives do not cover a statement that was sent to a lost machine. This timeout also ends a
 * COPY of which the server reads nothing, so it is longer for psql. pg_dump sends no rows. */
#define DUMP_TIMEOUTS KEEPALIVES " tcp_user_timeout=30000"
#define PSQL_TIMEOUTS KEEPALIVES " tcp_user_timeout=60000"

void
client_find(const struct app *app, const char *name, char out[PATH_MAX])
{
    char debians[48];

    (void)snprintf(debians,
                   sizeof debians,
                   "/usr/lib/postgresql/%d/bin",
                   PQserverVersion(app->control.conn) / 10000);
    (void)snprintf(out, PATH_MAX, "%s/%s", environment_or("HA_PG_BIN", debians), name);
    if (access(out, X_OK) != 0) {
        (void)text_copy(out, PATH_MAX, name);
    }
}

/* In variables no password shows, and no name is taken for a connection string. */
static void
export_login(const struct app *app, const char *user, const char *database)
{
    const int ca_fd = query_open_ca_file(app->change.context, app->primary.err);
    const PGconn *control = app->control.conn;
    struct secret_text password = {0};
    char ca_path[40];
    char port[24];

    (void)fcntl(ca_fd, F_SETFD, 0);
    (void)snprintf(ca_path, sizeof ca_path, "/proc/self/fd/%d", ca_fd);
    (void)snprintf(
        port, sizeof port, "%d", (int)picture_int(app->primary.picture, "port_database"));
    const char *const pairs[][2] = {
        {"PGHOST", picture_text(app->primary.member, "address")},
        {"PGHOSTADDR", picture_text(app->primary.member, "address")},
        {"PGPORT", port},
        {"PGUSER", user},
        {"PGPASSWORD", environment_password(user, &password) ? password.bytes : NULL},
        {"PGDATABASE", database},
        {"PGOPTIONS", PQoptions(control)},
        {"PGSSLMODE", "verify-full"},
        {"PGSSLROOTCERT", ca_path},
        {"PGGSSENCMODE", "disable"}};

    for (size_t i = 0; i < HA_COUNT_OF(pairs); i++) {
        REQUIRE(pairs[i][1] == NULL || setenv(pairs[i][0], pairs[i][1], 1) == 0, "there is memory");
    }
    key_wipe(&password, sizeof password);
    (void)fflush(NULL);
}

/* For a superuser's program, after export_login(). */
static void
keep_out_of_statistics(void)
{
    char *options = NULL;

    REQUIRE(asprintf(&options,
                     "%s -c pg_stat_statements.track=none",
                     environment_or("PGOPTIONS", "")) > 0 &&
                setenv("PGOPTIONS", options, 1) == 0,
            "there is memory");
    free(options);
}

/* The owner could have set an encoding for clients that lacks some of the characters. */
pid_t
client_start_dump(const struct app *app, const char *option, int out)
{
    char *encoding = sql_text(&app->control,
                              SQL("SELECT '--encoding=' || pg_encoding_to_char(encoding) FROM "
                                  "pg_database WHERE datname = $1",
                                  app->name));
    char program[PATH_MAX];
    const char *timeouts = DUMP_TIMEOUTS;
    const char *const argv[] = {program, "--no-password", timeouts, encoding, option, NULL};

    client_find(app, "pg_dump", program);
    export_login(app, PQuser(app->control.conn), app->name);
    keep_out_of_statistics();
    const pid_t pid = program_start(&(struct program){.argv = argv,
                                                      .input = PROGRAM_NO_INPUT,
                                                      .out = out,
                                                      .errors = lock_table_watch_dump(),
                                                      .death_signal = SIGTERM});

    free(encoding);
    return pid;
}

void
client_end_dump(struct app *app, pid_t pid)
{
    int status = 0;
    const bool has_failed = pid < 0 || waitpid(pid, &status, 0) != pid || status != 0;

    /* This replaces the error of a load that has only seen the dump end early. */
    if (lock_table_end_watch(app->change.context->err) && has_failed) {
        (void)err_set(&app->err, HA_EFAILED, "the dump is incomplete, because " LOCK_TABLE_ADVICE);
    } else if (has_failed && app->err.code == HA_OK) {
        (void)err_set(&app->err,
                      HA_EFAILED,
                      "pg_dump failed, so the dump is incomplete. Do not use it. Fix the error "
                      "that pg_dump printed above, and run the command again");
    }
}

static void
dump_without_grants_to(struct app *app, const char *role)
{
    char *quoted = sql_text(&app->control, SQL("SELECT quote_ident($1)", role));
    int ends[2];

    REQUIRE(pipe2(ends, O_CLOEXEC) == 0, "there are descriptors");
    const pid_t pid = client_start_dump(app, "--format=custom", ends[1]);
    FILE *dump = MUST(fdopen(ends[0], "r"));

    (void)close(ends[1]);
    if (!dump_grants_omit(dump, app->change.context->out, quoted)) {
        (void)err_set(&app->err,
                      HA_EFAILED,
                      "the dump could not be written completely, so do not use it: %s",
                      strerror(errno));
    }
    (void)fclose(dump);
    client_end_dump(app, pid);
    free(quoted);
}

/* A standby would cancel a long dump for a VACUUM. */
void
app_dump(struct app *app)
{
    const int out = fileno(app->change.context->out);

    if (isatty(out) == 1) {
        (void)err_set(&app->err,
                      HA_EINVAL,
                      "the dump is binary data and cannot be shown on a terminal. Redirect it to a "
                      "file, and do not use docker exec -t");
    }
    app_demand_database(app);
    char *reader = reader_find(app);

    if (*reader != '\0') {
        dump_without_grants_to(app, reader);
    } else if (app->err.code == HA_OK) {
        client_end_dump(app, client_start_dump(app, "--format=custom", out));
    }
    free(reader);
}

/* The role logs in itself, because its functions could leave a superuser's SET ROLE. */
void
app_psql(struct app *app)
{
    const struct options *o = &app->change.context->options;
    const char *argv[HACTL_WORDS_MAX + 1] = {"psql", PSQL_TIMEOUTS};
    struct uri_options superuser = {0};

    memcpy(argv + 2, o->words + 2, (size_t)(o->n_words - 2) * sizeof *argv);
    environment_login(&superuser);
    export_login(app, app->name, strcmp(app->name, superuser.user) == 0 ? "postgres" : app->name);
    if (app->err.code == HA_OK) {
        (void)execvp(argv[0], (char *const *)(uintptr_t)argv);
        (void)err_set(&app->err, HA_EFAILED, "psql: %s", strerror(errno));
    }
}
