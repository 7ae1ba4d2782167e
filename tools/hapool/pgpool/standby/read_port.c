/*
 * Pgpool's read port: its process, and its servers, which are those of PgBouncer's read port.
 */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>

#include "base/system/clock.h"
#include "tools/hapool/out.h"
#include "tools/hapool/pgbouncer/aim.h"
#include "tools/hapool/pgpool/pgpool.h"
#include "tools/hapool/pgpool/standby/relay.h"

#define SERVERS RELAY_DIR "/servers"
#define RESTART_MS 1000

/* The Pgpool of the read port. */
static struct {
    pid_t pid; /* 0 = none runs */
    int64_t start_at;
} reader;

void
read_port_signal(int number)
{
    if (reader.pid > 0) {
        (void)kill(reader.pid, number);
    }
}

void
read_port_signal_all(int number)
{
    if (reader.pid > 0) {
        (void)kill(-reader.pid, number);
    }
}

/* The end of the read port's Pgpool must not cost the writers their sessions. */
void
read_port_keep_running(const struct hapool_config *config)
{
    struct err err = {0};

    if (reader.pid > 0 && kill(reader.pid, 0) != 0) {
        hapool_say("start",
                   "the Pgpool-II process for port %u has exited; starting a new one. Its clients "
                   "must reconnect",
                   config->port_read);
        (void)kill(-reader.pid, SIGKILL); /* its children would keep the port */
        reader.pid = 0;
    } else if (config->port_read != 0 && reader.pid <= 0 && clock_ms() >= reader.start_at) {
        reader.start_at = clock_ms() + RESTART_MS;
        out_note(config->run_dir, RELAY_DIR "/pgpool.pid", NULL);
        reader.pid = pgpool_spawn(config, PGPOOL_READ_PORT, &err);
        if (reader.pid < 0) {
            hapool_say("start", "%s", err.text);
        }
    }
}

static void
announce(const struct hapool_config *config, uint32_t nodes)
{
    char list[AIM_LIST_MAX];

    aim_list(config, nodes, list);
    hapool_say("read",
               "port %u now routes connections to %s",
               config->port_read,
               nodes != 0 ? list : "no server");
    out_note(config->run_dir, SERVERS, list);
}

struct read_plan
read_port_follow(const struct hapool_config *config,
                 const struct hapool_fact *fact,
                 struct admission *admission)
{
    static struct aims aims;
    static int64_t announced = -1;
    const struct aim *aim = &aims.of[AIM_READ];
    struct relay_routes routes = {0};

    aim_update(&aims, config, fact, clock_ms());
    /* A standby that has only begun to lag keeps its sessions, but new ones go to the others. */
    for (unsigned i = 0; i < config->n_nodes; i++) {
        routes.preferred |= fact->is_standby[i] ? aim->hosts & 1U << i : 0;
    }
    routes.preferred = routes.preferred != 0 ? routes.preferred : aim->hosts;
    routes.fallback = aim->hosts | aims.primary;
    routes.gone = aim->gone;
    relay_route(config, routes);
    if (fact->reign != 0) {
        relay_route_cancels(config->is_balancing ? &fact->peers : NULL);
    }
    if (config->port_read != 0 && announced != routes.preferred) {
        announced = routes.preferred;
        announce(config, routes.preferred);
    }
    admission_close(admission,
                    routes.preferred != 0
                        ? NULL
                        : "no database server is available for reads at the moment; try again, or "
                          "run \"hactl status\" to see why");
    return (struct read_plan){.is_held = aims.hold_id != 0 && aim->is_paused,
                              .leaving = aims.draining | (aims.hold_id != 0 ? aims.primary : 0)};
}

/* No query is made: a failed check replaces the gateway, which no standby's trouble may cause. */
bool
read_port_describe(const struct hapool_config *config, char *text, size_t size)
{
    char note[AIM_LIST_MAX];

    text[0] = 0;
    if (config->port_read == 0) {
        return true;
    }
    (void)out_read_note(config->run_dir, RELAY_DIR "/pgpool.pid", note, sizeof note);
    const pid_t pid = (pid_t)strtol(note, NULL, 10);

    (void)out_read_note(config->run_dir, SERVERS, note, sizeof note);
    (void)snprintf(text,
                   size,
                   "; port %u routes connections to %s",
                   config->port_read,
                   note[0] != 0 ? note : "no server");
    return pid > 0 && (kill(pid, 0) == 0 || errno == EPERM);
}
