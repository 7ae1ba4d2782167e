/*
 * Steers one PgBouncer: settle, pause, point, drop, resume.
 */
#include "tools/hapool/pgbouncer/pool.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"
#include "base/system/clock.h"
#include "tools/hapool/library.h"
#include "tools/hapool/pgbouncer/drop.h"
#include "tools/hapool/pgbouncer/ini.h"

#define SETTLE_MS 3000
#define SETTLE_LOOK_MS 2
#define RETRY_MS 50
#define LOOK_MS 1000

int
pool_start(struct pool *pool,
           const struct hapool_config *config,
           uint16_t port,
           const struct aim *aim,
           struct err *err)
{
    const struct console console = {.dir = config->run_dir, .port = port};
    char path[HAPOOL_PATH_MAX + 32];
    char preload[LIBRARY_VARIABLE_MAX];
    const char *const argv[] = {"env", preload, config->program, path, NULL};

    console_close(&pool->console);
    console_close(&pool->pauser);
    *pool = (struct pool){.started_at = clock_ms(),
                          .console = console,
                          .pauser = console,
                          .is = {.hosts = aim->hosts, .wait_ms = aim->wait_ms},
                          .used = aim->hosts};
    if (ini_write(config, port, aim, err) != HA_OK) {
        return err->code;
    }
    (void)PATH_FORMAT(path, "%s/" INI_NAME, config->run_dir, port);
    library_variable(LIBRARY_PGBOUNCER, config, preload);
    /* Without hapool nobody would end a pause. */
    pool->pid = hapool_spawn(argv, SIGKILL, err);
    return pool->pid > 0 ? HA_OK : err->code;
}

/* PAUSE and RELOAD close a server connection that is logging in. PgBouncer counts that as a failed
 * login, and refuses the pool's clients until the next one succeeds. So the pools are kept from
 * growing, and the logins under way are waited for: HA_EBUSY meanwhile. */
static int
settle(struct pool *pool, const struct aim *aim, struct err *err)
{
    int n;

    if (pool->is.is_paused || aim->hosts == 0 || (pool->is.hosts & aim->gone) != 0) {
        return HA_OK; /* there are none, or they may never end */
    }
    if (pool->settle_until == 0) {
        pool->is_stale = true;
        if (console_run(&pool->console, "SET default_pool_size = 1", NULL, err) != HA_OK ||
            console_run(&pool->console, "SET reserve_pool_size = 0", NULL, err) != HA_OK) {
            return err->code;
        }
        pool->settle_until = clock_ms() + SETTLE_MS;
    }
    n = console_count(&pool->console, "sv_login", err);
    if (n < 0) {
        return n;
    }
    return n > 0 && clock_ms() < pool->settle_until ? HA_EBUSY : HA_OK;
}

/* PAUSE is answered when no transaction runs. If that answer is lost, they are counted. */
static int
look_for_quiet(struct pool *pool, struct err *err)
{
    int rc;

    if (pool->pauser.conn == NULL) {
        rc = console_count(&pool->console, "sv_active", err);
        pool->is_quiet = rc == 0;
        return rc < 0 ? rc : HA_OK;
    }
    rc = console_wait(&pool->pauser, 0, NULL, err);
    if (rc == HA_ETIMEOUT) {
        return HA_OK;
    }
    console_close(&pool->pauser);
    pool->is_quiet = rc == HA_OK;
    return rc;
}

static int
pause_clients(struct pool *pool, const struct aim *aim, struct err *err)
{
    int rc;

    if (!pool->is.is_paused) {
        /* Connected first, so that little time passes between the last look and PAUSE. */
        if ((pool->pauser.conn == NULL &&
             (rc = console_run(&pool->pauser, "SHOW VERSION", NULL, err)) != HA_OK) ||
            (rc = settle(pool, aim, err)) != HA_OK ||
            (rc = console_send(&pool->pauser, "PAUSE", err)) != HA_OK) {
            return rc;
        }
        pool->is.is_paused = true;
        /* The round trip of the reload also keeps RESUME from overtaking PAUSE. */
        pool->is_stale = true;
        hapool_say("pause",
                   "port %u: client connections are paused%s",
                   pool->console.port,
                   aim->hosts == 0 ? " until there is a primary" : "");
    }
    return pool->is_quiet ? HA_OK : look_for_quiet(pool, err);
}

static int
point(struct pool *pool, const struct hapool_config *config, const struct aim *aim, struct err *err)
{
    char hosts[AIM_LIST_MAX];
    int rc;

    if (!pool->is_stale && pool->is.hosts == aim->hosts) {
        return HA_OK;
    }
    pool->is_stale = true;
    pool->used |= aim->hosts;
    if ((rc = ini_write(config, pool->console.port, aim, err)) != HA_OK ||
        (rc = settle(pool, aim, err)) != HA_OK ||
        (rc = console_run(&pool->console, "RELOAD", NULL, err)) != HA_OK) {
        return rc;
    }
    if (pool->is.hosts != aim->hosts) {
        aim_list(config, aim->hosts, hosts);
        hapool_say("point", "port %u now routes connections to %s", pool->console.port, hosts);
    }
    pool->is.hosts = aim->hosts;
    pool->is_stale = false;
    pool->settle_until = 0;
    return HA_OK;
}

static int
resume(struct pool *pool, struct err *err)
{
    int rc;

    console_close(&pool->pauser);
    if (!pool->is.is_paused) {
        return HA_OK;
    }
    pool->is_quiet = false;
    pool->is_resuming = true;
    rc = console_run(&pool->console, "RESUME", NULL, err);
    if (rc != HA_OK && strstr(err->text, "not paused") == NULL) {
        return rc;
    }
    pool->is_resuming = false;
    pool->is.is_paused = false;
    hapool_say("resume", "port %u: client connections are resumed", pool->console.port);
    return HA_OK;
}

static int
drop(struct pool *pool, const struct hapool_config *config, uint32_t nodes, struct err *err)
{
    char hosts[AIM_LIST_MAX];
    const int n = nodes == 0 ? 0 : drop_sockets(config, pool->pid, nodes, err);

    if (n < 0 && drop_databases(config, &pool->console, nodes, err) != HA_OK) {
        return err->code;
    }
    if (n > 0) {
        aim_list(config, nodes, hosts);
        hapool_say("drop",
                   "port %u: closed the connections to %s (%d in total)",
                   pool->console.port,
                   hosts,
                   n);
    }
    pool->used &= ~nodes;
    return HA_OK;
}

static int
limit_wait(struct pool *pool, unsigned ms, struct err *err)
{
    char command[64];

    (void)snprintf(command, sizeof command, "SET query_wait_timeout = '%.3f'", ms / 1000.0);
    if (pool->is.wait_ms != ms && console_run(&pool->console, command, NULL, err) != HA_OK) {
        return err->code;
    }
    pool->is.wait_ms = ms;
    return HA_OK;
}

static int
step(struct pool *pool, const struct hapool_config *config, const struct aim *aim, struct err *err)
{
    int rc;

    if ((pool->is_resuming && (rc = resume(pool, err)) != HA_OK) ||
        (rc = limit_wait(pool, aim->wait_ms, err)) != HA_OK) {
        return rc;
    }
    if (aim->is_paused) {
        return pause_clients(pool, aim, err);
    }
    if (pool->is_quiet) {
        pool->used = aim->hosts; /* a complete pause has closed every connection */
    }
    if ((rc = point(pool, config, aim, err)) != HA_OK || (rc = resume(pool, err)) != HA_OK) {
        return rc;
    }
    return drop(pool, config, pool->used & aim->gone, err);
}

int64_t
pool_steer(struct pool *pool, const struct hapool_config *config, const struct aim *aim)
{
    struct err err = {0};
    const int rc = step(pool, config, aim, &err);

    if (rc == HA_OK || rc == HA_EBUSY) {
        pool->is_failing = false;
        return rc == HA_OK ? LOOK_MS : SETTLE_LOOK_MS;
    }
    /* A process that has just been started has no console yet. */
    if (!pool->is_failing && clock_ms() - pool->started_at > LOOK_MS) {
        pool->is_failing = true;
        hapool_say("console",
                   "port %u: %s; trying again. Until this succeeds, the port might not follow a "
                   "change of the primary. If this continues, restart the gateway",
                   pool->console.port,
                   err.text);
    }
    return RETRY_MS;
}

uint32_t
pool_has_left(struct pool *pool, const struct hapool_config *config, uint32_t nodes)
{
    struct err err = {0};
    PGresult *rows = NULL;

    if (!pool->is_quiet) {
        nodes &= ~pool->is.hosts;
    }
    if (nodes == 0 || console_run(&pool->console, "SHOW SERVERS", &rows, &err) != HA_OK) {
        return 0;
    }
    for (int i = 0; i < PQntuples(rows); i++) {
        nodes &= ~aim_node(config, console_field(rows, i, "addr"));
    }
    PQclear(rows);
    return nodes;
}
