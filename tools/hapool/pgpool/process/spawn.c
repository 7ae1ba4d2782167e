/*
 * The command line of a Pgpool, and the variables that pgpool_tls.so reads.
 */
#include <signal.h>
#include <stdlib.h>

#include "base/path.h"
#include "tools/hapool/library.h"
#include "tools/hapool/pgpool/pgpool.h"
#include "tools/hapool/pgpool/preload.h"
#include "tools/hapool/pgpool/standby/relay.h"

/* A reserved_connections of PGPOOL_CONF keeps Pgpool's meaning: clients wait without end if it is
 * 0, and otherwise not at all. */
static void
describe_queue(const struct hapool_config *config, bool is_read_port, char *out, size_t size)
{
    const char *own = settings_get(&config->settings, "reserved_connections", NULL);
    const unsigned all =
        (is_read_port ? config->n_read_sessions : config->n_children) + GATEWAY_SPARE_CHILDREN;
    const unsigned reserved =
        own == NULL ? GATEWAY_SPARE_CHILDREN : (unsigned)strtoul(own, NULL, 10);

    (void)snprintf(out,
                   size,
                   QUEUE_VARIABLE "=" QUEUE_FORMAT,
                   (unsigned)(is_read_port ? config->port_read : config->port),
                   reserved > 0 && reserved < all ? all - reserved : 0,
                   own == NULL ? config->queue_ms : 0);
}

static enum passing
passing_of(const struct hapool_config *config, enum pgpool_kind kind)
{
    if (pgpool_interpreting_setting(config, kind) != NULL) {
        return PASSING_NONE;
    }
    return config->is_balancing ? PASSING_EXTENDED : PASSING_ALL;
}

/* Pgpool has accepted the value, which may have a unit. */
static unsigned long
answer_seconds(const struct hapool_config *config)
{
    static const struct {
        const char *name;
        unsigned long ms;
    } UNITS[] = {{"ms", 1}, {"min", 60000}, {"h", 3600000}, {"d", 86400000}};
    char *unit;
    const unsigned long n = strtoul(
        settings_get(&config->settings, "authentication_timeout", PGPOOL_LOGIN_S), &unit, 0);

    for (size_t i = 0; i < HA_COUNT_OF(UNITS); i++) {
        if (strcmp(unit + strspn(unit, " "), UNITS[i].name) == 0) {
            return (n * UNITS[i].ms + 999) / 1000;
        }
    }
    return n;
}

pid_t
pgpool_spawn(const struct hapool_config *config, enum pgpool_kind kind, struct err *err)
{
    const bool is_read_port = kind == PGPOOL_READ_PORT;
    const char *const names[] = {
        is_read_port ? "read.conf" : "pgpool.conf", "pcp.conf", "pool_hba.conf"};
    char files[HA_COUNT_OF(names)][HAPOOL_PATH_MAX + 32];
    char pem[HAPOOL_PATH_MAX + 32];
    char admission[HAPOOL_PATH_MAX + 40];
    char cancel[HAPOOL_PATH_MAX + 40];
    char relayed[HAPOOL_PATH_MAX + 32] = "--unset=HAPOOL_RELAYED";
    char preload[LIBRARY_VARIABLE_MAX];
    char lookup[HAPOOL_PATH_MAX + 40];
    char answer[64];
    char queue[64];
    char passing[32];
    /* A reload would end Pgpool before it has a handler. It unblocks the signal then. */
    const char *const argv[] = {"setsid",
                                "env",
                                "--block-signal=HUP",
                                relayed,
                                cancel,
                                admission,
                                preload,
                                pem,
                                lookup,
                                answer,
                                queue,
                                passing,
                                config->program,
                                "-n",
                                "-f",
                                files[0],
                                "-F",
                                files[1],
                                "-a",
                                files[2],
                                NULL};

    for (size_t i = 0; i < HA_COUNT_OF(files); i++) {
        (void)PATH_FORMAT(files[i], "%s/%s", config->run_dir, names[i]);
    }
    (void)snprintf(pem, sizeof pem, "HAPOOL_PEM=%s/" PGPOOL_PEM, config->run_dir);
    (void)snprintf(cancel, sizeof cancel, "HAPOOL_CANCEL=%s/" RELAY_SOCKET, config->run_dir);
    (void)snprintf(admission,
                   sizeof admission,
                   ADMISSION_VARIABLE "=%s/%s" ADMISSION_FILE,
                   config->run_dir,
                   is_read_port ? RELAY_DIR "/" : "");
    if (is_read_port) {
        (void)snprintf(relayed, sizeof relayed, "HAPOOL_RELAYED=%s/" RELAY_DIR, config->run_dir);
    }
    (void)PATH_FORMAT(
        lookup, LOOKUP_VARIABLE "=%u,%s/pgpass", config->port_database, config->run_dir);
    (void)snprintf(passing, sizeof passing, PASSING_VARIABLE "=%d", (int)passing_of(config, kind));
    (void)snprintf(answer, sizeof answer, ANSWER_VARIABLE "=%lu", answer_seconds(config));
    library_variable(LIBRARY_PGPOOL, config, preload);
    describe_queue(config, is_read_port, queue, sizeof queue);
    return hapool_spawn(argv, SIGINT, err);
}
