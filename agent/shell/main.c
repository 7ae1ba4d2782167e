/*
 * haagent - the entry point of a task of the database service.
 */
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/config/config_live.h"
#include "agent/config/config_site.h"
#include "agent/log/log.h"
#include "agent/net/http/liveness.h"
#include "agent/postgres/datadir/pg_place.h"
#include "agent/postgres/process/pg_proc.h"
#include "agent/postgres/upgrade/pg_upgrade.h"
#include "agent/shell/again.h"
#include "agent/shell/agent.h"
#include "agent/shell/backup/backup_earlier.h"
#include "agent/shell/backup/backup_run.h"
#include "agent/shell/beat.h"
#include "agent/shell/failover/restart_mark.h"
#include "agent/shell/findings/notifier.h"
#include "agent/shell/findings/reports.h"
#include "agent/shell/http/audit.h"
#include "agent/shell/journal.h"
#include "agent/shell/membership/certificates.h"
#include "agent/shell/membership/cluster_file.h"
#include "agent/shell/membership/death.h"
#include "agent/shell/membership/link.h"
#include "agent/shell/membership/move_disk.h"
#include "agent/shell/membership/self.h"
#include "agent/shell/membership/self_search.h"
#include "agent/shell/place.h"
#include "agent/shell/room.h"
#include "agent/shell/settings/document_consumers.h"
#include "agent/shell/stall.h"
#include "base/backup_passphrase.h"
#include "base/command_name.h"
#include "base/err_rest.h"
#include "base/level.h"
#include "base/memory.h"
#include "base/path.h"
#include "base/system/clock.h"
#include "store/disk/durable.h"
#include "store/disk/first_release.h"
#include "store/disk/lock.h"
#include "store/disk/reserve_file.h"
#include "store/state/voters.h"

#define DESCRIPTION_COLUMNS 94 /* after an indentation of 6 */
#define LOCK_WAIT_MS 60000     /* a task before this one may need its grace period to stop */
#define ORPHANS_MS 2000        /* the guardian needs 100 ms, and its processes some time to end */

/* Prints a variable's description, indented and wrapped at spaces. */
static void
print_description(FILE *to, const char *text)
{
    while (*text != '\0') {
        const char *space =
            strlen(text) > DESCRIPTION_COLUMNS ? memrchr(text, ' ', DESCRIPTION_COLUMNS + 1) : NULL;
        const size_t len = space != NULL ? (size_t)(space - text) : strlen(text);

        fprintf(to, "      %.*s\n", (int)len, text);
        text += len + (space != NULL);
    }
}

static void
usage(FILE *to)
{
    size_t n;
    const struct config_variable *v = config_variables(&n);

    fprintf(
        to,
        "usage: haagent                  run the agent, configured by environment variables\n"
        "       haagent --check [BYTES]  check the configuration without starting anything\n"
        "       haagent --health         check whether this node's agent is running and responds\n"
        "       haagent --secret NAME    print the value of a secret\n"
        "       haagent --version        print the version of Hawser\n"
        "       haagent --help           print this help\n"
        "\n"
        "BYTES is the memory of the database machines in bytes, such as 4294967296 for 4 GB.\n"
        "Give it if you run the check on another machine, so that PostgreSQL's memory settings\n"
        "are compared with the right amount.\n"
        "\n"
        "NAME is the purpose of a secret, such as operator or observer. This also works for a\n"
        "secret that you did not set, and that Hawser generates from another secret.\n"
        "\n"
        "In the list below, \"or _FILE\" means that you can instead add _FILE to the name, and\n"
        "give the path of a file that contains the value. \"changeable\" means that you can\n"
        "change the value without a restart. Names that end in _MS take milliseconds.\n"
        "\n"
        "Environment variables:\n");
    for (size_t i = 0; i < n; i++) {
        const bool has_range = v[i].range != NULL && v[i].type != VARIABLE_CHOICE;

        if (v[i].is_other) {
            continue;
        }
        fprintf(to, "  %s%s\n", v[i].name, v[i].is_secret ? ", or _FILE" : "");
        print_description(to, v[i].help);
        fprintf(to,
                "      (%s%sdefault: %s%s)\n",
                has_range ? v[i].range : "",
                has_range ? "; " : "",
                v[i].fallback,
                v[i].live != LIVE_NEVER ? "; changeable" : "");
    }
}

/* ---- the beginning ---- */

static int
make_directory(const char *path, mode_t mode, struct err *err)
{
    char part[CONFIG_PATH_MAX];
    const size_t len = strlen(path);

    REQUIRE(len < sizeof part, "the configuration has bounded its paths");
    for (size_t i = 1; i <= len; i++) {
        if (path[i] != '/' && path[i] != 0) {
            continue;
        }
        memcpy(part, path, i);
        part[i] = 0;
        if (mkdir(part, i == len ? mode : 0755) != 0 && errno != EEXIST) {
            return err_set(err,
                           HA_EIO,
                           "cannot create the directory %s: %s. Check the permissions of its "
                           "parent directory, and that the volume is writable",
                           part,
                           strerror(errno));
        }
    }
    return HA_OK;
}

/* The official image of PostgreSQL 18 has PGDATA two levels below its volume. */
static int
make_parent(const char *path, struct err *err)
{
    char parent[CONFIG_PATH_MAX];
    const char *slash = strrchr(path, '/');

    (void)snprintf(parent, sizeof parent, "%.*s", slash == NULL ? 0 : (int)(slash - path), path);
    return make_directory(parent, 0755, err);
}

/* The guardian ends what belongs to an agent that dies. Where it could not, because it was stopped
 * or killed as well, this volume would stay locked by processes that nobody looks after. */
static int
take_lock(const struct agent *agent, const char *path, int *fd, struct err *err)
{
    const int rc = lock_take(path, ORPHANS_MS, fd, err);
    size_t n;

    if (rc != HA_EBUSY) {
        return rc;
    }
    n = pg_proc_kill_orphans(path, agent->config.uid, agent->config.gid);
    if (n > 0) {
        log_write(LOG_LEVEL_WARN,
                  "orphans",
                  "killed %zu processes that a previous agent left behind, because they held the "
                  "lock %s. No action is needed",
                  n,
                  path);
    }
    return lock_take(path, LOCK_WAIT_MS, fd, err);
}

/* Where PGDATA is a mount point or a link, the file beside it is not on the volume, and another
 * container has its own. No copy replaces a mount point, so that directory itself is the lock. */
static int
lock_real_volume(struct agent *agent, struct err *err)
{
    char real[PG_PATH_MAX];
    char path[PG_PATH_MAX + 16];
    int rc = pg_place_follow(agent->config.pgdata, real, err);

    if (pg_place_is_mount(agent->config.pgdata)) {
        (void)PATH_FORMAT(path, "%s/.", agent->config.pgdata);
    } else if (real[0] != '\0') {
        /* Nor does a copy replace a directory beside which nothing can be made. */
        (void)PATH_FORMAT(path, "%s/..", real);
        const char *behind = access(path, W_OK) == 0 ? ".lock" : "";

        (void)snprintf(path, sizeof path, "%s%s", real, behind);
    } else {
        return rc;
    }
    rc = lock_take(path, LOCK_WAIT_MS, &agent->lock_fds[agent->n_locks], err);
    agent->n_locks += rc == HA_OK;
    return rc;
}

/* Nothing is touched before the locks are held: another container of this service may live. */
static int
lock_volumes(struct agent *agent, struct err *err)
{
    char path[CONFIG_PATH_MAX + 16];
    int rc;

    (void)PATH_FORMAT(path, "%s/" AGENT_LOCK_FILE, agent->config.state_dir);
    rc = take_lock(agent, path, &agent->lock_fds[0], err);
    if (rc == HA_OK) {
        agent->n_locks = 1;
    }
    if (rc == HA_OK && agent->config.core.kind == MEMBER_DATABASE) {
        rc = make_parent(agent->config.pgdata, err);
    }
    if (rc == HA_OK && agent->config.core.kind == MEMBER_DATABASE) {
        /* Beside PGDATA, not inside: initdb wants it empty, and a copy replaces it. */
        (void)snprintf(path, sizeof path, "%s.lock", agent->config.pgdata);
        rc = take_lock(agent, path, &agent->lock_fds[1], err);
        agent->n_locks = rc == HA_OK ? 2 : 1;
        rc = rc == HA_OK ? lock_real_volume(agent, err) : rc;
    }
    return rc;
}

static uint64_t
random_u64(void)
{
    uint64_t v = 0;

    while (v == 0) {
        REQUIRE(getrandom(&v, sizeof v, 0) == (ssize_t)sizeof v, "the kernel has random numbers");
    }
    return v;
}

/* What the disk remembers; each start is counted there before anything is said to anybody. */
static int
load_memory(struct agent *agent, struct durable *durable, struct err *err)
{
    reserve_file_place(agent->config.state_dir);
    reserve_file_make_room();
    int rc = first_release_convert(fs_posix(), agent->config.state_dir, err);

    if (rc == HA_OK) {
        log_write(LOG_LEVEL_WARN,
                  "converted",
                  "converted the stored state of Hawser's first release. Agents of that release "
                  "cannot communicate with this agent, so update all other members too");
    } else if (rc != HA_ENOTFOUND) {
        return rc;
    }
    rc = durable_load(fs_posix(), agent->config.state_dir, durable, err);
    if (rc == HA_ENOTFOUND) {
        memset(durable, 0, sizeof *durable);
        durable->level = LEVEL_LOWEST;
        durable->nonce = random_u64();
        rc = HA_OK;
    }
    if (rc == HA_OK) {
        rc = durable_discard_rest(fs_posix(), agent->config.state_dir, durable, err);
    }
    if (rc != HA_OK) {
        return rc;
    }
    durable->boots++;
    return durable_save(fs_posix(), agent->config.state_dir, durable, err);
}

static int
start_core(struct agent *agent, struct err *err)
{
    static struct state remembered;
    struct durable durable;
    uint64_t index = 0;
    int rc = room_check_start(agent, err);

    if (rc == HA_OK) {
        rc = load_memory(agent, &durable, err);
    }
    const bool has_memory = rc == HA_OK;

    if (rc == HA_OK) {
        rc = cluster_file_load(&agent->config, &durable, err);
    }
    if (rc == HA_OK) {
        rc = move_at_start(agent, &durable, err);
    }
    if (rc == HA_OK) {
        rc = agent->config.core.awaits_move
                 ? HA_ENOTFOUND
                 : state_cache_load(fs_posix(), agent->config.state_dir, &remembered, &index, err);
    }
    if (rc == HA_EVERSION) {
        agent->exit_status = AGENT_EXIT_LEVEL;
    }
    if (!has_memory || (rc != HA_OK && rc != HA_ENOTFOUND)) {
        return rc;
    }
    if (agent_identity_load(agent, durable.nonce, err) != HA_OK) {
        return err->code;
    }
    agent->config.core.random = random_u64();
    agent->config.core.backup_sum = backup_run_sum(&agent->config);
    agent->config.core.checks_repository = backup_earlier_is_needed(&agent->config);
    core_init(&agent->core,
              &agent->config.core,
              &durable,
              rc == HA_OK ? &remembered : NULL,
              index,
              clock_mono());
    restart_mark_take(agent);
    rc = journal_open(agent, err);
    reports_open(agent);
    return rc == HA_OK ? agent_document_open(agent, DOCUMENT_CONSUMERS, err) : rc;
}

/* What the environment says of PostgreSQL; judged alike by a start and by --check. */
static struct postgres_config
postgres_config_of(const struct config *c)
{
    struct postgres_config config = {
        .variables = c->postgres,
        .bin_dir = c->pg_bin,
        .pgdata = c->pgdata,
        .run_dir = c->run_dir,
        .state_dir = c->state_dir,
        .self = c->core.address,
        .has_readers =
            declaration_count_voters(&c->core.declaration) < c->core.declaration.n_members,
        .listen = c->listen,
        .port = c->port_database,
        .uid = c->uid,
        .gid = c->gid,
        .superuser = c->superuser,
        .superuser_password = secrets_used(&c->secrets, SECRET_SUPERUSER)->bytes,
        .database = c->database,
        .replication_user = c->replication_user,
        .replication_password = secrets_used(&c->secrets, SECRET_REPLICATION)->bytes,
        .replication_password_other =
            c->secrets.of[SECRET_REPLICATION].generations[SECRET_OTHER].bytes,
        .initdb_args = c->initdb_args,
        .extra_conf = c->extra_conf,
        .conf_file = c->conf_file,
        .init_scripts = c->initdb_scripts,
        .client_networks = c->client_networks,
        .server_env = c->server_env,
        .logs_to_files = c->postgres_log == POSTGRES_LOG_FILE,
        .is_client_tls_required = c->is_client_tls_required,
        .hba_file = c->hba_file,
        .ident_file = c->ident_file,
        .fence_library = c->fence_library,
        .is_fence_off = c->is_fence_off,
        .lease_path = "",
        .pulse_path = "",
        .guardian = c->guardian,
        .upgrade_program = c->upgrade_program,
        .sick_ms = c->core.sick_ms,
        .statement_reserve = c->core.statement_reserve,
        .disk_reserve = c->core.disk_reserve,
        .backup_program = c->backup.program,
        .backup_repository = c->backup.repository,
        .stack = c->stack,
        .restore_from = c->backup.restore_from,
        .restore_to = c->backup.restore_to,
        .restore_cluster = c->backup.restore_cluster,
        .restore_timeline = c->backup.restore_timeline,
        .restore_as_of = c->backup.restore_as_of,
        .source_sslmode = config_source_sslmode(c),
        .n_other_site = c->n_other_site};

    memcpy(config.other_site, c->other_site, sizeof config.other_site);
    return config;
}

static int
open_postgres(struct agent *agent, struct err *err)
{
    struct postgres_config config = postgres_config_of(&agent->config);

    config.loop = &agent->loop;
    config.lease_path = agent->lease_path;
    config.pulse_path = agent->pulse_path;
    config.sign_token = agent_sign_token;
    config.signer = agent;
    config.callbacks = agent_postgres_callbacks(agent);
    config.n_inherit_fds = agent->n_locks;
    for (unsigned i = 0; i < agent->n_locks; i++) {
        config.inherit_fds[i] = agent->lock_fds[i];
    }
    return postgres_open(&config, &agent->postgres, err);
}

static int
open_world(struct agent *agent, struct err *err)
{
    int rc;

    REQUIRE(uv_timer_init(&agent->loop, &agent->timer) == 0, "a timer can be made");
    agent->timer.data = agent;
    beat_open(agent);
    agent_signals_open(agent);
    rc = agent_link_open(agent, err);
    if (rc == HA_OK && agent->config.core.kind == MEMBER_DATABASE) {
        rc = open_postgres(agent, err);
        agent_set_pooler(agent);
    }
    if (rc == HA_OK) {
        rc = agent_web_open(agent, err);
    }
    if (rc == HA_OK) {
        rc = agent_gateways_open(agent, err);
    }
    if (rc == HA_OK) {
        agent_follow_members(agent);
        agent_document_follow(agent);
        agent_watch_space(agent);
        backup_earlier_open(agent);
        rc = agent_certificates_watch(agent, err);
    }
    return rc;
}

/* The lease page lies in a directory of the agent's own: PostgreSQL's user may write into the run
 * directory, for its sockets, and whoever can write the page could forge a lease. */
static int
make_lease_directory(struct agent *agent, struct err *err)
{
    char path[CONFIG_PATH_MAX];
    const int len = snprintf(path, sizeof path, "%s/fence", agent->config.run_dir);

    if (len < 0 || (size_t)len >= sizeof path) {
        return err_set(
            err, HA_EINVAL, "HA_RUN_DIR=%s is too long. Use a shorter path", agent->config.run_dir);
    }
    (void)PATH_FORMAT(agent->lease_path, "%s/lease", path);
    (void)PATH_FORMAT(agent->pulse_path, "%s/pulse", path);
    return make_directory(path, 0755, err);
}

static int
prepare(struct agent *agent, struct err *err)
{
    int rc = make_directory(agent->config.run_dir, 0755, err);

    if (rc == HA_OK) {
        rc = make_lease_directory(agent, err);
    }
    if (rc == HA_OK) {
        rc = place_check(&agent->config, err);
    }
    if (rc == HA_OK) {
        rc = make_directory(agent->config.state_dir, 0755, err);
    }
    if (rc == HA_OK) {
        rc = place_secure(&agent->config, err);
    }
    if (rc == HA_OK) {
        rc = lock_volumes(agent, err);
    }
    if (rc == HA_OK) {
        audit_open(agent);
        agent_death_prepare(agent);
        rc = agent_explain_damage(start_core(agent, err), err);
    }
    return rc == HA_OK ? open_world(agent, err) : rc;
}

static int
run(struct agent *agent)
{
    struct err err = {0};
    struct pg_facts facts;

    log_start(agent->config.log_level, agent->config.log_format, agent->config.core.name);
    for (unsigned i = 0; i < agent->config.n_warnings; i++) {
        log_write(LOG_LEVEL_WARN, "config", "%s", agent->config.warnings[i]);
    }
    log_write(LOG_LEVEL_INFO,
              "start",
              "haagent %s is starting as the member %s (%s)",
              HAWSER_VERSION,
              agent->config.core.address,
              agent->config.core.name);
    REQUIRE(uv_loop_init(&agent->loop) == 0, "an event loop can be made");
    agent->run_effects = agent_run_effects;
    config_open_notify();
    if (agent_certificates_load(&agent->config, &agent->trust, &err) != HA_OK ||
        prepare(agent, &err) != HA_OK) {
        log_write(LOG_LEVEL_ERROR, "start_failed", "%s", err.text);
        return agent->exit_status != 0 ? agent->exit_status : 1;
    }
    if (agent->postgres != NULL) {
        struct event e = {.type = EVENT_UPGRADE, .upgrade.disk = pg_upgrade_disk(agent->postgres)};

        /* The first event starts Raft. If its log is damaged, that closes agent->postgres. */
        postgres_get_facts(agent->postgres, &facts);
        agent_event(agent, &e); /* before anything can be started */
        e.type = EVENT_PG_FACTS;
        e.pg = facts;
        agent_event(agent, &e);
    } else {
        agent_tick(agent);
    }
    stall_watch(agent);
    (void)uv_run(&agent->loop, UV_RUN_DEFAULT);
    restart_mark_leave(agent);
    lease_page_close(&agent->page);
    liveness_unpin(agent->config.run_dir);
    api_cache_free(&agent->pages);
    return agent->exit_status;
}

static int
health(void)
{
    static struct config config;
    struct err err = {0};

    if (config_http_from_env(&config, &err) != HA_OK ||
        liveness_ask(config.listen, config.port_http, config.run_dir, &err) != HA_OK) {
        fprintf(stderr, "haagent: %s\n", err.text);
        return 1;
    }
    return 0;
}

/* Reads what a start would read of the state directory, and writes nothing. */
static int
check_state(struct config *config, struct err *err)
{
    static struct state remembered;
    struct durable durable = {0};
    uint64_t index;
    int rc = first_release_check(fs_posix(), config->state_dir, err);

    if (rc != HA_ENOTFOUND) {
        return rc;
    }
    rc = durable_load(fs_posix(), config->state_dir, &durable, err);
    if (rc == HA_OK || rc == HA_ENOTFOUND) {
        rc = cluster_file_load(config, &durable, err);
    }
    if (rc == HA_OK) {
        rc = state_cache_load(fs_posix(), config->state_dir, &remembered, &index, err);
    }
    return rc == HA_ENOTFOUND ? HA_OK : rc;
}

/* A damaged state counts as that of a cluster, so that the start reports the damage. */
static bool
may_create_cluster(const struct config *c)
{
    char version[CONFIG_PATH_MAX + sizeof "/PG_VERSION"];
    struct durable durable = {0};
    struct err err = {0};

    (void)PATH_FORMAT(version, "%s/PG_VERSION", c->pgdata);
    if (c->core.is_joining || c->core.cluster_id != 0 || c->backup.restore_from[0] != 0 ||
        access(version, F_OK) == 0 ||
        first_release_check(fs_posix(), c->state_dir, &err) != HA_ENOTFOUND) {
        return false;
    }
    const int rc = durable_load(fs_posix(), c->state_dir, &durable, &err);

    return rc == HA_ENOTFOUND || (rc == HA_OK && durable.id == 0 && durable.cluster_id == 0);
}

/* A start does not refuse this, because an emptied member must be able to rejoin its cluster. */
static int
check_backups_of_new_cluster(const struct config *c, struct err *err)
{
    return c->backup.missing_passphrase[0] == 0 || !may_create_cluster(c)
               ? HA_OK
               : err_set(err,
                         HA_EINVAL,
                         "a new cluster would take no backups, because remote backups are "
                         "encrypted by default. " BACKUP_PASSPHRASE_CHOICES,
                         c->backup.missing_passphrase);
}

static void
print_warning(void *data, int level, const char *event, const char *text)
{
    (void)data;
    (void)level;
    (void)event;
    fprintf(stderr, "haagent: warning: %s\n", text);
}

/* `memory`: of the machines that it is for, where the check runs elsewhere; 0 = of this one. */
static int
check(uint64_t memory)
{
    static struct config config;
    static struct trust_keeper trust;
    struct postgres_config postgres;
    struct err err = {0};
    char *more_faults = NULL;
    size_t more_len = 0;
    FILE *const rest = MUST(open_memstream(&more_faults, &more_len));

    err_rest_collect(rest);
    int rc = config_from_env(&config, self_search_now, &err);

    if (rc == HA_OK) {
        rc = config_live_begin(&config, &err);
    }
    if (rc == HA_OK && (rc = config_live_refuse_removed(&config, &err)) == HA_OK) {
        rc = secrets_judge(&config.secrets, &err);
    }
    if (rc == HA_OK) {
        rc = agent_certificates_load(&config, &trust, &err);
        trust_keeper_close(&trust);
    }
    if (rc == HA_OK) {
        rc = place_foresee(&config, &err);
    }
    if (rc == HA_OK) {
        rc = agent_explain_damage(check_state(&config, &err), &err);
    }
    if (rc == HA_OK && (rc = check_backups_of_new_cluster(&config, &err)) == HA_OK) {
        rc = agent_gateways_check(&config, &err);
    }
    if (rc == HA_OK) {
        rc = journal_check(&config, &err);
    }
    if (rc == HA_OK) {
        rc = notifier_check(&config, &err);
    }
    if (rc == HA_OK && config.core.kind == MEMBER_DATABASE) {
        postgres = postgres_config_of(&config);
        postgres.memory = memory;
        postgres.callbacks.on_log = print_warning;
        rc = postgres_check(&postgres, &err);
    }
    err_rest_collect(NULL);
    (void)fclose(rest);
    if (rc != HA_OK) {
        fprintf(stderr, "haagent: %s\n%s", err.text, more_faults);
    }
    free(more_faults);
    if (rc != HA_OK) {
        return 1;
    }
    for (unsigned i = 0; i < config.n_warnings; i++) {
        fprintf(stderr, "haagent: warning: %s\n", config.warnings[i]);
    }
    printf("the environment is valid: this node is %s, the number of members is %u, and the "
           "configured primary is %s\n",
           config.core.address,
           config.core.declaration.n_members,
           config.core.declaration.primary);
    config_wipe(&config);
    return 0;
}

/* An existing database must start with a weak secret, because a rotation needs it running. */
static int
judge_secrets_of_new_cluster(const struct config *config, struct err *err)
{
    return secrets_judge(&config->secrets, err) == HA_OK || !may_create_cluster(config)
               ? HA_OK
               : err_prefix(err,
                            "a new cluster needs strong, separate secrets (to join an existing "
                            "cluster that has this secret, set HA_JOIN=on)");
}

/* Returns only if that fails. */
static int
begin_again(const struct agent *agent, char **argv)
{
    for (unsigned i = 0; i < agent->n_locks; i++) {
        (void)close(agent->lock_fds[i]); /* the others close by themselves */
    }
    again_exec(argv, agent->next_major);
    fprintf(stderr,
            "haagent: cannot restart itself: %s. Start the agent again, unless Docker or systemd "
            "does so",
            strerror(errno));
    return 1;
}

int
main(int argc, char **argv)
{
    static struct agent agent;
    struct err err = {0};
    int status;

    (void)signal(SIGPIPE, SIG_IGN);
    if (argc > 1) {
        if ((argc == 2 || argc == 3) && strcmp(argv[1], "--check") == 0) {
            const char *bytes = argc == 3 ? argv[2] : "";

            if (bytes[strspn(bytes, "0123456789")] != '\0') {
                fprintf(stderr,
                        "haagent: --check %s: invalid memory size. Use a number of bytes without a "
                        "unit, such as 4294967296 for 4 GB\n",
                        bytes);
                return 2;
            }
            return check(strtoull(bytes, NULL, 10));
        }
        if (argc == 3 && strcmp(argv[1], "--secret") == 0) {
            return config_print_secret(argv[2]);
        }
        if (argc == 2 && strcmp(argv[1], "--health") == 0) {
            return health();
        }
        if (argc == 2 && strcmp(argv[1], "--version") == 0) {
            puts("haagent " HAWSER_VERSION);
            return 0;
        }
        if (argc == 2 && strcmp(argv[1], "--help") == 0) {
            usage(stdout);
            return 0;
        }
        usage(stderr);
        return 2;
    }
    agent_signals_ignore();
    place_drop_privileges();
    again_keep_environment();
    if (config_from_env(&agent.config, self_search_patiently, &err) != HA_OK ||
        config_live_begin(&agent.config, &err) != HA_OK ||
        judge_secrets_of_new_cluster(&agent.config, &err) != HA_OK) {
        fprintf(stderr, "haagent: %s\n", err.text);
        return 1;
    }
    command_name_set(agent.config.command_name);
    status = run(&agent);
    death_file_remove(&agent.death, agent.lease_path);
    journal_close(&agent);
    audit_close(&agent);
    config_wipe(&agent.config);
    log_stop();
    return agent.is_again || agent.restarts_for_move ? begin_again(&agent, argv) : status;
}
