/*
 * hapool: environment -> files -> the pooler, and beside it for as long as it runs.
 */
#include <errno.h>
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
#include <unistd.h>

#include "tools/hapool/env.h"
#include "tools/hapool/pgbouncer/pgbouncer.h"
#include "tools/hapool/pgpool/pgpool.h"

#define FIRST_LOOK_MS 1000
#define WAIT_SAID_MS 15000 /* "still waiting" is said so often */

struct hapool {
    const struct hapool_driver *driver;
    struct hapool_config config;
    int signals;
    pid_t child;
    bool is_stopping;
    bool is_root; /* it may be again, to read secrets that are root's alone */
    struct hapool_wake wake;
    int64_t secrets_seen;
};

/* As root: the directory is made, the tools' password file is left for `docker exec`, and the
 * rights are laid down. What is run has lost them for good: a program that is executed cannot
 * take up what its parent laid down. hapool itself takes them up to read the secrets again. */
static int
drop_rights(struct hapool *h, struct err *err)
{
    const struct hapool_config *config = &h->config;
    const struct passwd *pw = getpwnam("postgres");

    if (mkdir(config->run_dir, 0700) != 0 && errno != EEXIST) {
        return err_set(err, HA_EIO, "HAPOOL_RUN_DIR=%s: %s", config->run_dir, strerror(errno));
    }
    if (h->driver->prepare != NULL) {
        h->driver->prepare(config);
    }
    if (geteuid() != 0) {
        return HA_OK;
    }
    if (pw == NULL) {
        return err_set(err, HA_ENOTFOUND, "there is no user postgres to run the pooler as");
    }
    if (chown(config->run_dir, pw->pw_uid, pw->pw_gid) != 0 || setgroups(0, NULL) != 0 ||
        setgid(pw->pw_gid) != 0 || setresuid(pw->pw_uid, pw->pw_uid, 0) != 0) {
        return err_set(err, HA_EFAILED, "cannot become postgres: %s", strerror(errno));
    }
    h->is_root = true;
    return HA_OK;
}

/* A signal that came within `ms`, or 0. The driver is due when its descriptor is readable. */
static int
wait_signal(struct hapool *h, int ms)
{
    struct pollfd p[] = {{.fd = h->signals, .events = POLLIN},
                         {.fd = h->wake.fd, .events = POLLIN}};
    struct signalfd_siginfo info;

    (void)poll(p, HA_COUNT_OF(p), ms);
    if (p[1].revents != 0) {
        h->wake.at = 0;
    }
    if (p[0].revents != 0 && read(h->signals, &info, sizeof info) == (ssize_t)sizeof info) {
        return (int)info.ssi_signo;
    }
    return 0;
}

static const char *const SECRETS[] = {
    "HA_POOLER_SECRET_FILE", "POSTGRES_PASSWORD_FILE", "PCP_PASSWORD_FILE", "PGPOOL_USERS_FILE"};

static void
warn_of_exposed_secrets(void)
{
    for (size_t i = 0; i < HA_COUNT_OF(SECRETS); i++) {
        const char *path = getenv(SECRETS[i]);
        struct stat st;

        if (path != NULL && stat(path, &st) == 0 && (st.st_mode & (S_IRGRP | S_IROTH)) != 0) {
            hapool_say(
                "config",
                "%s=%s: other users can read it (mode %04o); set mode 0400 on the secret or the "
                "file",
                SECRETS[i],
                path,
                (unsigned)st.st_mode & 0777);
        }
    }
}

/* The time of the newest change among the secret files. */
static int64_t
secrets_changed_at(void)
{
    int64_t newest = 0;

    for (size_t i = 0; i < HA_COUNT_OF(SECRETS); i++) {
        const char *path = getenv(SECRETS[i]);
        struct stat st;

        if (path != NULL && path[0] != 0 && stat(path, &st) == 0) {
            const int64_t at = (int64_t)st.st_mtim.tv_sec * 1000 + st.st_mtim.tv_nsec / 1000000;

            newest = at > newest ? at : newest;
        }
    }
    return newest;
}

/* The pooler starts when somebody may write; false when it is told to end before. */
static bool
wait_primary(struct hapool *h, struct hapool_fact *fact)
{
    int64_t said = 0;

    for (;;) {
        hapool_ask(&h->config, fact);
        if (fact->primary[0] != 0) {
            hapool_say("start",
                       "%s is the primary of reign %llu",
                       fact->primary,
                       (unsigned long long)fact->reign);
            return true;
        }
        if (said == 0 || hapool_now_ms() - said > WAIT_SAID_MS) {
            said = hapool_now_ms();
            hapool_say("wait",
                       fact->reign == 0 ? "no agent answers yet on port %u"
                                        : "the agents know no primary yet (port %u)",
                       h->config.port_http);
        }
        switch (wait_signal(h, 300)) {
        case SIGTERM:
        case SIGINT:
        case SIGQUIT:
            return false;
        default:
            break;
        }
    }
}

/* The pooler is made to read its files again. */
static void
render_again(struct hapool *h, const char *what)
{
    struct err err = {0};

    if (h->driver->reload(&h->config, h->child, &err) != HA_OK) {
        hapool_say("reload", "%s", err.text);
        return;
    }
    hapool_say("reload", "%s %s", h->driver->title, what);
}

static int
read_as_root(const struct hapool *h, struct hapool_config *out, struct err *err)
{
    const uid_t uid = geteuid();
    int rc;

    if (!h->is_root) {
        return hapool_config_read(h->driver, out, err);
    }
    if (seteuid(0) != 0) {
        return err_set(err, HA_EFAILED, "cannot read the secrets as root: %s", strerror(errno));
    }
    rc = hapool_config_read(h->driver, out, err);
    REQUIRE(seteuid(uid) == 0, "privileges can always be dropped");
    return rc;
}

static void
reload(struct hapool *h)
{
    static struct hapool_config next;
    struct err err = {0};

    if (read_as_root(h, &next, &err) != HA_OK) {
        hapool_say("reload", "%s; the old files stay", err.text);
        return;
    }
    /* The servers stay as Pgpool has numbered them: a slot is never taken out or moved. */
    memcpy(next.nodes, h->config.nodes, sizeof next.nodes);
    next.n_nodes = h->config.n_nodes;
    next.version = h->config.version;
    memcpy(&h->config, &next, sizeof next);
    hapool_config_wipe(&next);
    render_again(h, "reloads its files");
}

/* Members that the environment of this container does not name. */
static void
add_members(struct hapool *h, const struct hapool_fact *fact)
{
    char text[HAPOOL_ADDRESS_MAX + 64];

    for (unsigned i = 0; i < fact->n_new; i++) {
        hapool_say("member", "%s is new: node %u", fact->added[i], h->config.n_nodes + i);
    }
    if (hapool_config_add(&h->config, fact) > 0 && h->child > 0) {
        (void)snprintf(text, sizeof text, "gets %u servers in all", h->config.n_nodes);
        render_again(h, text);
    }
}

static void
follow(struct hapool *h)
{
    struct hapool_fact fact;

    hapool_ask(&h->config, &fact);
    h->wake = h->driver->follow(&h->config, &fact);
    add_members(h, &fact);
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

static int
stay(struct hapool *h)
{
    h->wake.at = hapool_now_ms() + FIRST_LOOK_MS;
    for (;;) {
        const int64_t left = h->wake.at - hapool_now_ms();
        const int number = wait_signal(h, left > 0 ? (int)left : 0);
        const int status = reap(h);

        if (h->child == 0) {
            hapool_say("end", "%s ended with %d", h->driver->title, status);
            return h->is_stopping ? 0 : status == 0 ? 1 : status;
        }
        if (number == SIGHUP) {
            reload(h);
        } else if (number == SIGTERM || number == SIGINT || number == SIGQUIT) {
            h->is_stopping = true;
            h->driver->stop(&h->config, h->child);
            h->wake.at = 0;
        }
        if (hapool_now_ms() >= h->wake.at) {
            if (secrets_changed_at() != h->secrets_seen) {
                h->secrets_seen = secrets_changed_at();
                reload(h);
            }
            follow(h);
        }
    }
}

static int
run(struct hapool *h)
{
    struct hapool_fact fact;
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
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    h->wake.fd = -1;
    h->signals = signalfd(-1, &set, SFD_CLOEXEC);
    h->secrets_seen = secrets_changed_at();
    warn_of_exposed_secrets();
    do { /* until all members are among the nodes, so that the start state has them */
        if (!wait_primary(h, &fact)) {
            return 0;
        }
        add_members(h, &fact);
    } while (fact.n_new > 0);
    h->child = h->driver->start(&h->config, &fact, &err);
    if (h->child < 0) {
        hapool_say("start", "%s", err.text);
        return 1;
    }
    return stay(h);
}

/* A gateway that waits for a primary is well: a restart would not bring one. */
static int
health(const struct hapool *h)
{
    const struct hapool_config *config = &h->config;
    char socket[HAPOOL_PATH_MAX + 32];

    (void)snprintf(socket, sizeof socket, "%s/.s.PGSQL.%u", config->run_dir, config->port);
    if (access(socket, F_OK) != 0) { /* not started yet; when it ends, so does hapool */
        (void)printf("waits for a primary\n");
        return 0;
    }
    return h->driver->health(config);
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
    return err_set(err, HA_EINVAL, "HA_GATEWAY=%s: allowed: pgpool, pgbouncer", name);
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
        (void)fprintf(stderr, "hapool: %s\n", err.text);
        return 1;
    }
    if (strcmp(mode, "--health") == 0) {
        return health(&h);
    }
    if (h.driver->check(&h.config, &err) != HA_OK ||
        (mode[0] == 0 && drop_rights(&h, &err) != HA_OK)) {
        (void)fprintf(stderr, "hapool: %s\n", err.text);
        return 1;
    }
    if (strcmp(mode, "--check") == 0) {
        (void)printf("the environment is valid: %u servers, %s %u.%u\n",
                     h.config.n_nodes,
                     h.driver->title,
                     h.config.version / 100,
                     h.config.version % 100);
        return 0;
    }
    return run(&h);
}
