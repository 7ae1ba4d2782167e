/*
 * api_metrics.h - the figures for Prometheus.
 */
#ifndef HA_NET_API_METRICS_H
#define HA_NET_API_METRICS_H

#include "agent/api/api_picture.h"

/* malloc()ed text, NULL without memory. */
char *api_metrics_text(const struct picture *picture);

#endif
