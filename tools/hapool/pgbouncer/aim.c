/*
 * From what the agents say to what the PgBouncers should do.
 */
#include "tools/hapool/pgbouncer/aim.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

uint32_t
aim_node(const struct hapool_config *config, const char *address)
{
    const int family = strchr(address, ':') == NULL ? AF_INET : AF_INET6;
    uint8_t wanted[16] = {0};

    if (inet_pton(family, address, wanted) != 1) {
        return 0;
    }
    for (unsigned i = 0; i < config->n_nodes; i++) {
        uint8_t node[16] = {0};

        if (inet_pton(family, config->nodes[i], node) == 1 &&
            memcmp(node, wanted, sizeof node) == 0) {
            return 1U << i;
        }
    }
    return 0;
}

uint16_t
aim_port(const struct hapool_config *config, enum aim_side side)
{
    const uint16_t ports[AIM_SIDES] = {config->port, config->port_read, config->port_session};

    return ports[side];
}

void
aim_list(const struct hapool_config *config, uint32_t nodes, char out[AIM_LIST_MAX])
{
    size_t len = 0;

    out[0] = 0;
    for (unsigned i = 0; i < config->n_nodes; i++) {
        if ((nodes & (1U << i)) != 0) {
            len += (size_t)snprintf(
                out + len, AIM_LIST_MAX - len, "%s%s", len == 0 ? "" : ",", config->nodes[i]);
        }
    }
}

/* A standby joins when it is fit, and stays until the agents want it away: they have patience with
 * a burst of writes, and with the moment in which it changes to a new primary. They do not know
 * whether this gateway reaches it. */
static void
take_nodes(struct aims *aims, const struct hapool_config *config, const struct hapool_fact *fact)
{
    aims->primary = fact->is_opened ? aim_node(config, fact->primary) : 0;
    aims->unfit = aims->draining = 0;
    for (unsigned i = 0; i < config->n_nodes; i++) {
        const bool is_unfit =
            fact->is_away[i] || fact->is_harmful[i] || fact->has_left[i] || fact->is_unheard[i];

        aims->standbys |= fact->is_standby[i] ? 1U << i : 0;
        aims->unfit |= is_unfit ? 1U << i : 0;
        aims->draining |= fact->drain_id[i] != 0 ? 1U << i : 0;
    }
    aims->standbys &= ~(aims->unfit | aims->draining | aims->primary);
}

/* The time of a hold does not count against HA_WAIT_MS. PgBouncer has one limit for all clients, so
 * it stays raised until those that were held have had their HA_WAIT_MS too. */
static void
take_hold(struct aims *aims,
          const struct hapool_config *config,
          const struct hapool_fact *fact,
          int64_t now)
{
    const uint64_t id = config->can_hold && now < fact->hold_until ? fact->hold_id : 0;

    if (id != 0 && id != aims->hold_id) {
        aims->hold_ms = (unsigned)(fact->hold_until - now);
    } else if (id == 0 && aims->hold_id != 0) {
        aims->released_at = now;
    } else if (id == 0 && now - aims->released_at >= config->wait_ms) {
        aims->hold_ms = 0;
    }
    aims->hold_id = id;
}

/* PgBouncer cannot check an address in a certificate against a list of hosts. */
static uint32_t
choose_standbys(const struct aims *aims, const struct hapool_config *config)
{
    const uint32_t kept = aims->of[AIM_READ].hosts & aims->standbys;

    if (settings_get(&config->settings, "server_tls_sslmode", NULL) == NULL) {
        return aims->standbys;
    }
    return kept != 0 ? kept : aims->standbys & ~(aims->standbys - 1);
}

void
aim_update(struct aims *aims,
           const struct hapool_config *config,
           const struct hapool_fact *fact,
           int64_t now)
{
    struct aim reads = {.wait_ms = config->wait_ms};

    if (fact->reign != 0) {
        take_nodes(aims, config, fact);
    }
    /* Without news the servers of before stay, but not one that another cluster has taken. */
    aims->primary &= ~fact->foreign;
    aims->standbys &= ~fact->foreign;
    aims->unfit |= fact->foreign;
    take_hold(aims, config, fact, now);
    /* A primary that is merely unheard may be well: its transactions run on until another opens. */
    aims->of[AIM_WRITE] = (struct aim){.hosts = aims->primary,
                                       .gone = aims->primary == 0 ? 0 : ~aims->primary,
                                       .is_paused = aims->primary == 0 || aims->hold_id != 0,
                                       .wait_ms = config->wait_ms + aims->hold_ms};
    aims->of[AIM_SESSION] = aims->of[AIM_WRITE];
    reads.hosts = choose_standbys(aims, config);
    if (reads.hosts == 0) {
        reads = aims->of[AIM_WRITE];
    }
    reads.gone = aims->unfit & ~aims->primary;
    aims->of[AIM_READ] = reads;
}
