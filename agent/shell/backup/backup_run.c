#include "agent/shell/backup/backup_run.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/api/backup/backup_json.h"
#include "agent/postgres/backup/pg_backup.h"
#include "agent/postgres/bootstrap/pg_diverged.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/datadir/upgrade_dirs.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_tool.h"
#include "agent/shell/settings/document.h"
#include "base/crc32c.h"
#include "base/guardian_marks.h"
#include "base/lsn.h"
#include "base/names.h"
#include "base/path.h"
#include "base/reserve.h"
#include "base/text.h"
#include "trust/secrets/key.h"
#include "trust/secrets/secret_derive.h"

#define SAYS "habackup: "
#define SPARE_BYTES_MIN (UINT64_C(256) << 20)
#define SPARE_BALLASTS 4 /* a low disk counts as well again at three */
#define ROW "{\""

static void
on_line(void *data, const char *line)
{
    struct backup_run *run = data;

    if (strncmp(line, SAYS, strlen(SAYS)) == 0) {
        backup_text_copy(run->said, sizeof run->said, line + strlen(SAYS));
    } else if (strncmp(line, ROW, strlen(ROW)) == 0) {
        pg_text_add(&run->rows, "%s%s", run->rows.len == 0 ? "" : ",", line);
        if (run->on_row != NULL) {
            run->on_row(run->agent);
        }
    } else if (!pg_progress_take(&run->progress, line, uv_now(&run->agent->loop)) &&
               !text_begins(line, GUARDIAN_PREFIX GUARDIAN_ENDS)) {
        log_write(LOG_LEVEL_INFO, "backup_output", "%.400s", line);
    }
}

static void
on_gone(void *data, int status)
{
    struct backup_run *run = data;

    run->child = NULL;
    if (!run->agent->is_ending) {
        run->done(run->agent, status);
    }
}

void
backup_run_drill_path(const struct config *config, char out[BACKUP_DRILL_PATH_MAX])
{
    (void)path_format(out, BACKUP_DRILL_PATH_MAX, "%s/hawser-drill", config->backup.drill_dir);
}

void
backup_run_open_path(const struct config *config, char out[BACKUP_DRILL_PATH_MAX])
{
    (void)path_format(out, BACKUP_DRILL_PATH_MAX, "%s/hawser-open", config->backup.drill_dir);
}

static int
make_drill_directory(const struct config *c, const char *path, struct err *err)
{
    const char *name = NULL;
    const int parent = pg_file_open_parent(path, 0, &name);
    const bool is_made =
        parent >= 0 && (mkdirat(parent, name, 0700) == 0
                            ? fchownat(parent, name, c->uid, c->gid, AT_SYMLINK_NOFOLLOW) == 0
                            : errno == EEXIST);
    const int rc = is_made ? HA_OK : pg_file_fail(err, path);

    if (parent >= 0) {
        (void)close(parent);
    }
    return rc;
}

/* A descriptor with the seed of this attempt's key (tools/habackup/backup/key.h), or -1. */
static int
open_seed(const struct agent *agent, const struct backup_job *job)
{
    const struct secret_text *cluster = secrets_used(&agent->config.secrets, SECRET_CLUSTER);
    struct secret_text seed = {0};
    char purpose[48];
    int fd = memfd_create("seed", MFD_CLOEXEC);

    (void)snprintf(purpose,
                   sizeof purpose,
                   "backup %lld %lld",
                   (long long)job->attempt,
                   (long long)job->begun_s);
    if (fd >= 0 && (secret_derive_purpose(cluster, purpose, &seed) != HA_OK ||
                    pwrite(fd, seed.bytes, seed.len, 0) != (ssize_t)seed.len)) {
        (void)close(fd);
        fd = -1;
    }
    key_wipe(&seed, sizeof seed);
    return fd;
}

static int
spawn(struct backup_run *run, const char *const argv[], int input_fd, struct err *err)
{
    const struct config *c = &run->agent->config;
    const struct pg_guard guard = {.guardian = c->guardian, .uid = c->uid, .gid = c->gid};
    struct pg_guarded guarded;
    char **env = pg_child_server_env(c->server_env, "/");
    const struct pg_child_spec spec = {.loop = &run->agent->loop,
                                       .argv = pg_guard_argv(&guard, argv, &guarded),
                                       .env = env,
                                       .uid = c->uid,
                                       .gid = c->gid,
                                       .is_guardian = true,
                                       .quit_signal = SIGQUIT,
                                       .input_fd = input_fd,
                                       .data = run,
                                       .on_line = on_line,
                                       .on_gone = on_gone};
    const int rc = pg_child_start(&spec, &run->child, err);

    free(env);
    return rc;
}

uint32_t
backup_run_sum(const struct config *config)
{
    const struct config_backup *c = &config->backup;
    char **env = pg_child_server_env(config->server_env, "/");
    uint32_t sum = crc32c(c->port, c->repository, strlen(c->repository));

    /* Added up, because the order of an environment means nothing. */
    for (char **entry = env; entry != NULL && *entry != NULL; entry++) {
        if (names_contain("PGBACKREST_*,AWS_*", *entry)) {
            sum += crc32c(0, *entry, strlen(*entry));
        }
    }
    free(env);
    return sum != 0 ? sum : 1;
}

/* With less free space the live server would begin to save room, or come near being sick. The load
 * from a private copy writes WAL, so that copy must outlast the point where WAL is given back. */
static uint64_t
spare_bytes(const struct core *core, bool is_private)
{
    const uint64_t reserve =
        reserve_bytes(core->config.statement_reserve, core->health.host.total_bytes);
    const uint64_t lean = is_private ? reserve : RESERVE_LEAN(reserve);
    const uint64_t low = SPARE_BALLASTS * core->config.disk_reserve;
    const uint64_t bytes = lean > low ? lean : low;

    return bytes > SPARE_BYTES_MIN ? bytes : SPARE_BYTES_MIN;
}

static int
start(struct backup_run *run, const struct backup_order *order, struct err *err)
{
    static const struct backup_job ALONE = {0};
    const struct config *c = &run->agent->config;
    const struct state *s = &run->agent->core.state;
    const struct backup_job *job = order->job != NULL ? order->job : &ALONE;
    char drill[BACKUP_DRILL_PATH_MAX];
    char cases[CONFIG_PATH_MAX + 16];
    char fault[CONFIG_PATH_MAX + 16];
    char numbers[6][24];
    struct backup_record record;
    struct pg_side_paths sides = {0};
    char lsn[LSN_TEXT_MAX];

    (order->is_of_open ? backup_run_open_path : backup_run_drill_path)(c, drill);
    if ((order->is_of_open || text_begins(order->verb, "drill")) &&
        make_drill_directory(c, drill, err) != HA_OK) {
        return err->code;
    }
    lsn_format(order->lsn, lsn);
    if (s->upgrade.keeps_old) {
        upgrade_dirs_paths(run->agent->postgres, &sides);
    }
    (void)PATH_FORMAT(fault, "%s/" PG_BACKUP_FAULT_FILE, c->run_dir);
    (void)PATH_FORMAT(cases, "%s/" PG_DIVERGED_DIR, c->state_dir);
    (void)snprintf(numbers[0], sizeof numbers[0], "%016llx", (unsigned long long)s->cluster_id);
    (void)snprintf(numbers[1], sizeof numbers[1], "%u", (unsigned)c->port_database);
    (void)snprintf(numbers[2], sizeof numbers[2], "%u", (unsigned)c->backup.port);
    (void)snprintf(numbers[3], sizeof numbers[3], "%u", (unsigned)s->timeline);
    backup_record_read(agent_document(run->agent), &record);
    (void)snprintf(numbers[4], sizeof numbers[4], "%lld", (long long)record.from_s);
    (void)snprintf(numbers[5],
                   sizeof numbers[5],
                   "%llu",
                   (unsigned long long)spare_bytes(&run->agent->core, order->room != NULL));
    /* clang-format off */
    const char *const argv[] = {
        c->backup.program, "--repository", c->backup.repository, "--cluster", numbers[0],
        "--run-dir", c->run_dir, "--bin-dir", c->pg_bin,
        "--pgdata", pg_backup_pgdata(run->agent->postgres),
        "--port", numbers[1], "--user", c->superuser, "--database", c->database,
        "--timeline", numbers[3], "--lsn", lsn, "--keep", c->backup.plan.keep,
        "--into", drill, "--sql", c->backup.drill_sql, "--cases", cases,
        "--target", order->target != NULL ? order->target : "",
        "--only", order->only != NULL ? order->only : "", "--spare", numbers[5],
        "--room", order->room != NULL ? order->room : "",
        "--since", numbers[4], "--doubted", backup_is_doubted(&record) ? "yes" : "",
        "--dropped", record.drop_mb != 0 ? "yes" : "", "--fault", fault,
        "--old-data", sides.old_data, "--primary", job->primary, "--primary-pgdata", job->pgdata,
        "--primary-run-dir", job->run_dir, "--stack", c->stack,
        "--listen", c->listen, "--tls-port", numbers[2], order->verb, order->argument, NULL};
    /* clang-format on */
    const int seed = order->job == NULL ? 0 : open_seed(run->agent, job);
    const int rc =
        seed < 0 ? err_set(err, HA_ENOMEM, "no memory for a key") : spawn(run, argv, seed, err);

    if (seed > 0) {
        (void)close(seed);
    }
    return rc;
}

void
backup_run_start(struct backup_run *run,
                 struct agent *agent,
                 const struct backup_order *order,
                 void (*done)(struct agent *agent, int status))
{
    struct err err = {0};

    REQUIRE(run->child == NULL, "its last run has ended");
    pg_text_free(&run->rows);
    *run = (struct backup_run){
        .agent = agent, .done = done, .on_row = order->on_row, .said = "habackup was killed"};
    if (start(run, order, &err) != HA_OK) {
        backup_text_copy(run->said, sizeof run->said, err.text);
        done(agent, 1);
    }
}

json_t *
backup_run_told(const struct backup_run *run, const char *key)
{
    json_t *text = json_sprintf("[%s]", run->rows.data == NULL ? "" : run->rows.data);
    json_t *rows = json_loads(json_string_value(text), 0, NULL);
    json_t *value = NULL;

    for (size_t i = json_array_size(rows); value == NULL && i-- > 0;) {
        value = json_incref(json_object_get(json_array_get(rows, i), key));
    }
    json_decref(rows);
    json_decref(text);
    return value;
}

void
backup_run_kill(struct backup_run *run)
{
    if (run->child != NULL) {
        pg_child_kill(run->child);
    }
}
