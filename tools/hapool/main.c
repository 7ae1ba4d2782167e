/*
 * hapool: environment -> files -> the pooler, and beside it for as long as it runs.
 */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/path.h"
#include "base/system/clock.h"
#include "base/system/notify.h"
#include "fence/refusal_log.h"
#include "tools/hapool/calm.h"
#include "tools/hapool/env.h"
#include "tools/hapool/listing.h"
#include "tools/hapool/pgbouncer/pgbouncer.h"
#include "tools/hapool/pgpool/pgpool.h"
#include "tools/hapool/pooler_log.h"
#include "tools/hapool/probe.h"
#include "tools/hapool/tls_files.h"

#define CANNOT_START "the gateway cannot start: "
#define FILES_MS 1000      /* secrets and certificates are looked at so often */
#define STANDSTILL_S 30    /* without a turn of the loop, the health check fails */
#define WAIT_SAID_MS 15000 /* "still waiting" is said so often */

struct hapool {
    const struct hapool_driver *driver;
    struct hapool_config config;
    int signals;
    pid_t child;
    bool is_stopping;
    int64_t drain_at; /* the pooler is told to stop then; 0 = that is not due */
    bool is_root;     /* it may be again, to read secrets that are root's alone */
    struct hapool_wake wake;
    struct hapool_agents *agents;
    struct hapool_fact fact;
    bool has_news; /* `fact` may be out of date */
    struct calm calm;
    struct listing listing;
    struct probe probe;
    struct tls_files tls;
    int64_t files_at;
    struct err files_err; /* what was said of them last */
};

/* As root: the directory is made, the tools' password file is left for `docker exec`, and the
 * rights are laid down. What is run has lost them for good: a program that is executed cannot
 * take up what its parent laid down. hapool itself takes them up to read the secrets again. */
static int
drop_rights(struct hapool *h, struct err *err)
{
    const struct hapool_config *config = &h->config;
    /* Debian's package makes this user: there, postgres owns the data of the same machine. */
    const struct passwd *own = getpwnam("hawser-gateway");
    const struct passwd *pw = own != NULL ? own : getpwnam("postgres");

    if (mkdir(config->run_dir, 0700) != 0 && errno != EEXIST) {
        return err_set(
            err,
            HA_EIO,
            "HAPOOL_RUN_DIR=%s: %s. Set it to a directory that the gateway can create and write to",
            config->run_dir,
            strerror(errno));
    }
    (void)chmod(config->run_dir, 0700); /* a tmpfs is mounted open to all */
    if (h->driver->prepare != NULL) {
        h->driver->prepare(config);
    }
    if (geteuid() != 0) {
        return HA_OK;
    }
    if (pw == NULL) {
        return err_set(err,
                       HA_ENOTFOUND,
                       "cannot run the connection pooler, because the user postgres does not "
                       "exist. Create that user, or start hapool as a user other than root");
    }
    if (chown(config->run_dir, pw->pw_uid, pw->pw_gid) != 0 || setgroups(0, NULL) != 0 ||
        setgid(pw->pw_gid) != 0 || setresuid(pw->pw_uid, pw->pw_uid, 0) != 0) {
        return err_set(err,
                       HA_EFAILED,
                       "cannot switch to the user %s: %s. Give the container the capabilities "
                       "CHOWN, SETUID and SETGID",
                       pw->pw_name,
                       strerror(errno));
    }
    h->is_root = true;
    return HA_OK;
}

/* A signal that came within `ms`, or 0. The driver is due when its descriptor is readable. */
static int
wait_signal(struct hapool *h, int ms)
{
    struct pollfd p[] = {{.fd = h->signals, .events = POLLIN},
                         {.fd = pooler_log_reader(POOLER_REFUSALS), .events = POLLIN},
                         {.fd = pooler_log_reader(POOLER_OWN), .events = POLLIN},
                         {.fd = h->wake.fd, .events = POLLIN},
                         {.fd = h->probe.phase == PROBE_IDLE ? -1 : h->probe.wait.fd,
                          .events = h->probe.wait.events}};
    struct signalfd_siginfo info;

    if (notify_is_due(clock_ms())) {
        notify_alive(clock_ms(),
                     (uint64_t)STANDSTILL_S * 1000,
                     h->child != 0 ? "the connection pooler is running" : "waiting for a primary");
    }
    h->has_news = hapool_agents_poll(h->agents, p, HA_COUNT_OF(p), ms);
    h->probe.wait.revents = p[4].revents;
    if (p[1].revents != 0 || p[2].revents != 0) {
        pooler_log_forward(clock_ms());
    }
    pooler_log_report(clock_ms());
    if (p[3].revents != 0) {
        h->wake.at = 0;
    }
    if (p[0].revents != 0 && read(h->signals, &info, sizeof info) == (ssize_t)sizeof info) {
        return (int)info.ssi_signo;
    }
    return 0;
}

static void
warn(void *data, const char *text)
{
    (void)data;
    hapool_say("config", "%s", text);
}

/* The pooler is made to read its files again. */
static void
render_again(struct hapool *h, const char *what)
{
    struct err err = {0};

    if (h->child == 0) {
        return;
    }
    if (h->driver->reload(&h->config, h->child, &err) != HA_OK) {
        hapool_say("reload",
                   "the gateway keeps using its previous configuration: %s. Fix the cause, and "
                   "then restart the gateway",
                   err.text);
        return;
    }
    h->wake.at = 0;
    hapool_say("reload", "%s %s", h->driver->title, what);
}

static int
read_files(struct hapool *h, bool *is_new, struct err *err)
{
    static struct hapool_config next;
    unsigned changed = 0;
    int rc = secrets_read_again(&h->config.secrets, &changed, err);

    if (rc == HA_OK && changed != 0 && (rc = hapool_config_read(h->driver, &next, err)) == HA_OK) {
        /* The servers stay as Pgpool has numbered them: a slot is never taken out or moved. */
        memcpy(next.nodes, h->config.nodes, sizeof next.nodes);
        next.n_nodes = h->config.n_nodes;
        next.version = h->config.version;
        next.may_cache = h->config.may_cache;
        memcpy(&h->config, &next, sizeof next);
        hapool_config_wipe(&next);
        *is_new = true;
    }
    rc = rc == HA_OK ? tls_files_read(&h->tls, err) : rc;
    return rc == HA_OK && h->driver->read_secrets != NULL ? h->driver->read_secrets(is_new, err)
                                                          : rc;
}

/* Follows the files of secrets and certificates. `is_new`: the pooler reloads in any case. */
static void
keep_files(struct hapool *h, bool is_new)
{
    const uid_t uid = geteuid();
    struct err err = {0};

    if (is_new || clock_ms() >= h->files_at) {
        h->files_at = clock_ms() + FILES_MS;
        REQUIRE(!h->is_root || seteuid(0) == 0, "the saved user can be taken again");
        if (read_files(h, &is_new, &err) != HA_OK && strcmp(err.text, h->files_err.text) != 0) {
            hapool_say("reload",
                       "%s; the gateway keeps using the previous files. Correct the file, and the "
                       "gateway loads it automatically",
                       err.text);
        }
        REQUIRE(seteuid(uid) == 0, "privileges can always be dropped");
        h->files_err = err;
        (void)utimensat(AT_FDCWD, h->config.run_dir, NULL, 0); /* for health() */
    }
    if (tls_files_keep(&h->tls, &h->config, h->agents, &h->fact) || is_new) {
        render_again(h, "is reloading its configuration, secrets and certificates");
    }
}

/* Members that the environment of this container does not name. */
static void
add_members(struct hapool *h, const struct hapool_fact *fact)
{
    char text[HAPOOL_ADDRESS_MAX + 64];

    for (unsigned i = 0; i < fact->n_new; i++) {
        hapool_say("member",
                   "added the new cluster member %s as node %u",
                   fact->added[i],
                   h->config.n_nodes + i);
    }
    if (hapool_config_add(&h->config, fact) > 0) {
        (void)snprintf(
            text, sizeof text, "is reloading, and now has %u servers", h->config.n_nodes);
        render_again(h, text);
    }
}

/* The driver is due when the fact has changed. */
static void
learn(struct hapool *h)
{
    uint8_t before[sizeof h->fact];
    const uint32_t foreign = h->fact.foreign;

    memcpy(before, &h->fact, sizeof before);
    hapool_agents_fact(h->agents, &h->fact);
    for (unsigned i = 0; i < h->config.n_nodes; i++) {
        if (((h->fact.foreign & ~foreign) >> i & 1) != 0) {
            hapool_say("cluster",
                       "not using %s: it belongs to a different cluster than the other servers, or "
                       "than before, so it might have the wrong data. Run hactl status to check",
                       h->config.nodes[i]);
        }
    }
    if (h->fact.n_new > 0) {
        add_members(h, &h->fact);
        hapool_agents_fact(h->agents, &h->fact); /* which now tells of those, too */
    }
    if (memcmp(before, (const uint8_t *)&h->fact, sizeof before) != 0) {
        h->wake.at = 0;
    }
}

static struct probe_place
probe_place_of(const struct hapool *h)
{
    return (struct probe_place){
        h->driver, &h->config, &h->fact, h->agents, h->child != 0, h->listing.state};
}

static void
keep_probing(struct hapool *h)
{
    const struct probe_place place = probe_place_of(h);

    if (!h->is_stopping) {
        probe_follow(&h->probe, &place);
    }
}

static void
begin_to_stop(struct hapool *h)
{
    const struct probe_place place = probe_place_of(h);

    if (!h->is_stopping) {
        probe_leave(&h->probe, &place);
    }
    h->is_stopping = true;
}

static bool
is_stop(int number)
{
    return number == SIGTERM || number == SIGINT || number == SIGQUIT;
}

static bool
serves_reads_only(const struct hapool *h)
{
    bool has_standby = false;

    for (unsigned i = 0; i < h->config.n_nodes; i++) {
        has_standby |= h->fact.is_standby[i];
    }
    return h->fact.has_standby_leader && has_standby;
}

/* The pooler starts when somebody may write, or a standby cluster serves reads; false when hapool
 * is to end before. */
static bool
wait_primary(struct hapool *h)
{
    int64_t say_at = clock_ms() + FILES_MS;

    do {
        learn(h);
        keep_files(h, false);
        if (h->fact.is_opened && h->tls.is_complete) {
            hapool_say("start",
                       "%s is the primary (primary number %llu), so the gateway is starting",
                       h->fact.primary,
                       (unsigned long long)h->fact.reign);
            return true;
        }
        if (serves_reads_only(h) && h->tls.is_complete) {
            hapool_say("start",
                       "this is a standby cluster, so the gateway allows only reads until the "
                       "cluster is promoted");
            return true;
        }
        keep_probing(h);
        if (clock_ms() >= say_at) {
            say_at = clock_ms() + WAIT_SAID_MS;
            hapool_say(
                "wait",
                h->fact.reign == 0 ? "the gateway cannot start yet, because no agent responds on "
                                     "port %u. Check that the database containers are running, and "
                                     "that no firewall blocks that port"
                : !h->fact.is_opened && !serves_reads_only(h)
                    ? "the gateway cannot start yet, because the cluster has no primary (the "
                      "agents respond on port %u). If this lasts, run hactl status to see why"
                    : "the gateway cannot start yet, because no agent has issued its TLS "
                      "certificate (the agents respond on port %u). Clients cannot connect until "
                      "then. The gateway keeps trying; if this lasts, fix the cause shown in the "
                      "log line marked \"certificate:\"",
                h->config.port_http);
        }
    } while (!is_stop(wait_signal(h, FILES_MS)));
    begin_to_stop(h);
    return false;
}

/* What the child's end means for the container. */
static int
reap(struct hapool *h)
{
    int status = 0;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        if (pid == h->child) {
            h->child = 0;
            return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
        }
    }
    return -1;
}

/* Answers the notice, the hold and the drains. True while time alone may change an answer. */
static bool
answer_agents(struct hapool *h)
{
    const int64_t now = clock_ms();
    const bool is_awaiting_calm = calm_follow(&h->calm, &h->fact, now) && h->config.can_hold;

    if (is_awaiting_calm) {
        calm_look(&h->calm, &h->fact, h->driver->oldest(&h->config, &h->fact, now), now);
        hapool_agents_say_calm(h->agents, h->calm.is_reached);
    }
    hapool_agents_say_quiet(h->agents,
                            h->wake.hold_id,
                            h->wake.is_quiet,
                            calm_is_overdue(&h->calm, h->driver->is_patient, now));
    hapool_agents_say_drained(h->agents, &h->fact, h->wake.drained);
    return is_awaiting_calm || (h->wake.hold_id != 0 && !h->wake.is_quiet);
}

/* Without a cluster there is nothing to serve to clients that remember this address. */
static void
stop_when_due(struct hapool *h, bool is_asked)
{
    if (!h->is_stopping) {
        listing_follow(&h->listing, &h->config);
    }
    if (!h->is_stopping && h->listing.state == LISTING_LOST) {
        hapool_say("end",
                   "exiting, because Docker's DNS does not list this gateway under the name %s, so "
                   "clients cannot find it. Swarm will start a new task",
                   h->listing.name);
        h->is_stopping = true; /* without the word that it leaves, so the agents miss it */
        h->drain_at = clock_ms();
    } else if (is_asked) {
        h->drain_at = clock_ms() + (h->is_stopping ? 0 : listing_remembered_ms());
        begin_to_stop(h);
    }
    if (h->drain_at != 0 && (clock_ms() >= h->drain_at || h->fact.reign == 0)) {
        h->drain_at = 0;
        h->driver->stop(&h->config, h->child);
        h->wake.at = 0;
    }
}

static int
stay(struct hapool *h)
{
    for (bool is_awaited = false;;) {
        const int64_t left = h->wake.at - clock_ms();
        const int64_t ms = is_awaited && left > CALM_LOOK_MS ? CALM_LOOK_MS : left;
        const int number = wait_signal(h, ms > 0 ? (int)ms : 0);
        const int status = reap(h);

        if (h->child == 0) {
            pooler_log_forward(clock_ms());
            pooler_log_report(clock_ms() + REFUSALS_REPORT_MS);
            hapool_say("end",
                       "%s exited with status %d, so the gateway stops%s",
                       h->driver->title,
                       status,
                       h->is_stopping
                           ? ""
                           : ". If it is not restarted automatically, fix the cause shown above");
            return h->is_stopping ? h->listing.state == LISTING_LOST : status == 0 ? 1 : status;
        }
        stop_when_due(h, is_stop(number));
        if (h->has_news || clock_ms() >= h->wake.at) {
            learn(h);
        }
        if (clock_ms() >= h->wake.at) {
            h->wake = h->driver->follow(&h->config, &h->fact);
        }
        is_awaited = answer_agents(h);
        keep_probing(h);
        keep_files(h, number == SIGHUP);
    }
}

static int
run(struct hapool *h)
{
    struct err err = {0};
    sigset_t set;

    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGTERM);
    (void)sigaddset(&set, SIGINT);
    (void)sigaddset(&set, SIGQUIT);
    (void)sigaddset(&set, SIGHUP);
    (void)sigaddset(&set, SIGCHLD);
    (void)sigaddset(&set, SIGUSR1); /* these three are taken and mean nothing: no gateway ends by */
    (void)sigaddset(&set, SIGUSR2); /* a signal that was not meant to end it */
    (void)sigaddset(&set, SIGALRM);
    (void)sigaddset(&set, SIGPIPE); /* from a write to an agent that is gone */
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    h->wake.fd = -1;
    notify_open(getenv("NOTIFY_SOCKET"), getenv("WATCHDOG_USEC"));
    h->signals = signalfd(-1, &set, SFD_CLOEXEC);
    secrets_warn(&h->config.secrets, warn, NULL);
    if (env_check_removed(&err) != HA_OK) {
        warn(NULL, err.text);
    }
    if (pooler_log_open(&err) != HA_OK) {
        hapool_say("start", CANNOT_START "%s", err.text);
        return 1;
    }
    h->agents = hapool_agents_open(&h->config);
    if (!wait_primary(h)) {
        probe_end(&h->probe, h->agents);
        return 0;
    }
    h->child = h->driver->start(&h->config, &h->fact, &err);
    if (h->child < 0) {
        hapool_say("start", CANNOT_START "%s", err.text);
        return 1;
    }
    listing_follow(&h->listing, &h->config);
    const int status = stay(h);

    probe_end(&h->probe, h->agents);
    return status;
}

/* A gateway that does not listen yet must get no clients, and replace no other. The images give it
 * a long start period, because a restart would not bring a primary. */
static int
health(const struct hapool *h)
{
    const struct hapool_config *config = &h->config;
    char socket[HAPOOL_PATH_MAX + 32];
    struct stat dir;

    (void)PATH_FORMAT(socket, "%s/.s.PGSQL.%u", config->run_dir, config->port);
    if (access(socket, F_OK) != 0) { /* not started yet; when it ends, so does hapool */
        (void)printf("the gateway has not started yet; it is waiting for a primary\n");
        return 1;
    }
    /* The pooler would serve on, but follow no primary and end no pause. */
    if (stat(config->run_dir, &dir) == 0 && time(NULL) - dir.st_mtime > STANDSTILL_S) {
        (void)printf("hapool has been stalled for more than %d s, so the gateway might not follow "
                     "a failover. Restart the gateway\n",
                     STANDSTILL_S);
        return 1;
    }
    const int status = h->driver->health(config);

    if (status == 0) {
        listing_note_health(config);
    }
    return status;
}

static int
choose_driver(struct hapool *h, struct err *err)
{
    static const struct hapool_driver *const drivers[] = {&pgpool_driver, &pgbouncer_driver};
    const char *name = env_get("HA_GATEWAY");

    for (size_t i = 0; i < HA_COUNT_OF(drivers); i++) {
        h->driver = drivers[i];
        if (name == NULL || strcmp(name, h->driver->name) == 0) {
            return HA_OK;
        }
    }
    return err_set(
        err, HA_EINVAL, "HA_GATEWAY=%s is not valid. Set it to pgpool or pgbouncer", name);
}

int
main(int argc, char **argv)
{
    static struct hapool h;
    struct err err = {0};
    const char *mode = argc > 1 ? argv[1] : "";

    if (argc > 2 || (argc == 2 && strcmp(mode, "--health") != 0 && strcmp(mode, "--check") != 0)) {
        (void)fprintf(stderr, "usage: hapool [--check | --health]\n");
        return 2;
    }
    /* `docker stack deploy` ignores security_opt. */
    (void)prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    if (choose_driver(&h, &err) != HA_OK ||
        hapool_config_read(h.driver, &h.config, &err) != HA_OK) {
        (void)fprintf(stderr, "hapool: %s%s\n", mode[0] == 0 ? CANNOT_START : "", err.text);
        return 1;
    }
    if (strcmp(mode, "--health") == 0) {
        return health(&h);
    }
    if (h.driver->check(&h.config, &err) != HA_OK || tls_files_read(&h.tls, &err) != HA_OK ||
        (mode[0] == 0 && drop_rights(&h, &err) != HA_OK)) {
        (void)fprintf(stderr, "hapool: %s%s\n", mode[0] == 0 ? CANNOT_START : "", err.text);
        return 1;
    }
    if (strcmp(mode, "--check") == 0) {
        if (env_check_removed(&err) != HA_OK || secrets_judge(&h.config.secrets, &err) != HA_OK) {
            (void)fprintf(stderr, "hapool: %s\n", err.text);
            return 1;
        }
        (void)printf("the environment is valid: %u servers, %s %u.%u\n",
                     h.config.n_nodes,
                     h.driver->title,
                     h.config.version / 100,
                     h.config.version % 100);
        return 0;
    }
    return run(&h);
}
