/*
 * api_health.h - yes or no, for load balancers and probes.
 */
#ifndef HA_NET_API_HEALTH_H
#define HA_NET_API_HEALTH_H

#include "agent/api/api_picture.h"

/* 200 or 503; 503 for a word that is no health rule, as Patroni has it. */
int api_health_status(const struct picture *picture, const char *word, const char *query);

#endif
