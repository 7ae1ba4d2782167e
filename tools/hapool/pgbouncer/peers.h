/*
 * peers.h - gateways behind one address pass a cancel request on to the one that has its client.
 *
 * All have the same PGBOUNCER_PEERS, and a gateway's number is its place in that list.
 */
#ifndef HA_HAPOOL_PGBOUNCER_PEERS_H
#define HA_HAPOOL_PGBOUNCER_PEERS_H

#include <stdio.h>

#include "tools/hapool/hapool.h"

int peers_check(const char *list, struct err *err) HA_MUST_CHECK;

/* Why the list has no effect on this gateway; NULL if it has, or is empty. */
const char *peers_obstacle(const struct hapool_config *config);

/* The end of [pgbouncer] and a section of its own, for the process on `port`; or nothing. */
void peers_put(FILE *f, const struct hapool_config *config, uint16_t port);

#endif
