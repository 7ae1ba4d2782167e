/*
 * relay.h - the Unix socket that the Pgpool of the read port takes for its only server.
 *
 * Each connection is joined to one real server. TLS runs from Pgpool to that server, so the relay
 * sees no password and no data. The relay also delivers the cancel requests of both ports.
 *
 * Threads: its own, so that no session waits for hapool's loop. One relay in a process.
 */
#ifndef HA_HAPOOL_PGPOOL_RELAY_H
#define HA_HAPOOL_PGPOOL_RELAY_H

#include "tools/hapool/hapool.h"

#define RELAY_DIR "read" /* in the run directory */
#define RELAY_PORT "5432"
#define RELAY_SOCKET RELAY_DIR "/.s.PGSQL." RELAY_PORT

/* Sets of servers, with a bit for each index of hapool_config.nodes. */
struct relay_routes {
    uint32_t preferred; /* a new session goes to the one of these that has the fewest */
    uint32_t fallback;  /* or here, when no preferred server answers */
    uint32_t gone;      /* sessions on these are ended */
};

int relay_start(const struct hapool_config *config, struct err *err) HA_MUST_CHECK;

void relay_route(const struct hapool_config *config, struct relay_routes routes);

/* The set of the servers to which that child of Pgpool is joined. */
uint32_t relay_nodes_of(pid_t child);

/* Where the usual port's cancel requests go: NULL = to the servers. If a session has several
 * servers, only its own Pgpool knows all keys, so they go to the other gateways instead. */
void relay_route_cancels(const struct hapool_peers *peers);

#endif
