/*
 * PgBouncer closes an obsolete connection when its transaction ends, which on a server without
 * power is never: the client hangs, and keeps a place of the pool from those that wait.
 */
#include "tools/hapool/pgbouncer/drop.h"

#include <dirent.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tools/hapool/pgbouncer/aim.h"

static bool
leads_to(const struct hapool_config *config, int fd, uint32_t nodes)
{
    struct sockaddr_storage peer = {0};
    socklen_t len = sizeof peer;
    char host[HAPOOL_ADDRESS_MAX];
    char port[8];

    return getpeername(fd, (struct sockaddr *)&peer, &len) == 0 && peer.ss_family != AF_UNIX &&
           getnameinfo((struct sockaddr *)&peer,
                       len,
                       host,
                       sizeof host,
                       port,
                       sizeof port,
                       NI_NUMERICHOST | NI_NUMERICSERV) == 0 &&
           strtol(port, NULL, 10) == config->port_database && (aim_node(config, host) & nodes) != 0;
}

static int
drop_each(
    const struct hapool_config *config, int process, DIR *fds, uint32_t nodes, struct err *err)
{
    /* What is not yet sent must not reach the server when it is back. */
    static const struct linger discard = {.l_onoff = 1, .l_linger = 0};
    const struct dirent *entry;
    int n = 0;

    while ((entry = readdir(fds)) != NULL) {
        const int fd = pidfd_getfd(process, (int)strtol(entry->d_name, NULL, 10), 0);

        if (fd < 0 && errno == EBADF) { /* closed since it was listed */
            continue;
        }
        if (fd < 0) {
            return err_set(err, HA_EREFUSED, "pidfd_getfd: %s", strerror(errno));
        }
        if (leads_to(config, fd, nodes)) {
            (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &discard, sizeof discard);
            n += shutdown(fd, SHUT_RDWR) == 0;
        }
        (void)close(fd);
    }
    return n;
}

int
drop_sockets(const struct hapool_config *config, pid_t pooler, uint32_t nodes, struct err *err)
{
    const int process = pidfd_open(pooler, 0);
    char path[32];
    DIR *fds;
    int n;

    if (process < 0) {
        return err_set(err, HA_EREFUSED, "pidfd_open: %s", strerror(errno));
    }
    (void)snprintf(path, sizeof path, "/proc/%d/fd", (int)pooler);
    fds = opendir(path);
    if (fds == NULL) {
        n = err_set(err, HA_EREFUSED, "%s: %s", path, strerror(errno));
    } else {
        n = drop_each(config, process, fds, nodes, err);
        (void)closedir(fds);
    }
    (void)close(process);
    return n;
}

/* With a database's name in quotes. */
static int
run_for(struct console *console, const char *verb, const char *database, struct err *err)
{
    char command[2 * HAPOOL_NAME_MAX + 16];
    size_t len = (size_t)snprintf(command, sizeof command, "%s \"", verb);

    for (; *database != 0 && len + 4 < sizeof command; database++) {
        if (*database == '"') {
            command[len++] = '"';
        }
        command[len++] = *database;
    }
    memcpy(command + len, "\"", 2);
    return console_run(console, command, NULL, err);
}

/* KILL leaves a database paused. They are looked up, so that a second try finds them too. */
static int
resume_databases(struct console *console, struct err *err)
{
    PGresult *rows = NULL;
    int rc = console_run(console, "SHOW DATABASES", &rows, err);

    for (int i = 0; rc == HA_OK && i < PQntuples(rows); i++) {
        if (strcmp(console_field(rows, i, "paused"), "1") == 0) {
            rc = run_for(console, "RESUME", console_field(rows, i, "name"), err);
        }
    }
    PQclear(rows);
    return rc;
}

int
drop_databases(const struct hapool_config *config,
               struct console *console,
               uint32_t nodes,
               struct err *err)
{
    PGresult *rows = NULL;
    const char *killed = "";
    int rc = console_run(console, "SHOW SERVERS", &rows, err);

    for (int i = 0; rc == HA_OK && i < PQntuples(rows); i++) {
        const char *database = console_field(rows, i, "database");
        const char *state = console_field(rows, i, "state"); /* "tested" while it is reset */

        if ((aim_node(config, console_field(rows, i, "addr")) & nodes) != 0 &&
            (strcmp(state, "active") == 0 || strcmp(state, "tested") == 0) &&
            strcmp(database, killed) != 0) {
            hapool_say("drop",
                       "port %u: disconnecting all clients of a database, because closing only the "
                       "connections to one server needs the container capability SYS_PTRACE",
                       console->port);
            killed = database;
            rc = run_for(console, "KILL", database, err);
        }
    }
    PQclear(rows);
    return rc == HA_OK ? resume_databases(console, err) : rc;
}
